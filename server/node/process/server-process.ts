import { randomFillSync, randomInt } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Server as GrpcServer } from '@grpc/grpc-js';
import { PROBE_MS_MAX } from '../../../proto/arbiter.ts';
import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { resolver } from '../../../proto/resolver.ts';
import { type AccessControl, type AccessOptions, openAccess } from '../../api/access/access.ts';
import { Issuers } from '../../api/access/issuers.ts';
import { WriteTimes } from '../../api/console/write-times.ts';
import type { JsonPort } from '../../api/http/port.ts';
import { Latency } from '../../api/latency/latency.ts';
import { Authorizer } from '../../api/services/authorizer.ts';
import type { Lineage } from '../../api/services/cluster-check.ts';
import { ConnectionLimiter } from '../../api/services/connection-limiter.ts';
import {
  createUserServer,
  registerServices,
  type ServicesHandle,
} from '../../api/services/register.ts';
import { ArbiterCheck } from '../../arbiter/check.ts';
import { probeBucket } from '../../arbiter/fitness.ts';
import { arbiterHost, isPromotionDue } from '../../arbiter/host.ts';
import { assertNoStopRequest } from '../../arbiter/stop-request.ts';
import { ArbiterThread } from '../../arbiter/thread.ts';
import { Audit } from '../../audit/audit.ts';
import { AuditCalls } from '../../audit/calls.ts';
import { removeStoreInBackground, storeFile } from '../../audit/log/store.ts';
import { AuditKeys, originOf } from '../../audit/signing/keys.ts';
import { booksFile } from '../../books/file/connection.ts';
import { waitForLocks } from '../../books/file/wait-for-locks.ts';
import { Archiver } from '../../books/storage/archiver.ts';
import { BooksChecker } from '../../books/storage/checker.ts';
import { openFeed } from '../../books/storage/commit-feed.ts';
import { convertAtStart } from '../../books/storage/convert-at-start.ts';
import { StorageThread, type StorageThreadOptions } from '../../books/storage/storage-thread.ts';
import { LOG_FORMAT_VERSION } from '../../core/log/log.ts';
import type { LogLine } from '../../core/log-line.ts';
import { RELEASE, type Release } from '../../core/release.ts';
import type { Environment } from '../../core/server/environment.ts';
import { Server } from '../../core/server/server.ts';
import { slotOwners } from '../../core/topology.ts';
import { type ServerConfig, warningsOf } from '../../system/config/config.ts';
import { coreOptions, memoryOf } from '../../system/config/core-options.ts';
import { type DataFolder, openDataFolder } from '../../system/files/data-folder.ts';
import { NodeDisk } from '../../system/files/disk.ts';
import { FlushThread } from '../../system/files/flush-thread.ts';
import { assertNotPromoted } from '../../system/files/promoted-folder.ts';
import { assertNotRefused } from '../../system/files/refused-folder.ts';
import { setMemoryBudget } from '../../system/memory-budget.ts';
import { bind } from '../../system/net/bind.ts';
import { installResolver } from '../../system/net/install-resolver.ts';
import { ServerCalls } from '../../system/net/server-calls.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import { reviewJump, wallMs } from '../../system/wall-clock.ts';
import { hasMetPeers } from '../peers/known-disks.ts';
import type { PeerLinks } from '../peers/links.ts';
import { refuseIfSuperseded } from '../promotion/fence.ts';
import { Archiving } from './archiving.ts';
import { confirmedTimeMs } from './confirmed-time.ts';
import { EventLoopDriver } from './event-loop-driver.ts';
import { feedsOf } from './feeds.ts';
import { Forecaster } from './forecaster.ts';
import { memberChannels, openTls } from './members.ts';
import { checkNewAddress } from './new-address.ts';
import { answerProbesWhileOpening } from './opening-probes.ts';
import type { ProcessParts } from './parts.ts';
import {
  checkPortsFree,
  logDefect,
  type OpenPort,
  openConsole,
  openControl,
  openHttp,
  openMetrics,
} from './ports.ts';
import { Readiness } from './readiness.ts';
import { assertRestoredBooks } from './restored-books.ts';
import { ServerPeers } from './server-peers.ts';
import { recordStart, refuseSkippedRelease } from './skipped-release.ts';
import { topologyOf } from './status.ts';
import { warmUp } from './warm-up.ts';

