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
import { control } from './control-client.ts';
import { type ChildExit, describeExit, SupervisedChild } from './supervised-child.ts';

export type LocalServerState =
  /** The server has no process, and none is coming by itself. */
  | 'down'
  /** The server's process has ended; the next one comes within a second. */
  | 'restarting'
  /** The server's process runs and isn't ready yet. */
  | 'starting'
  | 'ready'
  /** The server's process was told to end. */
  | 'stopping';

/** After these ends of its process a server gets another one by itself. */
export type Restarts = 'after any end' | 'after a kill' | 'never';

interface LocalServerOptions {
  /** This command runs a server once it is given its flags. */
  readonly command: readonly string[];
  readonly drill: boolean;
  /** SIGKILL follows SIGTERM after this time. */
  readonly stopMsMax: number;
  readonly log: LogLine;
}

export interface LocalServerEvents {
  /** A server's process has ended; `asked` if by kill, restart or stop. */
  exit: [{ readonly id: number; readonly asked: boolean } & ChildExit];
  /** A server whose process had ended has a new one, which isn't ready yet. */
  restarted: [{ readonly id: number; readonly pid: number }];
  started: [pid: number];
  ready: [];
}

/** A process gets these signals for what it did itself. */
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
 * A server that was killed so often in a row before it was ready, as for want of memory, won't ever
 * be.
 */
const KILLS_MAX = 5;
/**
 * The pause between two processes doubles from the one to the other while the server isn't ready in
 * between.
 */
const RESTART_MS_MIN = 200;
const RESTART_MS_MAX = 1_000;
const POLL_MS = 20;
/** The end of a process is known here this long after it has stopped to answer. */
const EXIT_MS_MAX = 200;

/** Keeps a process running for one server of a local cluster. */
export class LocalServer extends EventEmitter<LocalServerEvents> {
  readonly plan: ServerPlan;
  /** The server has exited because its cluster has a successor, and is not started by itself again. */
  isSuperseded = false;
  readonly #options: LocalServerOptions;
  #restarts: Restarts = 'never';
  #child: SupervisedChild | null = null;
  #state: LocalServerState = 'down';
  /** True if the end of the present process was asked for. */
  #isAsked = false;
  /** True if no process is to follow the present one by itself. */
  #isHeld = false;
  /** True from SIGSTOP to SIGCONT. */
  #isPaused = false;
  #restartTimer: NodeJS.Timeout | null = null;
  /** Counts ends in a row before readiness, which make the pauses longer. */
  #failures = 0;
  /** Null while the emulated network is the configuration's. */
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

  /** Null while the server has no process. */
  get pid(): number | null {
    return this.#child?.pid ?? null;
  }

  /** Users reach the server at this host:port. */
  get address(): string {
    return this.plan.address;
  }

  /** The registry is to list the server in this way. */
  get member(): ServerPlan['config']['servers'][number] {
    return this.plan.config.servers.find(({ id }) => id === this.id)!;
  }

  get state(): LocalServerState {
    return this.#state;
  }

  get folder(): string {
    return this.plan.folder;
  }

  /** True if the server's control socket must answer, should it have one. */
  get isAnswering(): boolean {
    return this.#state === 'ready' && !this.#isPaused;
  }

