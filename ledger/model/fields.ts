// Records and constants of the reference model. It shares only the status numbers with the real
// state machine.

export interface TransferFields {
  readonly id: bigint;
  readonly debit: bigint;
  readonly credit: bigint;
  readonly amount: bigint;
  readonly pendingId: bigint;
  readonly userData128: bigint;
  readonly userData64: bigint;
  readonly userData32: number;
  readonly timeout: number;
  readonly ledger: number;
  readonly code: number;
  readonly flags: number;
  readonly timestamp: bigint;
}

export interface AccountFields {
  readonly id: bigint;
  readonly debitsPending: bigint;
  readonly debitsPosted: bigint;
  readonly creditsPending: bigint;
  readonly creditsPosted: bigint;
  readonly userData128: bigint;
  readonly userData64: bigint;
  readonly userData32: number;
  readonly reserved: number;
  readonly ledger: number;
  readonly code: number;
  readonly flags: number;
  readonly timestamp: bigint;
}

export function transferOf(fields: Partial<TransferFields>): TransferFields {
  return {
    id: 1n,
    debit: 1n,
    credit: 2n,
    amount: 10n,
    pendingId: 0n,
    userData128: 0n,
    userData64: 0n,
    userData32: 0,
    timeout: 0,
    ledger: 1,
    code: 1,
    flags: 0,
    timestamp: 0n,
    ...fields,
  };
}

export function accountOf(fields: Partial<AccountFields>): AccountFields {
  return {
    id: 1n,
    debitsPending: 0n,
    debitsPosted: 0n,
    creditsPending: 0n,
    creditsPosted: 0n,
    userData128: 0n,
    userData64: 0n,
    userData32: 0,
    reserved: 0,
    ledger: 1,
    code: 1,
    flags: 0,
    timestamp: 0n,
    ...fields,
  };
}

export const Flag = {
  linked: 1 << 0,
  pending: 1 << 1,
  post: 1 << 2,
  void: 1 << 3,
  balancingDebit: 1 << 4,
  balancingCredit: 1 << 5,
  closingDebit: 1 << 6,
  closingCredit: 1 << 7,
  imported: 1 << 8,
  blockingDebit: 1 << 10,
  blockingCredit: 1 << 11,
  overdrawing: 1 << 12,
  blockingAmount: 1 << 13,
} as const;
export const BLOCKS = Flag.blockingDebit | Flag.blockingCredit | Flag.blockingAmount;
export const TRANSFER_FLAGS = ((1 << 9) - 1) | BLOCKS | Flag.overdrawing;

export const AccountBit = {
  linked: 1 << 0,
  debitsLimited: 1 << 1,
  creditsLimited: 1 << 2,
  history: 1 << 3,
  imported: 1 << 4,
  closed: 1 << 5,
  spread: 1 << 6,
  debitsBlocked: 1 << 7,
  creditsBlocked: 1 << 8,
  amountBlocked: 1 << 9,
} as const;
export const BLOCKED =
  AccountBit.debitsBlocked | AccountBit.creditsBlocked | AccountBit.amountBlocked;
/** Mask of the flags that may be set when an account is created. */
export const ACCOUNT_FLAGS = (1 << 7) - 1;

/** Whether the event or account has at least one of the flags in `any`. */
export function has({ flags }: { readonly flags: number }, any: number): boolean {
  return (flags & any) !== 0;
}

export const TIMESTAMP_MAX = 2n ** 63n - 1n;
export const U128_MAX = 2n ** 128n - 1n;
export const SECOND_NS = 1_000_000_000n;

/** Start of the account ids that are reserved for clearing accounts. Clients may not use them. */
export const RESERVED_IDS_FROM = 2n ** 128n - 2n ** 64n;

const SPREAD_PARTY = 2n ** 64n - 2n;

/**
 * Returns the n-th id, counted from 0, in the id range for accounts that are sharded over all units
 * (spread accounts).
 */
export function spreadId(n: number): bigint {
  return (SPREAD_PARTY << 64n) + BigInt(n);
}

export function isSpread(id: bigint): boolean {
  return id >> 64n === SPREAD_PARTY;
}

/**
 * The properties of a batch of accounts or transfers that are needed to validate imported events
 * (historical ones, with their own timestamps).
 */
export interface ModelRequest {
  /** Timestamp of the request's first event, in ns. */
  readonly timestamp: bigint;
  /** Whether the request's first event has the flag `imported`. */
  readonly imported: boolean;
}
