import { AuditError } from '../../../ledger/audit/error.ts';
import type { Hasher } from '../../../ledger/audit/hasher.ts';
import { NS_PER_MS } from '../../../proto/time.ts';
import { closedOnError } from '../../books/file/closing.ts';
import type { FeedCommit } from '../../books/storage/commit-feed.ts';
import type { BooksSource } from './base.ts';
import { unitPhases } from './check.ts';
import { StoreChecker, type StoreCheckerOptions } from './checker.ts';
import { blameOf, type CorruptionReport, isStoreCorrupt, unlessBehind } from './corruption.ts';
import { attachBooks } from './entries.ts';
import type { LogProgress } from './progress.ts';
import { provedSeal } from './proved-seal.ts';
import { RecentCommits } from './recent-commits.ts';
import { accountsDue } from './seal-pace.ts';
import { AuditStore, removeStore, StoreVersion } from './store.ts';
import { UnitAuditLog } from './unit-log.ts';

/** A reader of one unit's SQLite database (books), from which the audit log takes its records. */
export interface TailedBooks extends BooksSource {
  /** Returns the number of transfers that the unit has booked and written to SQLite. */
  transfers(): number;
  /** Returns the number of stored transfers that the unit booked after the timestamp `row`. */
  transfersAfter(row: bigint): number;
  close(): void;
}

export interface TailerOptions extends StoreCheckerOptions {
  readonly unit: number;
  readonly saltKey: Uint8Array;
  /** The SHA-256 hasher, shared by all units. */
  readonly hasher: Hasher;
  readonly openBooks: () => TailedBooks;
  /**
   * Called when the cached rows of a SQLite commit are no longer needed, so that their memory can
   * be reused.
   */
  readonly release: (commit: FeedCommit) => void;
  /**
   * Backpressure limit: a leader accepts no more transfers while its audit log is behind by more
   * than this number of them.
   */
  readonly lagMax: number;
  /** Whether the machine has more runnable threads than cores. */
  readonly isCrowded: () => boolean;
  /**
   * Called when the unit's database is corrupt, or when the audit log's file was corrupt and is
   * being rebuilt.
   */
  readonly found: (finding: CorruptionReport) => void;
  readonly log: (level: 'info' | 'warn' | 'error', text: string) => void;
}

/**
 * Records hashed in one step. That takes about 10 ms, during which the thread serves no requests.
 */
const RECORDS_AT_ONCE = 4_096;
/**
 * Limits on the accounts of a balance snapshot that are hashed in one step. Each step rehashes the
 * tops of the Merkle trees, so smaller steps would be wasteful.
 */
const ACCOUNTS_AT_ONCE = { min: 128, max: 4_096 };
/** Delay before retrying after an error, such as a full disk. */
const RETRY_MS = 2_000;
/**
 * Minimum interval between restarts of a rebuild of the audit log's file that keeps failing,
 * because the file may not be the cause.
 */
const REBUILD_MS = 600_000;
/** Delay before an audit log's file that had no old data to delete is checked for some again. */
const SHRINK_CHECK_MS = 10_000;

/**
 * Keeps one unit's audit log caught up with the unit's database. After an error it resumes from
 * what is stored, and it rebuilds the log's file if that is corrupt.
 */
export class UnitTailer {
  readonly checker: StoreChecker;
  readonly #options: TailerOptions;
  readonly #recent: RecentCommits;
  #open: { readonly store: AuditStore; readonly log: UnitAuditLog } | null = null;
  #books: TailedBooks | null = null;
  /** Number of transfers that are in the audit log. */
  #transfers = 0;
  #behind = 0;
  #lagMs = 0;
  /** The number of transfers in the unit's database, and when it last changed. */
  #booked = { transfers: 0, sinceMs: 0 };
  #sealBeganMs = 0;
  /** Whether the log has been verified against its newest checkpoint since it was opened. */
  #isCompared = false;
  #areBooksUsable = true;
  #hasWork = true;
  #hasCaughtUp = false;
  /** Time of the last failure, or null once a retry has begun. */
  #failedMs: number | null = null;
  /**
   * The largest log size at which a failure occurred. A retry starts again at the last balance
   * snapshot, so the error is cleared only beyond this size, or once the log is caught up.
   */
  #failedSize = 0;
  #error = '';
  /**
   * When the audit log's file was removed for a rebuild. Reset to -Infinity once the new file has
   * caught up.
   */
  #rebuiltMs = Number.NEGATIVE_INFINITY;
  /**
   * Message of the last error about reading archived records. The same one twice means that
   * restarting the log after the archived records did not help.
   */
  #archived = '';
  #shrunkMs = Number.NEGATIVE_INFINITY;

  constructor(options: TailerOptions) {
    this.#options = options;
    this.checker = new StoreChecker(options);
    this.#recent = new RecentCommits(options.release);
  }

