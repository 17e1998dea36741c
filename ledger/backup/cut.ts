import type { CrossingRows } from '../state/channels.ts';
import { joinRows } from '../state/seals.ts';

// A backup is a chain of cuts. Each has the records of all units' audit logs from the cut before it
// up to the seals of one epoch. docs/reference/storage-formats.md has the format.

export const BackupFormat = {
  first: 1,
  /**
   * The cluster has notes, currency codes, or grants of the roles that came with them. Releases up to
   * 0.2.0 would lose these, so they refuse such a cut.
   */
  notes: 2,
  /** The cluster has a horizon. */
  horizon: 3,
  /** The cluster has grants of the role `overdrawer`. */
  overdrawer: 4,
  /** The cluster has ledgers that are reserved for the bank. */
  reserved: 5,
  /** The cluster has grants to groups. */
  groups: 5,
  last: 5,
} as const;

/** The backup so far is of this cluster, and ends with this epoch; with 0 there is none yet. */
export interface BackupRequest {
  readonly clusterId: string;
  readonly fromEpoch: number;
  /** Asks for the file `settings`. Servers up to 0.2.0 send none. */
  readonly withSettings?: boolean;
  /** The cluster takes the cut for stored only once it is told so. */
  readonly willConfirm?: boolean;
}

/** The files of a cut, but for its blocks. A server sends them in this order, the blocks between. */
export const CutFile = {
  about: 'cut.json',
  checkpoint: 'checkpoint',
  policy: 'policy',
  settings: 'settings.json',
  crossings: (unit: number) => `unit-${unit}/crossings.zst`,
  manifest: 'MANIFEST',
} as const;

/** No file of a cut is larger, even unpacked. Only seals with very many open crossings come near. */
export const CUT_FILE_BYTES_MAX = 1 << 30;
/** The largest text is a cut.json of some 25 MB, with all the grants that a cluster can have. */
const CUT_TEXT_BYTES_MAX = 64 << 20;

export function bytesMaxOf(path: string): number {
  return path.endsWith('.zst') ? CUT_FILE_BYTES_MAX : CUT_TEXT_BYTES_MAX;
}

/** Blocks are numbered from 1 in each cut. */
export function blockFile(unit: number, block: number): string {
  return `unit-${unit}/block-${block}.zst`;
}

/** A block may have these two files beside it (notes.ts), which a server sends before it. */
export function notesFile(unit: number, block: number): string {
  return `unit-${unit}/notes-${block}.zst`;
}

export function erasuresFile(unit: number, block: number): string {
  return `unit-${unit}/erasures-${block}.zst`;
}

/** Three lengths in words come first, and then the three tables. */
export function encodeCrossings({ channels, opened, decisions }: CrossingRows): Uint32Array {
  const tables = [channels, opened, decisions];
  return joinRows([Uint32Array.from(tables, ({ length }) => length), ...tables]);
}

export function decodeCrossings(words: Uint32Array): CrossingRows {
  let at = 3;
  const next = (length: number) => {
    at += length;
    return words.slice(at - length, at);
  };
  return { channels: next(words[0]!), opened: next(words[1]!), decisions: next(words[2]!) };
}
