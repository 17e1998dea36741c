import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { CutoverNotice } from '../../sim/load/promotion-cutover.ts';
import type { PromoteFault } from '../../sim/plan/faults.ts';
import { configFileOf } from '../../tools/local/cluster-folder.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';
import type { LocalServer } from '../cluster/local-server.ts';
import { childEnvironment } from '../cluster/supervised-child.ts';
import { endProcess } from '../faults/processes.ts';

/**
 * Text by which to recognize, in the log of the automatic failover command (`promote
 * --when-alone`), that it refused to make the server a new cluster.
 */
const NOT_PROMOTED = 'the server was not promoted';
/**
 * Text that the automatic failover command (`promote --when-alone`) logs while it must not act,
 * because the tie-breaker between the cities (arbiter) has let the other city continue alone.
 */
const WENT_ON_ALONE = 'may go on alone';
const ERROR_CODE = /\b[a-z]+(?:_[a-z]+)+(?=: )/;

/** The fields of the output of `promote --json` that a drill needs. */
interface PromoteOutput {
  readonly confirmation: string;
  readonly resendFrom: string;
  readonly isLossless: boolean;
}

/** The error code with which `promote` refused. */
type Refusal = string;

export interface LivePromotionOptions {
  readonly cluster: LocalCluster;
  readonly farServer: number;
  /** Command line that runs `evenkeel promote`, without its flags. */
  readonly command: readonly string[];
  readonly nowMs: () => number;
  /** Called when the promoted server's files are written, before its process starts. */
  readonly onPromoted: (promised: CutoverNotice) => Promise<void>;
  readonly onServing: (successor: LocalServer) => void;
}

/**
 * Performs a drill's disaster failover as an operator would: runs the real `evenkeel promote`,
 * which makes a surviving server the founder of a new cluster.
 */
export class LivePromotion {
  /** The remote city's server once it has been promoted to found a new cluster, otherwise null. */
  successor: LocalServer | null = null;
  promotedMs: number | null = null;
  refusal: Refusal | null = null;
  readonly #options: LivePromotionOptions;
  readonly #givingUp = new AbortController();
  #isRunning = false;

  constructor(options: LivePromotionOptions) {
    this.#options = options;
    options.cluster.once('stopping', () => this.giveUp());
  }

  get #far(): LocalServer {
    return this.#options.cluster.server(this.#options.farServer);
  }

  /**
   * Whether this server's process is expected to exit because of the disaster failover: it is being
   * promoted to found the new cluster, or it belongs to the replaced one.
   */
  explainsExitOf(server: LocalServer): boolean {
    return server === this.#far ? this.#isRunning : server.isSuperseded;
  }

  /**
   * Stops waiting for the remote server to become isolated (`--when-alone`). A promotion that has
   * already begun is completed.
   */
  giveUp(): void {
    this.#givingUp.abort();
  }

  /**
   * Attempts the disaster promotion, and resolves when the remote server is running again. Returns
   * true if it was promoted or refused, and false if `--when-alone` never triggered.
   */
  async run(order: PromoteFault): Promise<boolean> {
    const { cluster, nowMs, onPromoted, onServing } = this.#options;
    const far = this.#far;
    this.#isRunning = true;
    // From here on, only the command may write the configuration.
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
    this.#isRunning = false;
    if (far.pid === null) {
      const started = cluster.restart(far.id);
      await Promise.race([once(far, 'restarted'), started]);
      far.restarts = 'after any end';
      // A server that was not promoted may have no quorum, and becomes ready only when the faults
      // end.
      if (this.successor === null) started.catch(() => {});
      else await started.then(() => onServing(far));
    } else far.restarts = 'after any end';
    return outcome !== null;
  }

  async #confirm({ crash, acceptLoss }: PromoteFault): Promise<PromoteOutput | Refusal> {
    await endProcess(this.#options.cluster, this.#far.id, crash ? 'SIGKILL' : 'SIGTERM');
    const flags = acceptLoss ? ['--accept-loss'] : [];
    const report = await this.#runOnce(flags);
    if (typeof report === 'string') return report;
    return this.#runOnce([...flags, '--confirm', report.confirmation, '--reason', 'a drill']);
  }

  async #runOnce(flags: readonly string[]): Promise<PromoteOutput | Refusal> {
    const { printed, lines } = await this.#command(flags, () => false);
    return printed ?? refusalIn(lines);
  }

  /**
   * Runs `promote --when-alone`, which promotes the server once it has been isolated for `aloneMs`.
   * Returns its report or refusal, or null if it never triggered.
   */
  async #watch(aloneMs: number): Promise<PromoteOutput | Refusal | null> {
    if (this.#givingUp.signal.aborted) return null;
    // The drill restarts the server itself, so the command is stopped after its first attempt.
    const isLast = (line: string) => line.startsWith('{"ok":true') || line.includes(NOT_PROMOTED);
    const flags = ['--when-alone', `${aloneMs}ms`];
    const { printed, lines, isEnded } = await this.#command(flags, isLast, this.#givingUp.signal);
    if (printed !== null) return printed;
    const failure = lines.find((line) => line.includes(NOT_PROMOTED));
    if (failure !== undefined || !isEnded)
      return refusalIn(failure === undefined ? lines : [failure]);
    return lines.some((line) => line.includes(WENT_ON_ALONE)) ? 'city_went_on_alone' : null;
  }

  /**
   * Runs `evenkeel promote` until it exits, and returns its output. It gets SIGTERM when it prints
   * a line for which `isLast` holds, or when `signal` is aborted.
   */
  async #command(
    flags: readonly string[],
    isLast: (line: string) => boolean,
    signal?: AbortSignal,
  ): Promise<{ printed: PromoteOutput | null; lines: string[]; isEnded: boolean }> {
    const [file, ...words] = this.#options.command as [string, ...string[]];
    const args = [...words, '--config', configFileOf(this.#far.folder), '--json', ...flags];
    const child = spawn(file, args, { stdio: ['ignore', 'pipe', 'pipe'], env: childEnvironment() });
    // A second SIGTERM would end the command without cleanup.
    const end = (): void => {
      if (!child.killed) child.kill('SIGTERM');
    };
    signal?.addEventListener('abort', end);
    const lines: string[] = [];
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on('line', (line) => {
        lines.push(line);
        if (isLast(line)) end();
      });
    }
    await once(child, 'close');
    const report = lines.find((line) => line.startsWith('{"ok":true'));
    const printed = report === undefined ? null : (JSON.parse(report) as PromoteOutput);
    return { printed, lines, isEnded: child.killed };
  }
}

function refusalIn(lines: readonly string[]): Refusal {
  const code = ERROR_CODE.exec(lines.join('\n'))?.[0];
  if (code === undefined) throw new Error(`promote has failed: ${lines.join('\n')}`);
  return code;
}
