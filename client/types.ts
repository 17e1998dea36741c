import type { ArbiterStatus, Placement, Survives } from './layout-types.ts';
import type { Note } from './note.ts';
import type { PendingState } from './read-types.ts';
import type { AccountStatus, TransferStatus } from './status.ts';

/**
 * Ids, amounts and balances are bigint, 0 .. 2^128-1. Amounts count the smallest unit of the
 * ledger's currency. Timestamps are in nanoseconds since 1970, UTC, and the ledger gives them.
 */
export interface NewAccount {
  /**
   * Choose the id with `accountId()`, or with `spreadAccountId()` for a spread account, and keep it
   * for every retry.
   */
  readonly id: bigint;
  /** The ledger of the account. `topology()` has its currency and scale. */
  readonly ledger: number;
  /** The kind of account by your chart of accounts, 1 .. 65535. */
  readonly code: number;
  /** The sum of AccountFlag values. */
  readonly flags?: number;
  /** User data is yours. The ledger keeps and returns it. */
  readonly userData128?: bigint;
  readonly userData64?: bigint;
  readonly userData32?: number;
  /** The time at which an imported account was opened. The ledger gives it to all others. */
  readonly timestamp?: bigint;
}

/** The bits of `flags`. The manual's API reference describes each in full. */
export const AccountFlag = {
  /**
   * The account is created only together with the next one of the request. `chain` sets this flag.
   */
  linked: 1 << 0,
  /** Refuses transfers after which pending and posted debits would exceed posted credits. */
  debitsMustNotExceedCredits: 1 << 1,
  /**
   * Refuses transfers after which pending and posted credits would exceed posted debits. An account
   * can't have both limits.
   */
  creditsMustNotExceedDebits: 1 << 2,
  /** Keeps the balances after each transfer, for fast reading. */
  history: 1 << 3,
  /**
   * The account is from the past and has a timestamp of its own. All accounts of the request must
   * then have this flag.
   */
  imported: 1 << 4,
  /** Refuses all transfers. */
  closed: 1 << 5,
  /**
   * The account is the bank's own and has a part in every unit, so that no transfer crosses for it.
   * `spreadAccountId` gives its id.
   */
  spread: 1 << 6,
  /** A block refuses new debits. Only the server sets this. */
  debitsBlocked: 1 << 7,
  /** A block refuses new credits. Only the server sets this. */
  creditsBlocked: 1 << 8,
  /** A block of an amount stands. Only the server sets this. */
  amountBlocked: 1 << 9,
} as const;

export const TransferFlag = {
  /**
   * The transfer is booked only together with the next one of the request. `chain` sets this flag.
   */
  linked: 1 << 0,
  /** Reserves the amount until it is posted, voided or expires. */
  pending: 1 << 1,
  /** `post` sets this flag. */
  postPendingTransfer: 1 << 2,
  /** `voidOf` sets this flag. */
  voidPendingTransfer: 1 << 3,
  /** Books at most what the debit account has. */
  balancingDebit: 1 << 4,
  /** Books at most what brings the credit account's credits up to its posted debits. */
  balancingCredit: 1 << 5,
  /** Closes the debit account while this pending transfer is neither voided nor expired. */
  closingDebit: 1 << 6,
  /** Closes the credit account while this pending transfer is neither voided nor expired. */
  closingCredit: 1 << 7,
  /**
   * The transfer is from the past and has a timestamp of its own. All transfers of the request must
   * then have this flag.
   */
  imported: 1 << 8,
  /** The transfer was booked with a note. Only the server sets this. */
  noted: 1 << 9,
  /** Blocks the debit account for debits. `block` sets this flag. */
  blockingDebit: 1 << 10,
  /** Blocks the debit account for credits. `block` sets this flag. */
  blockingCredit: 1 << 11,
  /** Books the transfer even if the debit account lacks the money. It needs the role `overdrawer`. */
  overdrawing: 1 << 12,
  /** Blocks the amount on the debit account. `blockAmount` sets this flag. */
  blockingAmount: 1 << 13,
} as const;

