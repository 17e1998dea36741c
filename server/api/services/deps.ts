import type { GetTopologyResponse } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import type { BucketProbe } from '../../arbiter/fitness.ts';
import type { Audit } from '../../audit/audit.ts';
import type { Gateway } from '../../core/gateway/api.ts';
import type { ClusterChanges } from '../../core/gateway/cluster-changes.ts';
import type { Ledgers } from '../../core/gateway/ledgers.ts';
import type { ArchiveOperation } from '../../core/registry/access-change.ts';
import type { AddressChange } from '../../core/registry/cluster-change.ts';
import type { AccessDeps } from '../access/access.ts';
import type { BankDeps } from './bank.ts';
import type { FetchTopology } from './free-space.ts';
import type { ReadAll } from './read-all.ts';
import type { OnDefect } from './unary.ts';
import type { EventFeeds } from './watch.ts';

/** The parts of the server that the gRPC services use. */
export interface ServiceDeps {
  readonly gateway: Gateway;
  readonly access: AccessDeps;
  readonly ledgers: Ledgers;
  readonly changes: Pick<ClusterChanges, 'make' | 'changeLayout'>;
  readonly topology: () => GetTopologyResponse;
  readonly askTopology: FetchTopology;
  /**
   * Runs this server's part of a test of the arbiter's bucket or, given `address`, has that server
   * run its part.
   */
  readonly probeArbiter: (url: string, probeId: string, address?: string) => Promise<BucketProbe>;
  /** Rejects unless the server answers at its new addresses. */
  readonly checkNewAddress: (change: AddressChange) => Promise<void>;
  readonly calls: BankDeps['calls'];
  readonly feeds: EventFeeds;
  readonly slotOwners: Uint16Array;
  /** The audit log, or null if the server has none. */
  readonly audit: Audit | null;
  readonly archiving: {
    check(operation: ArchiveOperation, read: ReadAll): Promise<boolean>;
    store(operation: ArchiveOperation, signal: AbortSignal): Promise<void>;
    reportFeed(caller: string, feed: string, beforeMs: number, signal: AbortSignal): Promise<void>;
    reportBackup(timeMs: number): Promise<void>;
  };
  /** Receives unexpected errors, which clients see only as INTERNAL. */
  readonly onDefect: OnDefect;
  /**
   * Receives the latency of each answered write request, and the number of messages that it
   * covered.
   */
  readonly onWritten?: ((tookMs: number, messages: number) => void) | undefined;
}
