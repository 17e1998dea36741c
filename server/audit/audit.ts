import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { EvenkeelError } from '../core/error.ts';
import type { LogLine } from '../core/log-line.ts';
import type { Server } from '../core/server/server.ts';
import { zoneOfServer } from '../core/topology.ts';
import type { ServerConfig } from '../system/config/config.ts';
import { type ServerRow, serversOf } from '../system/config/servers.ts';
import { ElsewhereError } from '../system/net/elsewhere.ts';
import type { AuditCalls } from './calls.ts';
import { Exports } from './export/exports.ts';
import { LedgersFile } from './export/ledgers-file.ts';
import type { LogsPlace } from './export/open-logs.ts';
import type { LogProgress } from './log/progress.ts';
import { EPOCHS_LOG } from './log/store.ts';
import { keepsLog } from './log-places.ts';
import { MissedCheckpoints } from './missed-checkpoints.ts';
import { OtherKeys } from './other-keys.ts';
import { rotateKeys } from './rotate-keys.ts';
import { Rounds } from './rounds.ts';
import { SealHeads } from './seal-heads.ts';
import type { Cosignature, LogHead } from './signing/cosignature.ts';
import { AuditThread } from './thread/audit-thread.ts';
import type { AuditTask, KnownHeads } from './thread/messages.ts';
import { Repairs } from './thread/repairs.ts';

const POLL_MS = 10;
/** Other zones get this long to sign a new epoch before the seal fails. */
const COVER_MS_MAX = 60_000;
/** Another server stands in for one that signs no epoch for this long. */
const STAND_IN_MS = 2_000;
/** A unit's checkpoints may lag under load, and pause for hours while its leader rebuilds the log. */
const UNIT_STAND_IN_MS = 15_000;
/** A server whose log of epochs lacks more than these sends callers to another. */
const EPOCHS_BEHIND_MAX = 1_000;
/** A server that has been silent for this long is not asked first to cosign. */
const HEARD_MS = 500;

/** A log has had leaves beyond its checkpoint of this size since `sinceMs`. */
interface Unsigned {
  readonly checkpointSize: number;
  readonly sinceMs: number;
}

/** The state of one log, as servers show it to people. */
export interface AuditView extends LogProgress {
  /** The log has had leaves that no checkpoint covers for this long. It is 0 if there are none. */
  readonly unsignedMs: number;
}

type Core = Pick<
  Server,
  'units' | 'unit' | 'registry' | 'gateway' | 'changes' | 'isCutOff' | 'health' | 'version'
>;

/**
 * The audit logs of a running server. A thread of their own keeps them: this class tells it of new
 * commits, and has the logs sealed and signed.
 */
