import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { MAIN } from '../../package/files.ts';
import { Cluster, type GetTopologyResponse } from '../../proto/evenkeel/v1/cluster_pb.ts';
import { requestStop } from '../../server/arbiter/stop-request.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { LogLine } from '../../server/core/log-line.ts';
import { memberChannels, namedServers, openTls } from '../../server/node/process/members.ts';
import { loadConfig, type ServerConfig } from '../../server/system/config/config.ts';
import { PROMOTION_FILE } from '../../server/system/files/promoted-folder.ts';
import { ServerCalls } from '../../server/system/net/server-calls.ts';
import { assertRewritable } from './config-file.ts';
import { type PromotionOutcome, promote } from './promote.ts';

const POLL_MS = 500;
/**
 * How long an automatic failover waits for the server to exit, before turning it into a new
 * cluster.
 */
const STOP_MS_MAX = 15_000;
/**
 * How long to wait for a supervisor to restart the server, before starting it as a child process.
 */
const RESTART_MS_MAX = 6_000;
/** Minimum delay before a failed promotion is retried. */
const RETRY_MS = 10_000;

export interface AutoPromoteOptions {
  readonly configFile: string;
  readonly aloneMs: number;
  readonly log: LogLine;
  readonly onPromoted: (outcome: PromotionOutcome) => void;
  readonly signal: AbortSignal;
}

/**
 * Automatic failover (`promote --when-alone`). It watches the server in the remote city, and turns
 * it into a new cluster once it has heard no other server for `aloneMs`, if the tie-breaker between
 * cities (arbiter) confirms that it has every commit. It never accepts loss.
 * Runs until `signal` is aborted, and keeps no state: after a crash, the data folder and the
 * arbiter show what is left to do.
 */
export class AutoPromoter {
  readonly #options: AutoPromoteOptions;
  /** The server's process, if this process had to start it because no supervisor did. */
  #child: ChildProcess | null = null;
  #lastStatus = '';

  constructor(options: AutoPromoteOptions) {
    this.#options = options;
  }

  async run(): Promise<void> {
    const { configFile, signal, log } = this.#options;
    const first = loadConfig(configFile);
    // Whatever would prevent a promotion must fail now, at startup, and not during a disaster.
    assertRewritable(configFile, first);
    const tls = await openTls(first, log);
    tls?.watch();
    const self = namedServers(first, null).filter(({ id }) => id === first.server);
    const calls = new ServerCalls(memberChannels(() => self, tls));
    const ask = () =>
      calls.call(self[0]!.address, Cluster.method.getTopology, {}).catch(() => null);
    try {
      while (!signal.aborted) {
        const isUnfinished = existsSync(join(first.dataDir, PROMOTION_FILE));
        if (isUnfinished || this.#isDue(await ask())) {
          const isPromoted = await this.#promote(first);
          await this.#restart(first, ask);
          if (!isPromoted) await this.#pause(RETRY_MS);
        }
        await this.#pause(POLL_MS);
      }
    } finally {
      calls.close();
      tls?.close();
      const child = this.#child;
      if (child?.kill('SIGTERM')) await once(child, 'exit');
    }
  }

  #isDue(view: GetTopologyResponse | null): boolean {
    const obstacle = obstacleOf(view);
    const { state, aloneMs = 0n } = view?.arbiter ?? {};
    const status = obstacle ?? 'the arbiter says both, so this server can be promoted without loss';
    if (status !== this.#lastStatus) this.#options.log(obstacle === null ? 'info' : 'warn', status);
    this.#lastStatus = status;
    return obstacle === null && (state === 'promoted' || aloneMs >= this.#options.aloneMs);
  }

  async #promote({ dataDir }: ServerConfig): Promise<boolean> {
    const { configFile, aloneMs, log, onPromoted } = this.#options;
    const reason = `promote --when-alone: no other server was heard for ${aloneMs / 1_000} s`;
    log('warn', 'stopping the server in order to promote it');
    let release = (): void => {};
    try {
      release = requestStop(dataDir);
      onPromoted(await this.#onceStopped(() => promote({ configFile, confirm: { reason } })));
      return true;
    } catch (error) {
      log('error', 'the server was not promoted', { error: (error as Error).message });
      return false;
    } finally {
      release();
    }
  }

  async #onceStopped(attempt: () => Promise<PromotionOutcome>): Promise<PromotionOutcome> {
    const untilMs = performance.now() + STOP_MS_MAX;
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        const isRunning = error instanceof EvenkeelError && error.code === 'server_running';
        if (!isRunning || performance.now() >= untilMs) throw error;
        await sleep(POLL_MS);
      }
    }
  }

  /**
   * Waits for a supervisor to restart the server, and otherwise starts it as a child. If the
   * supervisor is only slow, the data folder's lock lets just one of the two run.
   */
  async #restart(
    { dataDir }: ServerConfig,
    ask: () => Promise<GetTopologyResponse | null>,
  ): Promise<void> {
    const { configFile, signal, log } = this.#options;
    const untilMs = performance.now() + RESTART_MS_MAX;
    while (performance.now() < untilMs && !signal.aborted) {
      if ((await ask()) !== null) return;
      await this.#pause(POLL_MS);
    }
    if (signal.aborted || this.#child !== null) return;
    log('warn', 'no supervisor has started the server, so it runs as a child of this process');
    const args = [fileURLToPath(MAIN), 'server', '--config', configFile, '--supervised'];
    const { uid, gid } = statSync(dataDir);
    const owner = process.getuid?.() === 0 && { uid, gid };
    this.#child = spawn(process.execPath, args, { stdio: ['pipe', 2, 2], ...owner });
    this.#child.on('error', ({ message }) => log('error', 'the server did not start', { message }));
    this.#child.on('close', () => {
      this.#child = null;
    });
  }

  async #pause(ms: number): Promise<void> {
    await sleep(ms, null, { signal: this.#options.signal }).catch(() => {});
  }
}

/** Returns why the server could not be promoted without loss, or null if it could. */
function obstacleOf(view: GetTopologyResponse | null): string | null {
  if (view === null) return 'the server does not answer, and is not promoted unless it runs';
  const { arbiter, serverId } = view;
  if (arbiter === undefined)
    return "the cluster has no arbiter, so nothing is promoted; 'evenkeel survive city --arbiter' sets one";
  if (arbiter.problem !== '') return `arbiter_silent: ${arbiter.problem}`;
  if (arbiter.state !== 'both' && arbiter.state !== 'promoted')
    return `${arbiter.city} may go on alone, so this server is not promoted`;
  if (arbiter.farServerId === serverId) return null;
  return `the far server is server ${arbiter.farServerId}; run this beside that one`;
}
