import { type Day, formatDay } from '../../bank/index.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { FIRST_DAY } from './plan.ts';
import type { DemoRunner, JobPhase } from './runner.ts';

export interface ServerKill {
  readonly during: JobPhase;
  readonly day: string;
  readonly server: number;
}

/**
 * Fault injection for the bank demo. Kills a leading server once in each of the four phases of the
 * end-of-day job, on four different days, and kills runners while they collect instalments.
 */
export class DemoFaults {
  readonly kills: ServerKill[] = [];
  readonly #cluster: LocalCluster;
  readonly #runners: readonly DemoRunner[];
  readonly #due: { readonly phase: JobPhase; readonly from: Day }[];
  #dead: number | null = null;

  constructor(cluster: LocalCluster, runners: readonly DemoRunner[], days: number) {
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

  /** The phases in which no server has been killed yet. */
  get missed(): JobPhase[] {
    return this.#due.map(({ phase }) => phase);
  }

  /**
   * Arms the runners' faults for `day`, and the next server kill if it is due. Looks up the leaders
   * now, so that the kill can follow the request at once.
   */
  async beforeDay(day: Day, unitOf: (accountId: bigint) => number): Promise<void> {
    // In a cycle of 3 days, kill no runner, then the first, then both.
    for (const [i, runner] of this.#runners.entries()) runner.diesNext = i < day % 3;
    const [next] = this.#due;
    if (next === undefined || day < next.from) return;
    const { units, registryLeaderServerId } = await this.#runners[0]!.client.topology();
    const strike: DemoRunner['onRequest'] = (phase, { unit, accountId } = {}) => {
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

  /** Restarts the server that was killed during the day, if any. */
  async afterDay(): Promise<void> {
    if (this.#dead !== null) await this.#cluster.restart(this.#dead);
    this.#dead = null;
  }
}