  /** The open log and its store. Null before it is opened, and while it can't be opened. */
  get open(): { readonly store: AuditStore; readonly log: UnitAuditLog } | null {
    return this.#open;
  }

  get progress(): Omit<LogProgress, 'differs'> {
    const { log = null, store = null } = this.#open ?? {};
    return {
      log: this.#options.unit,
      size: log?.size ?? 0,
      sealedSize: log?.sealedSize ?? 0,
      checkpointSize: store?.checkpointSize ?? 0,
      behind: this.#behind,
      lagMs: this.#lagMs,
      hasCaughtUp: this.#hasCaughtUp,
      checkedMs: this.checker.checkedMs,
      error: this.#error,
    };
  }

  /** Whether the unit's database may have records that the audit log has not appended yet. */
  get hasWork(): boolean {
    return this.#hasWork;
  }

  /**
   * Reports that the unit's database (books) was replaced, or (with `areUsable` false) is corrupt
   * and awaits replacement. What the audit log has read since its last balance snapshot is
   * discarded.
   */
  booksChanged(areUsable: boolean): void {
    this.close();
    this.#areBooksUsable = areUsable;
    this.#hasWork = true;
    this.#hasCaughtUp = false;
    this.#rebuiltMs = Number.NEGATIVE_INFINITY;
    this.#failedMs = null;
  }

