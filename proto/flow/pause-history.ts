/** The shortest pause that is recorded. Shorter ones are normal. */
const PAUSE_MS_MIN = 100;
const LOOK_BACK_MS = 15_000;
/** The most that a peer's earlier pauses can add to a timeout. */
export const ADAPTIVE_TIMEOUT_MS_MAX = 3_000;
/**
 * The index of the typical pause among the recent ones, longest first. The 4 longest are ignored as
 * passing faults.
 */
const TYPICAL_RANK = 4;

interface Pause {
  readonly endedMs: number;
  readonly ms: number;
}

/**
 * Records each peer's recent pauses, for an adaptive timeout. A process that is busy or short of
 * CPU falls silent for a while although it is alive, so failure detectors wait longer for it.
 */
export class PauseHistory<Key> {
  /** The recent pauses of each peer, oldest first. */
  readonly #pauses = new Map<Key, Pause[]>();

  /** Records that the peer `key` was heard again after a pause of `ms`. */
  heardAfter(key: Key, ms: number, nowMs: number): void {
    if (ms < PAUSE_MS_MIN) return;
    this.#pauses.set(key, [...this.#recent(key, nowMs), { endedMs: nowMs, ms }]);
  }

  /**
   * Returns the time to add to a timeout for this peer: twice its fifth longest pause of the last
   * 15 s, at most 3 s. It is 0 with fewer than 5 pauses.
   */
  extraWaitMs(key: Key, nowMs: number): number {
    const longest = this.#recent(key, nowMs).map(({ ms }) => ms);
    const usualMs = longest.sort((a, b) => b - a)[TYPICAL_RANK] ?? 0;
    return Math.min(ADAPTIVE_TIMEOUT_MS_MAX, 2 * usualMs);
  }

  #recent(key: Key, nowMs: number): readonly Pause[] {
    const pauses = this.#pauses.get(key) ?? [];
    return pauses.filter(({ endedMs }) => endedMs > nowMs - LOOK_BACK_MS);
  }
}
