import type { ServerId } from '../../../consensus/types.ts';
import type { ArbiterTimes } from '../arbiter/arbiter.ts';
import type { Release } from '../release.ts';
import type { Topology } from '../topology.ts';
import type { ErasureTimes } from './erasures.ts';

export interface ServerOptions {
  readonly self: ServerId;
  readonly zone: string;
  /** 32 hex digits. Servers and files of another cluster are refused. */
  readonly clusterId: string;
  /** The topology as configured. The registry's first leader writes it into the registry. */
  readonly topology: Topology;
  /** True if this server has ever met another, which `topology` need not name. */
  readonly hasMetPeers?: boolean;
  /** A cluster that this server founds has rights in force from its first moment. */
  readonly beginsWithRights?: boolean;
  /**
   * The servers that this one began with, which never change. A server that was added later has
   * none, and waits to be added.
   */
  readonly founders: readonly ServerId[];
  readonly tickMs: number;
  readonly heartbeatMs: number;
  readonly voteRefusalMs: number;
  /** A server whose disk or event loop stands still for this long gives its groups away. */
  readonly stallMs: number;
  readonly candidacyCityMs: { readonly min: number; readonly max: number };
  readonly candidacyRemoteMs: { readonly min: number; readonly max: number };
  readonly segmentBytes: number;
  readonly logCacheBytes: number;
  /**
   * Entries that the books hold durably are kept for peers that come back, up to this size for all
   * units together.
   */
  readonly logKeepBytes: number;
  /** DiskRoom keeps this much of the disk free. */
  readonly diskReserveBytes: number;
  /** The server has memory for so many accounts (memory.ts). The default is no limit. */
  readonly accountsMax?: number;
  readonly residentTransfersMax: number;
  /**
   * A voter that is silent for this long gives its vote to another server (MembershipReconciler).
   * The default is 60 s.
   */
  readonly shrinkAfterMs: number;
  /** The defaults are in limits.ts; simulated runs use less. */
  readonly arbiterTimes?: ArbiterTimes;
  readonly erasureTimes?: ErasureTimes;
  /** The default is ID_FILTER_WINDOW_IDS; simulated runs use less. */
  readonly idFilterWindow?: number;
  /** The default is SNAPSHOT_BYTES_PER_SECOND. */
  readonly copyBytesPerSecond?: number;
  /** The default is SNAPSHOT_PART_ROWS; simulated runs use less. */
  readonly copyPartRows?: number;
  /** The defaults are DIRTY_BYTES_SLOW and HOLD_STALL_MS; simulated runs use less. */
  readonly holdLimits?: { readonly bytes: number; readonly stallMs: number };
  readonly release: Release;
}
