/**
 * This folder is the ledger's way in. `Machine` is the interface that a server uses, and the other
 * files take an entry apart and hand each event to its rules. The comment on `Machine` lists the
 * caller's duties.
 *
 * An entry is a list of sub-batches: a client's accounts or transfers, a step of transfers between
 * units, expiries, a seal, and so on (apply.ts). Its events are applied strictly one after the
 * other. Event i has the entry's timestamp plus i, gets one result, and sees all that came before
 * it. One that can't be decided yet does nothing, and is sent again later. The entry also names the version of the rules that it is applied by.
 * Indexes must follow without a gap, timestamps must rise, and rules never go back.
 *
 * Apply never waits for storage. `missing` first lists the ids and rows that memory can't tell
 * about, the caller looks them up in the books, and `apply` gets the answers. How much a replica
 * has in memory changes that list, but never a result.
 *
 * A transfer's id is looked at before its accounts and amount, so a retry of a booked transfer gets
 * `exists` whatever has happened to the accounts since (create-transfers.ts). That is what lets
 * everything above the ledger deliver at least once.
 *
 * Linked events form a chain, which is applied as it comes and undone if one of them fails
 * (state/chain.ts). A chain over several units uses the same undo as a dry run: each unit but the
 * last tries its part, takes it back, earmarks the money and asks the next (chain-over-units.ts).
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
import type { Mark } from '../comparison.ts';
import { Digest } from '../digest.ts';
import { type Entry, readEntry } from '../entry.ts';
import { lowHalf } from '../fields.ts';
import type { AccountHandle, OpenPlace } from '../handle.ts';
import type { Horizon } from '../horizon.ts';
import { IdStatus } from '../ids/id-status.ts';
import type { LookUpResult, Missing } from '../ids/look-up.ts';
import type { OpenPool } from '../ids/open-pool.ts';
import type { RoomFor } from '../ids/row-ring.ts';
import { InvariantError, invariant } from '../invariant.ts';
import { EntryWord, PendingState, TRANSFER_ROW_WORDS, TransferRowWord } from '../layout.ts';
import { HotWord } from '../state/account-store.ts';
import { type ChannelsView, type CrossingRows, finishedThrough } from '../state/channels.ts';
import { EarmarkWord } from '../state/earmarks.ts';
import type { PriorityNews } from '../state/priorities.ts';
import { type Results, ResultWriter } from '../state/results.ts';
import { peekSeal } from '../state/sealing.ts';
import { LedgerState, type MachineOptions } from '../state/state.ts';
import { readU64, writeSafeU64 } from '../words.ts';
import type { BooksImage, WriteBatch } from '../write-batch.ts';
import { applyEntry } from './apply.ts';

export type { LookUpResult, Missing } from '../ids/look-up.ts';
export type { Results, SubBatchResults } from '../state/results.ts';
export type { MachineOptions } from '../state/state.ts';

const ALL_ROWS: RowBounds = { from: 0n, to: 2n ** 64n - 1n, reversed: true, limit: Infinity };

/**
 * This is the double-entry machine of one unit: it applies committed entries in log order, one call
 * each, and is read between. The caller's duties, in order: load once; for each index either skip
 * it, or look up what `missing` lists and apply; take folds and report with `writtenBack` when the books
 * have them. Any error thrown means that memory can't be trusted: the process must stop.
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
  /** `missing` has read this payload, and it is not applied yet. */
  #readPayload: Uint32Array | null = null;
  #readEntry: Entry | null = null;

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

  /** The entry that gave the unit its slots is applied. */
  get initialised(): boolean {
    return this.#state.slots !== null;
  }

  get index(): number {
    return this.#index;
  }

  get term(): number {
    return this.#term;
  }

  /** This timestamp (ns) was used last; the next entry's must be greater. */
  get lastTimestamp(): bigint {
    return this.#lastTimestamp;
  }

  /** All replicas have the same digest at the same index (Digest). */
  get digest(): string {
    return this.#state.digest.toString();
  }

  /** The last entry was applied by these rules; the next one's may be newer, never older. */
  get ruleVersion(): number {
    return this.#state.ruleVersion;
  }

  /** This is the newest digest that the other replicas have too, for `compareSubBatch`. */
  get marked(): Mark {
    return this.#state.comparison.marked;
  }

  /**
   * The indices up to which this replica was compared, and from which it differs, are those of
   * Comparison.
   */
  get comparedIndex(): number {
    return this.#state.comparison.comparedIndex;
  }

  get differsIndex(): number {
    return this.#state.comparison.differsIndex;
  }

  /** All voters have agreed after this entry, so a difference up to there is repaired. */
  confirmed(index: number): void {
    if (index >= this.differsIndex) this.#state.comparison.differsIndex = 0;
  }

  /**
   * Sound replicas have the same fingerprint after the same entry. Beside the digest it covers counts
   * and sums of what a start loads, so that a lost account or crossing shows before a result needs it.
   */
  get fingerprint(): number {
    const { digest, accounts, channels, events } = this.#state;
    const all = new Digest();
    [all.a, all.b] = [digest.a, digest.b];
    all.mix(accounts.count);
    all.mix(events.last);
    all.mix(channels.openSum);
    for (const { lastSequence, forgottenThrough } of channels.all) {
      // A channel that was never used need not be in the books.
      if (lastSequence > 0) all.mix(lastSequence);
      if (forgottenThrough > 0) all.mix(forgottenThrough);
    }
    return (all.a >>> 0) * 2 ** 20 + (all.b >>> 12);
  }

  /**
   * Lists what apply of this payload must know and neither memory nor the order of ids settles:
   * nearly always nothing. Call this right before apply of the same payload, and look the list up
   * in the books.
   */
  missing(payload: Uint32Array): Missing {
    const entry = readEntry(payload);
    this.#readPayload = payload;
    this.#readEntry = entry;
    return missingOf(this.#state, entry, payload);
  }

  /**
   * Applies one committed command. `found` answers the missing ids and `rows` the missing row
   * timestamps, in order. Results are good until the next call.
   */
  apply(
    index: number,
    term: number,
    payload: Uint32Array,
    found: readonly LookUpResult[],
    rows: readonly (Uint32Array | null)[],
  ): Results {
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

  /** Takes in an empty entry: only index and term move. */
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

  /** Returns the handle of the account with the id at `offset`, or NO_ACCOUNT. */
  findAccount(words: Uint32Array, offset: number): number {
    return this.#state.accounts.find(words, offset);
  }

  ledgerOf(handle: number): number {
    return this.#state.accounts.ledgerOf(handle as AccountHandle);
  }

  /** Returns the handles of a ledger's accounts, ascending. They are good until the next apply. */
  accountsOfLedger(ledger: number): Uint32Array {
    return this.#state.accounts.ofLedger(ledger);
  }

  codeOf(handle: number): number {
    return lowHalf(this.#state.accounts.wordOf(handle as AccountHandle, HotWord.codeAndFlags));
  }

  /** Copies the rows of the blocks that stand on the account, in any order. */
  blocksOf(handle: number): Uint32Array[] {
    const rows = this.#state.blocks.of(handle as AccountHandle);
    return rows.map((row) => row.with(TransferRowWord.pendingState, PendingState.pending));
  }

  /** Writes the account's record, with its balances. */
  readAccount(handle: number, out: Uint32Array, offset: number): void {
    invariant(handle >= 0 && handle < this.accountCount, 'there is no account with this handle');
    this.#state.accounts.copyOut(handle as AccountHandle, out, offset, false);
  }

  /**
   * Returns the handle of the first account that was created at or after that time, or
   * accountCount. Handles ascend with time.
   */
  firstAccountFrom(timestamp: bigint): number {
    const [lo, hi] = [Number(timestamp & 0xffff_ffffn), Number(timestamp >> 32n)];
    return this.#state.accounts.firstFrom(lo, hi);
  }

  /** Returns the row timestamp of the account's newest row in this unit; 0n: there is none. */
  accountLatestTransfer(account: number): bigint {
    const handle = account as AccountHandle;
    const at = this.#state.accounts.offsetOf(handle) + HotWord.latestTransfer;
    return readU64(this.#state.accounts.pageOf(handle), at);
  }

  /**
   * Tells what memory knows of a transfer id: a copy of its row with its PendingState, that it is
   * burnt or crossing, or null.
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
   * Tells the state of the transfer of a row that comes from the books or from here; what has
   * resolved it since the books were written counts. PendingState.none: it is no pending transfer.
   */
  pendingStateOf(row: Uint32Array): PendingState {
    return pendingStateOf(this.#state, row);
  }

  /** The newest row of any leg has this row timestamp; 0n: there is none. */
  get lastRowTimestamp(): bigint {
    const { lastRowLo, lastRowHi } = this.#state;
    return (BigInt(lastRowHi) << 32n) | BigInt(lastRowLo >>> 0);
  }

  /**
   * Copies the rows of all legs that the books don't have yet, by row timestamp within these bounds
   * (inclusive), each with its PendingState. All other rows are older, and in the books.
   */
  dirtyRows(from: bigint, to: bigint, reversed: boolean, limit: number): Uint32Array[] {
    return dirtyRows(this.#state, this.#writeBack.firstDirty, from, to, reversed, limit);
  }

  /**
   * Returns the amount that was asked for (four words), of a row that dirtyRows gives; null: it
   * is the row's own.
   */
  dirtyRequested(rowTimestamp: bigint): Uint32Array | null {
    return dirtyRequested(this.#state, rowTimestamp);
  }

  /**
   * Gives the notes and erasures (note.ts) that the books may not have yet, oldest first. They are
   * good until the next apply, and may not be changed.
   */
  dirtyNotes(): Uint32Array[] {
    return this.#writeBack.dirtyNotes();
  }

  /**
   * Copies the account's rows of all legs that the books don't have yet, within the bounds, each
   * with its PendingState. Without bounds all come, newest first.
   */
  dirtyAccountTransfers(accountId: Uint32Array, bounds = ALL_ROWS): Uint32Array[] {
    const first = this.#writeBack.firstDirty;
    const serials = dirtyAccountRows(this.#state, accountId, first, bounds);
    return serials.map((serial) => copyRow(this.#state, serial));
  }

  /**
   * Visits the account's rows that the books don't have yet, without copying them, newest first,
   * until `visit` says no. They may not be kept or changed.
   */
  visitDirty(accountId: Uint32Array, visit: RowVisitor): void {
    visitAccountRows(this.#state, accountId, this.#writeBack.firstDirty, visit);
  }

  /**
   * Returns the row timestamp of the account's newest row that the books have; 0n: there is none.
   */
  newestStoredRow(accountId: Uint32Array): bigint {
    const first = this.#writeBack.firstDirty;
    return visitAccountRows(this.#state, accountId, first, () => true);
  }

  /**
   * The next pending transfer expires at this time (ns); null: none does. Resolved ones don't
   * count.
   */
  get nextDeadline(): bigint | null {
    return this.#state.timeouts.nextDeadline;
  }

  /**
   * Returns items (EXPIRE_ITEM_WORDS) for an expire sub-batch: what is due at that time, at most
   * `max`, in order.
   */
  dueTimeouts(now: bigint, max: number): Uint32Array {
    return this.#state.timeouts.due(Number(now & 0xffff_ffffn), Number(now >> 32n), max);
  }

  get channels(): ChannelsView {
    return this.#state.channels;
  }

  /**
   * The last entry applied since the start that rests on another unit in a way that the channels
   * don't show: a part of a spread account, or a Decide that decided nothing. 0 if there is none.
   */
  get untracedIndex(): number {
    return this.#state.untracedIndex;
  }

  get openCrossingCount(): number {
    return this.#state.channels.pool.count;
  }

  /**
   * Copies the OPEN rows, ascending by far unit and sequence: all, or of each far unit the first
   * `max`.
   */
  openCrossings(max?: number): Uint32Array {
    return this.#state.channels.copyOpen(false, max);
  }

  /** Open rows lie here with their hints (OPEN_HINTED_WORDS), until their crossings are complete. */
  get openRows(): Pick<OpenPool, 'pageOf' | 'offsetOf'> {
    return this.#state.channels.pool;
  }

  /** Returns the place of a crossing in `openRows`, or -1 if it is not open. */
  findOpen(farUnit: number, sequence: number): OpenPlace {
    const { channels } = this.#state;
    const channel = channels.find(farUnit);
    return channel === undefined ? (-1 as OpenPlace) : channels.findOpen(channel, sequence);
  }

  /** An open crossing touches the account. */
  hasOpenCrossing(handle: number): boolean {
    return this.#state.earmarks.count(handle as AccountHandle, EarmarkWord.sides) !== 0;
  }

  /** Tells who has had to wait in the last entry, and who needs a turn no longer. */
  get priorities(): PriorityNews {
    return this.#state.priorities;
  }

  /** All sequences of the channel up to this one (low and high word) are complete. */
  finishedThrough(farUnit: number): [lo: number, hi: number] {
    const channel = this.#state.channels.find(farUnit);
    const words = new Uint32Array(2);
    if (channel !== undefined) writeSafeU64(words, 0, finishedThrough(channel));
    return [words[0]!, words[1]!];
  }

  /** The unit has sealed this epoch last; 0: none. What it sends to other units says so. */
  get epoch(): number {
    return this.#state.seals.epoch;
  }

  /** Rows up to this seal are archived; null: none is. */
  get horizon(): Horizon | null {
    return this.#state.ids.horizon;
  }

  /** The audit log's key has changed so often. */
  get keyGeneration(): number {
    return this.#state.keyGeneration;
  }

  /**
   * Returns the seal for `readSeal`; null: the epoch is yet to come; 'gone': its seal is no longer
   * kept.
   */
  sealOf(epoch: number): Uint32Array | 'gone' | null {
    return this.#state.seals.find(epoch);
  }

  /** Returns what a seal would show now, without making one. */
  peekSeal(): Uint32Array {
    return peekSeal(this.#state);
  }

  /** All crossings as of each seal that this machine has made and keeps, by the seal's epoch. */
  get sealedCrossings(): ReadonlyMap<number, CrossingRows> {
    return this.#state.seals.crossings;
  }

  get slots(): Uint16Array | null {
    return this.#state.slots;
  }

  owns(slot: number): boolean {
    return this.ownerOf(slot) === this.unit;
  }

  /** Returns the unit that owns the slot; -1: the unit is not initialised. */
  ownerOf(slot: number): number {
    return this.#state.slots?.[slot] ?? -1;
  }

  /**
   * Takes everything since the last fold; null: no index was applied since. Transfers, balances,
   * events and notes are written into what `roomForRows` gives.
   */
  takeWriteBatch(roomForRows?: RoomFor): WriteBatch | null {
    return this.#writeBack.take(this, roomForRows);
  }

  /**
   * The books have everything up to the end of a fold taken, and readers see it: rows may leave
   * memory.
   */
  writtenBack(throughIndex: number): void {
    this.#writeBack.writtenBack(throughIndex);
  }

  /** The books don't have so many bytes yet, taken or not. */
  get dirtyBytes(): number {
    return this.#writeBack.dirtyBytes(this.#index);
  }

  /** The filter of ids wants ids of the books: those after `idsFilledTo`. */
  get wantsIds(): boolean {
    return this.#state.ids.left.isFilling;
  }

  get idsFilledTo(): Uint32Array | null {
    return this.#state.ids.left.filledTo;
  }

  /**
   * Takes the next ids of the books, ascending, four words each. If there are none, those were all.
   */
  takeIds(ids: Uint32Array): void {
    this.#state.ids.left.fill(ids);
  }

  get residentBytes(): number {
    const { accounts, ids, channels, earmarks, timeouts, requested, seals } = this.#state;
    const rare = timeouts.bytes + requested.bytes + seals.bytes;
    return accounts.bytes + ids.bytes + channels.bytes + earmarks.bytes + rare;
  }
}
