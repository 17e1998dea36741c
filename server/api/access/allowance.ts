import { overloaded } from '../../core/gateway/admission.ts';
import type { Authority } from './authority.ts';
import type { Caller } from './caller.ts';
import { ALLOWANCE_LOOK_MS } from './limits.ts';

/** Holds each name to the transfers a second that its grants allow on this server. */
export class Allowances {
  readonly #authority: Pick<Authority, 'rightsOf'>;
  /** Only names that an administrator has given a limit get here. */
  readonly #byName = new Map<string, Allowance>();
  /** The groups of the token that each of these names has shown last. */
  readonly #groups = new Map<string, readonly string[]>();

  constructor(authority: Pick<Authority, 'rightsOf'>) {
    this.#authority = authority;
  }

  /** Gives null for a caller without a limit. Throws if the caller is refused by now. */
  of(caller: Caller): Allowance | null {
    if (caller.rights().transfersPerSecond === 0) return null;
    const { name, groups } = caller;
    this.#groups.set(name, groups);
    let allowance = this.#byName.get(name);
    if (allowance === undefined) {
      const rights = () => this.#authority.rightsOf(name, this.#groups.get(name));
      allowance = new Allowance(name, () => rights().transfersPerSecond);
      this.#byName.set(name, allowance);
    }
    return allowance;
  }
}

interface Waiting {
  readonly stream: object;
  readonly transfers: number;
  /** `#inBatches` stood at this when the message came. */
  readonly since: number;
}

/**
 * A token bucket that holds one second's transfers. While anything is left, a request of any size
 * may begin, and what it overdraws must be earned before the next. So large ones never starve.
 */
export class Allowance {
  readonly #name: string;
  /** Gives 0 once the limit is lifted. */
  readonly #perSecond: () => number;
  #left = Number.POSITIVE_INFINITY;
  #filledMs = performance.now();
  /** Each stream has at most one message here. */
  readonly #waiting = new Map<() => void, Waiting>();
  /** Counts the transfers that have gone in messages of several. */
  #inBatches = 0;
  /**
   * With one message a turn, a stream of single transfers would starve beside batches. So its turn lasts
   * for as many transfers as it has waited behind, and at most for those of one second.
   */
  readonly #restOfTurn = new WeakMap<object, number>();
  /** Calls don't wait, and would take all before a waiting stream is looked at. */
  #isTurnOfStreams = false;
  #timer: NodeJS.Timeout | null = null;

  constructor(name: string, perSecond: () => number) {
    this.#name = name;
    this.#perSecond = perSecond;
  }

  /** Throws `overloaded` unless a single call may `take` now. */
  check(): void {
    if (this.#hasSome() && !(this.#isTurnOfStreams && this.#waiting.size > 0)) return;
    const limit = `its grant's limit of ${this.#perSecond()} transfers a second on this server`;
    throw overloaded(`${this.#name} is over ${limit}`);
  }

  take(transfers: number): void {
    this.#left -= transfers;
    this.#isTurnOfStreams = true;
  }

  /** Takes for a stream's message, and then calls `go`: at once, or later in its turn. */
  takeInTurn(stream: object, transfers: number, go: () => void): void {
    const rest = (this.#restOfTurn.get(stream) ?? 0) - transfers;
    if (rest >= 0 && this.#waiting.size > 0) {
      this.#restOfTurn.set(stream, rest);
      this.#left -= transfers;
      go();
      return;
    }
    this.#waiting.set(go, { stream, transfers, since: this.#inBatches });
    if (this.#waiting.size === 1) this.#letGo();
  }

  forget(go: () => void): void {
    this.#waiting.delete(go);
  }

  #letGo(): void {
    for (const [go, { stream, transfers, since }] of this.#waiting) {
      if (!this.#hasSome()) break;
      this.#waiting.delete(go);
      this.#left -= transfers;
      this.#restOfTurn.set(
        stream,
        Math.min(this.#inBatches - since, this.#perSecond()) - transfers,
      );
      if (transfers > 1) this.#inBatches += transfers;
      this.#isTurnOfStreams = false;
      go();
    }
    if (this.#waiting.size === 0 || this.#timer !== null) return;
    this.#timer = setTimeout(() => {
      this.#timer = null;
      this.#letGo();
    }, ALLOWANCE_LOOK_MS).unref();
  }

  #hasSome(): boolean {
    const perSecond = this.#perSecond();
    if (perSecond === 0) return true;
    const nowMs = performance.now();
    this.#left = Math.min(perSecond, this.#left + (perSecond * (nowMs - this.#filledMs)) / 1_000);
    this.#filledMs = nowMs;
    return this.#left >= 1;
  }
}
