export type Role =
  | 'reader'
  | 'writer'
  | 'operator'
  | 'auditor'
  | 'administrator'
  | 'lender'
  | 'compliance'
  | 'overdrawer';

/** Codes of accounts, from 1 to 65535. The range includes both of its ends. */
export interface CodeRange {
  readonly first: number;
  readonly last: number;
}

export interface NewGrant {
  /** As `whoami` gives it, such as `cert:cards`, `uri:spiffe://…`, `token:ann` or `local`. */
  readonly name: string;
  readonly role: Role;
  /** Limits `reader`, `writer`, `lender`, `compliance` or `overdrawer` to these ledgers, at least one. @default all */
  readonly ledgers?: readonly number[] | undefined;
  /** Limits a reader, writer or overdrawer to accounts in these ranges, at least one. @default all */
  readonly codes?: readonly CodeRange[] | undefined;
  /** The transfers a second that each server accepts from this name. @default no limit */
  readonly transfersPerSecond?: number | undefined;
  /** The connections that each server accepts from this name. @default no limit */
  readonly connections?: number | undefined;
}

export interface Grant {
  readonly name: string;
  /** A role of a newer release is `unspecified`. */
  readonly role: Role | 'unspecified';
  /** This is 0 for all ledgers. */
  readonly ledger: number;
  /** The list is empty for all codes. */
  readonly codes: readonly CodeRange[];
  /** This is 0 without a limit. */
  readonly transfersPerSecond: number;
  /** This is 0 without a limit. */
  readonly connections: number;
}

export interface Identity {
  /** The name is empty for plaintext from another machine. */
  readonly name: string;
  /** Until rights are in force, whoever is let in may do everything. */
  readonly inForce: boolean;
  readonly grants: readonly Grant[];
}

export interface Grants {
  readonly inForce: boolean;
  readonly fourEyes: boolean;
  /**
   * Whether four eyes also cover every grant and revoke, and changes of the layout. This begins
   * with cluster version 19.
   */
  readonly fourEyesStrict?: boolean;
  /** Grants ascend by name, role and ledger. */
  readonly grants: readonly Grant[];
  /** The configuration of the answering server names these. */
  readonly configuredAdministrators: readonly string[];
  readonly waiting: readonly WaitingRequest[];
}

export interface Approved {
  /** A description of what was done. */
  readonly text: string;
  /** The cluster goes on working on this after the answer. `topology` shows how far it is. */
  readonly change?: ApprovedChange | undefined;
}

/** At most one of the fields is neither 0 nor empty. */
export interface ApprovedChange {
  readonly addedServerId: number;
  readonly removedServerIds: readonly number[];
  /** These units are to live on these servers. Some may be there already. */
  readonly moves: readonly { readonly unitId: number; readonly toServerIds: readonly number[] }[];
  /** These servers are to hold every unit. */
  readonly keepers: readonly number[];
  /** Commits are to outlive the loss of a `zone`, or of a `city`. */
  readonly survives: string;
}

/** A change that waits for a second person. */
export interface WaitingRequest {
  readonly number: number;
  /** A description of the requested change. */
  readonly text: string;
  readonly askedBy: string;
  /** The request ends at this time, in nanoseconds since 1970. */
  readonly expiresTimestamp: bigint;
}
