// Pacing of epoch seals. A seal hashes every account that has changed since the previous one. With
// all cores busy, that burst would delay transfers whatever the thread's priority, so it is spread
// over several seconds.

/** An epoch seal with fewer changed accounts is hashed at once, without pacing. */
export const PACED_ACCOUNTS_MIN = 4_096;
/**
 * Age at which a paced epoch seal must be fully hashed, because checkpoints, exports and backups
 * wait for it.
 */
export const PACED_MS_MAX = 10_000;
/** Backlog of transfers at which a paced epoch seal must be fully hashed. */
const PACED_BEHIND_MAX = 16_384;

const ACCOUNTS_A_MS_MIN = 2;
/**
 * After this time without a new transfer, a unit counts as idle. A busy unit's books get a commit
 * at least every 2 s.
 */
const QUIET_MS = 2_500;

/** The inputs for pacing the hashing of an epoch seal (balance snapshot). */
export interface SealPace {
  /** Number of changed accounts that the seal must hash. */
  readonly accounts: number;
  /**
   * Age of the seal when the audit log reached it, for example after waiting for an earlier seal.
   */
  readonly waitedMs: number;
  readonly elapsedMs: number;
  /** Number of transfers in the books that are waiting behind the seal. */
  readonly behind: number;
  /** Time since the books last got a transfer. */
  readonly quietMs: number;
  /**
   * Backpressure limit: a leader accepts no more transfers while its audit log is behind by more
   * than this number of them.
   */
  readonly lagMax: number;
  /** Whether the machine has more runnable threads than cores. */
  readonly isCrowded: boolean;
}

/**
 * Returns how many of an epoch seal's accounts should have been hashed by now. That is all of them,
 * unless a large seal competes with transfers for the CPU.
 */
export function accountsDue(state: SealPace): number {
  const { accounts, elapsedMs, behind } = state;
  const pacedMs = PACED_MS_MAX - state.waitedMs;
  const hasCustomers = behind > 0 && state.quietMs < QUIET_MS;
  if (!state.isCrowded || !hasCustomers || accounts < PACED_ACCOUNTS_MIN || pacedMs <= 0)
    return accounts;
  const behindMax = Math.min(PACED_BEHIND_MAX, state.lagMax / 2);
  const ratio = Math.max(elapsedMs / pacedMs, behind / behindMax);
  return Math.min(accounts, Math.ceil(Math.max(ratio * accounts, elapsedMs * ACCOUNTS_A_MS_MIN)));
}
