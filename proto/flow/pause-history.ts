/** Shorter silences are normal and not noted. */
const SILENCE_MS_MIN = 100;
const LOOK_BACK_MS = 15_000;
/** Earlier silences never make anybody wait longer than this. */
export const ADAPTIVE_TIMEOUT_MS_MAX = 3_000;
/** A few long silences are faults that have passed, so the fifth longest counts as usual. */
const USUAL = 4;

interface Silence {
  readonly endedMs: number;
  readonly ms: number;
}

/**
 * Notes how long others were silent lately before they went on. A busy process, or one that gets
 * too little processor time, says nothing for a while though it lives. Whoever acts on a silence
 * waits longer by this much.
 */
export class PauseHistory<Key> {
  /** The oldest silence comes first. */
  readonly #silences = new Map<Key, Silence[]>();

  /** Call this when `key` is heard again after a silence. */
  heardAfter(key: Key, ms: number, nowMs: number): void {
    if (ms < SILENCE_MS_MIN) return;
    this.#silences.set(key, [...this.#recent(key, nowMs), { endedMs: nowMs, ms }]);
  }

  /** Gives the time to wait in addition to that for a process that is never silent. */
  patienceMs(key: Key, nowMs: number): number {
    const longest = this.#recent(key, nowMs).map(({ ms }) => ms);
    const usualMs = longest.sort((a, b) => b - a)[USUAL] ?? 0;
    return Math.min(ADAPTIVE_TIMEOUT_MS_MAX, 2 * usualMs);
  }

  #recent(key: Key, nowMs: number): readonly Silence[] {
    const silences = this.#silences.get(key) ?? [];
    return silences.filter(({ endedMs }) => endedMs > nowMs - LOOK_BACK_MS);
  }
}
