import type { ServerId } from '../../../consensus/types.ts';
import type { ArbiterTimes } from '../arbiter/arbiter.ts';
import type { Release } from '../release.ts';
import type { Topology } from '../topology.ts';
import type { ErasureTimes } from './note-scrubber.ts';

export interface ServerOptions {
  readonly self: ServerId;
  readonly zone: string;
  /** 32 hex digits. Servers and files of another cluster are refused. */
  readonly clusterId: string;
  /**
   * The topology from the configuration. In a new cluster, the first leader stores it in the
   * replicated metadata.
   */
  readonly topology: Topology;
  /**
   * Whether this server has ever been connected to another, even one that `topology` doesn't list.
   */
  readonly hasMetPeers?: boolean;
  /** Whether a cluster that this server founds enforces access rights from the start. */
  readonly beginsWithRights?: boolean;
  /**
   * The cluster's founding servers, which never change. Empty on a server that was added later,
   * which waits for a leader to add it.
   */
  readonly founders: readonly ServerId[];
  readonly tickMs: number;
  readonly heartbeatMs: number;
  readonly voteRefusalMs: number;
  /** Stall of the disk or event loop after which this server gives up leadership. */
  readonly stallMs: number;
  readonly candidacyCityMs: { readonly min: number; readonly max: number };
  readonly candidacyRemoteMs: { readonly min: number; readonly max: number };
  readonly segmentBytes: number;
  readonly logCacheBytes: number;
  /**
   * Total bytes of log entries, already durable in SQLite, that are retained for peers that come
   * back.
   */
  readonly logKeepBytes: number;
  /** Free disk space below which this server gives up leadership and proposes nothing. */
  readonly diskReserveBytes: number;
  /** Number of accounts that fit in this server's memory (memory.ts). The default is no limit. */
  readonly accountsMax?: number;
  readonly residentTransfersMax: number;
  /** Silence after which a voter's vote goes to another server. The default is 60 s. */
  readonly shrinkAfterMs: number;
  /**
   * Overrides the default timeouts of the tie-breaker protocol between two cities. The simulator
   * uses shorter ones.
   */
  readonly arbiterTimes?: ArbiterTimes;
  readonly erasureTimes?: ErasureTimes;
  /**
   * Number of transfer ids per window in which a unit counts its duplicate checks in SQLite, to
   * decide whether to build an in-memory filter. The default is ID_FILTER_WINDOW_IDS; the simulator
   * uses fewer.
   */
  readonly idFilterWindow?: number;
  /** Rate limit of snapshot transfers. The default is SNAPSHOT_BYTES_PER_SECOND. */
  readonly copyBytesPerSecond?: number;
  /** Rows per part of a snapshot. The default is SNAPSHOT_PART_ROWS; the simulator uses fewer. */
  readonly copyPartRows?: number;
  /**
   * A remote-city server delays its writes to SQLite to keep all units consistent for disaster
   * recovery. It stops delaying once `bytes` are unwritten and its polls of the leaders have
   * stalled for `stallMs`. The simulator uses less than the defaults, DIRTY_BYTES_SLOW and
   * HOLD_STALL_MS.
   */
  readonly holdLimits?: { readonly bytes: number; readonly stallMs: number };
  readonly release: Release;
}
