import type { SignerKey } from '../../../ledger/audit/key.ts';
import type { LedgerDefinition } from '../../core/topology.ts';
import type { LoggedUnit } from '../log/entries.ts';
import type { AuditStore } from '../log/store.ts';
import type { RequestUnit } from './unit-requests.ts';

/**
 * The sources of an export: the cluster-wide audit log (one entry for each snapshot of all units),
 * a way to query each unit, and the cluster's keys and ledgers.
 */
export interface ClusterLogs {
  readonly clusterId: string;
  /**
   * Whether the cluster was restored from a backup, so that its audit logs begin with another
   * cluster's.
   */
  readonly isRestored: boolean;
  /** Whether a replica may be on release 0.5.0, which refuses the requests' newer fields. */
  readonly hasOlderReplicas?: boolean;
  readonly epochs: AuditStore;
  /** Returns the units that may have the account, ascending, or all units for null. */
  readonly unitsOf: (account: bigint | null) => readonly number[];
  readonly ask: RequestUnit;
  readonly ledgers: readonly LedgerDefinition[];
  /** The public keys that an export names as its signers, in the C2SP tlog-policy format. */
  readonly policy: string;
  /** Returns the key of the given generation that signs the export's manifest. */
  readonly keyOf: (generation: number) => SignerKey;
  /** Creation date of the export. Informational only. */
  readonly made: Date;
}

/** The sources of an export with a local replica of every unit, from unit 1 on. */
export interface ExportedLogs extends ClusterLogs {
  readonly units: readonly LoggedUnit[];
}
