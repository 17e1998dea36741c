/**
 * `Machine` is the ledger's interface to the server. README.md describes how an entry is applied.
 */

import { ChannelProgress } from '../books/channel-progress.ts';
import {
  dirtyAccountRows,
  type RowBounds,
  type RowVisitor,
  visitAccountRows,
} from '../books/dirty-account-rows.ts';
import { copyRow, dirtyRequested, dirtyRows, pendingStateOf } from '../books/dirty-rows.ts';
import { loadState } from '../books/load.ts';
import { missingOf } from '../books/missing.ts';
import { WriteBack } from '../books/write-back.ts';
import type { DigestSample } from '../comparison.ts';
import { Digest } from '../digest.ts';
import { type LedgerEntry, readEntry } from '../entry.ts';
import { lowHalf } from '../fields.ts';
import type { AccountHandle, OpenSlot } from '../handle.ts';
import type { Horizon } from '../horizon.ts';
import { IdStatus } from '../ids/id-status.ts';
import type { LookUpResult, MissingKeys } from '../ids/look-up.ts';
import type { OpenPool } from '../ids/open-pool.ts';
import type { AllocateWords } from '../ids/row-ring.ts';
import { InvariantError, invariant } from '../invariant.ts';
import { EntryWord, PendingState, TRANSFER_ROW_WORDS, TransferRowWord } from '../layout.ts';
import { HotWord } from '../state/account-store.ts';
import { type ChannelsView, type CrossingRows, finishedThrough } from '../state/channels.ts';
import { EarmarkWord } from '../state/earmarks.ts';
import type { PriorityChanges } from '../state/priorities.ts';
import { type EntryResults, ResultWriter } from '../state/results.ts';
import { peekSeal } from '../state/sealing.ts';
import { LedgerState, type MachineOptions } from '../state/state.ts';
import { readU64, writeSafeU64 } from '../words.ts';
import type { BooksImage, WriteBatch } from '../write-batch.ts';
import { applyEntry } from './apply.ts';

export type { LookUpResult, MissingKeys } from '../ids/look-up.ts';
export type { EntryResults, SubBatchResults } from '../state/results.ts';
export type { MachineOptions } from '../state/state.ts';

const ALL_ROWS: RowBounds = { from: 0n, to: 2n ** 64n - 1n, reversed: true, limit: Infinity };

/**
 * The deterministic double-entry state machine of one unit. It applies committed log entries in
 * order, and serves reads between them. It does no I/O, so the caller must:
 * 1. `load` it once from the unit's database;
 * 2. for each log entry, either `skip` it, or read from the database what `missing` lists and pass
 *    that to `apply`;
 * 3. write the changes from `takeWriteBatch` to the database, and report that with `writtenBack`.
 *
 * After any exception its memory can't be trusted, and the process must stop.
 */
export class Machine {
  readonly unit: number;
  readonly progress: ChannelProgress;
  readonly #state: LedgerState;
  readonly #writeBack: WriteBack;
  readonly #results = new ResultWriter();
  #index: number;
  #term: number;
  #lastTimestamp: bigint;
  /**
   * The log entry that was parsed ahead to find the disk reads it needs, and that must be applied
   * next. Null if there is none.
   */
  #readPayload: Uint32Array | null = null;
  #readEntry: LedgerEntry | null = null;

  static load(options: MachineOptions, image: BooksImage): Machine {
    return new Machine(options, image);
  }

