import type { EvenkeelError } from '../../core/error.ts';
import { overloaded } from '../../core/gateway/admission.ts';
import type { ConnectionInfo } from './connection-info.ts';

/**
 * Shares a fixed number of slots, such as for concurrent calls, fairly among callers, so that one
 * can't starve the others. Callers are identified by name. A `Holder` is what occupies one slot,
 * such as a call.
 */
export class FairSlots<Holder> {
  readonly #byName = new Map<string, Set<Holder>>();
  readonly #reserve: number;
  #free: number;

  /**
   * `count` is the number of slots. Even a caller that is alone must leave `reserve` of them free,
   * so that a second caller can get in.
   */
  constructor(count: number, reserve = 0) {
    this.#reserve = reserve;
    this.#free = count;
  }

  /**
   * Whether the caller `name` may take another slot. If it is the only caller, it may take all
   * except a reserve for newcomers. Among several callers, it must hold fewer slots than remain
   * free.
   */
  canTake(name: string): boolean {
    const held = this.heldBy(name);
    return this.#free > (this.#byName.size > 1 ? held : Math.min(held, this.#reserve));
  }

  heldBy(name: string): number {
    return this.#byName.get(name)?.size ?? 0;
  }

  /**
   * Chooses whose slot to take away to make space for the caller `name`: the newest holder of the
   * caller with the most slots. Returns undefined unless that caller has at least 2 more than
   * `name`.
   */
  victimFor(name: string): Holder | undefined {
    const [most] = [...this.#byName.values()].sort((a, b) => b.size - a.size);
    return most !== undefined && most.size > this.heldBy(name) + 1 ? [...most].at(-1) : undefined;
  }

  take(name: string, holder: Holder): void {
    this.#byName.set(name, (this.#byName.get(name) ?? new Set<Holder>()).add(holder));
    this.#free -= 1;
  }

  /** Frees the holder's slot. Does nothing if it has none. */
  release(name: string, holder: Holder): void {
    const holders = this.#byName.get(name);
    if (holders?.delete(holder) !== true) return;
    this.#free += 1;
    if (holders.size === 0) this.#byName.delete(name);
  }
}

/**
 * Enforces the per-caller connection limits that grants set on this server. A connection counts
 * from the caller's first call on it, because a token identifies nobody before that.
 */
export class ConnectionQuotas {
  readonly #isOpen: (conn: ConnectionInfo) => boolean;
  /**
   * Each caller's counted connections, oldest first. Bounded, because only names with a limited
   * grant are added.
   */
  readonly #byName = new Map<string, Set<ConnectionInfo>>();

  constructor(isOpen: (conn: ConnectionInfo) => boolean) {
    this.#isOpen = isOpen;
  }

  /**
   * Counts the connection against the caller's limit. Returns an `overloaded` error if it is over
   * that, or else null. A `limit` of 0 means unlimited.
   */
  admit(name: string, conn: ConnectionInfo, limit: number): EvenkeelError | null {
    if (limit === 0) return null;
    const counted = this.#byName.get(name) ?? new Set();
    if (counted.has(conn) && counted.size <= limit) return null;
    const conns = new Set([...counted.add(conn)].filter(this.#isOpen).slice(0, limit));
    this.#byName.set(name, conns);
    if (conns.has(conn)) return null;
    const connections = limit === 1 ? '1 connection' : `${limit} connections`;
    return overloaded(
      `${name} is over its grant's limit of ${connections} to this server: reuse or close an existing connection`,
    );
  }
}
