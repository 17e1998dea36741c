import { setTimeout as sleep } from 'node:timers/promises';
import type { FetchTopology } from '../services/free-space.ts';
import { isSafeAddress } from './addresses.ts';
import { ASK_AGAIN_MS, ASK_UNKNOWN_MS, PAGE_WAIT_MS_MAX } from './limits.ts';

export type ListMembers = () => readonly { readonly id: number; readonly address: string }[];

interface CachedAddress {
  readonly address: string | null;
  readonly atMs: number;
}

/**
 * Caches the addresses of the other servers' web consoles. It polls ahead of time, because a page
 * needs them exactly when its own server has failed.
 */
export class ConsoleDirectory {
  readonly #self: number;
  readonly #members: ListMembers;
  readonly #ask: FetchTopology;
  readonly #cache = new Map<number, CachedAddress>();
  readonly #asking = new Map<number, Promise<void>>();
  readonly #timer: NodeJS.Timeout;

  constructor(self: number, own: string | null, members: ListMembers, ask: FetchTopology) {
    this.#self = self;
    this.#members = members;
    this.#ask = ask;
    this.#cache.set(self, { address: own !== null && isSafeAddress(own) ? own : null, atMs: 0 });
    this.#timer = setInterval(() => this.#pollDue(), ASK_UNKNOWN_MS).unref();
  }

  addressOf(id: number): string | null {
    return this.#cache.get(id)?.address ?? null;
  }

  /** The known console addresses of all current members of the cluster. */
  get addresses(): string[] {
    return this.#members().flatMap(({ id }) => this.addressOf(id) ?? []);
  }

  /**
   * Polls the members that are due, and waits up to PAGE_WAIT_MS_MAX for those that have never
   * answered.
   */
  async settled(): Promise<void> {
    this.#pollDue();
    const unknown = [...this.#asking].filter(([id]) => !this.#cache.has(id));
    const answered = Promise.all(unknown.map(([, asking]) => asking));
    await Promise.race([answered, sleep(PAGE_WAIT_MS_MAX, null, { ref: false })]);
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #pollDue(): void {
    for (const { id, address } of this.#members()) {
      const cached = this.#cache.get(id);
      const isDue = cached === undefined || performance.now() - cached.atMs >= ASK_AGAIN_MS;
      if (id === this.#self || !isDue || this.#asking.has(id)) continue;
      this.#asking.set(
        id,
        this.#fetch(id, address).finally(() => this.#asking.delete(id)),
      );
    }
  }

  async #fetch(id: number, at: string): Promise<void> {
    const topology = await this.#ask(at).catch(() => null);
    if (topology?.serverId !== id) return;
    const { address = '' } = topology.console ?? {};
    this.#cache.set(id, {
      address: isSafeAddress(address) ? address : null,
      atMs: performance.now(),
    });
  }
}
