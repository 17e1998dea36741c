import type { ChainName } from './format.ts';

const MIB = 2 ** 20;

/** The disk limits of one hash chain of the access log. */
export interface ChainRetention {
  /** Size at which a segment file is finished and a new one begins. */
  readonly segmentBytes: number;
  /**
   * Bytes of newer lines that must remain before a file may be deleted. The verifier relies on
   * this.
   */
  readonly keepBytes: number;
  /**
   * Size at which the chain refuses new lines. If set, only archived files are deleted; if not, old
   * files are deleted automatically.
   */
  readonly fullBytes?: number;
}

/** Size of the chain `calls` at which it accepts no more lines about payments and reads. */
export const ACTIVITY_BYTES_MAX = 1_024 * MIB;
/** Size of the chain `calls` at which it refuses the other calls too. */
export const CALLS_BYTES_MAX = ACTIVITY_BYTES_MAX + 1_024 * MIB;
/**
 * Space in the access log that only callers with an administrative or compliance role may fill. As
 * an exception, a caller that has logged less than QUOTA_BYTES_MIN, such as the end-of-day job, may
 * use the first half of it.
 */
export const STAFF_RESERVE_BYTES = 128 * MIB;
/**
 * Extra space beyond CALLS_BYTES_MAX for archivers, because the calls that free space are logged
 * too.
 */
const ARCHIVERS_BYTES = 64 * MIB;
/** Minimum quota of access-log bytes per caller name, however little space is free. */
export const QUOTA_BYTES_MIN = MIB;
/**
 * Interval at which the access log's size is remeasured, because operators archive files while the
 * server runs.
 */
export const MEASURE_MS = 60_000;

export const RETENTION: Readonly<Record<ChainName, ChainRetention>> = {
  // If new calls displaced old ones, an operator could erase a call by making many more.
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

/**
 * Interval for which refusals are counted before they are written. Also the retry interval of a
 * failed log.
 */
export const TALLY_MS = 1_000;
export const TALLY_LINES_MAX = 100;
/**
 * Maximum distinct refusal lines per caller and interval, so that one caller's flood can't hide
 * other callers' refusals.
 */
export const TALLY_LINES_PER_CALLER_MAX = 25;

/**
 * Maximum lines per caller name that wait for the disk. Further calls fail with
 * `access_log_failed`.
 */
export const WRITES_WAITING_MAX = 1_024;
/**
 * Timeout of one disk operation of the access log. After it, the log counts as failed until the
 * disk responds.
 */
export const DISK_MS_MAX = 10_000;

export const PAGE_BYTES_MAX = MIB;
export const PAGE_MS_MAX = 15_000;
/** Maximum concurrent page reads of the access log. Further reads are refused with `overloaded`. */
export const READS_WAITING_MAX = 16;
/** Number of concurrent page reads that a single caller must leave free for other callers. */
export const READS_RESERVE = 8;

/** Interval at which a server records the heads of its peers' access logs. */
export const WITNESS_MS = 60_000;
/**
 * Delay before a server first records the heads of its peers' access logs. It is short, so that a
 * server that restarts often still does so.
 */
export const FIRST_WITNESS_MS = 5_000;

/** Maximum findings that `access log --verify` lists for one hash chain. */
export const FINDINGS_PER_CHAIN_MAX = 20;
