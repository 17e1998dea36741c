// Pacing of balance snapshots (seals). The audit log hashes every account that has changed since
// the previous snapshot. With all cores busy, that burst would delay transfers whatever the
// thread's priority, so it is spread over several seconds.

/**
 * A balance snapshot with fewer changed accounts is hashed at once. A larger one may be spread over
 * time (paced), to leave CPU for transfers.
 */
export const PACED_ACCOUNTS_MIN = 4_096;
/**
 * Age at which a balance snapshot whose hashing is spread over time must be fully hashed, because
 * checkpoints, exports and backups wait for it.
 */
export const PACED_MS_MAX = 10_000;
/**
 * Once this many transfers wait for the audit log, the balance snapshot before them must be fully
 * hashed, and is no longer slowed down.
 */
const PACED_BEHIND_MAX = 16_384;

const ACCOUNTS_A_MS_MIN = 2;
/**
 * After this time without a new transfer, a unit counts as idle. A busy unit commits to SQLite at
 * least every 2 s.
 */
const QUIET_MS = 2_500;

/**
 * The inputs that decide how fast the audit log hashes the accounts of a balance snapshot (seal).
 */
export interface SealPace {
  /** Number of changed accounts that must be hashed for the balance snapshot. */
  readonly accounts: number;
  /**
   * Age of the balance snapshot when the audit log began to hash it, for example after waiting for
   * an earlier one.
   */
  readonly waitedMs: number;
  readonly elapsedMs: number;
  /**
   * Number of booked transfers that the audit log can't append until the balance snapshot is
   * hashed.
   */
  readonly behind: number;
  /** Time since a transfer was last written to the unit's database. */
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
 * Returns how many of a balance snapshot's changed accounts should have been hashed by now. That is
 * all of them, unless a large snapshot competes with transfers for the CPU.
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
