import { setTimeout as sleep } from 'node:timers/promises';
import type { AskTopology } from '../services/free-space.ts';
import { isPlainAddress } from './addresses.ts';
import { ASK_AGAIN_MS, ASK_UNKNOWN_MS, PAGE_WAIT_MS_MAX } from './limits.ts';

export type Members = () => readonly { readonly id: number; readonly address: string }[];

interface Told {
  readonly address: string | null;
  readonly atMs: number;
}

/**
 * Caches the addresses of the other servers' web consoles. It polls ahead of time, because a page
 * needs them exactly when its own server has failed.
 */
export class Directory {
  readonly #self: number;
  readonly #members: Members;
  readonly #ask: AskTopology;
  readonly #told = new Map<number, Told>();
  readonly #asking = new Map<number, Promise<void>>();
  readonly #timer: NodeJS.Timeout;

  constructor(self: number, own: string | null, members: Members, ask: AskTopology) {
    this.#self = self;
    this.#members = members;
    this.#ask = ask;
    this.#told.set(self, { address: own !== null && isPlainAddress(own) ? own : null, atMs: 0 });
    this.#timer = setInterval(() => this.#askWhoIsDue(), ASK_UNKNOWN_MS).unref();
  }

  addressOf(id: number): string | null {
    return this.#told.get(id)?.address ?? null;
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
    this.#askWhoIsDue();
    const unknown = [...this.#asking].filter(([id]) => !this.#told.has(id));
    const answered = Promise.all(unknown.map(([, asking]) => asking));
    await Promise.race([answered, sleep(PAGE_WAIT_MS_MAX, null, { ref: false })]);
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #askWhoIsDue(): void {
    for (const { id, address } of this.#members()) {
      const told = this.#told.get(id);
      const isDue = told === undefined || performance.now() - told.atMs >= ASK_AGAIN_MS;
      if (id === this.#self || !isDue || this.#asking.has(id)) continue;
      this.#asking.set(
        id,
        this.#learn(id, address).finally(() => this.#asking.delete(id)),
      );
    }
  }

  async #learn(id: number, at: string): Promise<void> {
    const topology = await this.#ask(at).catch(() => null);
    if (topology?.serverId !== id) return;
    const { address = '' } = topology.console ?? {};
    this.#told.set(id, {
      address: isPlainAddress(address) ? address : null,
      atMs: performance.now(),
    });
  }
}
