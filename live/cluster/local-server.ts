import { EventEmitter } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LogLine } from '../../server/core/log-line.ts';
import type { ControlStatus } from '../../server/node/process/control.ts';
import type { LinkRule } from '../../server/system/net/emulation.ts';
import { readJsonFile } from '../../server/system/text/text-file.ts';
import { configFileOf, writeConfig } from '../../tools/local/cluster-folder.ts';
import { EXIT_SUPERSEDED } from '../../tools/terminal/exit.ts';
import type { ServerPlan } from './cluster-plan.ts';
import { sendControl } from './control-client.ts';
import { type ChildExit, describeExit, SupervisedChild } from './supervised-child.ts';

export type LocalServerState =
  /** The server has no process, and no restart is scheduled. */
  | 'down'
  /** The server's process has ended, and a new one starts within a second. */
  | 'restarting'
  /** The server's process is running but not yet ready. */
  | 'starting'
  | 'ready'
  /** The server's process has been signalled to end. */
  | 'stopping';

/**
 * Restart policy of a local server: after which kinds of exit it automatically gets a new process.
 */
export type RestartPolicy = 'after any end' | 'after a kill' | 'never';

interface LocalServerOptions {
  /** Command line that runs a server, without its flags. */
  readonly command: readonly string[];
  readonly drill: boolean;
  /** Grace period between SIGTERM and SIGKILL. */
  readonly stopMsMax: number;
  readonly log: LogLine;
}

export interface LocalServerEvents {
  /**
   * Emitted when a server's process has ended. `isExpected` is true if a call to kill, restart or
   * stop caused it.
   */
  exit: [{ readonly id: number; readonly isExpected: boolean } & ChildExit];
  /** Emitted when a server whose process had ended gets a new one, before it is ready. */
  restarted: [{ readonly id: number; readonly pid: number }];
  started: [pid: number];
  ready: [];
}

/** Signals that mean a process has crashed by itself, rather than being killed from outside. */
const CRASHES: ReadonlySet<string> = new Set([
  'SIGABRT',
  'SIGBUS',
  'SIGFPE',
  'SIGILL',
  'SIGSEGV',
  'SIGSYS',
  'SIGTRAP',
]);
/**
 * Number of consecutive kills before readiness (for example by the OOM killer) after which a
 * server's startup counts as failed.
 */
const KILLS_MAX = 5;
/**
 * Shortest delay before a server is restarted. It doubles, up to `RESTART_MS_MAX`, with each exit
 * before readiness (exponential backoff).
 */
const RESTART_MS_MIN = 200;
const RESTART_MS_MAX = 1_000;
const POLL_MS = 20;
/** Maximum delay between a process ceasing to answer and its exit being observed. */
const EXIT_MS_MAX = 200;

/** Supervises the process of one server of a local cluster: starts, signals and restarts it. */
export class LocalServer extends EventEmitter<LocalServerEvents> {
  readonly plan: ServerPlan;
  /**
   * Whether the server exited because its cluster has been replaced by a new one after a disaster.
   * It is then not restarted automatically.
   */
  isSuperseded = false;
  readonly #options: LocalServerOptions;
  #restarts: RestartPolicy = 'never';
  #child: SupervisedChild | null = null;
  #state: LocalServerState = 'down';
  /** Whether the current process was deliberately signalled to end. */
  #isExitExpected = false;
  /** Whether automatic restart is suppressed when the current process ends. */
  #isHeld = false;
  /** Whether the process is suspended: true from SIGSTOP to SIGCONT. */
  #isPaused = false;
  #restartTimer: NodeJS.Timeout | null = null;
  /** Consecutive failures to become ready. Drives the restart backoff. */
  #failures = 0;
  /** Network emulation rules set at run time. Null while those of the configuration apply. */
  #links: readonly LinkRule[] | null = null;

  constructor(plan: ServerPlan, options: LocalServerOptions) {
    super();
    this.plan = plan;
    this.#options = options;
  }

  get id(): number {
    return this.plan.id;
  }

  get zone(): string {
    return this.plan.zone;
  }

  /** The process id, or null while the server has no process. */
  get pid(): number | null {
    return this.#child?.pid ?? null;
  }