export class Audit {
  readonly thread: AuditThread;
  readonly otherKeys: OtherKeys;
  readonly exports: Exports;
  readonly #core: Core;
  readonly #place: LogsPlace;
  readonly #log: LogLine;
  readonly #lagMax: number;
  readonly #others: () => readonly ServerRow[];
  readonly #repairs: Repairs;
  readonly #rounds: Rounds;
  readonly #missed: MissedCheckpoints;
  readonly #heads: SealHeads;
  readonly #calls: AuditCalls;
  readonly #sealTimer: NodeJS.Timeout;
  readonly #told: number[] = [];
  /** The books of each unit were last written for the seal of this epoch. */
  readonly #folded: number[] = [];
  readonly #ledgers: LedgersFile;
  /** Maps the number of a log to the leaves that no checkpoint covers. */
  readonly #unsigned = new Map<number, Unsigned>();
  /** The thread was last told to keep these logs. */
  #held = '';
  /** The sum of all sealed sizes changes whenever a log takes a seal. */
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
    );
    this.#repairs = new Repairs(core, this.thread, (unit) => this.#keeping(unit).length > 0);
    this.#calls = calls;
    this.#others = () =>
      serversOf(config, core.registry.topology).filter(({ id }) => id !== server);
    const holds = (id: number, number: number) => keepsLog(core.registry.topology, id, number);
    this.#rounds = new Rounds({
      zone,
      checkpointMs: audit.checkpointMs,
      thread: this.thread,
      calls: this.#calls,
      led: () => this.#led(),
      others: this.#others,
      holds,
      isFarAndHeard: (id) => {
        const { topology } = core.registry;
        const cityOf = (of: number) => topology && zoneOfServer(topology, of)?.city;
        const heard = core.health.peers.find((peer) => peer.server === id)?.heardMsAgo ?? Infinity;
        // What a far server cosigns is safe only if that server can be promoted.
        const far = this.#keepers.filter((one) => cityOf(one) !== cityOf(server));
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
      keep: (note) => this.thread.ask('keep', [note]),
      log,
    });
    // A server that has yet to be added would be refused, and that would go into access logs.
    const isMember = () => core.registry.topology?.servers.some(({ id }) => id === server);
    this.otherKeys = new OtherKeys({
      clusterId,
      folder: join(dataDir, 'audit'),
      others: () => (isMember() === true ? this.#others() : []),
      calls,
      log,
    });
    this.exports = new Exports({
      config,
      place: this.#place,
      core,
      calls,
      repairs: this.#repairs,
      epochs: () => this.#epochs.size,
      seal: (epoch) => this.seal(epoch),
      assertEpochs: () => this.#assertEpochs(),
    });
    this.#sealTimer = setInterval(() => this.#sealIfDue(), audit.sealMs);
    this.#tellHeld();
  }

  get progress(): readonly LogProgress[] {
    return this.thread.progress;
  }

  /** Counts the corrupt audit files found since the start. */
  get corruptions(): number {
    return this.#repairs.corruptions;
  }

  get view(): AuditView[] {
    return this.progress.map((one) => ({ ...one, unsignedMs: this.#unsignedMs(one.log) }));
  }

  /** Has the thread keep the logs of the units held now. Resolves once it has closed all others. */
  async followHoldings(): Promise<void> {
    const logs = this.#heldLogs();
    this.#held = logs.join();
    // A thread that has ended has told so, and has no files.
    await this.thread.ask('hold', logs).catch(() => {});
  }

  /** Gives the newest checkpoint of a log, if there is one. Throws `no_copy` and `not_keeper`. */
  checkpoint(log: number): Promise<string | null> {
    if (log > this.#place.units || this.#heldLogs().includes(log))
      return this.thread.ask('checkpoint', log);
    if (log === EPOCHS_LOG) throw this.#notKeeper('is not a full replica (keeper)');
    throw new ElsewhereError(
      'no_copy',
      `this server has no replica of unit ${log}`,
      this.#keeping(log),
    );
  }

  /**
   * Seals a new epoch, or completes one that was begun, and gives its number once this server has
   * checkpoints that cover it. Throws `unavailable` if that takes too long, or if this server is cut
   * off, and `not_keeper`.
   */
  async seal(asked: number): Promise<number> {
    this.#assertEpochs();
    const untilMs = performance.now() + COVER_MS_MAX;
    const epoch = asked === 0 ? await this.#takeEpoch() : asked;
    for (const unit of this.#core.units) unit.writeBackNow();
    this.#heads.hurry();
    while (!(await this.#covers(epoch))) {
      this.#assertEpochs();
      if (this.#core.isCutOff || performance.now() > untilMs) {
        const text = `epoch ${epoch} is sealed, but no other zone has signed all of it yet`;
        throw new EvenkeelError('unavailable', text);
      }
      await sleep(POLL_MS);
    }
    return epoch;
  }

  /** Gives the generation of the new keys once they have signed all logs. */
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
   * Signs heads of other servers' logs that equal those of this server. Somebody waits for the
   * answer, so books that are not as far are written now. Where only the log lags, a commit would
   * not help.
   */
  cosign(heads: readonly LogHead[]): Promise<readonly Cosignature[]> {
    for (const { log, size } of heads) {
      const own = this.progress.find((progress) => progress.log === log);
      if (own !== undefined && own.size + own.behind >= size) continue;
      // The log of epochs grows once the books of all units have the seal.
      if (log === EPOCHS_LOG) {
        for (const unit of this.#core.units) unit.writeBackNow();
        this.#heads.hurry();
      } else this.#core.unit(log)?.writeBackNow();
    }
    return this.thread.ask('cosign', heads);
  }

  /** Tells another server what this one knows of these epochs. Books with a new seal are written now. */
  async sealHeads(epochs: readonly number[]): Promise<KnownHeads & { readonly hasNews: boolean }> {
    for (const unit of this.#core.units) {
      if (this.#folded[unit.unit] !== unit.machine.epoch) unit.writeBackNow();
      this.#folded[unit.unit] = unit.machine.epoch;
    }
    return { ...(await this.thread.ask('knownHeads', epochs)), hasNews: this.#hasNews };
  }

  /** Nothing reads the books any more once this resolves. */
  async close(): Promise<void> {
    clearInterval(this.#sealTimer);
    this.#missed.close();
    this.#heads.close();
    this.otherKeys.close();
    const lastRound = this.#rounds.close();
    this.#calls.close();
    await this.thread.close();
    await lastRound;
  }

  /** The log of epochs has one leaf for each epoch, added once all units have sealed it. */
  async #covers(epoch: number): Promise<boolean> {
    const late = this.#holdsAll ? [] : this.#catchingUp;
    const logs = this.progress.filter(({ log }) => !late.includes(log));
    const units = logs.map(({ log }) => log).filter((log) => log !== EPOCHS_LOG);
    return (
      this.#epochs.checkpointSize >= epoch &&
      logs.every(({ sealedSize, checkpointSize }) => checkpointSize >= sealedSize) &&
      (await this.thread.ask('covers', { epoch, units }))
    );
  }

  /** Two servers that lead a log for a moment do no harm, for both sign the same tree. */
  #led(): number[] {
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

  get #hasNews(): boolean {
    return this.progress.some(({ size, sealedSize }) => size > sealedSize);
  }

  get #holdsAll(): boolean {
    return this.#core.units.length === this.#place.units;
  }

  /** Gives the units whose books or audit logs are still being made here, which may take hours. */
  get #catchingUp(): number[] {
    const logs = this.progress.filter(({ wasLevel, behind }) => !wasLevel && behind > this.#lagMax);
    const empty = this.#core.units.filter(
      ({ unit, machine }) => !machine.initialised || !this.#repairs.isUsable(unit),
    );
    return [...logs.map(({ log }) => log), ...empty.map(({ unit }) => unit)];
  }

  /** True if a server may lack some units. */
  get #isPlaced(): boolean {
    const { placements = [] } = this.#core.registry.topology?.layout ?? {};
    return placements.length > 0 || this.#keepers.length > 0;
  }

  get #keepers(): readonly number[] {
    return this.#core.registry.topology?.layout?.keepers ?? [];
  }

  /** Gives the other servers that keep a log. */
  #keeping(log: number): ServerRow[] {
    return this.#others().filter(({ id }) => keepsLog(this.#core.registry.topology, id, log));
  }

  /** A new server may need minutes for its log of epochs, so callers are sent to another. */
  #assertEpochs(): void {
    if (this.#holdsAll) {
      const isRepaired =
        (this.corruptions > 0 && this.#others().length > 0) ||
        this.#core.units.some(({ unit }) => !this.#repairs.isUsable(unit));
      if ((this.#isPlaced || isRepaired) && this.#catchingUp.length > 0)
        throw this.#notKeeper('is a full replica that has not caught up yet');
    } else if (!this.#isPlaced) throw this.#notKeeper('does not have all units yet');
    else if (this.#newestEpoch - this.#epochs.size > EPOCHS_BEHIND_MAX)
      throw this.#notKeeper('is still fetching the log of epochs');
  }

  #notKeeper(why: string): ElsewhereError {
    return new ElsewhereError('not_keeper', `this server ${why}`, this.#keeping(EPOCHS_LOG));
  }

  #heldLogs(): number[] {
    return [EPOCHS_LOG, ...this.#core.units.map(({ unit }) => unit)];
  }

  #tellHeld(): void {
    if (this.#heldLogs().join() !== this.#held) void this.followHoldings();
    this.#repairs.tellBooks();
  }

  /** Call this at least with each heartbeat. It tells the thread of new commits in the books. */
  tellNews(): void {
    this.#tellHeld();
    const { topology } = this.#core.registry;
    if (topology !== null) this.#ledgers.keep(topology.ledgers);
    const news = this.#core.units.filter(({ unit, books }) => books.index() !== this.#told[unit]);
    if (news.length === 0) return;
    for (const { unit, books } of news) this.#told[unit] = books.index();
    this.thread.news(news.map(({ unit }) => unit));
  }

  #progressed(): void {
    const lags = new Set<number>();
    const held = new Set(this.progress.map(({ log }) => log));
    for (const log of this.#unsigned.keys()) if (!held.has(log)) this.#unsigned.delete(log);
    for (const { log, size, checkpointSize, behind, wasLevel, error } of this.progress) {
      if (size <= checkpointSize) this.#unsigned.delete(log);
      else if (this.#unsigned.get(log)?.checkpointSize !== checkpointSize)
        this.#unsigned.set(log, { checkpointSize, sinceMs: performance.now() });
      // Slowing a unit down for its audit log makes sense only while the log can catch up soon. A
      // log that is made anew or can't continue would hold the unit up for long, and nothing of it
      // is lost.
      if (wasLevel && error === '' && behind > this.#lagMax) lags.add(log);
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
    Promise.resolve(this.#hasNews || (!this.#holdsAll && this.#heads.askAll()))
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
