import { randomInt } from 'node:crypto';

/** A member that has failed rests before it is probed. That doubles if it fails again soon. */
const REST_MS_MIN = 1_000;
const REST_MS_MAX = 32_000;
const SOON_MS = 60_000;
/** Healthy members are probed too, since callers may give up before a frozen one fails a try. */
const HEALTHY_PROBE_MS = 5_000;

interface Member {
  isHealthy: boolean;
  isProbed: boolean;
  probeAtMs: number;
  failedAtMs: number;
  restMs: number;
}

/**
 * Chooses the order in which a call tries the servers. Calls stay with the server that has answered
 * last, unless a group that is at least as near has healthy members. Only a probe makes a member
 * healthy, so no caller waits to find out whether it is back.
 */
export class Route {
  readonly addresses: readonly string[];
  /** Each is shuffled, so that clients differ. A lone address is a group without members. */
  readonly #groups: readonly (readonly string[])[];
  readonly #members = new Map<string, Member>();
  readonly #probe: (address: string) => Promise<boolean>;
  #preferred: string;
  #batches = 0;

  /** `probe` tells whether a server is serving, and never rejects. */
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
        const times = { probeAtMs: 0, failedAtMs: -Infinity, restMs: REST_MS_MIN };
        this.#members.set(address, { isHealthy: address === group[0], isProbed: false, ...times });
      }
    }
  }

  /**
   * Gives the member at which a call begins, if a group is in use, and starts the probes that are
   * due. Batches take turns. Other calls stay together, since some show one server's own view.
   */
  member(isBatch: boolean): string | undefined {
    if (this.#members.size === 0) return undefined;
    const near = this.#groups.slice(0, this.#groupOf(this.#preferred) + 1);
    for (const address of near.flat()) void this.#probeIfDue(address);
    const healthy = near.find((group) => group.some(this.#isHealthy))?.filter(this.#isHealthy);
    if (isBatch) this.#batches += 1;
    return healthy?.[isBatch ? this.#batches % healthy.length : 0];
  }

  /** Gives all addresses: `first`, the rest of its group, and then the groups that follow. */
  from(first = this.#preferred): readonly string[] {
    const at = this.#groupOf(first);
    const rank = (address: string) => (address === first ? 0 : this.#isHealthy(address) ? 1 : 2);
    const groups = [...this.#groups.slice(at), ...this.#groups.slice(0, at)];
    return groups.flatMap((group) => group.toSorted((a, b) => rank(a) - rank(b)));
  }

  /** Tells whether the client has moved. It has not within a group, or by a call that stayed behind. */
  answered(address: string): boolean {
    const group = this.#groupOf(address);
    if (this.#groups.slice(0, group).some((near) => near.some(this.#isHealthy))) return false;
    const isMove = group !== this.#groupOf(this.#preferred);
    this.#preferred = address;
    return isMove;
  }

  /** Takes a member out of its group's turns. */
  rest(address: string): void {
    const member = this.#members.get(address);
    if (member?.isHealthy !== true) return;
    const nowMs = performance.now();
    const isSoon = nowMs - member.failedAtMs < SOON_MS;
    member.restMs = isSoon ? Math.min(2 * member.restMs, REST_MS_MAX) : REST_MS_MIN;
    member.isHealthy = false;
    member.failedAtMs = nowMs;
    member.probeAtMs = nowMs + member.restMs;
  }

  get preferred(): string {
    return this.#preferred;
  }

  async #probeIfDue(address: string): Promise<void> {
    const member = this.#members.get(address);
    if (member === undefined || member.isProbed || performance.now() < member.probeAtMs) return;
    member.isProbed = true;
    const isServing = await this.#probe(address);
    member.isProbed = false;
    // A failure during the probe counts for more.
    if (performance.now() < member.probeAtMs) return;
    member.isHealthy = isServing;
    member.probeAtMs = performance.now() + (isServing ? HEALTHY_PROBE_MS : REST_MS_MIN);
  }

  #groupOf(address: string): number {
    return this.#groups.findIndex((group) => group.includes(address));
  }

  readonly #isHealthy = (address: string): boolean =>
    this.#members.get(address)?.isHealthy === true;
}

function shuffled(addresses: readonly string[]): string[] {
  const result: string[] = [];
  for (const address of addresses) result.splice(randomInt(result.length + 1), 0, address);
  return result;
}
