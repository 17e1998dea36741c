import type { EvenkeelError } from '../../core/error.ts';
import { overloaded } from '../../core/gateway/admission.ts';
import type { ConnectionInfo } from './connection-info.ts';

/** Shares a number of places among names, such as those for open calls. */
export class Places<Holder> {
  readonly #byName = new Map<string, Set<Holder>>();
  readonly #reserve: number;
  #free: number;

  /** A name that is alone leaves `reserve` places free, so that a second name can get in. */
  constructor(count: number, reserve = 0) {
    this.#reserve = reserve;
    this.#free = count;
  }

  /** A name that is alone may have all but the reserve. Beside others it stops at as many as are left free. */
  hasOneFor(name: string): boolean {
    const held = this.heldBy(name);
    return this.#free > (this.#byName.size > 1 ? held : Math.min(held, this.#reserve));
  }

  heldBy(name: string): number {
    return this.#byName.get(name)?.size ?? 0;
  }

  /** Finds the newest holder of the name with most places, if it has two more than `name`. */
  yieldingTo(name: string): Holder | undefined {
    const [most] = [...this.#byName.values()].sort((a, b) => b.size - a.size);
    return most !== undefined && most.size > this.heldBy(name) + 1 ? [...most].at(-1) : undefined;
  }

  take(name: string, holder: Holder): void {
    this.#byName.set(name, (this.#byName.get(name) ?? new Set<Holder>()).add(holder));
    this.#free -= 1;
  }

  /** Does nothing if the holder has no place. */
  giveBack(name: string, holder: Holder): void {
    const holders = this.#byName.get(name);
    if (holders?.delete(holder) !== true) return;
    this.#free += 1;
    if (holders.size === 0) this.#byName.delete(name);
  }
}

/**
 * Holds each name to the connections that its grants allow on this server. A connection counts from
 * the name's first call over it, for a token names nobody before.
 */
export class ConnectionLimits {
  readonly #isOpen: (line: ConnectionInfo) => boolean;
  /** Only names that an administrator has given a limit get here. The oldest line is first. */
  readonly #byName = new Map<string, Set<ConnectionInfo>>();

  constructor(isOpen: (line: ConnectionInfo) => boolean) {
    this.#isOpen = isOpen;
  }

  /** Counts the line, or gives the refusal of its calls. A `limit` of 0 is none. */
  admit(name: string, line: ConnectionInfo, limit: number): EvenkeelError | null {
    if (limit === 0) return null;
    const known = this.#byName.get(name) ?? new Set();
    if (known.has(line) && known.size <= limit) return null;
    const lines = new Set([...known.add(line)].filter(this.#isOpen).slice(0, limit));
    this.#byName.set(name, lines);
    if (lines.has(line)) return null;
    const connections = limit === 1 ? '1 connection' : `${limit} connections`;
    return overloaded(
      `${name} is over its grant's limit of ${connections} to this server: use or close another one`,
    );
  }
}
