import { AuditError } from '../../../ledger/audit/error.ts';
import type { Hasher } from '../../../ledger/audit/hasher.ts';
import type { Commit } from '../../books/storage/commit-feed.ts';
import type { BooksSource } from './base.ts';
import { unitParts } from './check.ts';
import { StoreChecker } from './checker.ts';
import { blameOf, type Finding, isDamage, unlessBehind } from './damage.ts';
import { attachBooks } from './entries.ts';
import type { LogProgress } from './progress.ts';
import { provedSeal } from './proved-seal.ts';
import { RecentCommits } from './recent-commits.ts';
import { accountsDue } from './seal-pace.ts';
import { AuditStore, closedOnError, removeStore, StoreVersion } from './store.ts';
import { UnitLog } from './unit-log.ts';

/** The books of one unit, whichever generation of the file is in force. */
export interface FollowedBooks extends BooksSource {
  /** Counts the rows of transfers in the books. */
  transfers(): number;
  /** Counts the rows of transfers after this timestamp. */
  transfersAfter(row: bigint): number;
  close(): void;
}

export interface FollowerOptions {
  readonly unit: number;
  readonly storeFile: string;
  readonly saltKey: Uint8Array;
  /** One hasher serves all units. */
  readonly hasher: Hasher;
  /**
   * The first verifier key of the log, with which `AuditStore` tells its own file from one of
   * another secret.
   */
  readonly firstKey: string;
  readonly openBooks: () => FollowedBooks;
  /** The follower holds a commit that it was given no more. */
  readonly release: (commit: Commit) => void;
  readonly nowMs: () => number;
  /** A leader takes no more transfers while its log is behind by more than this. */
  readonly lagMax: number;
  /** Tells whether more threads want a core than there are cores. */
  readonly isCrowded: () => boolean;
  /** The whole store is checked within this time, or never with 0. */
  readonly checkMs: number;
  /** The books are corrupt, or the store was and is being rebuilt. */
  readonly found: (finding: Finding) => void;
  readonly log: (level: 'info' | 'warn' | 'error', text: string) => void;
}

/**
 * The thread takes this many records at a time. That takes about 10 ms, in which it answers nobody.
 */
const RECORDS_AT_ONCE = 4_096;
/** Each step of a seal hashes the tops of the trees again, which smaller ones would not be worth. */
const ACCOUNTS_AT_ONCE = { min: 128, max: 4_096 };
/** An error such as a full disk is waited out for this long. */
const RETRY_MS = 2_000;
/** A rebuild that fails is begun again at most this often, for the cause may not be the store. */
const REMAKE_MS = 600_000;
/** A store that had nothing to delete is asked again after this time. */
const SHRINK_CHECK_MS = 10_000;

/**
 * Keeps the audit log of one unit level with its books. After any error it tries again from what is
 * stored, and it makes a damaged store anew.
 */
export class Follower {
  readonly checker: StoreChecker;
  readonly #options: FollowerOptions;
  readonly #recent: RecentCommits;
  #open: { readonly store: AuditStore; readonly log: UnitLog } | null = null;
  #books: FollowedBooks | null = null;
  /** Counts the transfers that are in the log. */
  #transfers = 0;
  #behind = 0;
  #lagMs = 0;
  /** The books have had so many transfers since this time. */
  #booked = { transfers: 0, sinceMs: 0 };
  #sealBeganMs = 0;
  /** The log has been compared with its newest checkpoint since it was opened. */
  #isCompared = false;
  #areBooksUsable = true;
  #hasNews = true;
  #wasLevel = false;
  /** The time of the last failure, or null if none came since. */
  #failedMs: number | null = null;
  /** A retry begins at the last seal, and the error is over only once it has come further than this. */
  #failedSize = 0;
  #error = '';
  /** The store was removed at this time, and the new one has not been level with the books yet. */
  #remadeMs = Number.NEGATIVE_INFINITY;
  /** The same refusal twice would mean that starting at the base has not helped. */
  #archived = '';
  #shrunkMs = Number.NEGATIVE_INFINITY;

  constructor(options: FollowerOptions) {
    this.#options = options;
    this.checker = new StoreChecker(options);
    this.#recent = new RecentCommits(options.release);
  }

