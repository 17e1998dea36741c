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
   * Whether this server has ever been connected to another. If so, it doesn't count as a
   * single-server cluster, even if `topology` lists no other server.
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
  /** Memory for the Bloom filters of transfer ids of all units together. The default is 64 MiB. */
  readonly idFilterBytes?: number;
  readonly residentTransfersMax: number;
  /**
   * How long a Raft voter may be silent before it loses its vote until it returns, provided that
   * its group has enough other servers. The default is 60 s.
   */
  readonly shrinkAfterMs: number;
  /**
   * Overrides the timeouts of the protocol that decides which of two cities may continue alone when
   * they lose contact. The simulator uses shorter ones.
   */
  readonly arbiterTimes?: ArbiterTimes;
  readonly erasureTimes?: ErasureTimes;
  /**
   * A replica builds an in-memory filter of existing transfer ids if too many duplicate checks go
   * to SQLite. It counts those checks in windows of this many ids. The default is
   * ID_FILTER_WINDOW_IDS; the simulator uses fewer.
   */
  readonly idFilterWindow?: number;
  /** Rate limit of snapshot transfers. The default is SNAPSHOT_BYTES_PER_SECOND. */
  readonly copyBytesPerSecond?: number;
  /**
   * Maximum number of rows in one resumable batch (part) of a Raft snapshot. The default is
   * SNAPSHOT_PART_ROWS; the simulator uses fewer.
   */
  readonly copyPartRows?: number;
  /**
   * For disaster recovery, a server in a remote city keeps its shards' databases consistent with
   * each other: it delays writing to SQLite until it has polled all leaders' commit indexes. It
   * writes anyway once `bytes` are unwritten and no poll has completed for `stallMs`. The defaults
   * are DIRTY_BYTES_SLOW and HOLD_STALL_MS; the simulator uses less.
   */
  readonly holdLimits?: { readonly bytes: number; readonly stallMs: number };
  readonly release: Release;
}
