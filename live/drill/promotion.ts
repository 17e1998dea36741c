import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Promised } from '../../sim/load/succession.ts';
import type { Promote } from '../../sim/plan/faults.ts';
import { configFileOf } from '../../tools/local/cluster-folder.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';
import type { LocalServer } from '../cluster/local-server.ts';
import { ownEnvironment } from '../cluster/supervised-child.ts';
import { endProcess } from '../faults/processes.ts';

/** `promote --when-alone` logs these, after a refusal and while the arbiter forbids an attempt. */
const NOT_PROMOTED = 'the server was not promoted';
const WENT_ON_ALONE = 'may go on alone';
const ERROR_CODE = /\b[a-z]+(?:_[a-z]+)+(?=: )/;

/** The part of what `promote --json` prints that a drill needs. */
interface Printed {
  readonly confirmation: string;
  readonly resendFrom: string;
  readonly isLossless: boolean;
}

/** The code of an error. */
type Refusal = string;

export interface LivePromotionOptions {
  readonly cluster: LocalCluster;
  readonly farServer: number;
  /** This runs `evenkeel promote` once it is given its flags. */
  readonly command: readonly string[];
  readonly nowMs: () => number;
  /** The successor's files are written, and its process has yet to start. */
  readonly onPromoted: (promised: Promised) => Promise<void>;
  readonly onServing: (successor: LocalServer) => void;
}

/** Carries out a plan's `promote` as operators would, by the real command. */
export class LivePromotion {
  /** The far server, once it has been promoted. */
  successor: LocalServer | null = null;
  promotedMs: number | null = null;
  refusal: Refusal | null = null;
  readonly #options: LivePromotionOptions;
  readonly #givingUp = new AbortController();
  #isUnderWay = false;

  constructor(options: LivePromotionOptions) {
    this.#options = options;
    options.cluster.once('stopping', () => this.giveUp());
  }

  get #far(): LocalServer {
    return this.#options.cluster.server(this.#options.farServer);
  }

  /** True if the promotion accounts for the end of this server's process. */
  explainsExitOf(server: LocalServer): boolean {
    return server === this.#far ? this.#isUnderWay : server.isSuperseded;
  }

  /** Ends a wait for the far server to be alone. A promotion that has begun is finished. */
  giveUp(): void {
    this.#givingUp.abort();
  }

  /** Comes back when the far server runs again. True if it was promoted, or that was refused. */
  async run(order: Promote): Promise<boolean> {
    const { cluster, nowMs, onPromoted, onServing } = this.#options;
    const far = this.#far;
    this.#isUnderWay = true;
    // Nothing but the command may write the configuration from here on.
    far.restarts = 'never';
    far.writeLinks();
    const { whenAloneMs } = order;
    const outcome = await (whenAloneMs === undefined
      ? this.#confirm(order)
      : this.#watch(whenAloneMs));
    if (outcome === null || typeof outcome === 'string') this.refusal = outcome;
    else {
      this.successor = far;
      await onPromoted({ resendFrom: BigInt(outcome.resendFrom), isLossless: outcome.isLossless });
      this.promotedMs = Math.floor(nowMs());
    }
    this.#isUnderWay = false;
    if (far.pid === null) {
      const started = cluster.restart(far.id);
      await Promise.race([once(far, 'restarted'), started]);
      far.restarts = 'after any end';
      // A server that was not promoted may have no quorum, and gets ready only when the faults end.
      if (this.successor === null) started.catch(() => {});
      else await started.then(() => onServing(far));
    } else far.restarts = 'after any end';
    return outcome !== null;
  }

  async #confirm({ crash, acceptLoss }: Promote): Promise<Printed | Refusal> {
    await endProcess(this.#options.cluster, this.#far.id, crash ? 'SIGKILL' : 'SIGTERM');
    const flags = acceptLoss ? ['--accept-loss'] : [];
    const report = await this.#ask(flags);
    if (typeof report === 'string') return report;
    return this.#ask([...flags, '--confirm', report.confirmation, '--reason', 'a drill']);
  }

  async #ask(flags: readonly string[]): Promise<Printed | Refusal> {
    const { printed, said } = await this.#command(flags, () => false);
    return printed ?? refusalIn(said);
  }

  /** Gives null if the service has found no reason to act. */
  async #watch(aloneMs: number): Promise<Printed | Refusal | null> {
    if (this.#givingUp.signal.aborted) return null;
    // The drill starts the server itself, so the service ends with its first attempt.
    const isLast = (line: string) => line.startsWith('{"ok":true') || line.includes(NOT_PROMOTED);
    const flags = ['--when-alone', `${aloneMs}ms`];
    const { printed, said, isEnded } = await this.#command(flags, isLast, this.#givingUp.signal);
    if (printed !== null) return printed;
    const failure = said.find((line) => line.includes(NOT_PROMOTED));
    if (failure !== undefined || !isEnded)
      return refusalIn(failure === undefined ? said : [failure]);
    return said.some((line) => line.includes(WENT_ON_ALONE)) ? 'city_went_on_alone' : null;
  }

  /** Runs `promote` until it exits. It gets SIGTERM after its last line, or by the signal. */
  async #command(
    flags: readonly string[],
    isLast: (line: string) => boolean,
    signal?: AbortSignal,
  ): Promise<{ printed: Printed | null; said: string[]; isEnded: boolean }> {
    const [file, ...words] = this.#options.command as [string, ...string[]];
    const args = [...words, '--config', configFileOf(this.#far.folder), '--json', ...flags];
    const child = spawn(file, args, { stdio: ['ignore', 'pipe', 'pipe'], env: ownEnvironment() });
    // A second SIGTERM would end the service at once.
    const end = (): void => void (child.killed || child.kill('SIGTERM'));
    signal?.addEventListener('abort', end);
    const said: string[] = [];
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on('line', (line) => {
        said.push(line);
        if (isLast(line)) end();
      });
    }
    await once(child, 'close');
    const report = said.find((line) => line.startsWith('{"ok":true'));
    const printed = report === undefined ? null : (JSON.parse(report) as Printed);
    return { printed, said, isEnded: child.killed };
  }
}

function refusalIn(said: readonly string[]): Refusal {
  const code = ERROR_CODE.exec(said.join('\n'))?.[0];
  if (code === undefined) throw new Error(`promote has failed: ${said.join('\n')}`);
  return code;
}