  /** Says in words what keeps the server from being ready. */
  get waitsFor(): string {
    if (this.#child === null) return 'has no process';
    return this.#child.waitsFor ?? 'loads its program';
  }

  /** Starts a server that has no process at this moment, if it is to come back after any end. */
  set restarts(restarts: Restarts) {
    this.#restarts = restarts;
    if (restarts === 'after any end' && this.#child === null) this.#restartSoon();
  }

  get logFile(): string {
    return join(this.plan.folder, 'server.log');
  }

  /** Puts the emulated network into the configuration, whose other settings a promotion may have changed. */
  writeLinks(): void {
    if (this.#links === null) return;
    const { folder } = this.plan;
    const config = readJsonFile(configFileOf(folder)) as ServerPlan['config'];
    writeConfig(folder, { ...config, links: [...this.#links] });
  }

  /** Starts a process. Throws if there can be none, as without the server's folder. */
  start(): void {
    const { folder } = this.plan;
    const { command, drill, log } = this.#options;
    this.writeLinks();
    const flags = ['--config', configFileOf(folder), '--supervised', ...(drill ? ['--drill'] : [])];
    const child = new SupervisedChild([...command, ...flags], this.logFile);
    this.#child = child;
    this.#state = 'starting';
    this.#isPaused = false;
    this.#isAsked = false;
    this.#isHeld = false;
    log('info', 'server started', { server: this.id, zone: this.zone, pid: child.pid });
    if (this.pid !== null) this.emit('started', this.pid);
    child.ready.then(
      () => {
        this.#failures = 0;
        if (this.#state === 'starting') this.#state = 'ready';
        this.emit('ready');
      },
      () => {}, // Its exit tells.
    );
    void child.exited.then((exit) => this.#exited(exit));
  }

  /**
   * Comes back when the server is ready. A process that is killed meanwhile is followed by another
   * one; the end of one that ends by itself is thrown.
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
   * Sends a signal to the server's process. If that ends it another one is started, unless `hold`
   * is set.
   */
  kill(signal: NodeJS.Signals, hold: boolean): void {
    if (this.#child === null) throw new Error(`server ${this.id} has no process`);
    if (signal !== 'SIGSTOP' && signal !== 'SIGCONT') {
      this.#isAsked = true;
      this.#isHeld = hold;
      if (this.#state === 'ready') this.#state = 'stopping';
    }
    if (signal === 'SIGSTOP') this.#isPaused = true;
    this.#child.kill(signal);
    if (signal !== 'SIGCONT' || !this.#isPaused) return;
    this.#isPaused = false;
    void this.#sendLinksSoon();
  }

  /** Ends the server's process if there is one, by SIGKILL if SIGTERM takes too long. */
  async end(): Promise<void> {
    this.#isHeld = true;
    if (this.#restartTimer !== null) clearTimeout(this.#restartTimer);
    this.#restartTimer = null;
    const child = this.#child;
    if (child === null) {
      this.#state = 'down';
      return;
    }
    this.#isAsked = true;
    this.#state = 'stopping';
    child.kill('SIGTERM');
    child.kill('SIGCONT'); // A stopped process would not hear SIGTERM.
    const timer = setTimeout(() => {
      this.#options.log('warn', 'server does not stop: killed', { server: this.id });
      child.kill('SIGKILL');
    }, this.#options.stopMsMax);
    await child.exited;
    clearTimeout(timer);
  }

  /** Starts a process if there is none, and tries again later if there can be none now. */
  restart(): void {
    this.#restartTimer = null;
    if (this.#child !== null) return;
    try {
      this.start();
    } catch (error) {
      // The server's folder may be damaged, which must not end the other servers.
      this.#options.log('error', 'server not started', { server: this.id, error: String(error) });
      this.#failures += 1;
      this.#restartSoon();
      return;
    }
    this.emit('restarted', { id: this.id, pid: this.pid ?? 0 });
  }

  /**
   * Sets the emulated network of this server: at once if the server is ready, else as soon as it
   * listens.
   */
  async setLinks(rules: readonly LinkRule[]): Promise<void> {
    this.#links = rules;
    if (this.#state === 'starting') void this.#sendLinksSoon();
    if (this.isAnswering) await this.#whileItRuns(() => this.#sendLinks(rules));
  }

  /** Asks the server how it stands. Null if its process ends meanwhile. */
  status(): Promise<ControlStatus | null> {
    return this.#whileItRuns(
      async () => (await control(this.plan.controlPort, { command: 'status' })) as ControlStatus,
    );
  }

  #exited(exit: ChildExit): void {
    const asked = this.#isAsked;
    const level = asked ? 'info' : 'error';
    const fields = { server: this.id, zone: this.zone, asked };
    this.#options.log(level, `server ${describeExit(exit)}`, fields);
    if (this.#state === 'starting') this.#failures += 1;
    this.#child = null;
    this.#state = 'down';
    this.isSuperseded = exit.code === EXIT_SUPERSEDED;
    this.emit('exit', { id: this.id, asked, ...exit });
    const comesBack = this.#restarts === 'after any end' || this.#wasKilled(exit);
    if (comesBack && !this.#isHeld) this.#restartSoon();
  }

  /** True if somebody else has ended the process, so that the next one may do better. */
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
    await control(this.plan.controlPort, { command: 'setLinks', rules: [...rules] });
  }

  /**
   * Sends the links to a process that may not listen yet, again and again, as they are at each
   * time.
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

  /** Gives null if the process that is asked ends meanwhile. */
  async #whileItRuns<T>(ask: () => Promise<T>): Promise<T | null> {
    const child = this.#child;
    try {
      return await ask();
    } catch (error) {
      await sleep(EXIT_MS_MAX);
      if (this.#child !== child || !this.isAnswering) return null;
      throw error;
    }
  }
}
