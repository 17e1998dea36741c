import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Hasher } from '../../../../ledger/audit/hasher.ts';
import { EvenkeelError } from '../../../core/error.ts';
import { booksFile } from '../../books/file/connection.ts';
import { type Commit, release } from '../../books/storage/commit-feed.ts';
import { EpochsFollower } from '../log/epochs-follower.ts';
import { type FollowedBooks, Follower } from '../log/follower.ts';
import type { LogProgress } from '../log/progress.ts';
import { type AuditStore, EPOCHS_LOG, storeFile } from '../log/store.ts';
import { Notary, type OpenLog } from '../signing/notary.ts';
import { Signatures } from '../signing/signatures.ts';
import { SignedSizes } from '../signing/signed-sizes.ts';
import type { AuditTask, NextKeys } from './messages.ts';

export interface AuditorDeps {
  readonly openBooks: (file: string) => FollowedBooks;
  readonly nowMs: () => number;
  readonly log: (level: 'info' | 'warn' | 'error', text: string) => void;
}

/**
 * All audit logs of one server: the log of each unit follows the unit's books, and the log of
 * epochs follows the seals of all units.
 */
export class Auditor {
  readonly notary: Notary;
  readonly signatures: Signatures;
  readonly #signedSizes: SignedSizes;
  readonly #followers: readonly Follower[];
  readonly #epochs: EpochsFollower;
  #turn = 0;
  #sealsAreDue = true;

  /** Throws `EvenkeelError` if the secret or the server's own key is not valid. */
  constructor(task: AuditTask, { openBooks, nowMs, log }: AuditorDeps) {
    const { clusterId, dataDir, units } = task;
    const folder = join(dataDir, 'audit');
    mkdirSync(folder, { recursive: true });
    const signatures = new Signatures(task, folder);
    const hasher = new Hasher();
    this.signatures = signatures;
    this.#followers = Array.from({ length: units }, (_, i) => {
      const unit = i + 1;
      return new Follower({
        unit,
        storeFile: storeFile(dataDir, unit),
        saltKey: signatures.saltKey(unit),
        hasher,
        firstKey: signatures.firstKey(unit),
        openBooks: () => openBooks(booksFile(join(dataDir, 'books'), unit)),
        release: (commit) => release(task.feed, commit),
        nowMs,
        log,
      });
    });
    this.#epochs = new EpochsFollower({
      storeFile: storeFile(dataDir, EPOCHS_LOG),
      firstKey: signatures.firstKey(EPOCHS_LOG),
      log,
    });
    const logs = units + 1;
    this.#signedSizes = new SignedSizes(join(dataDir, 'signed-sizes'), logs);
    const openLog = (number: number) => this.#openLog(number);
    const signedSizes = this.#signedSizes;
    this.notary = new Notary({ clusterId, logs, signatures, signedSizes, openLog, nowMs, log });
  }

  /** Tells that the books of these units have new commits. */
  news(units: readonly number[]): void {
    for (const unit of units) this.#followers[unit - 1]?.news();
  }

  /** Takes rows that the storage thread has handed on. */
  committed(commit: Commit): void {
    this.#followers[commit.unit - 1]!.committed(commit);
  }

  /**
   * Follows the books of one unit for one more step, unit after unit. Gives false if there was
   * nothing to do.
   */
  work(): boolean {
    for (let tried = 0; tried < this.#followers.length; tried += 1) {
      const follower = this.#followers[this.#turn]!;
      this.#turn = (this.#turn + 1) % this.#followers.length;
      const { sealedSize } = follower.progress;
      const isMore = follower.work();
      if (follower.progress.sealedSize !== sealedSize) this.#sealsAreDue = true;
      if (isMore) return true;
    }
    this.#catchUp();
    return false;
  }

  get progress(): LogProgress[] {
    const all = [this.#epochs, ...this.#followers].map(({ progress }) => progress);
    return all.map((progress) => ({ ...progress, differs: this.notary.differs(progress.log) }));
  }

  /** Throws `unavailable` while a log can't be read, for its generation is not known then. */
  nextKeys(): NextKeys {
    const logs = this.#followers.map(({ open, progress }) => {
      if (open !== null) return { unit: progress.log, generation: open.log.generation };
      throw new EvenkeelError('unavailable', `the audit log of unit ${progress.log} is not open`);
    });
    const generation = Math.min(...logs.map((log) => log.generation)) + 1;
    const changes = logs
      .filter((log) => log.generation < generation)
      .map(({ unit }) => ({ unit, body: this.signatures.keyChange(unit, generation) }));
    return { generation, changes };
  }

  close(): void {
    for (const follower of this.#followers) follower.close();
    this.#epochs.close();
    this.#signedSizes.close();
  }

  /**
   * Continues the log of epochs and the early checkpoints, which depend on the logs of the units.
   */
  #catchUp(): void {
    this.notary.keepEarly();
    const stores = this.#followers.flatMap(({ open }) => open?.store ?? []);
    if (!this.#sealsAreDue || stores.length < this.#followers.length) return;
    this.#sealsAreDue = !this.#epochs.follow(stores);
  }

  #openLog(number: number): OpenLog | null {
    if (number !== EPOCHS_LOG) {
      const open = this.#followers[number - 1]?.open ?? null;
      return open && openLog(open.store, open.log, open.log.generation);
    }
    // The log of epochs has no entries about keys. It takes the next key when the last unit does.
    const generations = this.#followers.map(({ open }) => open?.log.generation ?? 0);
    const { open } = this.#epochs;
    return open && openLog(open.store, open.log, Math.min(...generations));
  }
}

function openLog(
  store: AuditStore,
  log: { readonly size: number; rootAt(size: number): Uint8Array },
  generation: number,
): OpenLog {
  return { store, size: log.size, generation, rootAt: (size) => log.rootAt(size) };
}
