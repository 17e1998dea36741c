import type { BundlePart } from '../../../ledger/audit/bundle/request.ts';
import { type HashStore, TILE_HASHES } from '../../../ledger/audit/hash-store.ts';
import { kindAt } from '../../../ledger/audit/log.ts';
import { multiproof } from '../../../ledger/audit/tree.ts';
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  HASH_BYTES,
  RECORD_KIND,
  SALT_BYTES,
} from '../../../ledger/audit-layout.ts';
import { isPending } from '../../../ledger/fields.ts';
import { EventRowWord, RowKind, WORD_BYTES } from '../../../ledger/layout.ts';
import {
  ERASURE_REASON_WORD,
  ErasureReason,
  isErased,
  NONCE_BYTES,
  NoteWord,
  noteKey,
} from '../../../ledger/note.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { bytesOf, readSafeU64 } from '../../../ledger/words.ts';
import { partitionPoint } from '../../books/file/search.ts';
import { sequenceOfNote } from '../../core/books/notes.ts';
import { EvenkeelError } from '../../core/error.ts';
import { asWords } from '../../core/words.ts';
import { archived } from '../log/base.ts';
import { entriesOf, type LoggedUnit, saltedEntries } from '../log/entries.ts';
import type { ReadMark } from '../log/store.ts';
import { LogFolder } from './log-folder.ts';
import { sealAt } from './period.ts';
import type { UnitRequestOf, UnitResults, UnitStream } from './unit-requests.ts';

const { body } = AuditRecordWord;
const ERASURES_AT_ONCE = 4_096;
const ID_WORDS = 4;
const NOTHING = new Uint8Array(0);

/**
 * An empty chunk, yielded as a keepalive during a long search so that the reader does not time out.
 */
export const STILL_SEARCHING: BundlePart = { path: 'README.txt', bytes: NOTHING };

/**
 * Serves an audit export's requests for the remittance information (notes) of transfers that one
 * unit stores, and produces the export's folder `notes-<unit>`.
 */
export class NotesFolder {
  readonly #logged: LoggedUnit;
  readonly #name: string;
  #marks: readonly ReadMark[] | null = null;
  /**
   * The ranges of the audit log that must be read to find the wanted records. Range i runs from
   * entry i of the log's sparse index (`#marks`) to the next entry.
   */
  readonly #runs = new Set<number>();

  constructor(logged: LoggedUnit) {
    this.#logged = logged;
    this.#name = `notes-${logged.unit}`;
  }

  /** Finds the audit log entries of the pending transfers (holds) with these ids. */
  *holds(request: readonly string[]): UnitStream<'holds'> {
    const logged = this.#logged;
    const ids = new Set(request);
    const found: UnitResults['holds'] = [];
    for (const id of ids) {
      const row = logged.rowOf(toBigInt(keyWords(id), 0)) ?? 0n;
      this.#addRun(({ cursor }) => cursor.row < row);
      yield STILL_SEARCHING;
    }
    for (const { first, records } of this.#read(logged.store.newestCheckpoint()!.size)) {
      for (let at = 0, leaf = first; at < records.length; at += AUDIT_RECORD_WORDS, leaf += 1) {
        const id = () => Buffer.from(bytesOf(records.subarray(at + body, at + body + ID_WORDS)));
        if (!isHold(records, at) || !ids.delete(id().toString('latin1'))) continue;
        // The salt does not matter here.
        const entry = Buffer.concat([Buffer.alloc(SALT_BYTES), bytesOf(recordAt(records, at))]);
        found.push({ leaf, entry: entry.toString('latin1') });
      }
      yield STILL_SEARCHING;
    }
    if (ids.size > 0) throw new Error(`the log of unit ${logged.unit} lacks ${ids.size} holds`);
    return found;
  }

  sequences(keys: readonly string[]): UnitResults['sequences'] {
    const notes = this.#logged.notes.notesAt(keyWords(keys.join('')));
    return notes.map((note) => note && sequenceOfNote(note, 0));
  }