export interface Balances {
  readonly debitsPending: bigint;
  readonly debitsPosted: bigint;
  readonly creditsPending: bigint;
  readonly creditsPosted: bigint;
}

export interface Account extends Required<NewAccount>, Balances {}

export interface NewTransfer {
  /**
   * Choose the id with `id()` before the first try, and keep it for every retry: one id is booked
   * once.
   */
  readonly id: bigint;
  /**
   * In a post or a void, 0 means the account of the pending transfer. It is better to name both
   * accounts, as `post` and `voidOf` do, because otherwise all units may have to be asked.
   */
  readonly debitAccountId: bigint;
  readonly creditAccountId: bigint;
  /**
   * A balancing transfer books at most this, and `post` explains the amount of a post. Only a void
   * may leave it out, because a forgotten amount is not 0.
   */
  readonly amount: bigint;
  /** The ledger of both accounts. In a post or a void 0 means that of the pending transfer. */
  readonly ledger: number;
  /**
   * The kind of transfer by your own list, 1 .. 65535. In a post or a void 0 means that of the
   * pending transfer.
   */
  readonly code: number;
  /** The pending transfer that this one posts or voids. */
  readonly pendingId?: bigint;
  /** This pending transfer expires after so many seconds. 0 means never. */
  readonly timeout?: number;
  /** The sum of TransferFlag values. */
  readonly flags?: number;
  /**
   * User data is yours. The ledger keeps and returns it. In a post or a void 0 means that of the
   * pending transfer.
   */
  readonly userData128?: bigint;
  readonly userData64?: bigint;
  readonly userData32?: number;
  /** The time at which an imported transfer was booked. The ledger gives it to all others. */
  readonly timestamp?: bigint;
  /** What the transfer is for. Send the same note with every retry. */
  readonly note?: Note | undefined;
}

export interface Transfer extends Required<Omit<NewTransfer, 'note'>> {
  /**
   * Only reads with `notes` give this. A post or void without a note of its own, and so without the
   * flag `noted`, has that of its pending transfer.
   */
  readonly note?: Note;
  readonly pendingState: PendingState;
  /** The time at which a pending transfer expires unless it is resolved before. 0 means never. */
  readonly expiresTimestamp: bigint;
}

export interface AccountResult {
  readonly status: AccountStatus;
  /**
   * True if the account is there, as requested: for `created`, for `exists`, and for
   * `linked_event_failed` in a chain that was created before.
   */
  readonly ok: boolean;
  /** The account's timestamp if `ok`, and otherwise the time of the refusal. */
  readonly timestamp: bigint;
}

export interface TransferResult {
  readonly status: TransferStatus;
  /**
   * True if the transfer is booked, once: for `created`, for `exists`, and for
   * `linked_event_failed` in a chain that was booked before.
   */
  readonly ok: boolean;
  /** The transfer's timestamp if `ok`, and otherwise the time of the refusal. */
  readonly timestamp: bigint;
  /** The balances after the transfer, if they were asked for and are known. */
  readonly debitAccount?: Balances;
  readonly creditAccount?: Balances;
}

/** A ledger holds one currency, or another quantity that can be counted. */
export interface Ledger {
  /** A whole number, 1 .. 2^32-1. */
  readonly number: number;
  /** An ISO 4217 code, or a name of your own of 1 to 32 printable characters. */
  readonly currency: string;
  /**
   * The number of decimal places, 0 .. 18: 1234 at scale 2 is 12.34. An ISO 4217 code has the scale
   * that the standard gives it.
   */
  readonly scale: number;
  /**
   * An ISO 4217 code beside the name, which ledgers may share. `createLedger` gives it once, also to a
   * ledger that exists. `currencyOf` falls back on the name.
   */
  readonly currencyCode?: string | undefined;
  /** True if `reserveLedger` has reserved it for the bank. `createLedger` ignores this. */
  readonly isReserved?: boolean | undefined;
}

