import { EventEmitter } from 'node:events';
import { join } from 'node:path';
import { EvenkeelClient, type NewZone } from '../../client/index.ts';
import { AuditCalls } from '../../server/audit/calls.ts';
import { PACED_MS_MAX } from '../../server/audit/log/seal-pace.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { LogLine } from '../../server/core/log-line.ts';
import type { LaneStats } from '../../server/node/peers/outgoing-lane.ts';
import type { ControlStatus } from '../../server/node/process/control.ts';
import { assertNotRestoring } from '../../server/system/files/restoring.ts';
import { isSilent, type LinkRule, linkOf } from '../../server/system/net/emulation.ts';
import { tlsFilesIn } from '../../server/system/tls/names.ts';
import { UserCalls } from '../../tools/cluster/user-calls.ts';
import { certsFolderOf, SUPERVISOR } from '../../tools/local/certificates.ts';
import { ClusterAudit } from '../audit/cluster-audit.ts';
import {
  checkPorts,
  type LocalClusterPlanOptions,
  planCluster,
  type ServerPlan,
} from './cluster-plan.ts';
import { planJoiners } from './joiner-plan.ts';
import { LocalServer, type LocalServerEvents } from './local-server.ts';

export interface LocalClusterOptions extends LocalClusterPlanOptions {
  /**
   * This command runs a server once it is given `--config FILE --supervised` and perhaps `--drill`.
   * It comes from whoever starts the cluster, for this folder may not import commands.
   */
  readonly command: readonly string[];
  /** Told what happens to the servers, for people to read. */
  readonly log?: LogLine;
  /**
   * Told every second, until all servers are ready, which ones aren't and what each of them waits
   * for. A start has no time limit.
   */
  readonly onWait?: (text: string) => void;
}

/** Counts what one direction of a link has done to messages since its sender's process began. */
export interface LinkCount {
  readonly from: number;
  readonly to: number;
  /** The sender's process, for the next one counts from 0. */
  readonly pid: number;
  readonly pushed: number;
  readonly vanished: number;
  readonly repeated: number;
}

interface LocalClusterEvents extends Pick<LocalServerEvents, 'exit' | 'restarted'> {
  /** All servers are about to end, so that clients need not wait for them any longer. */
  stopping: [];
}

const TELL_MS = 1_000;
/** A server gets this long to learn of the supervisor's role. */
const GRANT_MS_MAX = 30_000;
/**
 * SIGKILL follows SIGTERM after this time: a server gives its books 3 s, and closes a file for each
 * unit.
 */
const STOP_MS_MAX = 5_000;
const STOP_UNIT_MS_MAX = 50;
/**
 * The last checkpoints of the audit log may take this long. A healthy cluster of few units needs
 * some 200 ms, unless a large seal is spread out for customers who still book.
 */
const SEAL_MS_MAX = 5_000 + PACED_MS_MAX;
const SEAL_UNIT_MS_MAX = 200;

/**
 * Runs a cluster on this machine, with a process for each server, which is started again when it
 * dies unasked. No server outlives this process, even if that is killed.
 */
export class LocalCluster extends EventEmitter<LocalClusterEvents> {
  readonly units: number;
  #servers: readonly LocalServer[] = [];
  /** This server has the highest id, though it may be gone. */
  #newest: ServerPlan;
  readonly #serverOptions: ConstructorParameters<typeof LocalServer>[1];
  readonly #certs: string;
  readonly #administrator: string | undefined;
  readonly #log: LogLine;
  readonly #onWait: (text: string) => void;
  /** Null if the servers keep no audit log. */
  readonly #audit: ClusterAudit | null;
  #phase: 'new' | 'starting' | 'running' | 'stopped' = 'new';
  #stopped: Promise<void> | null = null;

  /**
   * Prepares folders and configurations, and starts nothing. Throws `bad_config`,
   * `data_folder_foreign`, `folder_in_use` or `port_in_use`, and has changed
   * nothing then.
   */
  static async create(options: LocalClusterOptions): Promise<LocalCluster> {
    assertNotRestoring(options.dataDir);
    return new LocalCluster(options, await planCluster(options));
  }

  private constructor(options: LocalClusterOptions, plans: readonly ServerPlan[]) {
    super();
    const { units, command, drill = false, log = () => {}, onWait = () => {} } = options;
    this.units = units;
    this.#certs = certsFolderOf(options.dataDir);
    this.#administrator = options.administrators?.[0];
    this.#log = log;
    this.#onWait = onWait;
    const stopMsMax = STOP_MS_MAX + STOP_UNIT_MS_MAX * units;
    this.#serverOptions = { command, drill, stopMsMax, log };
    this.#audit = this.#auditOf(options, plans);
    this.#newest = plans.at(-1)!;
    for (const plan of plans) this.#adopt(plan);
  }

