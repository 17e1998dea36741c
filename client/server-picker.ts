import { randomInt } from 'node:crypto';

/**
 * How long a failed server is ejected before it is probed. The time doubles, up to EJECT_MS_MAX, if
 * the server fails again within SOON_MS.
 */
const EJECT_MS_MIN = 1_000;
const EJECT_MS_MAX = 32_000;
const SOON_MS = 60_000;
/**
 * The interval between probes of a healthy server. Without them a frozen server might stay in use,
 * because callers may give up before an attempt fails.
 */
const HEALTHY_PROBE_MS = 5_000;

interface ServerHealth {
  isHealthy: boolean;
  isProbing: boolean;
  probeAtMs: number;
  failedAtMs: number;
  ejectMs: number;
}

/**
 * Client-side load balancing and failover: chooses the order in which a call tries the servers.
 *
 * Calls stay with the server that answered last, unless an address group that is at least as near
 * has healthy servers. Only a background probe marks a server healthy again, so no caller waits to
 * find out whether it is back.
 */
export class ServerPicker {
  readonly addresses: readonly string[];
  /**
   * The address groups, nearest first. Each is shuffled, to spread clients over its servers. A
   * single address is a group of one, whose health is not tracked.
   */
  readonly #groups: readonly (readonly string[])[];
  readonly #health = new Map<string, ServerHealth>();
  readonly #probe: (address: string) => Promise<boolean>;
  #preferred: string;
  #batches = 0;

  /**
   * `addresses` are nearest first, with equally near servers in a nested list. `probe` resolves to
   * whether a server is serving, and never rejects.
   */
  constructor(
    addresses: readonly (string | readonly string[])[],
    probe: (address: string) => Promise<boolean>,
  ) {
    this.#groups = addresses.map((one) => shuffled([one].flat()));
    this.addresses = this.#groups.flat();
    this.#preferred = this.addresses[0]!;
    this.#probe = probe;
    for (const group of this.#groups.filter(({ length }) => length > 1)) {
      for (const address of group) {
        const times = { probeAtMs: 0, failedAtMs: -Infinity, ejectMs: EJECT_MS_MIN };
        this.#health.set(address, { isHealthy: address === group[0], isProbing: false, ...times });
      }
    }
  }

  /**
   * Returns the server that a call should try first, or undefined if no group in reach has a
   * healthy one. Also starts the probes that are due. Batches rotate round-robin. Other calls stay
   * with one server, because some return that server's own view.
   */
  pick(isBatch: boolean): string | undefined {
    if (this.#health.size === 0) return undefined;
    const near = this.#groups.slice(0, this.#groupOf(this.#preferred) + 1);
    for (const address of near.flat()) void this.#probeIfDue(address);
    const healthy = near.find((group) => group.some(this.#isHealthy))?.filter(this.#isHealthy);
    if (isBatch) this.#batches += 1;
    return healthy?.[isBatch ? this.#batches % healthy.length : 0];
  }

  /**
   * Returns all addresses in failover order: `first`, the rest of its group, and then the following
   * groups.
   */
  from(first = this.#preferred): readonly string[] {
    const at = this.#groupOf(first);
    const rank = (address: string) => (address === first ? 0 : this.#isHealthy(address) ? 1 : 2);
    const groups = [...this.#groups.slice(at), ...this.#groups.slice(0, at)];
    return groups.flatMap((group) => group.toSorted((a, b) => rank(a) - rank(b)));
  }

  /**
   * Records a response from `address`, and returns whether that is a failover to another group. It
   * is ignored while a nearer group has a healthy server.
   */
  answered(address: string): boolean {
    const group = this.#groupOf(address);
    if (this.#groups.slice(0, group).some((near) => near.some(this.#isHealthy))) return false;
    const isMove = group !== this.#groupOf(this.#preferred);
    this.#preferred = address;
    return isMove;
  }

  /** Takes a failed server out of its group's rotation, until a probe succeeds after a backoff. */
  eject(address: string): void {
    const health = this.#health.get(address);
    if (health?.isHealthy !== true) return;
    const nowMs = performance.now();
    const isSoon = nowMs - health.failedAtMs < SOON_MS;
    health.ejectMs = isSoon ? Math.min(2 * health.ejectMs, EJECT_MS_MAX) : EJECT_MS_MIN;
    health.isHealthy = false;
    health.failedAtMs = nowMs;
    health.probeAtMs = nowMs + health.ejectMs;
  }

  get preferred(): string {
    return this.#preferred;
  }

  async #probeIfDue(address: string): Promise<void> {
    const health = this.#health.get(address);
    if (health === undefined || health.isProbing || performance.now() < health.probeAtMs) return;
    health.isProbing = true;
    const isServing = await this.#probe(address);
    health.isProbing = false;
    // A failure that was recorded during the probe overrides the probe's result.
    if (performance.now() < health.probeAtMs) return;
    health.isHealthy = isServing;
    health.probeAtMs = performance.now() + (isServing ? HEALTHY_PROBE_MS : EJECT_MS_MIN);
  }

  #groupOf(address: string): number {
    return this.#groups.findIndex((group) => group.includes(address));
  }

  readonly #isHealthy = (address: string): boolean => this.#health.get(address)?.isHealthy === true;
}

function shuffled(addresses: readonly string[]): string[] {
  const result: string[] = [];
  for (const address of addresses) result.splice(randomInt(result.length + 1), 0, address);
  return result;
}
