import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { EvenkeelError } from '../core/error.ts';
import { quarantinedError } from '../core/history/history-guard.ts';
import type { LogLine } from '../core/log-line.ts';
import type { Server } from '../core/server/server.ts';
import { zoneOfServer } from '../core/topology.ts';
import type { ServerConfig } from '../system/config/config.ts';
import { type ServerRow, serversOf } from '../system/config/servers.ts';
import { ElsewhereError } from '../system/net/elsewhere.ts';
import type { AuditCalls } from './calls.ts';
import { AuditExports } from './export/exports.ts';
import { LedgersFile } from './export/ledgers-file.ts';
import type { LogsLocation } from './export/open-logs.ts';
import type { LogProgress } from './log/progress.ts';
import { EPOCHS_LOG } from './log/store.ts';
import { keepsLog } from './log-places.ts';
import { MissedCheckpoints } from './missed-checkpoints.ts';
import { OtherKeys } from './other-keys.ts';
import { rotateKeys } from './rotate-keys.ts';
import { SigningRounds } from './rounds.ts';
import { SealHeads } from './seal-heads.ts';
import type { Cosignature, LogHead } from './signing/cosignature.ts';
import { AuditKeys } from './signing/keys.ts';
import { AuditThread } from './thread/audit-thread.ts';
import type { AuditTask, KnownHeads } from './thread/messages.ts';
import { Repairs } from './thread/repairs.ts';

const POLL_MS = 10;
/**
 * How long a caller waits for another zone to cosign the audit log checkpoints that cover a new
 * cluster-wide snapshot, before the call fails.
 */
const COVER_MS_MAX = 60_000;
/**
 * If the cluster-wide audit log has unsigned entries for this long, any server signs it in place of
 * its usual signer, the leader of the cluster's metadata Raft group.
 */
const STAND_IN_MS = 2_000;
/**
 * If a unit's audit log has unsigned leaves for this long, a follower signs it in place of the
 * leader. Checkpoints may lag under load, and pause for hours while the leader rebuilds its log.
 */
const UNIT_STAND_IN_MS = 15_000;
/**
 * If this server's cluster-wide audit log, which has one entry for each snapshot of all units, is
 * behind by more entries than this, callers are redirected to another server.
 */
const EPOCHS_BEHIND_MAX = 1_000;
/** Interval at which the secret file is reread, so that a retired key leaves this server's memory. */
const REREAD_KEYS_MS = 5_000;
/** A remote server is preferred as cosigner only if it was heard from within this time. */
const HEARD_MS = 500;

/**
 * Since when (`sinceMs`, monotonic) an audit log has had leaves beyond its checkpoint of
 * `checkpointSize` leaves.
 */
interface Unsigned {
  readonly checkpointSize: number;
  readonly sinceMs: number;
}

/** The state of one audit log, as shown in a server's status. */
export interface AuditView extends LogProgress {
  /** How long the log has had leaves that no signed checkpoint covers. 0 if there are none. */
  readonly unsignedMs: number;
}

type Core = Pick<
  Server,
  | 'units'
  | 'unit'
  | 'registry'
  | 'gateway'
  | 'changes'
  | 'isCutOff'
  | 'health'
  | 'history'
  | 'time'
  | 'version'
>;

/**
 * The main thread's side of a server's audit logs. A worker thread maintains the logs. This class
 * notifies it of new commits, and drives sealing, signing and exports.
 */
export class Audit {
  readonly thread: AuditThread;
  readonly otherKeys: OtherKeys;
  readonly exports: AuditExports;
  /** Identifies the keys in this server's secret file, as last read. */
  keysFingerprint: string;
  readonly #core: Core;
  readonly #place: LogsLocation;
  readonly #log: LogLine;
  readonly #lagMax: number;
  readonly #others: () => readonly ServerRow[];
  readonly #repairs: Repairs;
  readonly #rounds: SigningRounds;
  readonly #missed: MissedCheckpoints;
  readonly #heads: SealHeads;
  readonly #calls: AuditCalls;
  readonly #sealTimer: NodeJS.Timeout;
  readonly #keysTimer = setInterval(() => void this.rereadKeys(), REREAD_KEYS_MS).unref();
  /**
   * By unit: the Raft index that its database had reached when the audit thread was last notified.
   */
  readonly #notified: number[] = [];
  /**
   * By unit: the last snapshot number (epoch) for which applied changes were written to SQLite
   * early. Limits such forced writes to one per snapshot.
   */
  readonly #writtenEpoch: number[] = [];
  readonly #ledgers: LedgersFile;
  /** By log number: since when the log has had leaves that no checkpoint covers. */
  readonly #unsigned = new Map<number, Unsigned>();
  /** The log numbers that the audit thread was last told to maintain, joined by commas. */
  #held = '';
  /**
   * Sum over all audit logs of their size at their newest balance snapshot (seal). A change shows
   * that some log has a new snapshot.
   */
  #sealed = 0;
  #isSealing = false;