  /** The log is null until it is open, and while it can't be opened. */
  get open(): { readonly store: AuditStore; readonly log: UnitLog } | null {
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
      wasLevel: this.#wasLevel,
      checkedMs: this.checker.checkedMs,
      error: this.#error,
    };
  }

  /** True until the log is level with the books. */
  get hasNews(): boolean {
    return this.#hasNews;
  }

  /** The books were replaced, or wait for that. What was read since the last seal is dropped. */
  booksChanged(areUsable: boolean): void {
    this.close();
    this.#areBooksUsable = areUsable;
    this.#hasNews = true;
    this.#wasLevel = false;
    this.#remadeMs = Number.NEGATIVE_INFINITY;
    this.#failedMs = null;
  }

  /** Takes one step of the check. Gives false if none is due. */
  check(): boolean {
    if (this.#open === null || !this.#wasLevel) return false;
    // After a power cut the books lack signed records until the unit has a leader again.
    if (this.#open.log.size < this.#open.store.checkpointSize) return false;
    try {
      return this.checker.step((store) => {
        const log = { store, source: this.#books!, saltKey: this.#options.saltKey };
        attachBooks(log);
        return unitParts(log, this.progress);
      });
    } catch (error) {
      this.#failed(error as Error);
      return true;
    }
  }

  /** Tells that the books have new commits. */
  news(): void {
    this.#hasNews = true;
  }

  /**
   * Tells of a new commit, with its rows. A log that is far behind or stands still does not keep
   * them, for it would take the room of all other units for long.
   */
  committed(commit: Commit): void {
    if (this.#wasLevel && this.#error === '') this.#recent.add(commit);
    else this.#options.release(commit);
    this.news();
  }

  /**
   * Takes in some more records. Gives true if there may be more at once. A seal that is spread out
   * continues only when this is called again, with or without news.
   */
  work(): boolean {
    const damage = this.#open?.store.damage ?? null;
    if (damage !== null) this.#failed(new AuditError('audit_damaged', damage));
    if (!this.#hasNews || !this.#areBooksUsable || this.#isPausing()) return false;
    const size = this.#open?.log.size ?? 0;
    try {
      if (!this.#open?.log.openSeal) this.#hasNews = this.#follow();
      else if (!this.#continueSeal(this.#open.log)) return false;
      this.#compare();
      if (!this.#hasNews || this.#open!.log.size > this.#failedSize) this.#error = '';
    } catch (error) {
      this.#failedSize = Math.max(this.#failedSize, size);
      this.#failed(error as Error);
    }
    return this.#hasNews && this.#failedMs === null;
  }

  /** Deletes a little of what the store needs no more. Gives false if there was nothing. */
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

  /** Nothing is signed before the log has reached its newest checkpoint, whose root it must have. */
  #compare(): void {
    const { store, log } = this.#open!;
    if (this.#isCompared || log.size < store.checkpointSize) return;
    unlessBehind(() => store.assertLeadsTo(store.newestCheckpoint()));
    this.#isCompared = true;
  }

  #isPausing(): boolean {
    // Somebody may set the clock forward or back.
    const sinceMs = Math.abs(this.#options.nowMs() - (this.#failedMs ?? Number.NEGATIVE_INFINITY));
    return sinceMs < RETRY_MS;
  }

  /** Gives true if there is more. */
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
    // Only the books know whether anything follows a commit.
    if (isMore || recent !== null) return true;
    // Empty books may be about to be replaced by a copy, which the log would take long to follow.
    this.#wasLevel = log.size > 0;
    this.#remadeMs = Number.NEGATIVE_INFINITY;
    return false;
  }

  /** Gives false while the seal is ahead of its pace. */
  #continueSeal(log: UnitLog): boolean {
    const { nowMs, lagMax, isCrowded } = this.#options;
    const { timestamp, accounts, hashed } = log.openSeal!;
    this.#countBehind();
    this.#lagMs = this.#ageMsOf(log);
    const due = accountsDue({
      accounts,
      waitedMs: Math.max(0, this.#sealBeganMs - Number(timestamp / 1_000_000n)),
      // A clock that is set back must not hold the seal up.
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

  #ageMsOf({ newestRow }: UnitLog): number {
    return Math.max(0, this.#options.nowMs() - Number(newestRow / 1_000_000n));
  }

  #openStore(source: FollowedBooks): { readonly store: AuditStore; readonly log: UnitLog } {
    const { saltKey, hasher, storeFile, firstKey } = this.#options;
    const store = AuditStore.openToWrite(storeFile, firstKey);
    attachBooks({ store, source, saltKey });
    this.#isCompared = false;
    return closedOnError(store, () => {
      const seal = store.newestSeal();
      if (seal !== null) provedSeal({ store, source, saltKey }, seal.epoch);
      const log = new UnitLog(saltKey, hasher, store);
      this.#transfers = source.transfers() - source.transfersAfter(log.newestRow);
      return { store, log };
    });
  }

  #failed(error: Error): void {
    const { unit, storeFile, log, found, nowMs } = this.#options;
    const { message } = error;
    this.close();
    this.news();
    if ((error as { code?: unknown }).code === 'archived' && error.message !== this.#archived) {
      // The books have got a base beyond the log, which starts there when it is opened again.
      this.#archived = error.message;
      this.#wasLevel = false;
      return;
    }
    if (isDamage(error) && Math.abs(nowMs() - this.#remadeMs) >= REMAKE_MS) {
      log(
        'warn',
        `unit ${unit}: the stored audit log is corrupt, and is being rebuilt from the books: ${error.message}`,
      );
      removeStore(storeFile);
      this.checker.rewind();
      found({ log: unit, what: 'store', message });
      this.#remadeMs = nowMs();
      this.#wasLevel = false;
      return;
    }
    if (blameOf(error) === 'books') found({ log: unit, what: 'books', message });
    if (this.#error === '')
      log('error', `unit ${unit}: its audit log is stalled: ${error.message}`);
    this.#error = error.message;
    this.#failedMs = this.#options.nowMs();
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
