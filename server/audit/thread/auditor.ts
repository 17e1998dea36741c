import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Hasher } from '../../../ledger/audit/hasher.ts';
import { booksFile } from '../../books/file/connection.ts';
import type { PageUsage } from '../../books/file/pages.ts';
import { type FeedCommit, releaseCommit } from '../../books/storage/commit-feed.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { CorruptionReport } from '../log/corruption.ts';
import type { UnitStores } from '../log/epochs-heads.ts';
import { EpochsTailer, type HeardEntries } from '../log/epochs-tailer.ts';
import type { LogProgress } from '../log/progress.ts';
import { type AuditStore, EPOCHS_LOG, storeFile } from '../log/store.ts';
import { type TailedBooks, UnitTailer } from '../log/tailer.ts';
import { Notary, type OpenLog } from '../signing/notary.ts';
import { type ServerKeys, Signatures } from '../signing/signatures.ts';
import { SignedSizes } from '../signing/signed-sizes.ts';
import { lanesWith } from './lanes.ts';
import type { AuditTask, BooksStatus, KnownHeads, NextKeys } from './messages.ts';

export interface AuditorDeps {
  readonly openBooks: (file: string) => TailedBooks;
  /**
   * Reports corruption: of an audit file, which is being repaired, or of a unit's database.
   * `generation` identifies the database's file, so that a report about one that has since been
   * replaced can be ignored.
   */
  readonly found: (finding: CorruptionReport, generation: number) => void;
  readonly nowMs: () => number;
  /** The time for signatures, in ms since 1970. It is a majority's, as a signature can't be revoked. */
  readonly clusterTimeMs: () => number;
  readonly isCrowded: () => boolean;
  readonly log: (level: 'info' | 'warn' | 'error', text: string) => void;
}

/**
 * Pause after each step of deleting old data from the audit logs' files, which leaves the thread
 * time for other work.
 */
const SHRINK_PAUSE_MS = 40;
/**
 * Time slice of the background check for corruption. Unless it is late, it then pauses for
 * CHECK_PAUSES times as long.
 */
const CHECK_MS = 5;
const CHECK_PAUSES = 19;
const CHECK_PAUSE_MS_MAX = 5_000;

/**
 * Maintains all audit logs of one server, in the audit thread. Each unit's log follows the unit's
 * database, and the cluster-wide log gets an entry for each snapshot of all units. There are no
 * logs until `hold` names them.
 */
export class Auditor {
  readonly notary: Notary;
  readonly signatures: Signatures;
  readonly #task: AuditTask;
  readonly #deps: AuditorDeps;
  readonly #hasher = new Hasher(lanesWith(process.execArgv));
  readonly #signedSizes: SignedSizes;
  /** The tailer that keeps each hosted unit's audit log up to date, by unit. */
  readonly #byUnit = new Map<number, UnitTailer>();
  /** The units' tailers, ascending by unit. */
  #tailers: readonly UnitTailer[] = [];
  #epochs: EpochsTailer | null = null;
  /**
   * For each unit from 1 on: how many generations of signing keys its audit log has used, as
   * reported by other servers. 0 means unknown.
   */
  #heardGenerations: readonly number[] = [];
  readonly #books = new Map<number, BooksStatus>();
  /**
   * Logs that were rebuilt because other servers had a different root. Rebuilding again from the
   * same database would not help.
   */
  readonly #outvoted = new Set<number>();
  #checked = { atMs: 0, tookMs: 0 };
  #isChecking = false;
  #next = 0;
  #shrunkMs = 0;
  #isShrinking = false;
  #sealsAreDue = true;

  /** Throws `EvenkeelError` if the secret file or the server's cosigning key is invalid. */
  constructor(task: AuditTask, deps: AuditorDeps) {
    const { clusterId, dataDir, units } = task;
    const { log } = deps;
    const folder = join(dataDir, 'audit');
    mkdirSync(folder, { recursive: true });
    const onRepair = (file: string): void => {
      const message = `${file} was corrupt, and has been written again`;
      log('warn', message);
      deps.found({ log: EPOCHS_LOG, what: 'store', message }, 0);
    };
    const signatures = new Signatures(task, folder, onRepair);
    this.#task = task;
    this.#deps = deps;
    this.signatures = signatures;
    const logs = units + 1;
    this.#signedSizes = new SignedSizes(join(dataDir, 'signed-sizes'), logs, onRepair);
    const openLog = (number: number) => this.#openLog(number);
    const signedSizes = this.#signedSizes;
    this.notary = new Notary({
      clusterId,
      logs,
      signatures,
      signedSizes,
      openLog,
      outvoted: (number) => this.outvoted(number),
      nowMs: deps.clusterTimeMs,
      log,
    });
  }