  /** The server's address (host:port) for clients. */
  get address(): string {
    return this.plan.address;
  }

  /** The server's entry in the list of cluster members: id, zone and addresses. */
  get member(): ServerPlan['config']['servers'][number] {
    return this.plan.config.servers.find(({ id }) => id === this.id)!;
  }

  get state(): LocalServerState {
    return this.#state;
  }

  get folder(): string {
    return this.plan.folder;
  }

  /**
   * Whether the server is ready and not paused, so that its control socket, if it has one, should
   * answer.
   */
  get isAnswering(): boolean {
    return this.#state === 'ready' && !this.#isPaused;
  }

  /** A human-readable reason why the server is not yet ready. */
  get waitsFor(): string {
    if (this.#child === null) return 'has no process';
    return this.#child.waitsFor ?? 'loads its program';
  }

  /**
   * Sets the restart policy. With 'after any end', a server that currently has no process is
   * restarted.
   */
  set restarts(restarts: RestartPolicy) {
    this.#restarts = restarts;
    if (restarts === 'after any end' && this.#child === null) this.#restartSoon();
  }

  get logFile(): string {
    return join(this.plan.folder, 'server.log');
  }

  /**
   * Writes the current network emulation rules into the configuration file. The file is reread
   * first, because a disaster promotion may have changed its other settings.
   */
  writeLinks(): void {
    if (this.#links === null) return;
    const { folder } = this.plan;
    const config = readJsonFile(configFileOf(folder)) as ServerPlan['config'];
    writeConfig(folder, { ...config, links: [...this.#links] });
  }

  /**
   * Starts a process for the server. Throws if that is impossible, for example because its folder
   * is missing.
   */
  start(): void {
    const { folder } = this.plan;
    const { command, drill, log } = this.#options;
    this.writeLinks();
    const flags = ['--config', configFileOf(folder), '--supervised', ...(drill ? ['--drill'] : [])];
    const child = new SupervisedChild([...command, ...flags], this.logFile);
    this.#child = child;
    this.#state = 'starting';
    this.#isPaused = false;
    this.#isExitExpected = false;
    this.#isHeld = false;
    log('info', 'server started', { server: this.id, zone: this.zone, pid: child.pid });
    if (this.pid !== null) this.emit('started', this.pid);
    child.ready.then(
      () => {
        this.#failures = 0;
        if (this.#state === 'starting') this.#state = 'ready';
        this.emit('ready');
      },
      () => {}, // The exit handler reports it.
    );
    void child.exited.then((exit) => this.#exited(exit));
  }

  /**
   * Resolves when the server is ready. If its process is killed meanwhile, waits for the
   * replacement. Throws if the process exits by itself.
   */
  async ready(): Promise<void> {
    for (;;) {
      while (this.#child === null) {
        if (this.#restarts === 'never') throw new Error('the cluster is stopped');
        await sleep(POLL_MS);
      }
      const child = this.#child;
      try {
        await child.ready;
        return;
      } catch (cause) {
        if (this.#wasKilled(await child.exited)) continue;
        const message = `server ${this.id} (${this.zone}) ${(cause as Error).message}\nIts log is ${this.logFile}`;
        throw new Error(message, { cause });
      }
    }
  }

  /**
   * Sends a signal to the server's process. If that ends the process, it is restarted, unless
   * `hold` is set.
   */
  kill(signal: NodeJS.Signals, hold: boolean): void {
    if (this.#child === null) throw new Error(`server ${this.id} has no process`);
    if (signal !== 'SIGSTOP' && signal !== 'SIGCONT') {
      this.#isExitExpected = true;
      this.#isHeld = hold;
      if (this.#state === 'ready') this.#state = 'stopping';
    }
    if (signal === 'SIGSTOP') this.#isPaused = true;
    this.#child.kill(signal);
    if (signal !== 'SIGCONT' || !this.#isPaused) return;
    this.#isPaused = false;
    void this.#sendLinksSoon();
  }

  /**
   * Stops the server's process, if any, without restarting it: SIGTERM, then SIGKILL after the
   * grace period.
   */
  async end(): Promise<void> {
    this.#isHeld = true;
    if (this.#restartTimer !== null) clearTimeout(this.#restartTimer);
    this.#restartTimer = null;
    const child = this.#child;
    if (child === null) {
      this.#state = 'down';
      return;
    }
    this.#isExitExpected = true;
    this.#state = 'stopping';
    child.kill('SIGTERM');
    child.kill('SIGCONT'); // A suspended process would not handle SIGTERM.
    const timer = setTimeout(() => {
      this.#options.log('warn', 'server does not stop: killed', { server: this.id });
      child.kill('SIGKILL');
    }, this.#options.stopMsMax);
    await child.exited;
    clearTimeout(timer);
  }

  /** Starts a process if the server has none. If that fails, schedules another attempt. */
  restart(): void {
    this.#restartTimer = null;
    if (this.#child !== null) return;
    try {
      this.start();
    } catch (error) {
      // The server's folder may be unusable, which must not bring down the other servers.
      this.#options.log('error', 'server not started', { server: this.id, error: String(error) });
      this.#failures += 1;
      this.#restartSoon();
      return;
    }
    this.emit('restarted', { id: this.id, pid: this.pid ?? 0 });
  }

  /**
   * Sets this server's network emulation rules: at once if it is ready, otherwise as soon as it
   * listens.
   */
  async setLinks(rules: readonly LinkRule[]): Promise<void> {
    this.#links = rules;
    if (this.#state === 'starting') void this.#sendLinksSoon();
    if (this.isAnswering) await this.#whileItRuns(() => this.#sendLinks(rules));
  }

  /**
   * Fetches the server's status from its control socket. Returns null if its process ends
   * meanwhile.
   */
  status(): Promise<ControlStatus | null> {
    return this.#whileItRuns(
      async () =>
        (await sendControl(this.plan.controlPort, { command: 'status' })) as ControlStatus,
    );
  }

  #exited(exit: ChildExit): void {
    const isExpected = this.#isExitExpected;
    const level = isExpected ? 'info' : 'error';
    const fields = { server: this.id, zone: this.zone, asked: isExpected };
    this.#options.log(level, `server ${describeExit(exit)}`, fields);
    if (this.#state === 'starting') this.#failures += 1;
    this.#child = null;
    this.#state = 'down';
    this.isSuperseded = exit.code === EXIT_SUPERSEDED;
    this.emit('exit', { id: this.id, isExpected, ...exit });
    const willRestart = this.#restarts === 'after any end' || this.#wasKilled(exit);
    if (willRestart && !this.#isHeld) this.#restartSoon();
  }

  /** Whether the process was killed from outside, and the restart policy allows another attempt. */
  #wasKilled({ signal }: ChildExit): boolean {
    if (signal === null || this.#restarts === 'never') return false;
    if (this.#restarts === 'after any end') return true;
    return !CRASHES.has(signal) && this.#failures < KILLS_MAX;
  }

  #restartSoon(): void {
    if (this.#child !== null || this.#restartTimer !== null || this.isSuperseded) return;
    this.#state = 'restarting';
    const waitMs = Math.min(RESTART_MS_MIN * 2 ** this.#failures, RESTART_MS_MAX);
    this.#restartTimer = setTimeout(() => this.restart(), waitMs);
  }

  async #sendLinks(rules: readonly LinkRule[]): Promise<void> {
    await sendControl(this.plan.controlPort, { command: 'setLinks', rules: [...rules] });
  }

  /**
   * Sends the latest network emulation rules to a process that may not be listening yet, retrying
   * until it has them.
   */
  async #sendLinksSoon(): Promise<void> {
    const child = this.#child;
    while (this.#links !== null && this.#child === child && child !== null && !this.#isPaused) {
      const links = this.#links;
      try {
        await this.#sendLinks(links);
        if (links === this.#links) return;
      } catch {
        await sleep(POLL_MS);
      }
    }
  }

  /**
   * Runs a control request. Returns null instead of throwing if it fails because the process has
   * ended or been paused.
   */
  async #whileItRuns<T>(request: () => Promise<T>): Promise<T | null> {
    const child = this.#child;
    try {
      return await request();
    } catch (error) {
      await sleep(EXIT_MS_MAX);
      if (this.#child !== child || !this.isAnswering) return null;
      throw error;
    }
  }
}
