// A base (full) backup is a starting point for restores, which makes the earlier increments (cuts)
// unnecessary. For each unit it has a snapshot (server/core/books/snapshot.ts) of the database at
// the end of one increment, with everything archivable removed. Its folder also has that
// increment's metadata files, so it is self-contained.
// The increment's signed balance snapshot (seal) covers the balances and hashes. Everything else
// depends on base.json, which is signed only once the cluster has archived its transfers up to this
// base. docs/reference/storage-formats.md lists the files.

import { hash } from 'node:crypto';
import { z } from 'zod';
import { withoutTexts } from '../../ledger/backup/notes.ts';
import { isErased, matchesHash } from '../../ledger/note.ts';
import { bytesOf } from '../../ledger/words.ts';
import { horizonSchema } from '../../server/audit/export/cut-about.ts';
import {
  type BooksChunk,
  type BooksState,
  SnapshotTable,
} from '../../server/core/books/snapshot.ts';
import { decodeState } from '../../server/core/catch-up/state-text.ts';
import { parseJson } from '../../server/core/json-text.ts';
import type { ClusterHorizon } from '../../server/core/registry/horizon.ts';
import { concat } from '../../server/core/words.ts';
import type { StoreReader } from '../../server/system/store/store.ts';
import { BackupCut, fingerprintOf, getFile } from './cut.ts';
import { decompress } from './decompress.ts';
import { backupForeign, baseDiffers } from './errors.ts';
import { BASE_FILE, type NamedCut } from './folder-names.ts';

/** Format version of base.json, a base backup's manifest. */
export const BASE_FORMAT = 1;
const VALUES_MAX = 2_000_000;

const aboutSchema = z.strictObject({
  format: z.literal(BASE_FORMAT),
  /**
   * Hash and size (`fingerprintOf`) of the manifest of the increment at which the base was made.
   */
  cut: z.string(),
  /**
   * The earlier base backup that this one was built from, or null if it was built from the
   * beginning.
   */
  from: z.strictObject({ epoch: z.int(), hash: z.string() }).nullable(),
  horizon: horizonSchema.omit({ baseHash: true }),
  kept: z.strictObject({ accounts: z.int(), rows: z.int(), ids: z.int() }),
  /**
   * For each unit: its snapshot's state (`encodeState`) and the hash of each of its files
   * (`baseFileHash`).
   */
  units: z.array(z.strictObject({ state: z.string(), files: z.array(z.string()) })),
});
/** The content of base.json, a base backup's manifest. */
export type BaseAbout = z.output<typeof aboutSchema>;

/**
 * The archiving parameters of a new base (full) backup: up to which snapshot transfers are
 * archived, which ids are dropped and which transfers are kept. The per-unit positions and the hash
 * are known only once it is built.
 */
export type BasePlan = Omit<ClusterHorizon, 'units' | 'baseHash'>;

/**
 * A file of a base backup: compressed snapshot chunks of one unit, and the hash that base.json
 * lists for them.
 */
export interface BaseFile {
  readonly path: string;
  readonly bytes: Uint8Array;
  readonly hash: string;
}

/**
 * A base backup: a snapshot of all units at one increment (cut), from which a restore can start.
 */
export class BaseBackup {
  readonly cut: BackupCut;
  readonly files: StoreReader;
  readonly text: Uint8Array;
  readonly about: BaseAbout;
  readonly horizon: ClusterHorizon;

  /**
   * Reads a base backup's metadata, and checks that it matches its increment (cut). Throws
   * `base_differs`, `backup_foreign`, `backup_changed` and `backup_cut_short`.
   */
  static async read(files: StoreReader, named: NamedCut): Promise<BaseBackup> {
    const text = await getFile(files, `${named.folder}/${BASE_FILE}`);
    const cut = await BackupCut.read(files, named);
    let value: { format?: number } | null = null;
    try {
      value = parseJson(text.toString(), VALUES_MAX) as { format?: number };
      return new BaseBackup(files, cut, text, aboutSchema.parse(value));
    } catch (error) {
      if ((value?.format ?? 0) > BASE_FORMAT)
        throw backupForeign(`${cut.folder} has a later format`, 'use the release that made it');
      throw baseDiffers(cut.folder, `${BASE_FILE} is malformed, or belongs to another cut`, error);
    }
  }