  #adopt(plan: ServerPlan): LocalServer {
    const server = new LocalServer(plan, this.#serverOptions);
    server.on('exit', (exit) => this.emit('exit', exit));
    server.on('restarted', (restarted) => this.emit('restarted', restarted));
    // Auditors must know the keys of a server that can start for the first time.
    server.on('ready', () => {
      if (this.#phase === 'running') void this.#audit?.writePolicy([server.address]);
    });
    this.#servers = [...this.#servers, server];
    return server;
  }

  #auditOf(options: LocalClusterOptions, plans: readonly ServerPlan[]): ClusterAudit | null {
    const secretFile = plans[0]?.config.audit?.secretFile;
    if (options.overrides?.audit?.enabled === false || secretFile === undefined) return null;
    const policyFile = join(options.dataDir, 'policy.txt');
    const tls = options.tls === false ? undefined : tlsFilesIn(this.#certs, SUPERVISOR);
    const calls = new AuditCalls(new UserCalls({ tls }));
    return new ClusterAudit(calls, policyFile, secretFile, this.#log, () =>
      this.#answering.map(({ address }) => address),
    );
  }

  get servers(): readonly LocalServer[] {
    return this.#servers;
  }

  /** Starts a server in each of these new zones. They get ready once they are added as members. */
  async startJoiners(zones: readonly NewZone[]): Promise<LocalServer[]> {
    const plans = await planJoiners(this.#newest, zones);
    this.#mustBe('running');
    this.#newest = plans.at(-1)!;
    return plans.map((plan) => {
      const server = this.#adopt(plan);
      server.start();
      server.restarts = 'after any end';
      return server;
    });
  }

  /** Switches a server off that is a member no more, and forgets it. Its folder stays. */
  async switchOff(id: number): Promise<void> {
    const server = this.server(id);
    server.restarts = 'never';
    await server.end();
    this.#servers = this.#servers.filter((other) => other !== server);
  }

  /** Lists the host:port of every server for users. */
  get addresses(): string[] {
    return this.servers.map(({ address }) => address);
  }

  server(id: number): LocalServer {
    const server = this.servers.find((candidate) => candidate.id === id);
    if (server === undefined) throw new Error(`there is no server ${id}`);
    return server;
  }

  /**
   * Comes back when all servers are ready, however long that takes: a slow machine is no failure.
   * Throws `port_in_use`, or `start_failed` with the last words of a server that has ended by
   * itself. With `majoritySuffices` a few that can't start are told to the log and tried again
   * while the others serve, so that somebody can see to them.
   */
  async start({ majoritySuffices = false } = {}): Promise<void> {
    if (this.#phase !== 'new') throw new Error('a cluster is started once');
    this.#phase = 'starting';
    await checkPorts(this.servers.map(({ plan }) => plan));
    const telling = setInterval(() => this.#onWait(this.#waitsFor()), TELL_MS);
    try {
      this.#mustBe('starting');
      for (const server of this.servers) {
        server.restarts = 'after a kill';
        server.start();
      }
      const ready = this.servers.map((server) => server.ready());
      await (majoritySuffices ? this.#mostOf(ready) : Promise.all(ready));
      this.#mustBe('starting');
      this.#onWait(this.#waitsFor());
    } catch (cause) {
      await this.stop();
      const message = `start_failed: ${(cause as Error).message}`;
      throw new EvenkeelError('start_failed', message, { cause });
    } finally {
      clearInterval(telling);
    }
    this.#phase = 'running';
    // A server may have died between its own readiness and the last one's.
    for (const server of this.servers) server.restarts = 'after any end';
    if (this.#administrator !== undefined) await this.#becomeAuditor(this.#administrator);
    await this.#audit?.start();
  }

  /** Only an auditor may have the audit log sealed once rights are in force. */
  async #becomeAuditor(administrator: string): Promise<void> {
    const tls = tlsFilesIn(this.#certs, administrator);
    const client = new EvenkeelClient({ addresses: this.addresses, tls });
    const ofServers = this.#answering.map(
      ({ address }) =>
        new EvenkeelClient({ addresses: [address], tls, retryWindowMs: GRANT_MS_MAX }),
    );
    const close = (): void => {
      for (const one of [client, ...ofServers]) one.close();
    };
    this.once('stopping', close);
    const name = `cert:${SUPERVISOR}`;
    try {
      await client.grant({ name, role: 'auditor' });
      // A server that lags would refuse to tell its key. It catches up before it lists the grants.
      await Promise.allSettled(ofServers.map((one) => one.grants()));
    } catch (error) {
      this.#log('warn', `${name} could not be made an auditor`, { error: String(error) });
    }
    close();
  }

  /** Waits for all servers that can start. Throws as soon as too few are left for a majority. */
  async #mostOf(ready: readonly Promise<void>[]): Promise<void> {
    let failed = 0;
    const allowed = ready.map((one) =>
      one.catch((error: Error) => {
        failed += 1;
        if (failed * 2 >= ready.length) throw error;
        this.#log('error', `${error.message}\nThe others continue without it`);
      }),
    );
    await Promise.all(allowed);
  }

  #waitsFor(): string {
    const waiting = this.servers.filter(({ state }) => state !== 'ready');
    const each = waiting.map(({ id, zone, waitsFor }) => `; server ${id} (${zone}): ${waitsFor}`);
    const ready = this.servers.length - waiting.length;
    return `${ready} of ${this.servers.length} servers are ready${each.join('')}`;
  }

  /**
   * Sends a signal to a server's process. A server whose process ends by it is started again,
   * unless `hold` is set.
   */
  kill(id: number, signal: NodeJS.Signals = 'SIGKILL', { hold = false } = {}): void {
    this.server(id).kill(signal, hold);
  }

  /** Gives a server a new process and comes back when that is ready, which takes a quorum. */
  async restart(id: number): Promise<void> {
    const server = this.server(id);
    this.#mustBe('running');
    await server.end();
    this.#mustBe('running');
    server.restart();
    await server.ready();
  }

  /**
   * Ends all processes by SIGTERM, or SIGKILL if they take too long. A running cluster seals its
   * audit log before, so that all it has answered is in a signed checkpoint.
   */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  async #stop(): Promise<void> {
    const wasRunning = this.#phase === 'running';
    this.#phase = 'stopped';
    for (const server of this.servers) server.restarts = 'never';
    this.emit('stopping');
    this.#audit?.unwatch();
    if (wasRunning) {
      await this.seal(SEAL_MS_MAX + SEAL_UNIT_MS_MAX * this.units).catch((error: unknown) => {
        const text = 'the audit log ends without a last checkpoint';
        this.#log('warn', text, { error: String(error) });
      });
    }
    await Promise.all(this.servers.map((server) => server.end()));
    this.#audit?.close();
  }

  /**
   * Comes back once every server that runs has signed checkpoints of all that was answered. Throws
   * if that takes longer. Does nothing without an audit log or a majority.
   */
  async seal(withinMs: number): Promise<void> {
    if (this.#answering.length * 2 > this.servers.length) await this.#audit?.seal(withinMs);
  }

  /**
   * Sets the emulated network of every server. Comes back when those that are ready have it; the
   * others get it as soon as they listen.
   */
  async setLinks(rules: readonly LinkRule[]): Promise<void> {
    await Promise.all(this.servers.map((server) => server.setLinks(rules)));
  }

  /**
   * Sets these links on top of those that the configuration has. An empty list restores the
   * configuration's. A promoted server knows the others no more, so it is cut off from all or none.
   */
  async addLinks(rules: readonly LinkRule[], successor: LocalServer | null = null): Promise<void> {
    const all = [...(this.servers[0]?.plan.config.links ?? []), ...rules];
    const linksOf = (server: LocalServer): LinkRule[] => {
      if (server !== successor) return all;
      const cut = this.servers.every((to) => to === server || isSilent(linkOf(all, server, to)));
      return [{ from: server.id, to: '*', cut }];
    };
    await Promise.all(this.servers.map((server) => server.setLinks(linksOf(server))));
  }

  /** Gives what every link has done, as counted by the senders that answer. */
  async linkCounts(): Promise<LinkCount[]> {
    const asked = this.#answering.map(async (server) => {
      const { id, pid } = server;
      const { peers = [] } = (await server.status()) ?? {};
      return peers.map(({ id: to, lanes }) => {
        const sum = (of: (lane: LaneStats) => number) =>
          lanes.reduce((all, lane) => all + of(lane), 0);
        return {
          from: id,
          to,
          pid: pid ?? 0,
          pushed: sum(({ pushed }) => pushed),
          vanished: sum(({ vanished }) => vanished),
          repeated: sum(({ repeated }) => repeated),
        };
      });
    });
    return (await Promise.all(asked)).flat();
  }

  /** Asks every server that is ready how it stands, in the order of `servers`. */
  async statuses(): Promise<ControlStatus[]> {
    const statuses = await Promise.all(this.#answering.map((server) => server.status()));
    return statuses.filter((status) => status !== null);
  }

  get #answering(): LocalServer[] {
    return this.servers.filter(({ isAnswering }) => isAnswering);
  }

  #mustBe(phase: 'starting' | 'running'): void {
    if (this.#phase !== phase) throw new Error(`the cluster is ${this.#phase}`);
  }
}