  /** Runs one step of the store's background check for corruption. Returns false if none is due. */
  check(): boolean {
    if (this.#open === null || !this.#hasCaughtUp) return false;
    // After a power cut, signed records are missing from the database until the unit has a leader
    // again.
    if (this.#open.log.size < this.#open.store.checkpointSize) return false;
    try {
      return this.checker.step((store) => {
        const log = { store, source: this.#books!, saltKey: this.#options.saltKey };
        attachBooks(log);
        return unitPhases(log, this.progress);
      });
    } catch (error) {
      this.#failed(error as Error);
      return true;
    }
  }

  /** Reports that the unit's database has new commits. */
  notify(): void {
    this.#hasWork = true;
  }

  /**
   * Reports a new SQLite commit, with its rows, which are cached until they are hashed. A log that
   * has not caught up yet or is stalled releases them at once, because it would tie up the buffer
   * that all units share.
   */
  committed(commit: FeedCommit): void {
    if (this.#hasCaughtUp && this.#error === '') this.#recent.add(commit);
    else this.#options.release(commit);
    this.notify();
  }

  /**
   * Does one step: hashes more records, or more accounts of a balance snapshot. Returns true if
   * more can be done immediately. A snapshot's hashing may be spread over time, so it must be
   * called again later even without new commits.
   */
  work(): boolean {
    const corruption = this.#open?.store.corruption ?? null;
    if (corruption !== null) this.#failed(new AuditError('audit_damaged', corruption));
    if (!this.#hasWork || !this.#areBooksUsable || this.#isPausing()) return false;
    const size = this.#open?.log.size ?? 0;
    try {
      if (!this.#open?.log.openSeal) this.#hasWork = this.#follow();
      else if (!this.#continueSeal(this.#open.log)) return false;
      this.#compare();
      if (!this.#hasWork || this.#open!.log.size > this.#failedSize) this.#error = '';
    } catch (error) {
      this.#failedSize = Math.max(this.#failedSize, size);
      this.#failed(error as Error);
    }
    return this.#hasWork && this.#failedMs === null;
  }

  /**
   * Deletes a little of the data that the store no longer needs. Returns false if there was nothing
   * to delete.
   */
  shrink(): boolean {
    const nowMs = this.#options.nowMs();
    if (this.#open === null || Math.abs(nowMs - this.#shrunkMs) < SHRINK_CHECK_MS) return false;
    try {
      if (this.#open.store.shrink()) return true;
    } catch (error) {
      if (blameOf(error as Error) !== null) {
        this.#failed(error as Error);
      } else {
        const { unit, log } = this.#options;
        log('warn', `unit ${unit}: can't delete old audit data: ${(error as Error).message}`);
      }
    }
    this.#shrunkMs = nowMs;
    return false;
  }

  /**
   * Once the log has reached its newest checkpoint, verifies that the roots match. Nothing is
   * signed before that.
   */
  #compare(): void {
    const { store, log } = this.#open!;
    if (this.#isCompared || log.size < store.checkpointSize) return;
    unlessBehind(() => store.assertLeadsTo(store.newestCheckpoint()));
    this.#isCompared = true;
  }

  #isPausing(): boolean {
    // The clock may be set forward or back.
    const sinceMs = Math.abs(this.#options.nowMs() - (this.#failedMs ?? Number.NEGATIVE_INFINITY));
    return sinceMs < RETRY_MS;
  }

  /**
   * Appends the next batch of records, opening the store if necessary. Returns true if there may be
   * more.
   */
  #follow(): boolean {
    this.#failedMs = null;
    const { openBooks, nowMs } = this.#options;
    this.#books ??= openBooks();
    this.#open ??= this.#openStore(this.#books);
    const { log, store } = this.#open;
    store.upgrade(StoreVersion.thinned);
    const recent = this.#recent.read(this.#books, log.cursor, RECORDS_AT_ONCE);
    const source = recent === null ? this.#books : { read: () => recent };
    const { transfers, isMore } = log.follow(source, RECORDS_AT_ONCE);
    this.#transfers += transfers;
    this.#countBehind();
    this.#lagMs = isMore || (recent !== null && this.#behind > 0) ? this.#ageMsOf(log) : 0;
    if (log.openSeal !== null) this.#sealBeganMs = nowMs();
    // Only the database knows whether anything follows a commit.
    if (isMore || recent !== null) return true;
    // An empty database may be about to be replaced by a Raft snapshot, which the log would take
    // long to catch up with.
    this.#hasCaughtUp = log.size > 0;
    this.#rebuiltMs = Number.NEGATIVE_INFINITY;
    return false;
  }

  /**
   * Hashes as many accounts of the unfinished balance snapshot (seal) as are due. The work may be
   * spread over time to leave CPU for transfers, and it returns false if it is ahead of that
   * schedule.
   */
  #continueSeal(log: UnitAuditLog): boolean {
    const { nowMs, lagMax, isCrowded } = this.#options;
    const { timestamp, accounts, hashed } = log.openSeal!;
    this.#countBehind();
    this.#lagMs = this.#ageMsOf(log);
    const due = accountsDue({
      accounts,
      waitedMs: Math.max(0, this.#sealBeganMs - Number(timestamp / NS_PER_MS)),
      // A clock that is set back must not delay the seal.
      elapsedMs: Math.abs(nowMs() - this.#sealBeganMs),
      behind: this.#behind,
      quietMs: nowMs() - this.#booked.sinceMs,
      lagMax,
      isCrowded: isCrowded(),
    });
    const count = due - hashed;
    if (count < Math.min(ACCOUNTS_AT_ONCE.min, accounts - hashed)) return false;
    log.continueSeal(Math.min(count, ACCOUNTS_AT_ONCE.max));
    return true;
  }

  #countBehind(): void {
    const transfers = this.#books!.transfers();
    if (transfers !== this.#booked.transfers)
      this.#booked = { transfers, sinceMs: this.#options.nowMs() };
    this.#behind = Math.max(0, transfers - this.#transfers);
  }

  #ageMsOf({ newestRow }: UnitAuditLog): number {
    return Math.max(0, this.#options.nowMs() - Number(newestRow / NS_PER_MS));
  }

  #openStore(source: TailedBooks): { readonly store: AuditStore; readonly log: UnitAuditLog } {
    const { saltKey, hasher, storeFile, firstKey } = this.#options;
    const store = AuditStore.openToWrite(storeFile, firstKey);
    attachBooks({ store, source, saltKey });
    this.#isCompared = false;
    return closedOnError(store, () => {
      const seal = store.newestSeal();
      if (seal !== null) provedSeal({ store, source, saltKey }, seal.epoch);
      const log = new UnitAuditLog(saltKey, hasher, store);
      this.#transfers = source.transfers() - source.transfersAfter(log.newestRow);
      return { store, log };
    });
  }

  #failed(error: Error): void {
    const { unit, storeFile, log, found, nowMs } = this.#options;
    const { message } = error;
    this.close();
    this.notify();
    if ((error as { code?: unknown }).code === 'archived' && message !== this.#archived) {
      // The unit has archived records beyond the log's end. The log starts after them when it is
      // opened again.
      this.#archived = message;
      this.#hasCaughtUp = false;
      return;
    }
    if (isStoreCorrupt(error) && Math.abs(nowMs() - this.#rebuiltMs) >= REBUILD_MS) {
      const text = `unit ${unit}: the stored audit log is corrupt, and is being rebuilt from the books`;
      log('warn', `${text}: ${message}`);
      removeStore(storeFile);
      this.checker.rewind();
      found({ log: unit, what: 'store', message });
      this.#rebuiltMs = nowMs();
      this.#hasCaughtUp = false;
      return;
    }
    if (blameOf(error) === 'books') found({ log: unit, what: 'books', message });
    if (this.#error === '') log('error', `unit ${unit}: its audit log is stalled: ${message}`);
    this.#error = message;
    this.#failedMs = nowMs();
  }

  close(): void {
    this.checker.close();
    this.#open?.store.close();
    this.#books?.close();
    this.#recent.clear();
    this.#open = null;
    this.#books = null;
  }
}