  constructor(files: StoreReader, cut: BackupCut, text: Uint8Array, about: BaseAbout) {
    this.files = files;
    this.cut = cut;
    this.text = text;
    this.about = about;
    this.horizon = { ...about.horizon, baseHash: hash('sha256', text) };
    const isOfCut =
      about.cut === fingerprintOf(cut.texts.manifest) &&
      about.horizon.epoch === cut.about.epoch &&
      about.horizon.time === horizonTimeOf(cut) &&
      about.horizon.units.length === cut.about.units.length &&
      cut.about.units.every((_, i) => this.stateOf(i + 1).unit === i + 1);
    if (!isOfCut) throw new Error('another cut');
  }

  get epoch(): number {
    return this.horizon.epoch;
  }

  stateOf(unit: number): BooksState {
    return decodeState(Buffer.from(this.about.units[unit - 1]!.state))!.state;
  }

  async *filesOf(unit: number): AsyncGenerator<BaseFile> {
    for (const [i, hash] of this.about.units[unit - 1]!.files.entries()) {
      const path = `${this.cut.folder}/${chunksFile(unit, i + 1)}`;
      yield { path, bytes: await getFile(this.files, path), hash };
    }
  }
}

/**
 * Returns the time up to which transfers are archived (horizon) by a full backup at this increment,
 * in ns as a decimal string. The increment's time has only milliseconds, and must not precede any
 * unit's snapshot, so this is the last ns of that millisecond.
 */
export function horizonTimeOf({ about }: BackupCut): string {
  return `${BigInt(Date.parse(about.time) + 1) * 1_000_000n - 1n}`;
}

export function chunksFile(unit: number, number: number): string {
  return `unit-${unit}/books-${number}.zst`;
}

/** Serializes snapshot chunks. Each is its table number, its length in words, and then its rows. */
export function encodeChunks(chunks: readonly BooksChunk[]): Uint8Array {
  return bytesOf(
    concat(chunks.flatMap(({ table, rows }) => [Uint32Array.of(table, rows.length), rows])),
  );
}

export function decodeChunks(words: Uint32Array): BooksChunk[] {
  const chunks: BooksChunk[] = [];
  for (let at = 0; at < words.length; at += 2 + words[at + 1]!) {
    chunks.push({ table: words[at]!, rows: words.slice(at + 2, at + 2 + words[at + 1]!) });
  }
  return chunks;
}

/**
 * Decompresses a base backup's file, and checks it against its listed hash. Throws `base_differs`
 * and `backup_changed`.
 */
export function chunksIn(file: BaseFile): BooksChunk[] {
  const chunks = decodeChunks(decompress(file.path, file.bytes));
  if (baseFileHash(chunks) === file.hash) return chunks;
  throw baseDiffers(file.path, `it does not match its entry in ${BASE_FILE}`);
}

/**
 * Returns the SHA-256 of database snapshot chunks without the transfers' remittance texts (notes),
 * so that erasing a text does not change a base backup's hash. Each text is covered by a hash
 * stored beside it; one that does not match that hash is left in.
 */
export function baseFileHash(chunks: readonly BooksChunk[]): string {
  const isIntact = (note: Uint32Array): boolean => isErased(note, 0) || matchesHash(note, 0);
  return hash('sha256', encodeChunks(chunks.map((chunk) => eraseTexts(chunk, isIntact))));
}

/**
 * Returns the snapshot chunk without the texts of the transfer notes for which `isGone` is true.
 */
export function eraseTexts(chunk: BooksChunk, isGone: (note: Uint32Array) => boolean): BooksChunk {
  if (chunk.table !== SnapshotTable.keptNotes) return chunk;
  return { ...chunk, rows: withoutTexts(chunk.rows, isGone) };
}