/**
 * How long a stopping server waits for other servers to take over its leaderships. The whole
 * shutdown must fit in the 5 s that supervisors allow.
 */
const HAND_OVER_MS_MAX = 1_000;
/** How long a stopping server waits for requests in progress to be answered. */
const DRAIN_MS_MAX = 300;
/** How long a stopping server waits for its applied state to be written back to SQLite. */
const WRITE_BACK_MS_MAX = 3_000;
/**
 * How long a starting server waits for its peers' handshakes, which reveal if a disaster promotion
 * has superseded its cluster.
 */
const HANDSHAKE_MS_MAX = 2_000;
/** How long a starting server applies its log before it talks to its peers. */
const REPLAY_MS_MAX = 2_000;
const POLL_MS = 10;
const HEALTH_MS = 500;
/**
 * Interval of the check whether this server is cut off from all other zones. It runs on ticks,
 * because its own timer would wake an idle server more often.
 */
const CUT_OFF_POLL_MS = 100;
const PEERS_POLL_MS = 5_000;

/**
 * A running server. It hosts the deterministic core, and supplies it with files, sockets, threads
 * and clocks.
 */
export class ServerProcess {
  readonly links: PeerLinks;
  readonly #config: ServerConfig;
  readonly #onFatal: (error: Error) => void;
  readonly #folder: DataFolder;
  readonly #storage: StorageThread;
  readonly #core: Server;
  readonly #driver: EventLoopDriver;
  readonly #tls: ServerTls | null;
  readonly #limiter: ConnectionLimiter;
  readonly #parts: ProcessParts;
  readonly #clientServer: GrpcServer;
  readonly #services: ServicesHandle;
  readonly #access: AccessControl;
  readonly #readiness: Readiness;
  readonly #audit: Audit | null;
  readonly #archiver: Archiver;
  readonly #checker: BooksChecker | null;
  readonly #forecaster: Forecaster;
  readonly #calls: ServerCalls;
  readonly #flushThread = new FlushThread(() => this.#core.isFlushUnawaited);
  readonly #arbiter = new ArbiterThread();
  readonly #arbiterCheck: ArbiterCheck;
  readonly #disk: NodeDisk;
  readonly #latency: Latency;
  readonly #healthTimer: NodeJS.Timeout;
  readonly #peers: ServerPeers;
  readonly #peersTimer: NodeJS.Timeout;
  /** The deletions in progress of replicas that have left this server. `stop` waits for them. */
  readonly #removals = new Set<Promise<void>>();
  #control: OpenPort | null = null;
  #metrics: OpenPort | null = null;
  #console: OpenPort | null = null;
  #http: JsonPort | null = null;
  #address = '';
  #cutOffDueMs = 0;
  #stopping = false;
  /**
   * Set once a disaster promotion has superseded this server's cluster. After the peers are
   * notified, it resolves to the error to exit with.
   */
  #superseded: Promise<Error> | null = null;

