import { type Day, formatDay } from '../../bank/index.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { FIRST_DAY } from './plan.ts';
import type { Phase, Runner } from './runner.ts';

export interface Kill {
  readonly during: Phase;
  readonly day: string;
  readonly server: number;
}

/**
 * Kills the leading server once in each phase of a day's job, on four different days, and runners
 * while they collect.
 */
export class Faults {
  readonly kills: Kill[] = [];
  readonly #cluster: LocalCluster;
  readonly #runners: readonly Runner[];
  readonly #due: { readonly phase: Phase; readonly from: Day }[];
  #dead: number | null = null;

  constructor(cluster: LocalCluster, runners: readonly Runner[], days: number) {
    this.#cluster = cluster;
    this.#runners = runners;
    const after = (share: number) => FIRST_DAY + Math.floor(days * share);
    this.#due = [
      { phase: 'charging', from: after(1 / 8) },
      { phase: 'collecting', from: after(1 / 4) },
      { phase: 'cut', from: after(1 / 2) },
      { phase: 'reading', from: after(3 / 4) },
    ];
  }

  get missed(): Phase[] {
    return this.#due.map(({ phase }) => phase);
  }

  /** Lets the next fault strike on this day if it is due. The leaders are looked up beforehand. */
  async beforeDay(day: Day, unitOf: (accountId: bigint) => number): Promise<void> {
    // Of three days, one has no runner killed, one the first, and one both.
    for (const [i, runner] of this.#runners.entries()) runner.isDoomed = i < day % 3;
    const [next] = this.#due;
    if (next === undefined || day < next.from) return;
    const { units, registryLeaderServerId } = await this.#runners[0]!.client.topology();
    const strike: Runner['onRequest'] = (phase, { unit, accountId } = {}) => {
      const unitId = accountId === undefined ? unit : unitOf(accountId);
      const server =
        units.find(({ id }) => id === unitId)?.leaderServerId ?? registryLeaderServerId;
      if (phase !== next.phase || this.#due[0] !== next || server === 0) return;
      this.#due.shift();
      this.#dead = server;
      this.#cluster.kill(server, 'SIGKILL', { hold: true });
      this.kills.push({ during: phase, day: formatDay(day), server });
    };
    for (const runner of this.#runners) runner.onRequest = strike;
  }

  /** The day was finished without the dead server, which now comes back. */
  async afterDay(): Promise<void> {
    if (this.#dead !== null) await this.#cluster.restart(this.#dead);
    this.#dead = null;
  }
}