export interface Topology {
  readonly clusterId: string;
  readonly protocolVersion: number;
  /** The server that answered. */
  readonly serverId: number;
  readonly zone: string;
  readonly zones: readonly {
    readonly name: string;
    /** A server of 0.1.0 leaves this empty. */
    readonly city: string;
    readonly leaderWeight: number;
    readonly drained: boolean;
  }[];
  readonly servers: readonly ClusterServer[];
  readonly ledgers: readonly Ledger[];
  /** All units are listed, also those of which the answering server has no replica. */
  readonly units: readonly TopologyUnit[];
  /** What commits are configured to survive. Each unit reports whether it has switched to this. */
  readonly survives: Survives;
  /** This is absent if the cluster has no arbiter. */
  readonly arbiter?: ArbiterStatus | undefined;
  /** A unit with a placement has this many voting replicas. A server of 0.1.0 says 0. */
  readonly copies: number;
  /** These servers, at most two, hold every unit whatever its placement. */
  readonly keepers: readonly number[];
  /** The free space on the answering server's disk, beyond its reserve. */
  readonly roomBytes: number;
  /** The answering server's resources and their use. Absent from release 0.1.0. */
  readonly usage?:
    | {
        /** All threads of the server have taken this much processor time since it started. */
        readonly cpuUs: number;
        /** The server has this many cores: its CPU request or quota, rounded up, or else the machine's. */
        readonly cores: number;
        /** The file system of the server's data folder has this size. */
        readonly diskBytes: number;
        /** The books of all its replicas hold this many accounts and transfers. */
        readonly rows: number;
        /** These books and their audit logs take this much of the disk. */
        readonly keptBytes: number;
      }
    | undefined;
  /** How long the answering server's disk and memory will last. Absent from older releases. */
  readonly forecast?: Forecast | undefined;
  /** Browsers reach the console of the answering server at this host:port, if it has one. */
  readonly console?: { readonly address: string } | undefined;
  /** What a new server must know of the others. Servers up to 0.2.0 don't tell. */
  readonly roster?:
    | {
        /** The certificate of each of `servers` must bear the name at its place in this list. */
        readonly certNames: readonly string[];
        /** These ids are never used again. */
        readonly removedServerIds: readonly number[];
      }
    | undefined;
  /** Absent from older releases, and while the answering server does not have the registry. */
  readonly promotion?:
    | {
        /** These servers hold all units, and stand in a city that leads none. */
        readonly farServerIds: readonly number[];
        /** Of the answering server: `promotable`, `near`, `not_all_units`, `catching_up` or `log_damaged`. */
        readonly state: string;
        /** Promoting it now would lose about this much of acknowledged writes; -1 if not known. */
        readonly lossMs: number;
        /** The clusters that this one has succeeded, oldest first. Timestamps are decimal strings. */
        readonly formers: readonly {
          readonly clusterId: string;
          readonly resendFrom: string;
          readonly isLossless: boolean;
          /** For each unit from 1 on, the successor has its events up to this timestamp. */
          readonly keptThrough: readonly string[];
        }[];
      }
    | undefined;
  /** This is 0 if no leader is known. */
  readonly registryLeaderServerId: number;
  /**
   * The reason why the server that answered avoids leading. It is empty if the server is healthy.
   */
  readonly ailment: string;
  /** The clock of the answering server minus the median of all servers' clocks. */
  readonly clockErrorMs: number;
  /** The servers that refuse the answering one, or that it refuses, with the reason. */
  readonly refusedPeers: readonly { readonly serverId: number; readonly reason: string }[];
  /**
   * The replicas of the answering server that lack entries because its log is corrupt. Unit 0 is
   * the registry.
   */
  readonly recoveries: readonly TopologyRecovery[];
  /**
   * The highest cluster version that the server supports. A unit switches to a version once all
   * servers support it.
   */
  readonly ruleVersion: number;
  /** The highest cluster version that all servers are known to support. Servers up to 0.3.0 give 0. */
  readonly clusterVersion?: number;
  /** The cluster's time, in milliseconds since 1970. Servers up to 0.4.0 give 0. */
  readonly timeMs?: number;
  /** This is a server for tests, whose clock may jump forward at any moment. */
  readonly movableClock?: boolean;
  /** The answering server's settings in `consensus`. Absent from releases up to 0.4.0. */
  readonly timing?:
    | {
        readonly tickMs: number;
        readonly heartbeatMs: number;
        readonly voteRefusalMs: number;
        readonly stallMs: number;
        readonly shrinkAfterMs: number;
        /** The ends of `candidacyCityMs` and `candidacyRemoteMs`. */
        readonly cityMinMs: number;
        readonly cityMaxMs: number;
        readonly remoteMinMs: number;
        readonly remoteMaxMs: number;
        /** The last round trip of a heartbeat to each peer that took at most 200 ms. */
        readonly roundTrips: readonly { readonly serverId: number; readonly ms: number }[];
      }
    | undefined;
  /** The clock of the server's machine has jumped ahead by this much, which the server ignores. */
  readonly clockJumpMs?: number;
  /** The answering server's audit logs that are lagging or have failed. */
  readonly auditTroubles: readonly TopologyAuditTrouble[];
  /** The horizon, and this server's progress. Absent from older releases. */
  readonly archive?:
    | {
        readonly hasAuditLog: boolean;
        readonly minimumDays: number;
        /** Rows up to the seals of this epoch and time are archived. The epoch is 0 if none are. */
        readonly epoch: number;
        readonly timeMs: number;
        readonly baseHash: string;
        readonly adoptedUnitIds: readonly number[];
        readonly deletingUnitIds: readonly number[];
        /** Why deleting has failed, for each unit where it has. */
        readonly problems: readonly string[];
      }
    | undefined;
  /** The state of access control on the answering server. Absent from release 0.1.0. */
  readonly access?:
    | {
        readonly inForce: boolean;
        /** Problems that an operator must fix. */
        readonly troubles: readonly string[];
        /** Any writer can book on the bank's accounts in these institutions' ledgers. */
        readonly unprotectedLedgers?: readonly number[];
      }
    | undefined;
  /** The certificate that the answering server uses. A server without TLS has none. */
  readonly tls?:
    | {
        /** Says who may do without TLS: `off`, `loopback` or `all`. */
        readonly plaintext: string;
        readonly serialNumber: string;
        /** The earliest expiry in the certificate's chain, in milliseconds since 1970. */
        readonly expiresAtMs: number;
        /** The times of the certificate, and then of each CA on its path. Empty up to 0.2.0. */
        readonly chain?: readonly { readonly fromMs: number; readonly untilMs: number }[];
        /** The reason why the server can't use its files as they are now. It is empty if it can. */
        readonly filesProblem: string;
      }
    | undefined;
}

