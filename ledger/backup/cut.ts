import type { CrossingRows } from '../state/channels.ts';
import { concat } from '../words.ts';

// A backup is a chain of increments (cuts). Each has the records of all units' audit logs from the
// previous cut up to the seals of one epoch. docs/reference/storage-formats.md specifies the
// format.

/**
 * Format versions of a backup increment (cut), named after the feature that requires each. A
 * release refuses a version that is newer than it knows.
 */
export const BackupFormat = {
  first: 1,
  /**
   * The cluster has transfer notes, currency codes, or grants of the roles that came with them.
   * Releases up to 0.2.0 would lose these, so they refuse this format.
   */
  notes: 2,
  /**
   * The cluster has an archive horizon, so older records may have been deleted from its servers.
   */
  horizon: 3,
  /** The cluster has grants of the role `overdrawer`. */
  overdrawer: 4,
  /**
   * The cluster has reserved ledgers, in which only the built-in bank may book on its own accounts.
   */
  reserved: 5,
  /** The cluster has roles granted to groups of callers. */
  groups: 5,
  last: 5,
} as const;

/**
 * A request for the next increment (cut) of a backup. The existing backup belongs to `clusterId`
 * and ends at `fromEpoch`, which is 0 if there is none yet.
 */
export interface BackupRequest {
  readonly clusterId: string;
  readonly fromEpoch: number;
  /** Whether to include `settings.json` in the response. Servers up to 0.2.0 never send it. */
  readonly withSettings?: boolean;
  /**
   * Whether the caller will confirm once it has stored the increment. If so, the cluster counts it
   * as backed up only after that confirmation.
   */
  readonly willConfirm?: boolean;
}

/**
 * Paths of the files of a backup increment (cut), except for its blocks of records. A server sends
 * them in this order, with the blocks in between.
 */
export const CutFile = {
  about: 'cut.json',
  checkpoint: 'checkpoint',
  policy: 'policy',
  settings: 'settings.json',
  crossings: (unit: number) => `unit-${unit}/crossings.zst`,
  manifest: 'MANIFEST',
} as const;

/**
 * Maximum size of any file of a backup increment (cut), also after decompression. Only seals with
 * very many open cross-unit transfers come near it.
 */
export const CUT_FILE_BYTES_MAX = 1 << 30;
/**
 * Maximum size of a text file in a backup. The largest is a cut.json of about 25 MB, with the most
 * grants that a cluster can have.
 */
const CUT_TEXT_BYTES_MAX = 64 << 20;

export function bytesMaxOf(path: string): number {
  return path.endsWith('.zst') ? CUT_FILE_BYTES_MAX : CUT_TEXT_BYTES_MAX;
}

/**
 * Returns the path of a block of a unit's records within a backup increment. Blocks are numbered
 * from 1 in each increment.
 */
export function blockFile(unit: number, block: number): string {
  return `unit-${unit}/block-${block}.zst`;
}

/**
 * Returns the path of the optional file with a backup block's transfer notes. A server sends it,
 * and the block's erasures, before the block.
 */
export function notesFile(unit: number, block: number): string {
  return `unit-${unit}/notes-${block}.zst`;
}

export function erasuresFile(unit: number, block: number): string {
  return `unit-${unit}/erasures-${block}.zst`;
}

/**
 * Encodes a unit's cross-unit transfer state for a backup: 3 lengths in words, then the tables
 * `channels`, `opened` and `decisions`.
 */
export function encodeCrossings({ channels, opened, decisions }: CrossingRows): Uint32Array {
  const tables = [channels, opened, decisions];
  return concat([Uint32Array.from(tables, ({ length }) => length), ...tables]);
}

export function decodeCrossings(words: Uint32Array): CrossingRows {
  let at = 3;
  const next = (length: number) => {
    at += length;
    return words.slice(at - length, at);
  };
  return { channels: next(words[0]!), opened: next(words[1]!), decisions: next(words[2]!) };
}
