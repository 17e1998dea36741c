import type { CrossingRows } from '../state/channels.ts';
import { concat } from '../words.ts';

// A backup is a chain of increments (cuts). Each has the records of all units' audit logs from the
// previous increment up to one consistent snapshot of all units. docs/reference/storage-formats.md
// specifies the format.

/**
 * Format versions of a backup increment (cut), named after the feature that requires each. A
 * release refuses a version that is newer than it knows.
 */
export const BackupFormat = {
  first: 1,
  /**
   * The format for a cluster that has remittance information (notes) on transfers, currency codes,
   * or access roles that were introduced with these. Releases up to 0.2.0 would lose them, so they
   * refuse this format.
   */
  notes: 2,
  /**
   * The format for a cluster that archives: transfers up to some time (the horizon) may have been
   * deleted from its servers.
   */
  horizon: 3,
  /**
   * The format for a cluster in which a caller has the role `overdrawer`, which allows transfers
   * past an account's limit.
   */
  overdrawer: 4,
  /**
   * The backup format that is required if the cluster has a reserved ledger: one in which clients
   * may not book directly on the accounts that the built-in banking service manages.
   */
  reserved: 5,
  /** The format for a cluster in which roles are granted to groups of callers. */
  groups: 5,
  /** The format for a cluster with a revoked name, a grant with a logging setting, or the role `onboarder`. */
  accessControls: 6,
  last: 6,
} as const;

/**
 * A request for the next increment of a backup. The existing backup belongs to `clusterId` and ends
 * at the cluster-wide snapshot with the number `fromEpoch`, which is 0 if there is no backup yet.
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
 * Maximum size of any file of a backup increment (cut), also after decompression. Only a snapshot
 * with very many cross-unit transfers in flight comes near it.
 */
export const CUT_FILE_BYTES_MAX = 1 << 30;
/**
 * Maximum size of a text file in a backup. The largest is an increment's description (cut.json), of
 * about 25 MB if the cluster has the maximum number of access grants.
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
 * Returns the path of the optional file with the remittance information (notes) of the transfers in
 * one block of a backup's records. A server sends it, and the list of erased notes, before the
 * block.
 */
export function notesFile(unit: number, block: number): string {
  return `unit-${unit}/notes-${block}.zst`;
}

export function erasuresFile(unit: number, block: number): string {
  return `unit-${unit}/erasures-${block}.zst`;
}

/**
 * Encodes for a backup what a unit (shard) needs to continue its transfers with other units. The
 * result has 3 lengths in words, followed by 3 tables: the sequence numbers per other unit
 * (`channels`), the transfers in flight (`opened`), and this unit's decisions on transfers that
 * other units started.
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