export interface TopologyAuditTrouble {
  /** The number of the unit, or 0 for the log of epochs. */
  readonly log: number;
  /** No checkpoint has come for this long, though there are new entries. */
  readonly unsignedMs: number;
  /** The reason why the log stands still, or can't be trusted. It is empty if the log only lags. */
  readonly error: string;
}

export interface TopologyRecovery {
  readonly unitId: number;
  /** The last log index that the replica has. */
  readonly lastIndex: number;
  /**
   * An upper bound of the log before the damage. It is 0 if unknown, and the replica then does not
   * vote.
   */
  readonly heldIndex: number;
  /** The replica has recovered when it reaches this index. It is 0 until a leader has set it. */
  readonly goalIndex: number;
  /** This is 0 while the replica waits for a leader. */
  readonly leaderServerId: number;
}

export interface ClusterServer {
  /** A number from 1 to 65535 that no server has had before. */
  readonly id: number;
  readonly zone: string;
  /** host:port at which clients reach the server. */
  readonly address: string;
  /** host:port at which the other servers reach the server. */
  readonly peerAddress: string;
  /** For `addServer`: the name that its certificate must bear, if not the host of `peerAddress`. */
  readonly certName?: string | undefined;
}

/** A unit as the answering server sees it. */
export interface TopologyUnit {
  readonly id: number;
  readonly slotCount: number;
  /** Each range includes both of its ends. */
  readonly slots: readonly { readonly first: number; readonly last: number }[];
  /** A unit without a placement is on all servers. */
  readonly placement?: Placement | undefined;
  /**
   * Tells whether the answering server has a replica. Without one it knows neither leader nor
   * voters, and all indexes are 0.
   */
  readonly hasCopy: boolean;
  /** What the commits of the answering server's replica survive. */
  readonly survives: Survives;
  /** The answering server's books of the unit take this much of its disk. */
  readonly booksBytes: number;
  /** This is 0 if no leader is known. */
  readonly leaderServerId: number;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly booksIndex: number;
  readonly lastIndex: number;
  readonly executionDigest: string;
  readonly role: 'unspecified' | 'none' | 'follower' | 'candidate' | 'leader' | 'learner';
  /** These servers vote, or are `standbys`. */
  readonly voters: readonly number[];
  /**
   * These voters follow without a vote for now, because with it the loss of one zone could stop the
   * unit. They take over the vote of a server that is removed, or away for long.
   */
  readonly standbys: readonly number[];
  /** These servers are catching up before they become voters. */
  readonly learners: readonly number[];
  /** The cluster version that the unit applies. */
  readonly ruleVersion: number;
  /**
   * After this log index the replica was first found to differ from its leader's. It is 0 if it
   * never was.
   */
  readonly differsIndex: number;
  /**
   * Counts the transfers, including refused ones, that the answering server has applied as the
   * unit's leader since its start.
   */
  readonly transfersLed: number;
  /** Counts the requests of the answering server that the unit's leader has not answered. */
  readonly unansweredRequests: number;
  /**
   * Counts the transfers on their way from this unit to another, as this replica knows them.
   * `openCrossings` lists them.
   */
  readonly openCrossings: number;
  readonly oldestCrossingAgeMs: number;
  /**
   * The reason why the answering server books nothing in this unit for now, or takes no entries
   * from its leader. It is empty if it does.
   */
  readonly standstill: string;
  /**
   * The unit's newest booked time is ahead of the answering server's clock by this much. It is 0 if
   * it is not ahead.
   */
  readonly timeAheadMs: number;
  /** What the answering server has found corrupt in its books of the unit, until it has new ones. */
  readonly corruption?: string;
  /** This is there while the answering server receives a snapshot of the unit's books. */
  readonly snapshot?:
    | {
        readonly fromServerId: number;
        readonly bytesPerSecond: number;
        /** This is 0 while there is no estimate. */
        readonly secondsLeft: number;
      }
    | undefined;
}

/** An extrapolation from the growth of a server's replicas. */
export interface Forecast {
  /** Growth has been measured for this long. 0 means that it is not known yet. */
  readonly measuredMs: number;
  /** Null if the replicas do not grow, or their growth is not known yet. */
  readonly diskDays: number | null;
  /** Free space beyond the reserve, and the free pages inside books and audit logs. */
  readonly diskRoomBytes: number;
  readonly diskBytesPerDay: number;
  /** Days until new accounts get `memory_full`: 0 if they do now, and null as for the disk. */
  readonly memoryDays: number | null;
  readonly memoryBytes: number;
  /** The accounts in all of the server's replicas. From `accountsMax` on, new ones are refused. */
  readonly accounts: number;
  readonly accountsMax: number;
  /** The pages in use of all books and audit logs of the server. */
  readonly replicaBytes: number;
  /** An empty server would need about this long to receive them. */
  readonly replicaSeconds: number;
  /** False if the server has not received a large replica yet, so that the rate is assumed. */
  readonly isReplicaRateMeasured: boolean;
}
