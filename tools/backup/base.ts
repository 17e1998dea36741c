/**
 * A base is a place to start from, so that nobody needs the cuts before it. For each unit it has a
 * snapshot (server/core/books/snapshot.ts) of books that end at a cut's seal and have archived all that
 * they may. Its folder also has the small files of that cut, and so stands alone.
 *
 * The signed seal covers balances and hashes. All else rests on the manifest, which is signed only
 * once the cluster has adopted the base's horizon. docs/reference/storage-formats.md has the files.
 */
import { hash } from 'node:crypto';
import { z } from 'zod';
import { bytesOf } from '../../ledger/audit/sum-node.ts';
import { withoutTexts } from '../../ledger/backup/notes.ts';
import { fitsHash, isErased } from '../../ledger/note.ts';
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
import type { Files } from '../../server/system/store/store.ts';
import { Cut, fingerprintOf, getFile } from './cut.ts';
import { BASE_FILE, type NamedCut } from './cuts.ts';
import { baseDiffers, foreign } from './errors.ts';
import { unpack } from './unpack.ts';

export const BASE_FORMAT = 1;
const VALUES_MAX = 2_000_000;

const aboutSchema = z.strictObject({
  format: z.literal(BASE_FORMAT),
  /** This is the fingerprint of the cut's manifest. */
  cut: z.string(),
  /** The base was made from this one, or from the beginning. */
  from: z.strictObject({ epoch: z.int(), hash: z.string() }).nullable(),
  horizon: horizonSchema.omit({ baseHash: true }),
  kept: z.strictObject({ accounts: z.int(), rows: z.int(), ids: z.int() }),
  /** Each unit has the text of `encodeState`, and `hashOf` each of its files. */
  units: z.array(z.strictObject({ state: z.string(), files: z.array(z.string()) })),
});
export type BaseAbout = z.output<typeof aboutSchema>;

/** The horizon of a base, but for where each unit stands. */
export type BasePlan = Omit<ClusterHorizon, 'units' | 'baseHash'>;

/** One stored file of chunks, and the hash that the manifest lists. */
export interface BaseFile {
  readonly path: string;
  readonly bytes: Uint8Array;
  readonly hash: string;
}

export class Base {
  readonly cut: Cut;
  readonly files: Files;
  readonly text: Uint8Array;
  readonly about: BaseAbout;
  readonly horizon: ClusterHorizon;

  /** Throws `base_differs` and `backup_foreign`, and as `Cut.read` does. */
  static async read(files: Files, named: NamedCut): Promise<Base> {
    const text = await getFile(files, `${named.folder}/${BASE_FILE}`);
    const cut = await Cut.read(files, named);
    let value: { format?: number } | null = null;
    try {
      value = parseJson(text.toString(), VALUES_MAX) as { format?: number };
      return new Base(files, cut, text, aboutSchema.parse(value));
    } catch (error) {
      if ((value?.format ?? 0) > BASE_FORMAT)
        throw foreign(`${cut.folder} has a later format`, 'use the release that made it');
      throw baseDiffers(cut.folder, `${BASE_FILE} is malformed, or of another cut`, error);
    }
  }

  constructor(files: Files, cut: Cut, text: Uint8Array, about: BaseAbout) {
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

/** A cut's time is in milliseconds, and no seal may be later than the horizon. */
export function horizonTimeOf({ about }: Cut): string {
  return `${BigInt(Date.parse(about.time) + 1) * 1_000_000n - 1n}`;
}

export function chunksFile(unit: number, number: number): string {
  return `unit-${unit}/books-${number}.zst`;
}

/** Each chunk has its table and its length, and then its words. */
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

/** Throws `base_differs` and `backup_changed`. */
export function chunksIn(file: BaseFile): BooksChunk[] {
  const chunks = decodeChunks(unpack(file.path, file.bytes));
  if (hashOf(chunks) === file.hash) return chunks;
  throw baseDiffers(file.path, `it is not as ${BASE_FILE} lists it`);
}

/** A copy of a base may lack erased texts, and is the same base. A text counts by its own hash. */
export function hashOf(chunks: readonly BooksChunk[]): string {
  const isSound = (note: Uint32Array): boolean => isErased(note, 0) || fitsHash(note, 0);
  return hash('sha256', encodeChunks(chunks.map((chunk) => erasing(chunk, isSound))));
}

export function erasing(chunk: BooksChunk, isGone: (note: Uint32Array) => boolean): BooksChunk {
  if (chunk.table !== SnapshotTable.keptNotes) return chunk;
  return { ...chunk, rows: withoutTexts(chunk.rows, isGone) };
}
