import type { ChainName } from './format.ts';

const MIB = 2 ** 20;

/** How much of the disk a chain takes. */
export interface Retention {
  /** A file that has reached this size is never written again. */
  readonly segmentBytes: number;
  /** A file may go only while this much of newer lines stays. Verifiers rely on it. */
  readonly keepBytes: number;
  /** With this limit only archived files are deleted: a chain that has reached it takes no lines. */
  readonly fullBytes?: number;
}

export const CALLS_BYTES_MAX = 1_024 * MIB;
/** Lenders and writers leave this much of it to administration, or half while below SHARE_BYTES_MIN. */
export const STAFF_RESERVE_BYTES = 128 * MIB;
/** Archivers may write this much beyond it, since the calls that make room are logged too. */
const ARCHIVERS_BYTES = 64 * MIB;
/** A name that has written less than this is not over its share, however little is free. */
export const SHARE_BYTES_MIN = MIB;
/** Operators archive files while the server runs, so their size is looked at this often. */
export const MEASURE_MS = 60_000;

export const RETENTION: Readonly<Record<ChainName, Retention>> = {
  // If old calls made room for new ones, an operator could wipe out a call by making many more.
  calls: {
    segmentBytes: 4 * MIB,
    keepBytes: 256 * MIB,
    fullBytes: CALLS_BYTES_MAX + ARCHIVERS_BYTES,
  },
  refusals: { segmentBytes: 4 * MIB, keepBytes: 64 * MIB },
  'noted-calls': { segmentBytes: 4 * MIB, keepBytes: 64 * MIB },
  'noted-refusals': { segmentBytes: 4 * MIB, keepBytes: 16 * MIB },
};

export const FIELD_CHARS_MAX = 320;
export const DETAIL_CHARS_MAX = 2_048;

/** Refusals are counted for this long and then written. A log that failed is tried as often. */
export const TALLY_MS = 1_000;
export const TALLY_LINES_MAX = 100;
/** One caller's flood must leave room for the refusals of others. */
export const TALLY_LINES_PER_CALLER_MAX = 25;

/** With this many lines of one name waiting for the disk, its further calls fail with `access_log_failed`. */
export const WRITES_WAITING_MAX = 1_024;
/** A disk that takes longer for one step counts as failed, until it answers. */
export const DISK_MS_MAX = 10_000;

export const PAGE_BYTES_MAX = MIB;
export const PAGE_MS_MAX = 15_000;
/** With this many pages being read, further reads are refused as overloaded. */
export const READS_WAITING_MAX = 16;
/** One name leaves this many of them to others. */
export const READS_RESERVE = 8;

export const NOTE_HEADS_MS = 60_000;
/** The first round comes early, so that a server that restarts often takes notes too. */
export const FIRST_NOTE_HEADS_MS = 5_000;

/** `access log --verify` lists this many findings of a chain, and leaves out the rest. */
export const FINDINGS_PER_CHAIN_MAX = 20;