  /**
   * Starts a server, and resolves once it listens on all its ports.
   * Throws `EvenkeelError` if the data folder, log or books belong to another server or can't be
   * trusted, if a port is taken, or if a peer's release is too old. Nothing has changed then,
   * except that older books may have been converted.
   * `onFatal` is called when the process must end at once, for example after a broken invariant or
   * a disk failure. `release` can limit the protocol and cluster versions to less than this code
   * supports.
   */
  static async start(
    config: ServerConfig,
    log: LogLine,
    onFatal: (error: Error) => void,
    release: Release = RELEASE,
  ): Promise<ServerProcess> {
    const { clusterId, server, zone, audit } = config;
    assertNoStopRequest(config.dataDir);
    assertNotPromoted(config.dataDir, clusterId);
    assertNotRefused(config.dataDir, server);
    if (audit.enabled && audit.secretFile !== undefined) {
      assertRestoredBooks(config, AuditKeys.read(audit.secretFile));
    }
    setMemoryBudget(memoryOf(config));
    const tls = await openTls(config, log);
    await startResolver(config, log);
    await refuseIfSuperseded(config, tls);
    await refuseSkippedRelease(config, tls);
    const issuers = await Issuers.open(config.access, log);
    // Opening the log writes to it, so first detect a server that is already running here.
    await checkPortsFree(config);
    const identity = { clusterId, server, zone, formatVersion: LOG_FORMAT_VERSION };
    const founders = config.join ? [] : config.servers.map(({ id }) => id);
    const folder = openDataFolder(config.dataDir, identity, founders);
    if (folder.wasIdentityCorrupt)
      log('error', 'an identity file is corrupt, and is restored from the other');
    const endOpeningProbes = answerProbesWhileOpening(config, log);
    let starting: ServerProcess;
    try {
      const files = booksFiles(folder.path, config.units);
      const takenIn = await waitForLocks(files, log);
      const hasPeers = config.servers.length > 1 || hasMetPeers(folder.path);
      const unconverted = await convertAtStart(
        files,
        takenIn,
        { clusterId, server, hasPeers },
        log,
      );
      starting = new ServerProcess(
        config,
        { tls, issuers },
        folder,
        { recovered: takenIn, unconverted },
        log,
        onFatal,
        release,
      );
    } catch (error) {
      folder.release();
      await endOpeningProbes();
      throw error;
    }
    try {
      recordStart(folder.path);
      // Handshakes compare the applied state, so it should include all that the log has committed.
      await within(REPLAY_MS_MAX, () => starting.#core.hasReplayed);
      await starting.links.listen(config.peerListen);
      await starting.#contactPeers();
      starting.#address = await bind(
        starting.#clientServer,
        config.listen,
        starting.#limiter.guard,
      );
      await starting.#openPorts(endOpeningProbes);
    } catch (error) {
      await endOpeningProbes();
      await starting.stop();
      throw error;
    }
    for (const warning of warningsOf(config)) log('warn', warning);
    tls?.watch();
    return starting;
  }