  private constructor(options: MachineOptions, image: BooksImage) {
    this.unit = options.unit;
    this.#state = new LedgerState(options);
    loadState(this.#state, image);
    this.progress = new ChannelProgress(this.#state);
    this.#writeBack = new WriteBack(this.#state, image.index);
    this.#index = image.index;
    this.#term = image.term;
    this.#lastTimestamp = image.lastTimestamp;
  }

  /** Whether the unit's first entry, which assigns the hash slots, has been applied. */
  get initialised(): boolean {
    return this.#state.slots !== null;
  }

  get index(): number {
    return this.#index;
  }

  get term(): number {
    return this.#term;
  }

  /**
   * The last timestamp (ns) assigned to a transfer or other operation. The next log entry's must be
   * greater.
   */
  get lastTimestamp(): bigint {
    return this.#lastTimestamp;
  }

  /**
   * The execution digest (running hash of all results) in hex. Equal on all replicas at the same
   * index.
   */
  get digest(): string {
    return this.#state.digest.toString();
  }

  /**
   * The version of the ledger's rules that the last applied log entry used. The next entry's may be
   * newer, but never older.
   */
  get ruleVersion(): number {
    return this.#state.ruleVersion;
  }

  /**
   * The latest periodic sample of the running hash of all results. A leader puts it into the log,
   * so that replicas can detect divergence.
   */
  get digestSample(): DigestSample {
    return this.#state.comparison.sample;
  }

  /**
   * Log index at which this replica's running hash of results was last compared with the leader's.
   * 0: not since startup.
   */
  get comparedIndex(): number {
    return this.#state.comparison.comparedIndex;
  }

  /**
   * Log index at which this replica's running hash of results first differed from the leader's, so
   * that one of them has diverged. 0: it has not.
   */
  get differsIndex(): number {
    return this.#state.comparison.differsIndex;
  }

  /**
   * Reports that all voting replicas had the same state hash at `index`. That clears a suspected
   * divergence from the leader at or before that index.
   */
  confirmed(index: number): void {
    if (index >= this.differsIndex) this.#state.comparison.differsIndex = 0;
  }

  /**
   * A 52-bit hash of the state, which is equal on all healthy replicas after the same log entry.
   * Besides all results it covers counts and sums of what was loaded at startup, so that a lost
   * account or in-flight cross-unit transfer shows before it affects a result.
   */
  get fingerprint(): number {
    const { digest, accounts, channels, events } = this.#state;
    const all = new Digest();
    [all.a, all.b] = [digest.a, digest.b];
    all.mix(accounts.count);
    all.mix(events.last);
    all.mix(channels.openSum);
    for (const { lastSequence, forgottenThrough } of channels.all) {
      // Skip counters that are 0, because an unused entry for another unit may exist on one replica
      // and not on another.
      if (lastSequence > 0) all.mix(lastSequence);
      if (forgottenThrough > 0) all.mix(forgottenThrough);
    }
    return (all.a >>> 0) * 2 ** 20 + (all.b >>> 12);
  }

  /**
   * Returns the keys of the stored transfers that applying the log entry `payload` needs, and that
   * may only be on disk: nearly always none. The caller must read them from the unit's database,
   * and pass them to `apply` for the same payload next.
   */
  missing(payload: Uint32Array): MissingKeys {
    const entry = readEntry(payload);
    this.#readPayload = payload;
    this.#readEntry = entry;
    return missingOf(this.#state, entry, payload);
  }

  /**
   * Applies one committed log entry, and returns its results, which are valid until the next call.
   * The state machine does no I/O, so first call `missing`, which lists the stored transfers that
   * the entry needs. Read them from disk, and pass them in the listed order: in `found` those
   * looked up by id, and in `rows` those looked up by booking time.
   */
  apply(
    index: number,
    term: number,
    payload: Uint32Array,
    found: readonly LookUpResult[],
    rows: readonly (Uint32Array | null)[],
  ): EntryResults {
    const state = this.#state;
    const entry = this.#readPayload === payload ? this.#readEntry : null;
    if (entry === null) throw new InvariantError('apply needs missing() of the same payload first');
    this.#readPayload = null;
    this.#readEntry = null;
    this.#advance(index, term);
    const first = readU64(payload, EntryWord.timestamp);
    if (first <= this.#lastTimestamp) {
      throw new InvariantError(`entry ${index} goes back from ${this.#lastTimestamp} to ${first}`);
    }
    state.ids.lookUps.answer(found, rows);
    applyEntry(state, entry, payload, this.#results);
    state.comparison.applied(index, state.digest);
    this.#writeBack.evict();
    if (entry.eventCount > 0) this.#lastTimestamp = first + BigInt(entry.eventCount) - 1n;
    return this.#results;
  }

  /** Advances past a log entry that has no payload for the ledger. */
  skip(index: number, term: number): void {
    this.#advance(index, term);
    this.#state.comparison.applied(index, this.#state.digest);
  }

  #advance(index: number, term: number): void {
    if (index !== this.#index + 1 || term < this.#term) {
      const at = `entry ${this.#index} of term ${this.#term}`;
      throw new InvariantError(`entry ${index} of term ${term} does not follow ${at}`);
    }
    this.#index = index;
    this.#term = term;
    this.#state.index = index;
    this.#state.digest.index(index);
  }

  get accountCount(): number {
    return this.#state.accounts.count;
  }

  /** Returns the index (handle) of the account whose id is at `offset`, or NO_ACCOUNT. */
  findAccount(words: Uint32Array, offset: number): number {
    return this.#state.accounts.find(words, offset);
  }

  ledgerOf(handle: number): number {
    return this.#state.accounts.ledgerOf(handle as AccountHandle);
  }

  /**
   * Returns the indexes (handles) of a ledger's accounts, ascending. Valid until the next log entry
   * is applied.
   */
  accountsOfLedger(ledger: number): Uint32Array {
    return this.#state.accounts.ofLedger(ledger);
  }

  codeOf(handle: number): number {
    return lowHalf(this.#state.accounts.wordOf(handle as AccountHandle, HotWord.codeAndFlags));
  }

  /**
   * Returns the freezes (blocks) in force on the account, in any order, each as a copy of the
   * pending transfer that represents it.
   */
  blocksOf(handle: number): Uint32Array[] {
    const rows = this.#state.blocks.of(handle as AccountHandle);
    return rows.map((row) => row.with(TransferRowWord.pendingState, PendingState.pending));
  }

  /** Writes the account's record, with its current balances, to `out` at `offset`. */
  readAccount(handle: number, out: Uint32Array, offset: number): void {
    invariant(handle >= 0 && handle < this.accountCount, 'there is no account with this handle');
    this.#state.accounts.copyOut(handle as AccountHandle, out, offset, false);
  }

  /**
   * Returns the index of the first account created at or after `timestamp` (ns), or `accountCount`
   * if there is none. Accounts are indexed in order of creation.
   */
  firstAccountFrom(timestamp: bigint): number {
    const [lo, hi] = [Number(timestamp & 0xffff_ffffn), Number(timestamp >> 32n)];
    return this.#state.accounts.firstFrom(lo, hi);
  }

  /**
   * Returns the booking time (ns) of the account's newest transfer in this unit, or 0n if it has
   * none.
   */
  accountLatestTransfer(account: number): bigint {
    const handle = account as AccountHandle;
    const at = this.#state.accounts.offsetOf(handle) + HotWord.latestTransfer;
    return readU64(this.#state.accounts.pageOf(handle), at);
  }

  /**
   * Looks up a transfer id in memory only. Returns a copy of the booked transfer with its current
   * PendingState, 'burnt' if a transfer with this id has failed for good, 'open' if it is in flight
   * between units, or null if it is not in memory.
   */
  findResidentTransfer(words: Uint32Array, offset: number): Uint32Array | 'burnt' | 'open' | null {
    const { ids } = this.#state;
    switch (ids.locateResident(words, offset)) {
      case IdStatus.row: {
        const row = ids.foundWords.slice(ids.foundAt, ids.foundAt + TRANSFER_ROW_WORDS);
        row[TransferRowWord.pendingState] = pendingStateOf(this.#state, row);
        return row;
      }
      case IdStatus.failed:
        return 'burnt';
      case IdStatus.open:
        return 'open';
      default:
        return null;
    }
  }

  /**
   * Returns whether the stored transfer `row` is now pending, posted, voided or expired, including
   * changes that are not on disk yet. PendingState.none if it never was pending.
   */
  pendingStateOf(row: Uint32Array): PendingState {
    return pendingStateOf(this.#state, row);
  }

  /** Booking time (ns) of the unit's newest transfer or expiry, or 0n if there is none. */
  get lastRowTimestamp(): bigint {
    const { lastRowLo, lastRowHi } = this.#state;
    return (BigInt(lastRowHi) << 32n) | BigInt(lastRowLo >>> 0);
  }

  /**
   * Returns copies of the transfers that are booked but not yet written to the database, with
   * booking times from `from` to `to` inclusive, each with its current PendingState. All other
   * transfers are older, and in the database.
   */
  dirtyRows(from: bigint, to: bigint, reversed: boolean, limit: number): Uint32Array[] {
    return dirtyRows(this.#state, this.#writeBack.firstDirty, from, to, reversed, limit);
  }

  /**
   * A transfer may book a different amount than the client requested, as when it is capped at a
   * balance. Returns the requested amount (u128) of the transfer booked at `rowTimestamp`, or null
   * if the two are equal. Only for transfers that are not yet written to the database.
   */
  dirtyRequested(rowTimestamp: bigint): Uint32Array | null {
    return dirtyRequested(this.#state, rowTimestamp);
  }

  /**
   * Returns the transfers' remittance information (notes) and its erasures that may not be in the
   * database yet, oldest first. Read-only, and valid until the next log entry is applied.
   */
  dirtyNotes(): Uint32Array[] {
    return this.#writeBack.dirtyNotes();
  }

  /**
   * Returns copies of the account's transfers that are not yet written to the database and are
   * within `bounds`, each with its current PendingState. By default all, newest first.
   */
  dirtyAccountTransfers(accountId: Uint32Array, bounds = ALL_ROWS): Uint32Array[] {
    const first = this.#writeBack.firstDirty;
    const serials = dirtyAccountRows(this.#state, accountId, first, bounds);
    return serials.map((serial) => copyRow(this.#state, serial));
  }

  /**
   * Calls `visit` for the account's transfers that are not yet written to the database, newest
   * first, until it returns false. They are not copied, so it must not keep or change them.
   */
  visitDirty(accountId: Uint32Array, visit: RowVisitor): void {
    visitAccountRows(this.#state, accountId, this.#writeBack.firstDirty, visit);
  }

  /**
   * Returns the booking time (ns) of the account's newest transfer that is already in the database,
   * or 0n if there is none.
   */
  newestStoredRow(accountId: Uint32Array): bigint {
    const first = this.#writeBack.firstDirty;
    return visitAccountRows(this.#state, accountId, first, () => true);
  }

  /** Time (ns) at which the next unresolved pending transfer expires, or null if none will. */
  get nextDeadline(): bigint | null {
    return this.#state.timeouts.nextDeadline;
  }

  /**
   * Returns the keys of up to `max` pending transfers that are due to expire at `now` (ns),
   * earliest first. They are packed for the log command by which the leader expires them.
   */
  dueTimeouts(now: bigint, max: number): Uint32Array {
    return this.#state.timeouts.due(Number(now & 0xffff_ffffn), Number(now >> 32n), max);
  }

  get channels(): ChannelsView {
    return this.#state.channels;
  }

  /**
   * Disaster recovery must leave all units (shards) at mutually consistent log positions, and
   * checks that by the sequence numbers of cross-unit transfers. That check misses two dependencies
   * on another unit: creating the local sub-balance of an account that is sharded over all units,
   * and postponing a commit decision. This is the last log index since startup that did either, or
   * 0.
   */
  get untracedIndex(): number {
    return this.#state.untracedIndex;
  }

  get openCrossingCount(): number {
    return this.#state.channels.pool.count;
  }

  /**
   * Returns copies of the packed rows of this unit's cross-unit transfers in flight, ascending by
   * the other unit and sequence number. `max` limits the rows per other unit.
   */
  openCrossings(max?: number): Uint32Array {
    return this.#state.channels.copyOpen(false, max);
  }

  /**
   * Access without copying to the packed rows of in-flight cross-unit transfers, from which the
   * leader builds its requests to other units. A row's slot is valid until that transfer commits or
   * aborts.
   */
  get openRows(): Pick<OpenPool, 'pageOf' | 'offsetOf'> {
    return this.#state.channels.pool;
  }

  /**
   * Returns the pool slot of the in-flight cross-unit transfer to `farUnit` with this sequence
   * number, or -1 if it is not in flight.
   */
  findOpen(farUnit: number, sequence: number): OpenSlot {
    const { channels } = this.#state;
    const channel = channels.find(farUnit);
    return channel === undefined ? (-1 as OpenSlot) : channels.findOpen(channel, sequence);
  }

  /**
   * Whether an in-flight cross-unit transfer, which may still commit or abort, involves the
   * account.
   */
  hasOpenCrossing(handle: number): boolean {
    return this.#state.earmarks.count(handle as AccountHandle, EarmarkWord.sides) !== 0;
  }

  /**
   * Feedback from the last log entry: the contended accounts for which requests had to wait, or no
   * longer had to. The leader uses it to reserve each account for its oldest waiting request, which
   * prevents starvation.
   */
  get priorities(): PriorityChanges {
    return this.#state.priorities;
  }

  /**
   * Returns the sequence number (low and high word) up to which all cross-unit transfers to
   * `farUnit` have committed or aborted.
   */
  finishedThrough(farUnit: number): [lo: number, hi: number] {
    const channel = this.#state.channels.find(farUnit);
    const words = new Uint32Array(2);
    if (channel !== undefined) writeSafeU64(words, 0, finishedThrough(channel));
    return [words[0]!, words[1]!];
  }

  /**
   * Number of the latest cluster-wide snapshot for which this unit has recorded its balances, or 0.
   * Its messages to other units carry it (Chandy-Lamport).
   */
  get epoch(): number {
    return this.#state.seals.epoch;
  }

  /**
   * The limit up to which this unit's transfers are archived and deleted (horizon). Null if nothing
   * is archived.
   */
  get horizon(): Horizon | null {
    return this.#state.ids.horizon;
  }

  /** Number of times that the audit log's signing key has been rotated. */
  get keyGeneration(): number {
    return this.#state.keyGeneration;
  }

  /**
   * Returns the packed balances that this unit recorded for the cluster-wide snapshot number
   * `epoch`. Null if it has not taken that snapshot yet, and 'gone' if it is too old to be kept.
   */
  sealOf(epoch: number): Uint32Array | 'gone' | null {
    return this.#state.seals.find(epoch);
  }

  /**
   * Returns a packed snapshot of the unit's summed balances and in-flight transfers as they are
   * now, without recording it or using up a snapshot number.
   */
  peekSeal(): Uint32Array {
    return peekSeal(this.#state);
  }

  /**
   * The unit's two-phase commit state (in-flight transfers, decisions and sequence counters) as it
   * was at each recent cluster-wide snapshot, by snapshot number. Backups need it. Covers only
   * snapshots taken since startup.
   */
  get sealedCrossings(): ReadonlyMap<number, CrossingRows> {
    return this.#state.seals.crossings;
  }

  get slots(): Uint16Array | null {
    return this.#state.slots;
  }

  owns(slot: number): boolean {
    return this.ownerOf(slot) === this.unit;
  }

  /** Returns the unit that owns a hash slot, or -1 if this unit is not initialised. */
  ownerOf(slot: number): number {
    return this.#state.slots?.[slot] ?? -1;
  }

  /**
   * Returns all changes since the previous call, to be written to the database in one transaction,
   * or null if no log entry was applied since. `allocate` supplies the larger arrays.
   */
  takeWriteBatch(allocate?: AllocateWords): WriteBatch | null {
    return this.#writeBack.take(this, allocate);
  }

  /**
   * Reports that the changes up to log index `throughIndex` are committed to the database and
   * visible to readers, so that they may leave memory.
   */
  writtenBack(throughIndex: number): void {
    this.#writeBack.writtenBack(throughIndex);
  }

  /**
   * Size in bytes of the applied changes that are not yet committed to the database, including
   * those being written.
   */
  get dirtyBytes(): number {
    return this.#writeBack.dirtyBytes(this.#index);
  }

  /**
   * Whether the Bloom filter of stored transfer ids is still being filled. The caller must then
   * read the next ids from the database, and add them.
   */
  get wantsIds(): boolean {
    return this.#state.ids.evicted.isFilling;
  }

  /** Whether an unused id range is being sought, for which `addIds` needs only one stored id. */
  get isProbingIdGap(): boolean {
    return this.#state.ids.evicted.isProbeNext;
  }

  get idsFilledTo(): Uint32Array | null {
    return this.#state.ids.evicted.filledTo;
  }

  /**
   * Adds the next stored transfer ids (u128 each, ascending) to the Bloom filter. An empty array
   * means that all were added.
   */
  addIds(ids: Uint32Array): void {
    this.#state.ids.evicted.fill(ids);
  }

  get idFilterBytes(): number {
    return this.#state.ids.evicted.bytes;
  }

  dropIdFilter(): void {
    this.#state.ids.evicted.dropFilter();
  }

  get residentBytes(): number {
    const { accounts, ids, channels, earmarks, timeouts, requested, seals } = this.#state;
    const rare = timeouts.bytes + requested.bytes + seals.bytes;
    return accounts.bytes + ids.bytes + channels.bytes + earmarks.bytes + rare;
  }
}
