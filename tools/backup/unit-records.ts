import { toBase64 } from '../../ledger/audit/base64.ts';
import { Frontier } from '../../ledger/audit/frontier.ts';
import type { Hasher } from '../../ledger/audit/hasher.ts';
import { kindAt } from '../../ledger/audit/log.ts';
import { AUDIT_RECORD_WORDS, AuditRecordWord } from '../../ledger/audit-layout.ts';
import { type BlockWithNotes, decodeBlock } from '../../ledger/backup/block.ts';
import { blockFile, erasuresFile, notesFile } from '../../ledger/backup/cut.ts';
import { erasuresOf, notesOf } from '../../ledger/backup/notes.ts';
import { bytesOf, NO_WORDS } from '../../ledger/words.ts';
import type { CutAbout } from '../../server/audit/export/cut-about.ts';
import type { StoreReader } from '../../server/system/store/store.ts';
import { type BackupCut, fromBase64 } from './cut.ts';
import type { CutEnd } from './cut-index.ts';
import { decompress } from './decompress.ts';
import { backupChanged } from './errors.ts';
import { cutName } from './folder-names.ts';

/**
 * The compressed files of one batch (block) of audit-log records in a backup: the records and, if
 * any, their transfers' remittance texts (notes) and the list of erased texts.
 */
export interface BlockFiles {
  readonly block: Uint8Array;
  readonly notes?: Uint8Array | undefined;
  readonly erasures?: Uint8Array | undefined;
}

type CutSpan = Omit<CutAbout, 'registry'>;

/**
 * An item in the stream of one shard's (unit's) backup data. Each backup increment (cut) begins
 * with a header item: its metadata (`about`), and where the previous increment ended (`before`).
 * Each item after that holds the files of one batch of audit-log records.
 */
export type CutPart =
  { readonly about: CutSpan; readonly before: Pick<CutEnd, 'units'> | null } | BlockFiles;

/**
 * Verifies one unit's records in one backup increment (cut): appended to the audit log's Merkle
 * tree at the increment's start, they must produce the root at its end.
 */
export class CutVerifier {
  readonly #name: string;
  readonly #end: CutAbout['units'][number];
  readonly #frontier: Frontier;

  /**
   * `before` is the previous increment, or null for the first. Throws `backup_changed` unless this
   * increment continues from it.
   */
  constructor(hasher: Hasher, unit: number, about: CutSpan, before: Pick<CutEnd, 'units'> | null) {
    this.#name = `unit ${unit} of ${cutName(about)}`;
    this.#end = about.units[unit - 1]!;
    const { saltKey, fromSize, frontier } = this.#end;
    this.#frontier = new Frontier(hasher, fromBase64(saltKey), fromSize, frontier.map(fromBase64));
    const start = before?.units[unit - 1];
    const continues = before === null ? fromSize === 0 : start !== undefined && this.#isAt(start);
    if (!continues) throw backupChanged(`${this.#name} does not continue from the cut before it`);
  }

  add(files: BlockFiles): BlockWithNotes {
    const name = `a block of ${this.#name}`;
    const wordsOf = (bytes?: Uint8Array) => (bytes ? decompress(name, bytes) : NO_WORDS);
    const block = decodeBlock(wordsOf(files.block));
    if (block === null) throw backupChanged(`${name} is malformed`);
    const notes = notesOf(block.records, wordsOf(files.notes));
    if (notes === null) throw backupChanged(`the notes of ${name} don't match their hashes`);
    const erasures = erasuresOf(block.records, notes, this.#frontier.size);
    if (Buffer.compare(bytesOf(erasures), bytesOf(wordsOf(files.erasures))) !== 0) {
      throw backupChanged(`the list of erasures of ${name} does not agree with its records`);
    }
    this.#frontier.add(block.records);
    return { ...block, notes };
  }

  finish(): void {
    if (this.#isAt(this.#end)) return;
    throw backupChanged(`the records of ${this.#name} are not those that the audit log has signed`);
  }

  #isAt({ size, root }: { readonly size: number; readonly root: string }): boolean {
    return this.#frontier.size === size && toBase64(this.#frontier.root()) === root;
  }
}

/**
 * Yields a unit's metadata and files for each backup increment in `chain`, which continues from
 * `start`. Each file is checked against its manifest.
 */
export async function* partsOfCuts(
  store: StoreReader,
  start: BackupCut | undefined,
  chain: readonly BackupCut[],
  unit: number,
): AsyncGenerator<CutPart> {
  for (const [i, cut] of chain.entries()) {
    const { registry: _, ...about } = cut.about;
    const before = chain[i - 1] ?? start;
    yield { about, before: before ? { units: before.about.units } : null };
    const ifListed = (path: string) => (cut.files.has(path) ? cut.get(store, path) : undefined);
    for (let block = 1; cut.files.has(blockFile(unit, block)); block += 1) {
      yield {
        block: await cut.get(store, blockFile(unit, block)),
        notes: await ifListed(notesFile(unit, block)),
        erasures: await ifListed(erasuresFile(unit, block)),
      };
    }
  }
}

/**
 * Verifies a unit's records across consecutive backup increments against their Merkle roots.
 * Nothing built from the records may be trusted until `finish` has returned.
 */
export class ChainVerifier {
  readonly #hasher: Hasher;
  readonly #unit: number;
  #check: CutVerifier | null = null;

  constructor(hasher: Hasher, unit: number) {
    this.#hasher = hasher;
    this.#unit = unit;
  }

  add(part: CutPart): BlockWithNotes | null {
    if ('block' in part) return this.#check!.add(part);
    this.finish();
    this.#check = new CutVerifier(this.#hasher, this.#unit, part.about, part.before);
    return null;
  }

  finish(): void {
    this.#check?.finish();
  }
}

/** Returns a copy of the body of the first audit-log record of a RECORD_KIND, if there is one. */
export function firstBodyOf(records: Uint32Array, kind: number): Uint32Array | undefined {
  for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
    if (kindAt(records, at) === kind)
      return records.slice(at + AuditRecordWord.body, at + AUDIT_RECORD_WORDS);
  }
  return undefined;
}
