// A seal hashes every account that has changed since the last one. On a crowded machine that burst
// would keep customers waiting, whatever the thread's priority, so it is spread over some seconds.

/** A seal with fewer accounts is over before it matters. */
export const SPREAD_ACCOUNTS_MIN = 4_096;
/** Checkpoints, exports and backups wait for a seal, so it is never spread over more than this. */
export const SPREAD_MS_MAX = 10_000;
/** The seal is done at the latest when so many transfers wait behind it. */
const SPREAD_BEHIND_MAX = 16_384;

const ACCOUNTS_A_MS_MIN = 2;
/** With fewer transfers than one in this time there is hardly a customer to give way to. */
const QUIET_MS = 100;

export interface SealState {
  /** So many accounts had changed when the seal began. */
  readonly accounts: number;
  readonly elapsedMs: number;
  /** The books have so many transfers after the seal. */
  readonly behind: number;
  /** A leader takes no more transfers while its log is behind by more than this. */
  readonly lagMax: number;
  /** More threads want a core than there are cores. */
  readonly isCrowded: boolean;
}

/** Says how many of a seal's accounts should be hashed by now. */
export function accountsDue({ accounts, elapsedMs, behind, lagMax, isCrowded }: SealState): number {
  if (!isCrowded || accounts < SPREAD_ACCOUNTS_MIN || behind <= elapsedMs / QUIET_MS)
    return accounts;
  const share = Math.max(
    elapsedMs / SPREAD_MS_MAX,
    behind / Math.min(SPREAD_BEHIND_MAX, lagMax / 2),
  );
  return Math.min(accounts, Math.ceil(Math.max(share * accounts, elapsedMs * ACCOUNTS_A_MS_MIN)));
}
