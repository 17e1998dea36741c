// A seal hashes every account that has changed since the last one. On a crowded machine that burst
// would keep customers waiting, whatever the thread's priority, so it is spread over some seconds.

/** A seal with fewer accounts is over before it matters. */
export const PACED_ACCOUNTS_MIN = 4_096;
/** Checkpoints, exports and backups wait for a seal, so its last step comes when it is this old. */
export const PACED_MS_MAX = 10_000;
/** The seal is done at the latest when so many transfers wait behind it. */
const PACED_BEHIND_MAX = 16_384;

const ACCOUNTS_A_MS_MIN = 2;
/** The books of a busy unit get a commit at least every 2 s, so after this time nobody books. */
const QUIET_MS = 2_500;

export interface SealState {
  /** The seal has this many accounts to hash. */
  readonly accounts: number;
  /** The seal was this old when the log reached it, as behind an earlier one. */
  readonly waitedMs: number;
  readonly elapsedMs: number;
  /** The books have so many transfers after the seal. */
  readonly behind: number;
  /** The books have got no transfer for this long. */
  readonly quietMs: number;
  /** A leader takes no more transfers while its log is behind by more than this. */
  readonly lagMax: number;
  /** More threads want a core than there are cores. */
  readonly isCrowded: boolean;
}

/** Says how many of a seal's accounts should be hashed by now. */
export function accountsDue(state: SealState): number {
  const { accounts, elapsedMs, behind } = state;
  const pacedMs = PACED_MS_MAX - state.waitedMs;
  const hasCustomers = behind > 0 && state.quietMs < QUIET_MS;
  if (!state.isCrowded || !hasCustomers || accounts < PACED_ACCOUNTS_MIN || pacedMs <= 0)
    return accounts;
  const behindMax = Math.min(PACED_BEHIND_MAX, state.lagMax / 2);
  const share = Math.max(elapsedMs / pacedMs, behind / behindMax);
  return Math.min(accounts, Math.ceil(Math.max(share * accounts, elapsedMs * ACCOUNTS_A_MS_MIN)));
}
