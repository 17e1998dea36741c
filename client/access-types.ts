/** A set of permissions that `grant` assigns to a caller. */
export type Role =
  | 'reader'
  | 'writer'
  | 'operator'
  | 'auditor'
  | 'administrator'
  | 'lender'
  | 'compliance'
  | 'overdrawer'
  | 'onboarder';

/**
 * What the access log records of a grant's holder, who otherwise has its orders to the service Bank logged.
 * `off` leaves out draws, repayments and fees. `on` adds the holder's transfers and reads. `required` also
 * refuses the holder while the log has no space.
 */
export type GrantLogging = 'off' | 'on' | 'required';

/** A range of account codes, within 1 to 65535. Both ends are included. */
export interface CodeRange {
  readonly first: number;
  readonly last: number;
}

export interface NewGrant {
  /**
   * The caller's name as `whoami` returns it: `cert:cards`, `uri:spiffe://…`, `token:ann` or
   * `local`, for example.
   */
  readonly name: string;
  readonly role: Role;
  /**
   * Limits `reader`, `writer`, `lender`, `onboarder`, `compliance` or `overdrawer` to these ledgers, at least
   * one. @default all
   */
  readonly ledgers?: readonly number[] | undefined;
  /**
   * Limits `reader`, `writer` or `overdrawer` to accounts whose code is in these ranges, at least
   * one. @default all
   */
  readonly codes?: readonly CodeRange[] | undefined;
  /**
   * Rate limit: transfers per second that each server accepts from this caller. @default no limit
   */
  readonly transfersPerSecond?: number | undefined;
  /**
   * The maximum number of connections that each server accepts from this caller. @default no limit
   */
  readonly connections?: number | undefined;
  /** @default that of the grant that this replaces, or `on` for a new grant to a token or a group */
  readonly logging?: GrantLogging | undefined;
}

/** A role that a caller has, in one ledger or in all. */
export interface Grant {
  readonly name: string;
  /** The granted role, or `unspecified` for one that only a newer release knows. */
  readonly role: Role | 'unspecified';
  /** The ledger that the grant applies to, or 0 for all ledgers. */
  readonly ledger: number;
  /** The account codes that the grant applies to. Empty for all codes. */
  readonly codes: readonly CodeRange[];
  /** The caller's rate limit at each server, or 0 for no limit. */
  readonly transfersPerSecond: number;
  /** The caller's connection limit at each server, or 0 for no limit. */
  readonly connections: number;
  readonly logging?: GrantLogging | undefined;
}

export interface Identity {
  /** The caller's authenticated name. Empty for a plaintext connection from another machine. */
  readonly name: string;
  /**
   * Whether grants are enforced (see `enableRights`). Until then, any caller that can connect may
   * do everything.
   */
  readonly inForce: boolean;
  readonly grants: readonly Grant[];
}

export interface Grants {
  readonly inForce: boolean;
  readonly fourEyes: boolean;
  /**
   * Whether a second person's approval (four eyes) is also needed for every grant and revoke, and
   * for changes of the cluster's layout. Available from cluster version 19.
   */
  readonly fourEyesStrict?: boolean;
  /** All grants, sorted by name, role and ledger. */
  readonly grants: readonly Grant[];
  /**
   * The administrators that the answering server's configuration names. A name is left out if it
   * was revoked, or if a server has dropped it and no majority of the servers lists it any more.
   */
  readonly configuredAdministrators: readonly string[];
  /** The names in each server's configuration. `ignoredNames` were revoked, or most servers have dropped them. */
  readonly serverAdministrators?: readonly {
    readonly serverId: number;
    readonly names: readonly string[];
    readonly ignoredNames: readonly string[];
  }[];
  /** The names that every server refuses. */
  readonly revokedNames?: readonly string[];
  readonly waiting: readonly WaitingRequest[];
}

/** The result of `approve`. */
export interface Approved {
  /** A description of what was done. */
  readonly text: string;
  /**
   * A change of the cluster that continues in the background after the approval. `topology` shows
   * its progress.
   */
  readonly change?: ApprovedChange | undefined;
}

/**
 * The change of the cluster that an approval has started. At most one field is neither 0 nor empty.
 */
export interface ApprovedChange {
  readonly addedServerId: number;
  readonly removedServerIds: readonly number[];
  /** The servers that each unit's replicas are moving to. Some may be there already. */
  readonly moves: readonly { readonly unitId: number; readonly toServerIds: readonly number[] }[];
  /** The servers that are to be full replicas, holding every unit. */
  readonly keepers: readonly number[];
  /** The failure that commits are to survive from now on: `zone` or `city`. */
  readonly survives: string;
}

/** A change that is waiting for a second person's approval. */
export interface WaitingRequest {
  readonly number: number;
  /** A description of the requested change. */
  readonly text: string;
  readonly askedBy: string;
  /** When the request expires unless it is approved, in nanoseconds since 1970. */
  readonly expiresTimestamp: bigint;
}
