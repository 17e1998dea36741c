import { type Day, formatDay, TransferCode } from '../../bank/index.ts';
import { EvenkeelClient } from '../../client/index.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { FIRST_DAY } from './plan.ts';

export type Phase = 'cut' | 'reading' | 'charging';

export interface Kill {
  readonly during: Phase;
  readonly day: string;
  readonly server: number;
}

/** Tells of each request of a day's job just after it is sent, and of an account that it is about. */
export class RunnerClient extends EvenkeelClient {
  onRequest: (phase: Phase, about?: { unit?: number | undefined; accountId?: bigint }) => void =
    () => {};

  override trialBalance(...args: Parameters<EvenkeelClient['trialBalance']>) {
    const answer = super.trialBalance(...args);
    this.onRequest('cut');
    return answer;
  }

  override accountPage(...args: Parameters<EvenkeelClient['accountPage']>) {
    const answer = super.accountPage(...args);
    if (args[0]?.code !== undefined) this.onRequest('reading', { unit: args[0].unit });
    return answer;
  }

  override transfer(...args: Parameters<EvenkeelClient['transfer']>) {
    const answer = super.transfer(...args);
    const [{ code, debitAccountId }] = args;
    if (code === TransferCode.charge) this.onRequest('charging', { accountId: debitAccountId });
    return answer;
  }
}

/** Kills the leading server once in each phase of a day's job, on three different days. */
export class Faults {
  readonly kills: Kill[] = [];
  readonly #cluster: LocalCluster;
  readonly #runners: readonly RunnerClient[];
  readonly #due: { readonly phase: Phase; readonly from: Day }[];
  #dead: number | null = null;

  constructor(cluster: LocalCluster, runners: readonly RunnerClient[], days: number) {
    this.#cluster = cluster;
    this.#runners = runners;
    const after = (share: number) => FIRST_DAY + Math.floor(days * share);
    this.#due = [
      { phase: 'charging', from: after(1 / 8) },
      { phase: 'cut', from: after(1 / 2) },
      { phase: 'reading', from: after(3 / 4) },
    ];
  }

  get missed(): Phase[] {
    return this.#due.map(({ phase }) => phase);
  }

  /** Lets the next fault strike on this day if it is due. The leaders are looked up beforehand. */
  async beforeDay(day: Day, unitOf: (accountId: bigint) => number): Promise<void> {
    const [next] = this.#due;
    if (next === undefined || day < next.from) return;
    const { units, registryLeaderServerId } = await this.#runners[0]!.topology();
    const strike: RunnerClient['onRequest'] = (phase, { unit, accountId } = {}) => {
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