  /**
   * Yields the files with the requested remittance information (notes) and its Merkle proofs. The
   * checkpoint is chosen after the contents are read, so that it covers the erasure of any note
   * that was found erased.
   */
  *parts({ epoch, ...request }: UnitRequestOf<'notes'>): UnitStream<'notes'> {
    const logged = this.#logged;
    const { store } = logged;
    const hashes = new Map<string, number>();
    const erased = new Map<string, number>();
    const holdLeaves = new Set(sumsOf(request.holdLeaves));
    for (const hold of holdLeaves) this.#addRun(({ leaf }) => leaf <= hold);
    yield this.#part('contents.bin', NOTHING);
    for (const sequence of sumsOf(request.sequences)) {
      const note = logged.notes.notesBetween(sequence - 1, sequence, 1);
      if (note.length === 0) throw new Error(`unit ${logged.unit} is missing note ${sequence}`);
      const key = noteKey(note, 0);
      hashes.set(key, note[NoteWord.hash]!);
      this.#addRun(({ cursor }) => cursor.event < sequence);
      if (isErased(note, 0)) erased.set(key, sequence);
      yield this.#part('contents.bin', contentItem(note));
    }
    yield* this.#findErasures(erased);

    const newest = store.newestCheckpoint()!;
    const log = new LogFolder(this.#name, store, newest.size, newest);
    const leaves: number[] = [];
    const isWanted = (records: Uint32Array, at: number, leaf: number): boolean => {
      const kind = kindAt(records, at);
      if (kind !== RECORD_KIND.note && kind !== RECORD_KIND.erasure) {
        return holdLeaves.has(leaf);
      }
      // An imported transfer that was refused and sent again has 2 notes under one key.
      const key = noteKey(records, at + body);
      if (kind === RECORD_KIND.note) {
        return hashes.get(key) === records[at + body + NoteWord.hash] && hashes.delete(key);
      }
      const isRequested = records[at + body + ERASURE_REASON_WORD] === ErasureReason.requested;
      return isRequested && !hashes.has(key) && erased.delete(key);
    };
    for (const { first, records } of this.#read(log.size)) {
      for (let at = 0, leaf = first; at < records.length; at += AUDIT_RECORD_WORDS, leaf += 1) {
        if (!isWanted(records, at, leaf)) continue;
        leaves.push(leaf);
        const entry = saltedEntries(logged, leaf, recordAt(records, at));
        const index = new Uint8Array(BigUint64Array.of(BigInt(leaf)).buffer);
        yield this.#part('entries.bin', Buffer.concat([index, entry]));
      }
      yield this.#part('entries.bin', NOTHING);
    }
    if (hashes.size + erased.size > 0) {
      const text = `no checkpoint of unit ${logged.unit} covers the latest erasure of a note in the bundle yet; ask a running cluster again`;
      throw new EvenkeelError('unavailable', text);
    }
    yield log.checkpoint();
    yield* log.consistency(sealAt(store, epoch).leaf + 1);
    yield this.#part('entries.proof', NOTHING);
    for (const root of multiproof(cachingTile(store.tiles, log.size), leaves, log.size)) {
      yield this.#part('entries.proof', root);
    }
    return null;
  }

  /**
   * Finds where the audit log records the erasure of these notes (remittance information), and
   * selects those ranges for reading. `erased` maps note keys to sequence numbers, in ascending
   * order.
   */
  *#findErasures(erased: ReadonlyMap<string, number>): Generator<BundlePart> {
    const left = new Set(erased.keys());
    let [after = 0] = erased.values();
    while (left.size > 0) {
      const rows = this.#logged.notes.erasuresAfter(after, ERASURES_AT_ONCE);
      if (rows.length === 0)
        throw new Error(`unit ${this.#logged.unit} is missing the erasure of a note`);
      for (const row of rows) {
        const key = noteKey(row, EventRowWord.body);
        const sequence = readSafeU64(row, EventRowWord.sequence);
        if (left.delete(key)) this.#addRun(({ cursor }) => cursor.event < sequence);
        after = sequence;
      }
      yield STILL_SEARCHING;
    }
  }

  /**
   * Selects for reading the range of the audit log that contains a record. The range begins at the
   * last entry of the log's sparse index (mark) for which `isBefore` holds. Throws `archived` if
   * the record is archived.
   */
  #addRun(isBefore: (mark: ReadMark) => boolean): void {
    this.#marks ??= this.#logged.store.marks();
    const base = isBefore(this.#marks[0]!) ? null : this.#logged.store.base();
    if (base !== null)
      throw archived(
        base.reach,
        'a note or hold of this bundle is among them, so leave out --notes',
      );
    const marks = this.#marks;
    // A run ends at the next mark.
    this.#runs.add(partitionPoint(marks.length - 1, (run) => isBefore(marks[run + 1]!)));
  }

  *#read(size: number): ReturnType<typeof entriesOf> {
    const marks = this.#marks!;
    for (const run of [...this.#runs].sort((a, b) => a - b)) {
      yield* entriesOf(
        this.#logged,
        marks[run]!.leaf,
        Math.min(size, marks[run + 1]?.leaf ?? size),
      );
    }
  }

  #part(name: string, bytes: Uint8Array): BundlePart {
    return { path: `${this.#name}/${name}`, bytes };
  }
}

function* sumsOf(differences: readonly number[]): Generator<number> {
  let sum = 0;
  for (const difference of differences) {
    sum += difference;
    yield sum;
  }
}

function isHold(records: Uint32Array, at: number): boolean {
  return (
    kindAt(records, at) === RECORD_KIND.transfer &&
    (records[at + AuditRecordWord.rowKind]! & 0xff) <= RowKind.creditSide &&
    isPending(records, at + body)
  );
}

function recordAt(records: Uint32Array, at: number): Uint32Array {
  return records.subarray(at, at + AUDIT_RECORD_WORDS);
}

export function keyWords(key: string): Uint32Array {
  return asWords(Buffer.from(key, 'latin1'));
}

/**
 * Encodes a transfer's remittance information (note) for an audit export: the length (u32), then
 * nonce and content. An erased note has the length 0.
 */
function contentItem(note: Uint32Array): Uint8Array {
  const length = isErased(note, 0) ? 0 : NONCE_BYTES + note[NoteWord.contentBytes]!;
  const from = NoteWord.nonce * WORD_BYTES;
  return Buffer.concat([
    bytesOf(Uint32Array.of(length)),
    bytesOf(note).subarray(from, from + length),
  ]);
}

/**
 * Wraps a Merkle hash store with a cache of the last tile (256 leaf hashes) that was read. A
 * read-only store rehashes a whole tile for each read, and a proof needs many reads.
 */
function cachingTile(tiles: HashStore, size: number): HashStore {
  let first = -1;
  let cached: Uint8Array = NOTHING;
  return {
    write: (level, index, hashes) => tiles.write(level, index, hashes),
    read(level, index, count) {
      if (level > 0) return tiles.read(level, index, count);
      if (first !== index - (index % TILE_HASHES)) {
        first = index - (index % TILE_HASHES);
        cached = tiles.read(0, first, Math.min(TILE_HASHES, size - first)).slice();
      }
      return cached.subarray((index - first) * HASH_BYTES, (index - first + count) * HASH_BYTES);
    },
  };
}