  /**
   * Sets the logs to maintain, which must ascend, and closes the files of all others. Their signed
   * sizes stay recorded, so no smaller tree is signed if a log returns.
   */
  hold(logs: readonly number[]): void {
    const units = logs.filter((log) => log !== EPOCHS_LOG);
    for (const [unit, tailer] of this.#byUnit) {
      if (units.includes(unit)) continue;
      tailer.close();
      this.#byUnit.delete(unit);
      this.#books.delete(unit);
    }
    for (const unit of units)
      if (!this.#byUnit.has(unit)) this.#byUnit.set(unit, this.#follow(unit));
    this.#tailers = units.map((unit) => this.#byUnit.get(unit)!);
    if (logs.includes(EPOCHS_LOG)) {
      this.#epochs ??= new EpochsTailer({
        storeFile: storeFile(this.#task.dataDir, EPOCHS_LOG),
        firstKey: this.signatures.firstKey(EPOCHS_LOG),
        zone: this.#task.zone,
        checkMs: this.#task.checkMs,
        nowMs: this.#deps.nowMs,
        found: (finding) => this.#report(finding),
        log: this.#deps.log,
      });
    } else {
      this.#epochs?.close();
      this.#epochs = null;
    }
    this.#next = 0;
    this.#sealsAreDue = true;
  }

  /** Reports that the databases of these units have new commits. */
  notify(units: readonly number[]): void {
    for (const unit of units) this.#byUnit.get(unit)?.notify();
  }

  booksChanged(books: BooksStatus): void {
    const { unit, generation, isUsable } = books;
    const previous = this.#books.get(unit) ?? { generation: 0, isUsable: true };
    if (generation === previous.generation && isUsable === previous.isUsable) return;
    this.#books.set(unit, books);
    this.#outvoted.delete(unit);
    this.#byUnit.get(unit)?.booksChanged(isUsable);
  }

  /**
   * Marks an audit log's file for a rebuild if it is corrupt, or starts a check of it if corruption
   * is only suspected.
   */
  found({ log, what, message }: CorruptionReport): void {
    const tailer = this.#tailerOf(log);
    if (what === 'suspect') tailer?.checker.suspect();
    else if (tailer?.open) tailer.open.store.corruption ??= message;
  }

