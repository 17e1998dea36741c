export type Role = 'reader' | 'writer' | 'operator' | 'auditor' | 'administrator';

/** Codes of accounts, from 1 to 65535. The range includes both of its ends. */
export interface CodeRange {
  readonly first: number;
  readonly last: number;
}

export interface NewGrant {
  /** `cert:` and a certificate's common name, `token:` and a token's subject, or `local`. */
  readonly name: string;
  readonly role: Role;
  /** Limits a reader or writer to these ledgers, at least one. @default all */
  readonly ledgers?: readonly number[] | undefined;
  /** Limits a reader or writer to accounts in these ranges, at least one. @default all */
  readonly codes?: readonly CodeRange[] | undefined;
  /** Each server begins so many of the name's transfers a second. @default no limit */
  readonly transfersPerSecond?: number | undefined;
  /** Each server takes so many of the name's connections. @default no limit */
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
  /** Grants ascend by name, role and ledger. */
  readonly grants: readonly Grant[];
  /** The configuration of the answering server names these. */
  readonly configuredAdministrators: readonly string[];
  readonly waiting: readonly WaitingRequest[];
}

/** A change that waits for a second person. */
export interface WaitingRequest {
  readonly number: number;
  /** Tells people what would be done. */
  readonly text: string;
  readonly askedBy: string;
  /** The request ends at this time, in nanoseconds since 1970. */
  readonly expiresTimestamp: bigint;
}