  private constructor(
    config: ServerConfig,
    { tls, issuers }: Pick<AccessOptions, 'tls' | 'issuers'>,
    folder: DataFolder,
    books: Pick<StorageThreadOptions, 'recovered' | 'unconverted'>,
    log: LogLine,
    onFatal: (error: Error) => void,
    release: Release,
  ) {
    this.#config = config;
    this.#folder = folder;
    this.#onFatal = onFatal;
    this.#tls = tls;
    this.#limiter = new ConnectionLimiter(
      {},
      tls === null ? null : { tls, members: () => this.#peers.members },
    );
    const reserveBytes = config.limits.diskReserveBytes;
    this.#flushThread.ready.catch((error: unknown) =>
      log('warn', 'the log is slower, because its thread has not started', {
        error: String(error),
      }),
    );
    this.#disk = new NodeDisk(join(folder.path, 'log'), { reserveBytes, log }, this.#flushThread);
    this.#latency = new Latency(config.limits.slowRequestMs, log);
    this.#disk.onSynced = this.#latency.syncs.add;
    this.#disk.waitsForSpace = true;
    const epoch = randomInt(1, 2 ** 32);
    this.#peers = new ServerPeers({
      config,
      release,
      folder,
      tls,
      epoch,
      log,
      core: () => this.#core,
      input: (run) => this.#input(run),
      receive: (from, message) =>
        this.#guarded(() => this.#core.receive(from, message) && this.#driver.schedule()),
      fatal: (error) => this.#fatal(error),
      onSuperseded: (ending) => this.#supersede(ending),
    });
    this.links = this.#peers.links;
    const { enabled, secretFile } = config.audit;
    const audit = enabled && secretFile !== undefined ? { secretFile, ...openFeed() } : null;
    // An unclosed thread keeps the process alive, so it starts as late as possible, and is closed
    // if the core fails to open.
    this.#storage = new StorageThread({ log, ...books, feed: audit?.sender ?? null });
    // The core may schedule an iteration while it opens, so the driver must exist first.
    this.#driver = new EventLoopDriver({
      tickDueMs: () => this.#core.tickDueMs,
      tick: () => this.#guarded(() => this.#tick()),
      poll: () => this.#guarded(() => this.#flushThread.poll()),
      iterate: () => this.#guarded(() => this.#iterate()),
    });
    try {
      this.#core = new Server(
        { ...coreOptions(config, folder.founders, release), hasMetPeers: hasMetPeers(folder.path) },
        this.#environment(epoch, log),
      );
    } catch (error) {
      this.#driver.stop();
      void this.#storage.close();
      void this.#flushThread.close();
      throw error;
    }
    const channels = memberChannels(() => this.#peers.members, tls);
    this.#calls = new ServerCalls(channels);
    this.#audit =
      audit &&
      new Audit(
        config,
        { secretFile: audit.secretFile, dataDir: folder.path, feed: audit.receiver },
        this.#core,
        new AuditCalls(new ServerCalls(channels)),
        log,
      );
    this.#archiver = new Archiver({
      books: () => this.#storage.books,
      saltKeyOf:
        secretFile === undefined
          ? null
          : (unit) => AuditKeys.read(secretFile).saltKey(originOf(config.clusterId, unit)),
      log,
    });
    const periodMs = config.limits.booksCheckMs;
    this.#checker =
      periodMs > 0 ? new BooksChecker({ books: () => this.#storage.books, periodMs, log }) : null;
    const archiving = new Archiving(
      this.#core,
      this.#audit,
      this.#archiver,
      config.archive.minimumDays,
    );
    this.#access = openAccess({
      config,
      tls,
      issuers,
      log,
      core: this.#core,
      dataFolder: folder.path,
      auditKeys: () => this.#audit?.keysFingerprint ?? '',
      calls: new ServerCalls(memberChannels(() => this.#peers.members, tls)),
    });
    this.#readiness = new Readiness(config.server, this.#core, this.#access.authority);
    this.#forecaster = new Forecaster(folder.path, memoryOf(config), this.#core.units, this.#audit);
    this.#arbiterCheck = new ArbiterCheck(this.#arbiter, config.clusterId, config.server, log);
    const { registry } = this.#core;
    const lineage: Lineage = {
      clusterId: config.clusterId,
      formers: () => (registry.topology === null ? null : registry.formers),
    };
    const auth = new Authorizer(this.#limiter, this.#access, this.#latency);
    const writeTimes = new WriteTimes();
    this.#clientServer = createUserServer(auth, lineage);
    this.#services = registerServices(this.#clientServer, {
      access: this.#access,
      gateway: this.#core.gateway,
      ledgers: this.#core.ledgers,
      changes: this.#core.changes,
      topology: () => topologyOf(this.#parts),
      askTopology: (address) => this.#calls.call(address, Cluster.method.getTopology, {}),
      probeArbiter: (url, probeId, address) =>
        address === undefined
          ? probeBucket(this.#arbiter, url, config.clusterId, probeId)
          : this.#calls.call(address, Cluster.method.probeArbiter, { url, probeId }, PROBE_MS_MAX),
      checkNewAddress: (change) => checkNewAddress(this.#parts, change),
      calls: this.#calls,
      slotOwners: slotOwners(config.units, config.spareUnits),
      feeds: feedsOf(
        config,
        this.#core,
        (error) => this.#fatal(error),
        () => this.#peers.hasTriedPeers,
      ),
      audit: this.#audit,
      archiving,
      onWritten: config.consoleListen === undefined ? undefined : writeTimes.add,
      onDefect: logDefect(log, 'a request'),
    });
    this.#parts = {
      config,
      tls,
      log,
      auth,
      lineage,
      release,
      archiving,
      dataFolder: folder.path,
      otherCorruptions: Number(folder.wasIdentityCorrupt) + this.#peers.corruptions,
      booksFileOf: (unit) => booksFile(booksFolder(folder.path), unit),
      arbiterCheck: this.#arbiterCheck,
      forecaster: this.#forecaster,
      disk: this.#disk,
      storage: this.#storage,
      driver: this.#driver,
      writeTimes,
      latency: this.#latency,
      core: this.#core,
      links: this.links,
      access: this.#access,
      services: this.#services,
      audit: this.#audit,
      calls: this.#calls,
      readiness: this.#readiness,
      members: () => this.#peers.members,
      isStopping: () => this.#stopping,
    };
    this.#healthTimer = setInterval(() => this.#checkHealth(), HEALTH_MS);
    this.#peersTimer = setInterval(() => this.#peers.poll(), PEERS_POLL_MS);
  }

  /** The host:port on which the gRPC services listen. */
  get address(): string {
    return this.#address;
  }

  /**
   * Resolves once this server knows a leader of every unit that it votes in, or is stopping. Until
   * then `onWait` is called with what it is waiting for, whenever that changes.
   */
  async ready(onWait: (waitsFor: string) => void = () => {}): Promise<void> {
    let reported: string | null = null;
    while (!this.#stopping) {
      const text = this.#readiness.whyNotServing();
      if (text === null) {
        this.#checkHealth();
        this.#warmUp();
        return;
      }
      if (text !== reported) onWait(text);
      reported = text;
      await sleep(POLL_MS);
    }
  }

  /**
   * Starts the JIT warm-up in the background. It stops when real work arrives, which warms the
   * server up better and must not be delayed.
   */
  #warmUp(): void {
    const core = this.#core;
    const hasWorked = () =>
      core.requestEnds.answered > 0 || core.units.some(({ transfersLed }) => transfersLed > 0);
    warmUp(() => !this.#stopping && !hasWorked()).catch((error: unknown) => {
      const text = 'the warm-up has failed, so the first requests are slower';
      this.#parts.log('warn', text, { error: String(error) });
    });
  }

  #iterate(): void {
    // Send the acks of a log flush that has just finished first, because leaders are waiting for
    // them.
    this.links.flush();
    this.#core.runIteration();
    this.#peers.followRegistry();
    this.links.flush();
  }

  #tick(): void {
    this.#flushThread.poll();
    this.#core.tick();
    this.#audit?.notifyCommits();
    const nowMs = performance.now();
    if (nowMs < this.#cutOffDueMs) return;
    // Allow a tick's slack, because the heartbeats that cause ticks may come slightly early.
    this.#cutOffDueMs = nowMs + CUT_OFF_POLL_MS - this.#config.consensus.tickMs;
    this.#core.sendClientsAwayIfCutOff();
  }

  #checkHealth(): void {
    if (isPromotionDue(this.#core)) this.#guarded(() => assertNoStopRequest(this.#folder.path));
    reviewJump(() => confirmedTimeMs(this.#core, wallMs()));
    void this.#peers.saveHistories();
    void this.#arbiterCheck.poll(this.#core.arbiter);
    this.#services.setServing(this.#readiness.whyNotServing() === null);
    if (this.#metrics !== null) this.#guarded(() => this.#readiness.pollLeaders(performance.now()));
  }

  /**
   * Shuts down gracefully: hands leaderships over, sends clients elsewhere, writes the applied
   * state back to SQLite, and releases the data folder.
   */
  async stop(): Promise<void> {
    this.#stopping = true;
    clearInterval(this.#healthTimer);
    clearInterval(this.#peersTimer);
    this.#tls?.close();
    this.#control?.close();
    this.#console?.close();
    this.#services.setServing(false);
    await within(HAND_OVER_MS_MAX, () => this.#core.handOver());
    // Requests in progress are still answered. New ones go to another server.
    let answered = false;
    this.#limiter.close();
    this.#clientServer.tryShutdown(() => {
      answered = true;
    });
    await within(DRAIN_MS_MAX, () => (this.#http?.drain() ?? true) && answered);
    this.#http?.close();
    this.links.close();
    this.#clientServer.forceShutdown();
    await this.#services.jobs.close();
    await within(WRITE_BACK_MS_MAX, () => this.#core.writeBackAll());
    this.#driver.stop();
    this.#flushThread.poll();
    this.#core.stop();
    this.#disk.stopCompressing();
    this.#disk.waitsForSpace = false;
    // All writes must have finished before the next process takes the folder.
    while (this.#disk.busy) await sleep(POLL_MS);
    this.#disk.close();
    await this.#flushThread.close();
    this.#metrics?.close();
    this.#calls.close();
    this.#arbiter.close();
    await this.#access.close();
    const archived = this.#archiver.close();
    await this.#checker?.close();
    await this.#forecaster.close();
    await this.#audit?.close();
    await this.#storage.close();
    await Promise.all([archived, ...this.#removals]);
    // The first call may only return a write that was already in progress.
    await this.#peers.saveHistories();
    await this.#peers.saveHistories();
    this.#folder.release();
  }

  /**
   * Connects to the peers before any client is served, and throws if one reports that a disaster
   * promotion has superseded this cluster.
   */
  async #contactPeers(): Promise<void> {
    this.#peers.followRegistry();
    this.links.start();
    this.#peers.notifyPredecessors();
    await resolver.waitForAddresses(this.#peers.members.map(({ peerAddress }) => peerAddress));
    await within(HANDSHAKE_MS_MAX, () => this.links.hasTriedAll || this.#superseded !== null);
    if (this.#superseded !== null) throw await this.#superseded;
  }

  /**
   * Opens the optional ports. The thread that answers probes during startup holds the metrics port,
   * so `endOpeningProbes` is called first.
   */
  async #openPorts(endOpeningProbes: () => Promise<void>): Promise<void> {
    this.#control = await openControl(this.#parts);
    await endOpeningProbes();
    this.#metrics = await openMetrics(this.#parts);
    this.#console = await openConsole(this.#parts);
    this.#http = await openHttp(this.#parts);
    if (this.#superseded !== null) this.#http?.close();
  }

  #supersede(ending: Promise<Error>): void {
    this.#superseded = ending;
    this.#driver.stop();
    this.#clientServer.forceShutdown();
    this.#http?.close();
    void ending.then((error) => this.#fatal(error));
  }

  #environment(epoch: number, log: LogLine): Environment {
    const { clusterId } = this.#config;
    const folder = booksFolder(this.#folder.path);
    return {
      disk: this.#disk,
      clock: {
        monotonicMs: () => performance.now(),
        wallNs: () => BigInt(wallMs()) * 1_000_000n,
      },
      random: () => randomInt(0, 2 ** 32),
      randomWords: (count) => randomFillSync(new Uint32Array(count)),
      epoch,
      openBooks: (unit) => this.#storage.open(unit, folder, clusterId),
      arbiter: arbiterHost({
        self: this.#config.server,
        objects: this.#arbiter,
        input: (run) => this.#input(run),
        supersede: (cause) => this.#peers.fence.supersede(cause),
        log,
      }),
      hasBooks: (unit) => existsSync(booksFile(folder, unit)),
      removeBooks: (unit, done) => {
        const removal = this.#removeReplica(unit)
          .then(() => done(null), done)
          .finally(() => this.#removals.delete(removal));
        this.#removals.add(removal);
      },
      histories: this.#peers.historyFile,
      send: (to, message) => this.#peers.send(to, message),
      transmit: () => this.links.flush(),
      wake: () => this.#driver.schedule(),
      committed: this.#latency.commits.add,
      log,
      fatal: (error) => this.#fatal(error),
    };
  }

  /**
   * Deletes the files of a replica that has left this server. The audit log goes first, so that it
   * never outlives the unit's books. After a crash the core requests the deletion again.
   */
  async #removeReplica(unit: number): Promise<void> {
    await this.#audit?.followHoldings();
    await removeStoreInBackground(storeFile(this.#folder.path, unit));
    await this.#storage.remove(unit, booksFolder(this.#folder.path));
  }

  #input(run: () => void): void {
    this.#guarded(run);
    this.#driver.schedule();
  }

  /**
   * Runs a call into the core, unless the cluster is superseded. An exception is fatal, because it
   * means a broken invariant.
   */
  #guarded(run: () => void): void {
    if (this.#superseded !== null) return;
    try {
      run();
    } catch (error) {
      this.#fatal(error as Error);
    }
  }

  #fatal(error: Error): void {
    this.#driver.stop();
    this.#core.stop();
    this.#onFatal(error);
  }
}

/**
 * Installs the caching resolver, and looks up the configured servers' names all at once. The checks
 * at startup have short timeouts, which a slow lookup would use up.
 */
async function startResolver({ servers }: ServerConfig, log: LogLine): Promise<void> {
  installResolver();
  resolver.onProblem = (problem) => log('warn', problem);
  await resolver.waitForAddresses(servers.flatMap((one) => [one.peerAddress, one.address]));
}

function booksFolder(dataFolder: string): string {
  return join(dataFolder, 'books');
}

function booksFiles(dataFolder: string, units: number): string[] {
  return Array.from({ length: units }, (_, i) => booksFile(booksFolder(dataFolder), i + 1));
}

/** Polls until `isDone` returns true or `limitMs` has passed. It resolves in both cases. */
async function within(limitMs: number, isDone: () => boolean): Promise<void> {
  const untilMs = performance.now() + limitMs;
  while (!isDone() && performance.now() < untilMs) await sleep(POLL_MS);
}