  /**
   * Marks a log for a rebuild, because other servers agree on a different root. Does nothing if an
   * earlier rebuild has not helped.
   */
  outvoted(log: number): void {
    // A store that has a checkpoint again has agreed with other servers since its rebuild.
    const store = this.#tailerOf(log)?.open?.store;
    if (store === undefined || (this.#outvoted.has(log) && store.checkpointSize === 0)) return;
    this.#outvoted.add(log);
    // The cluster-wide log is derived from the units' logs, so check those too.
    if (log === EPOCHS_LOG) for (const { checker } of this.#tailers) checker.suspect();
    this.found({ log, what: 'store', message: 'other servers have another root' });
  }

  /**
   * Whether some audit log's file is marked as corrupt, and waits for the next step of background
   * work to rebuild it.
   */
  get hasCorruption(): boolean {
    return this.#all.some(({ open }) => open !== null && open.store.corruption !== null);
  }

  /**
   * Accepts the rows of a SQLite commit from the storage thread, so that the audit log need not
   * read them back. Releases them if the unit is no longer hosted here.
   */
  committed(commit: FeedCommit): void {
    const tailer = this.#byUnit.get(commit.unit);
    if (tailer === undefined) releaseCommit(this.#task.feed, commit);
    else tailer.committed(commit);
  }

  /**
   * Does one step of background work, taking the units in round-robin order. Returns true if it
   * should be called again at once.
   */
  work(): boolean {
    this.#followEpochs();
    this.#shrink();
    const isLate = this.#check();
    for (let tried = 0; tried < this.#tailers.length; tried += 1) {
      const tailer = this.#tailers[this.#next]!;
      this.#next = (this.#next + 1) % this.#tailers.length;
      const { sealedSize } = tailer.progress;
      const isMore = tailer.work();
      if (tailer.progress.sealedSize !== sealedSize) this.#sealsAreDue = true;
      if (isMore) return true;
    }
    this.notary.keepEarly();
    if (this.#sealsAreDue) return true;
    // Retry a failure at the next wake-up, not at once.
    this.#sealsAreDue = this.#epochs?.open === null || this.#isOpening;
    return isLate;
  }

  /** Whether `work` has deferred something, and should be called again soon. */
  get hasWaiting(): boolean {
    return (
      this.#isShrinking ||
      this.#isChecking ||
      this.#sealsAreDue ||
      this.#tailers.some(({ hasWork }) => hasWork)
    );
  }

  /**
   * The size of each unit's audit log file in SQLite pages, omitting logs that are still being
   * built.
   */
  get pages(): Map<number, PageUsage> {
    const pages = new Map<number, PageUsage>();
    for (const [unit, { open, progress }] of this.#byUnit)
      if (open !== null && progress.hasCaughtUp) pages.set(unit, open.store.pages);
    return pages;
  }

  get progress(): LogProgress[] {
    const all = this.#all.map((log) => log.progress);
    return all.map((progress) => ({
      ...progress,
      differs: this.notary.differs(progress.log),
      error: progress.error || this.#keyProblem(progress.log),
    }));
  }

  /**
   * Whether signed checkpoints cover the snapshot number `epoch`, in the cluster-wide audit log and
   * in these units' logs. The cluster-wide checkpoint may include later snapshots too, and the
   * units' checkpoints must then cover the last of them.
   */
  covers(epoch: number, units: readonly number[]): boolean {
    const epochs = this.#epochs?.open?.store;
    const last = epochs?.guarded(() => epochs.checkpointOver(epoch))?.size;
    if (last === undefined) return false;
    return units.every((unit) => {
      const store = this.#byUnit.get(unit)?.open?.store;
      const seal = store?.guarded(() => store.sealOf(last));
      return store !== undefined && store.checkpointSize > (seal?.leaf ?? Infinity);
    });
  }

  missingEpochs(isBehind: boolean): number[] {
    return (this.#isOpening ? null : this.#epochs)?.missing(this.#stores, isBehind) ?? [];
  }

  knownHeads(epochs: readonly number[]): KnownHeads {
    const entries = this.#epochs?.known(epochs, this.#stores) ?? [];
    return { entries, generations: this.#generations };
  }

  takeHeads(heard: HeardEntries & KnownHeads): void {
    this.#heardGenerations = this.#generations.map((own, i) =>
      Math.max(own, heard.generations[i] ?? 0),
    );
    this.#epochs?.hear(heard);
    this.#sealsAreDue = true;
  }

  /** Rereads the secret file, and returns its public keys, the signing generation and each log's checkpoint size. */
  keys(): ServerKeys {
    const sizeOf = (log: number) => BigInt(this.#openLog(log)?.store.checkpointSize ?? 0);
    return {
      ...this.signatures.view(),
      signingGeneration: Math.max(0, Math.min(...this.#generations) - 1),
      checkpointSizes: Array.from({ length: this.#task.units + 1 }, (_, log) => sizeOf(log)),
    };
  }

  /**
   * Returns the next generation of signing keys, and the key rotation record for each unit that has
   * not reached it. Throws `unavailable` while some unit's generation is unknown, and `no_secret`
   * if the secret file has no secret for the next one.
   */
  nextKeys(): NextKeys {
    const logs = this.#generations.map((count, i) => {
      if (count > 0) return { unit: i + 1, generation: count - 1 };
      throw new EvenkeelError('unavailable', `the audit log of unit ${i + 1} is not open`);
    });
    const generation = Math.min(...logs.map((log) => log.generation)) + 1;
    // A rotation that is retried after a lost response looks like a new one whose secret is
    // missing.
    if (generation > 1 && generation === this.signatures.view().generations) {
      const text = `no_secret: the secret file ends with line ${generation}, which already signs all logs, so the last rotation is complete; for another one, append a line on every server first`;
      throw new EvenkeelError('no_secret', text);
    }
    const changes = logs
      .filter((log) => log.generation < generation)
      .map(({ unit }) => ({ unit, body: this.signatures.keyChange(unit, generation) }));
    return { generation, changes };
  }

  close(): void {
    for (const tailer of this.#tailers) tailer.close();
    this.#epochs?.close();
    this.#signedSizes.close();
  }

  get #all(): readonly (UnitTailer | EpochsTailer)[] {
    return this.#epochs === null ? this.#tailers : [this.#epochs, ...this.#tailers];
  }

  #tailerOf(log: number): UnitTailer | EpochsTailer | null {
    return log === EPOCHS_LOG ? this.#epochs : (this.#byUnit.get(log) ?? null);
  }

  #report(finding: CorruptionReport): void {
    if (finding.log !== EPOCHS_LOG) this.#outvoted.delete(EPOCHS_LOG);
    this.#deps.found(finding, this.#books.get(finding.log)?.generation ?? 0);
  }

  /**
   * Runs one time slice of the background check for corruption, starting with the audit log
   * unchecked for longest. Returns true if the check is late, and must not pause.
   */
  #check(): boolean {
    const { nowMs } = this.#deps;
    const beganMs = nowMs();
    const isLate = this.#isChecking && this.#all.some(({ checker }) => checker.isLate);
    const { atMs, tookMs } = this.#checked;
    const pauseMs = Math.min(Math.max(tookMs, CHECK_MS) * CHECK_PAUSES, CHECK_PAUSE_MS_MAX);
    if (!isLate && Math.abs(beganMs - atMs) < pauseMs) return false;
    const all = this.#all.toSorted((a, b) => a.checker.checkedMs - b.checker.checkedMs);
    do this.#isChecking = all.some((tailer) => tailer.check());
    while (this.#isChecking && Math.abs(nowMs() - beganMs) < CHECK_MS);
    this.#checked = { atMs: nowMs(), tookMs: nowMs() - beganMs };
    return isLate;
  }

  #shrink(): void {
    const { nowMs } = this.#deps;
    if (Math.abs(nowMs() - this.#shrunkMs) < SHRINK_PAUSE_MS) return;
    this.#isShrinking = this.#tailers.some((tailer) => tailer.shrink());
    this.#shrunkMs = nowMs();
  }

  #follow(unit: number): UnitTailer {
    const { dataDir, feed, lagMax } = this.#task;
    const { openBooks, nowMs, isCrowded, log } = this.#deps;
    return new UnitTailer({
      unit,
      storeFile: storeFile(dataDir, unit),
      saltKey: this.signatures.saltKey(unit),
      hasher: this.#hasher,
      firstKey: this.signatures.firstKey(unit),
      openBooks: () => openBooks(booksFile(join(dataDir, 'books'), unit)),
      release: (commit) => releaseCommit(feed, commit),
      nowMs,
      lagMax,
      checkMs: this.#task.checkMs,
      found: (finding) => this.#report(finding),
      isCrowded,
      log,
    });
  }

  get #stores(): UnitStores {
    const length = this.#task.units;
    return Array.from({ length }, (_, i) => this.#byUnit.get(i + 1)?.open?.store ?? null);
  }

  /**
   * Whether this server hosts all units, but some of their audit logs are not open yet. It must
   * then wait for them, and not fetch those units' roots from other servers.
   */
  get #isOpening(): boolean {
    return this.#tailers.length === this.#task.units && this.#stores.includes(null);
  }

  /**
   * For each unit from 1 on: how many generations of signing keys its audit log has used. 0 means
   * unknown.
   */
  get #generations(): number[] {
    return Array.from({ length: this.#task.units }, (_, i) => {
      const own = this.#byUnit.get(i + 1)?.open?.log.generation ?? -1;
      return Math.max(own + 1, this.#heardGenerations[i] ?? 0);
    });
  }

  #followEpochs(): void {
    if (!this.#sealsAreDue && !this.#epochs?.open?.store.corruption) return;
    this.#sealsAreDue = !this.#isOpening && this.#epochs?.follow(this.#stores) === true;
  }

  /**
   * Returns an error text if the log's current key can't be derived, or ''. A server may have
   * joined with a secret file from before a rotation.
   */
  #keyProblem(log: number): string {
    try {
      this.signatures.logKey(log, this.#openLog(log)?.generation ?? 0);
      return '';
    } catch (error) {
      if (!(error instanceof EvenkeelError)) throw error;
      return `${error.message}; copy the file that audit.secretFile names from another server`;
    }
  }

  #openLog(number: number): OpenLog | null {
    if (number !== EPOCHS_LOG) {
      const open = this.#byUnit.get(number)?.open ?? null;
      return open && openLog(open.store, open.log.size, open.log.generation);
    }
    // The cluster-wide log has no key rotation records. It switches to the next key when the last
    // unit does.
    const counts = this.#generations.filter((count) => count > 0);
    const open = counts.length === 0 ? null : (this.#epochs?.open ?? null);
    return open && openLog(open.store, open.log.size, Math.min(...counts) - 1);
  }
}

function openLog(store: AuditStore, size: number, generation: number): OpenLog | null {
  if (store.corruption !== null) return null;
  const rootAt = (leaves: number) => store.guarded(() => store.rootAt(leaves));
  return { store, size, generation, rootAt };
}