  constructor(
    config: ServerConfig,
    { secretFile, dataDir, feed }: Pick<AuditTask, 'secretFile' | 'dataDir' | 'feed'>,
    core: Core,
    calls: AuditCalls,
    log: LogLine,
  ) {
    const { server, zone, clusterId, units, audit, limits } = config;
    this.#core = core;
    this.#log = log;
    this.#lagMax = limits.auditLagMax;
    this.#ledgers = new LedgersFile(dataDir, log);
    this.keysFingerprint = AuditKeys.read(secretFile).fingerprint;
    this.#place = { clusterId, units, spareUnits: config.spareUnits, dataDir, secretFile };
    const task = {
      ...this.#place,
      server,
      zone,
      feed,
      lagMax: this.#lagMax,
      checkMs: limits.booksCheckMs,
    };
    this.thread = new AuditThread(
      task,
      log,
      () => this.#progressed(),
      (finding, generation) => this.#repairs.foundByThread(finding, generation),
      // While no majority is heard, the newest timestamp is the latest time that one has reached.
      () =>
        Math.max(
          core.time.reachedMs,
          ...core.units.map(({ machine }) => Number(machine.lastTimestamp / 1_000_000n)),
        ),
    );
    this.#repairs = new Repairs(core, this.thread, (unit) => this.#keeping(unit).length > 0);
    this.#calls = calls;
    this.#others = () =>
      core.history.isQuarantined
        ? []
        : serversOf(config, core.registry.topology).filter(({ id }) => id !== server);
    const holds = (id: number, number: number) => keepsLog(core.registry.topology, id, number);
    this.#rounds = new SigningRounds({
      zone,
      checkpointMs: audit.checkpointMs,
      thread: this.thread,
      calls: this.#calls,
      led: () => this.#logsToSign(),
      others: this.#others,
      holds,
      isFarAndHeard: (id) => {
        const { topology } = core.registry;
        const cityOf = (of: number) => topology && zoneOfServer(topology, of)?.city;
        const heard = core.health.peers.find((peer) => peer.server === id)?.heardMsAgo ?? Infinity;
        // A remote server's cosignature protects against losing the city only if that server has
        // all units, so that a new cluster can be founded on it.
        const far = this.#fullReplicas.filter((one) => cityOf(one) !== cityOf(server));
        const isFar = far.length > 0 ? far.includes(id) : cityOf(id) !== cityOf(server);
        return isFar && heard < HEARD_MS;
      },
      log,
    });
    this.#heads = new SealHeads({
      thread: this.thread,
      calls,
      others: () => (this.#isPlaced ? this.#others() : []),
      isBehind: () => this.#newestEpoch === 0 || this.#newestEpoch > this.#epochs.size,
      log,
    });
    this.#missed = new MissedCheckpoints({
      logs: () => this.view,
      others: this.#others,
      holds,
      calls: this.#calls,
      keep: (note) => this.keep([note]),
      log,
    });
    // A server that is not yet a member would be refused, which would fill the access logs.
    const isMember = () => core.registry.topology?.servers.some(({ id }) => id === server);
    this.otherKeys = new OtherKeys({
      clusterId,
      folder: join(dataDir, 'audit'),
      others: () => (isMember() === true ? this.#others() : []),
      calls,
      log,
    });
    this.exports = new AuditExports({
      config,
      place: this.#place,
      core,
      calls,
      repairs: this.#repairs,
      epochs: () => this.#epochs.size,
      seal: (epoch) => this.seal(epoch, true),
      assertEpochs: () => this.#assertEpochs(),
    });
    this.#sealTimer = setInterval(() => this.#sealIfDue(), audit.sealMs);
    this.#syncHeld();
  }

  get progress(): readonly LogProgress[] {
    return this.thread.progress;
  }

  /** Number of corrupt audit files found since the server started. */
  get corruptions(): number {
    return this.#repairs.corruptions;
  }

  get view(): AuditView[] {
    return this.progress.map((one) => ({ ...one, unsignedMs: this.#unsignedMs(one.log) }));
  }

  /**
   * Makes the audit thread maintain exactly the logs of the units that this server now hosts.
   * Resolves once it has closed all other logs.
   */
  async followHoldings(): Promise<void> {
    const logs = this.#heldLogs();
    this.#held = logs.join();
    // A thread that has ended has reported that itself, and has no open files.
    await this.thread.ask('hold', logs).catch(() => {});
  }

  /**
   * Returns the newest signed checkpoint of a log, or null if there is none. Throws `no_copy` or
   * `not_keeper` if this server does not have the log.
   */
  checkpoint(log: number): Promise<string | null> {
    if (log > this.#place.units || this.#heldLogs().includes(log))
      return this.thread.ask('checkpoint', log);
    if (log === EPOCHS_LOG) throw this.#notReady('is not a full replica (keeper)');
    throw new ElsewhereError(
      'no_copy',
      `this server has no replica of unit ${log}`,
      this.#keeping(log),
    );
  }

  /**
   * Takes a new balance snapshot of all units if `requested` is 0, and otherwise waits for the
   * snapshot with that number (epoch). Returns the number once this server has signed checkpoints
   * that cover it. Throws `unavailable` on a timeout or if this server is partitioned, and
   * `not_keeper` if its cluster-wide audit log is not ready. With `redirectsIfStale` it also throws
   * `not_keeper` instead of waiting for a stale replica. A caller that names a snapshot usually wants
   * to wait until this very server has it.
   */
  async seal(requested: number, redirectsIfStale = requested === 0): Promise<number> {
    this.#assertEpochs();
    const untilMs = performance.now() + COVER_MS_MAX;
    const epoch = requested === 0 ? await this.#takeEpoch() : requested;
    for (const unit of this.#core.units) unit.writeBackNow();
    this.#heads.hurry();
    while (!(await this.#covers(epoch))) {
      this.#assertEpochs();
      if (redirectsIfStale) this.#assertNotStale(epoch);
      if (this.#core.isCutOff || performance.now() > untilMs) {
        const text = `epoch ${epoch} is sealed, but no other zone has signed all of it yet`;
        throw new EvenkeelError('unavailable', text);
      }
      await sleep(POLL_MS);
    }
    return epoch;
  }

  /**
   * Rotates the signing keys of all audit logs. Returns the new key generation once the new keys
   * have signed all logs.
   */
  async rotateKeys(): Promise<number> {
    this.#assertEpochs();
    if (!this.#holdsAll) await this.#heads.askAll();
    const { units, changes } = this.#core;
    const generation = await rotateKeys({
      core: { units: units.filter(({ machine }) => machine.initialised), changes },
      thread: this.thread,
      calls: this.#calls,
      others: this.#others(),
    });
    await this.seal(0);
    return generation;
  }

  /**
   * Cosigns another server's audit log heads (size and root) where they equal this server's. The
   * caller is waiting, so if a head needs changes that are still only in memory, they are written
   * to SQLite at once, from where the audit thread reads them.
   */
  cosign(heads: readonly LogHead[]): Promise<readonly Cosignature[]> {
    for (const { log, size } of heads) {
      const own = this.progress.find((progress) => progress.log === log);
      if (own !== undefined && own.size + own.behind >= size) continue;
      // The cluster-wide log grows only once every unit has written its balance snapshot to SQLite.
      if (log === EPOCHS_LOG) {
        for (const unit of this.#core.units) unit.writeBackNow();
        this.#heads.hurry();
      } else this.#core.unit(log)?.writeBackNow();
    }
    return this.thread.ask('cosign', heads);
  }

  /**
   * Stores checkpoints that other servers have signed. A server in quarantine ignores them, because
   * they would outvote its audit log, which is evidence of the history that was lost.
   */
  async keep(notes: string[]): Promise<void> {
    if (!this.#core.history.isQuarantined) await this.thread.ask('keep', notes);
  }

  /**
   * Returns the size and root of the units' audit logs at these cluster-wide snapshots (epochs), as
   * far as known here. Another server needs them for units that it does not host. `hasNews` is
   * whether any log has records after its last snapshot. A unit with a new snapshot writes it to
   * SQLite at once.
   */
  async sealHeads(epochs: readonly number[]): Promise<KnownHeads & { readonly hasNews: boolean }> {
    for (const unit of this.#core.units) {
      if (this.#writtenEpoch[unit.unit] !== unit.machine.epoch) unit.writeBackNow();
      this.#writtenEpoch[unit.unit] = unit.machine.epoch;
    }
    return { ...(await this.thread.ask('knownHeads', epochs)), hasNews: this.#hasUnsealed };
  }

  /** Rereads the secret file. If it is unusable, this logs why, keeps the keys, and `status` shows a difference. */
  async rereadKeys(): Promise<void> {
    this.keysFingerprint = await this.thread.ask('rereadKeys', null).catch((error: Error) => {
      if (this.keysFingerprint !== 'unreadable')
        this.#log('error', 'the audit secret file is unusable', { error: error.message });
      return 'unreadable';
    });
  }

  /**
   * Stops the background audit work, but not running exports, which their callers close. Once it
   * resolves, the audit thread no longer reads the units' databases.
   */
  async close(): Promise<void> {
    clearInterval(this.#keysTimer);
    clearInterval(this.#sealTimer);
    this.#missed.close();
    this.#heads.close();
    this.otherKeys.close();
    const lastRound = this.#rounds.close();
    this.#calls.close();
    await this.thread.close();
    await lastRound;
  }

  /**
   * Whether signed checkpoints cover the cluster-wide snapshot with this number, both in the
   * cluster-wide audit log and in the logs of this server's units.
   */
  async #covers(epoch: number): Promise<boolean> {
    const late = this.#unawaited;
    const logs = this.progress.filter(({ log }) => !late.includes(log));
    const units = logs.map(({ log }) => log).filter((log) => log !== EPOCHS_LOG);
    return (
      this.#epochs.checkpointSize >= epoch &&
      logs.every(({ sealedSize, checkpointSize }) => checkpointSize >= sealedSize) &&
      (await this.thread.ask('covers', { epoch, units }))
    );
  }

  /**
   * Returns the logs that this server should sign: those that it leads, and those left unsigned for
   * too long. Two signers at once do no harm, because both sign the same tree.
   */
  #logsToSign(): number[] {
    const { registry, units } = this.#core;
    const led = units
      .filter(({ group, unit }) => group.serving || this.#unsignedMs(unit) > UNIT_STAND_IN_MS)
      .map(({ unit }) => unit);
    const standsIn = this.#unsignedMs(EPOCHS_LOG) > STAND_IN_MS;
    return registry.group.serving || standsIn ? [EPOCHS_LOG, ...led] : led;
  }

  #unsignedMs(log: number): number {
    const unsigned = this.#unsigned.get(log);
    return unsigned === undefined ? 0 : performance.now() - unsigned.sinceMs;
  }

  get #epochs(): Pick<LogProgress, 'size' | 'checkpointSize'> {
    return this.progress.find(({ log }) => log === EPOCHS_LOG) ?? { size: 0, checkpointSize: 0 };
  }

  get #newestEpoch(): number {
    return Math.max(0, ...this.#core.units.map(({ machine }) => machine.epoch));
  }

  get #hasUnsealed(): boolean {
    return this.progress.some(({ size, sealedSize }) => size > sealedSize);
  }

  get #holdsAll(): boolean {
    return this.#core.units.length === this.#place.units;
  }

  /**
   * The units whose databases or audit logs are still being built on this server, which may take
   * hours.
   */
  get #catchingUp(): number[] {
    const logs = this.progress.filter((log) => !log.hasCaughtUp && log.behind > this.#lagMax);
    const empty = this.#core.units.filter(
      ({ unit, machine }) => !machine.initialised || !this.#repairs.isUsable(unit),
    );
    return [...logs.map(({ log }) => log), ...empty.map(({ unit }) => unit)];
  }

  /** The local units that a seal does not wait for, because exports read them from other servers. */
  get #unawaited(): number[] {
    return this.#holdsAll ? [] : this.#catchingUp;
  }

  /** Whether units are placed on specific servers, so that a server may not have all units. */
  get #isPlaced(): boolean {
    const { placements = [] } = this.#core.registry.topology?.layout ?? {};
    return placements.length > 0 || this.#fullReplicas.length > 0;
  }

  get #fullReplicas(): readonly number[] {
    return this.#core.registry.topology?.layout?.keepers ?? [];
  }

  /** Returns the other servers that maintain this audit log. */
  #keeping(log: number): ServerRow[] {
    return this.#others().filter(({ id }) => keepsLog(this.#core.registry.topology, id, log));
  }

  /**
   * Throws `not_keeper`, which redirects the caller to another server, unless this server's
   * cluster-wide audit log (one entry for each snapshot of all units) is ready. A new server may
   * need minutes to build it.
   */
  #assertEpochs(): void {
    if (this.#core.history.isQuarantined) throw quarantinedError();
    if (this.#holdsAll) {
      const isRepaired =
        (this.corruptions > 0 && this.#others().length > 0) ||
        this.#core.units.some(({ unit }) => !this.#repairs.isUsable(unit));
      if ((this.#isPlaced || isRepaired) && this.#catchingUp.length > 0)
        throw this.#notReady('is a full replica that has not caught up yet');
    } else if (!this.#isPlaced) throw this.#notReady('does not have all units yet');
    else if (this.#newestEpoch - this.#epochs.size > EPOCHS_BEHIND_MAX)
      throw this.#notReady('is still fetching the log of epochs');
  }

  /**
   * Throws `not_keeper`, which redirects the caller to another server, if a replica lacks the
   * cluster-wide snapshot with this number and does not keep up with its unit.
   */
  #assertNotStale(epoch: number): void {
    const stale = this.#core.units.find(
      ({ unit, machine, staleness }) =>
        machine.epoch < epoch && staleness.isStale() && !this.#unawaited.includes(unit),
    );
    if (stale !== undefined) throw this.#notReady(`is behind in unit ${stale.unit}`);
  }

  #notReady(why: string): ElsewhereError {
    return new ElsewhereError('not_keeper', `this server ${why}`, this.#keeping(EPOCHS_LOG));
  }

  #heldLogs(): number[] {
    return [EPOCHS_LOG, ...this.#core.units.map(({ unit }) => unit)];
  }

  #syncHeld(): void {
    if (this.#heldLogs().join() !== this.#held) void this.followHoldings();
    this.#repairs.notifyBooks();
  }

  /**
   * Notifies the audit thread of the units that have committed to SQLite since the last call. Call
   * it at least once per heartbeat.
   */
  notifyCommits(): void {
    this.#syncHeld();
    const { topology } = this.#core.registry;
    if (topology !== null) this.#ledgers.keep(topology.ledgers);
    const changed = this.#core.units.filter(
      ({ unit, books }) => books.index() !== this.#notified[unit],
    );
    if (changed.length === 0) return;
    for (const { unit, books } of changed) this.#notified[unit] = books.index();
    this.thread.notify(changed.map(({ unit }) => unit));
  }

  #progressed(): void {
    const lags = new Set<number>();
    const held = new Set(this.progress.map(({ log }) => log));
    for (const log of this.#unsigned.keys()) if (!held.has(log)) this.#unsigned.delete(log);
    for (const { log, size, checkpointSize, behind, hasCaughtUp, error } of this.progress) {
      if (size <= checkpointSize) this.#unsigned.delete(log);
      else if (this.#unsigned.get(log)?.checkpointSize !== checkpointSize)
        this.#unsigned.set(log, { checkpointSize, sinceMs: performance.now() });
      // Backpressure on a unit makes sense only while its audit log can catch up soon. A log that
      // is being rebuilt or has stopped would stall the unit for long, and loses nothing by
      // lagging.
      if (hasCaughtUp && error === '' && behind > this.#lagMax) lags.add(log);
    }
    for (const unit of this.#core.units) unit.auditLags = lags.has(unit.unit);
    this.#rounds.progressed();
    const sealed = this.progress.reduce((sum, { sealedSize }) => sum + sealedSize, 0);
    if (sealed !== this.#sealed) this.#heads.hurry();
    this.#sealed = sealed;
  }

  #sealIfDue(): void {
    if (this.#isSealing || !this.#core.registry.group.serving) return;
    this.#isSealing = true;
    Promise.resolve(this.#hasUnsealed || (!this.#holdsAll && this.#heads.askAll()))
      .then((hasNews) => (hasNews ? this.#takeEpoch() : 0))
      .catch((error: unknown) => this.#log('warn', 'no seal', { error: String(error) }))
      .finally(() => {
        this.#isSealing = false;
      });
  }

  #takeEpoch(): Promise<number> {
    const { promise, resolve, reject } = Promise.withResolvers<number>();
    this.#core.gateway.trialBalance(0, (error, balance) => {
      if (balance === null) {
        reject(error!);
        return;
      }
      const { epoch, wrong } = balance;
      if (wrong.length > 0) this.#log('error', 'the books do not balance', { epoch, wrong });
      resolve(epoch);
    });
    return promise;
  }
}
