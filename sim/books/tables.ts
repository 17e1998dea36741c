import { mergeRecords } from '../../ledger/audit/merge.ts';
import type { AuditBatch, AuditCursor } from '../../ledger/audit/source.ts';
import { applyBalances, BALANCE_ROW_WORDS, BalanceRowWord } from '../../ledger/balance-row.ts';
import { isBlocking } from '../../ledger/block.ts';
import { type BooksImage, EMPTY_DIGEST, type Fold } from '../../ledger/fold.ts';
import { Horizon } from '../../ledger/horizon.ts';
import {
  ACCOUNT_ROW_WORDS,
  AccountRowWord,
  BURNT_ROW_WORDS,
  DECISION_ROW_WORDS,
  EVENT_ROW_WORDS,
  EventRowWord,
  Leg,
  PendingState,
  REQUESTED_ROW_WORDS,
  RequestedRowWord,
  RuleVersion,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  TransferWord,
} from '../../ledger/layout.ts';
import { joinRows, newestSeals } from '../../ledger/state/seals.ts';
import { KEPT_ID_WORDS } from '../../server/core/books/base.ts';
import type {
  AccountTransfersQuery,
  HistoryBalances,
  LookUp,
  ScanQuery,
} from '../../server/core/books/books.ts';
import {
  type BooksChunk,
  type BooksState,
  CopyTable,
  chunksOf,
} from '../../server/core/books/copy.ts';
import {
  assertDenseEvents,
  assertDenseHandles,
  assertFold,
  wrongIndex,
} from '../../server/core/books/fold.ts';
import { erasuresIn, hasAskedErasure } from '../../server/core/books/notes.ts';
import {
  hasOwnId,
  isPendingTransfer,
  legOf,
  pick,
  sameId,
  sideOf,
} from '../../server/core/books/row.ts';
import { assertScan, isInScan } from '../../server/core/books/scan.ts';
import { addFold, burntSum, NO_ROW_SUMS } from '../../server/core/books/sum.ts';
import { Slab } from '../../server/core/gateway/slab.ts';
import { concat, safeIntegerAt, u64At } from '../../server/core/words.ts';
import { AccountRows } from './account-rows.ts';
import { BaseTables } from './base.ts';
import { CrossingTables } from './crossings.ts';
import { HistoryTable } from './history.ts';
import { NoteTable } from './notes.ts';
import { PendingTable } from './pendings.ts';
import { IdIndex, RowStore } from './rows.ts';

export const ALL_ROWS = {
  fromTimestamp: 0n,
  toTimestamp: 2n ** 63n - 1n,
  reversed: false,
  limit: 2 ** 31,
};
const SIDES = [TransferWord.debitAccountId, TransferWord.creditAccountId];
const PIECE_WORDS = 16_384 * ACCOUNT_ROW_WORDS;

/** These tables are durable. A fold goes in whole, or throws and changes nothing. */
export class BooksTables {
  readonly notes = new NoteTable();
  readonly pendings = new PendingTable();
  readonly archive = new BaseTables();
  erasedIndex = 0;
  readonly #unit: number;
  #index = 0;
  #term = 0;
  #lastTimestamp = 0n;
  #digest = EMPTY_DIGEST;
  #ruleVersion: number = RuleVersion.first;
  #membership: Uint8Array | null = null;
  #slots: Uint16Array | null = null;
  #sums = NO_ROW_SUMS;
  /** Rows that were deleted count too. */
  #transferCount = 0;
  #requestedCount = 0;
  #maxTransferId: Uint32Array = new Uint32Array(4);
  /** Accounts stand by handle, with room to grow. */
  #accounts = new Uint32Array(1_024 * ACCOUNT_ROW_WORDS);
  /** Rows are as they were created: ids never change, but all else here is out of date. */
  readonly #accountIdRows = new RowStore(ACCOUNT_ROW_WORDS);
  readonly #accountIds = new IdIndex(this.#accountIdRows);
  /** Transfers ascend by row timestamp. */
  readonly #transfers = new RowStore(TRANSFER_ROW_WORDS);
  readonly #transferIds = new IdIndex(this.#transfers, hasOwnId);
  readonly #accountRows = new AccountRows(this.#transfers, this.#accountIds);
  /** Amounts stand by row timestamp. */
  readonly #requested = new Map<bigint, Uint32Array>();
  readonly #history = new HistoryTable();
  readonly #burnt = new RowStore(BURNT_ROW_WORDS);
  readonly #burntIds = new IdIndex(this.#burnt);
  /** The rows of these ids are deleted. */
  readonly #archived = new RowStore(KEPT_ID_WORDS);
  readonly #archivedIds = new IdIndex(this.#archived);
  readonly #crossings = new CrossingTables();
  #seals: Uint32Array = new Uint32Array(0);
  /** Events stand by their sequence, from the first that is not deleted. */
  readonly #events = new RowStore(EVENT_ROW_WORDS);
  #keyGeneration = 0;
  /** Rows that are given out are copied into slabs. */
  readonly #copies = new Slab();

  constructor(unit: number) {
    this.#unit = unit;
  }

  get index(): number {
    return this.#index;
  }

  get #eventsGone(): number {
    if (this.#events.count > 0) return safeIntegerAt(this.#events.row(0), 0) - 1;
    return this.archive.base?.eventCount ?? 0;
  }

  get #eventCount(): number {
    return this.#eventsGone + this.#events.count;
  }

  fold(fold: Fold): void {
    assertFold(fold, this.#unit);
    if (fold.afterIndex !== this.#index) throw wrongIndex(fold, this.#index);
    assertDenseHandles(fold, this.#accountIdRows.count);
    assertDenseEvents(fold, this.#eventCount);
    assertNewIds(fold.accounts, ACCOUNT_ROW_WORDS, [this.#accountIds]);
    this.#assertNewTimestamps(fold.transfers);
    this.#assertNewIds(fold);
    this.#crossings.assert(fold);
    this.pendings.assert(fold.pendings);
    this.#assertRequested(fold.requested);
    this.#history.assert(fold.history);
    this.#putAccounts(fold.accounts);
    for (let at = 0; at < fold.balances.length; at += BALANCE_ROW_WORDS) {
      const handle = fold.balances[at + BalanceRowWord.handle]!;
      applyBalances(fold.balances, at, this.#accounts, handle * ACCOUNT_ROW_WORDS);
    }
    this.#transfers.append(fold.transfers);
    this.#transferIds.extend();
    this.#burnt.append(fold.burnt);
    this.#burntIds.extend();
    this.#raiseMaxTransferId(fold.transfers, TRANSFER_ROW_WORDS);
    this.#raiseMaxTransferId(fold.burnt, BURNT_ROW_WORDS);
    this.pendings.put(fold.pendings);
    for (const [timestamp, amount] of requestedOf(fold.requested)) {
      this.#requested.set(timestamp, amount);
    }
    this.#history.put(fold.history);
    this.#crossings.put(fold);
    this.#seals = newestSeals(this.#seals, fold.seals);
    this.#events.append(fold.events);
    this.notes.put(fold.notes);
    if (hasAskedErasure(fold.events)) this.erasedIndex = fold.throughIndex;
    this.#keyGeneration = fold.keyGeneration;
    this.#index = fold.throughIndex;
    this.#term = fold.throughTerm;
    this.#lastTimestamp = fold.lastTimestamp;
    this.#digest = fold.digest;
    this.#ruleVersion = fold.ruleVersion;
    if (fold.membership !== null) this.#membership = fold.membership;
    if (fold.slots !== null) this.#slots = fold.slots;
    this.#sums = addFold(this.#sums, fold);
    this.#transferCount += fold.transfers.length / TRANSFER_ROW_WORDS;
    this.#requestedCount += fold.requested.length / REQUESTED_ROW_WORDS;
    if (fold.horizon !== undefined) this.archive.horizon = new Horizon(fold.horizon);
  }

  image(): BooksImage {
    return {
      unit: this.#unit,
      index: this.#index,
      term: this.#term,
      lastTimestamp: this.#lastTimestamp,
      digest: this.#digest,
      ruleVersion: this.#ruleVersion,
      membership: this.#membership,
      slots: this.#slots?.slice() ?? null,
      accountCount: this.#accountIdRows.count,
      accounts: this.#accountPieces(this.#index),
      ...this.#crossings.image(),
      seals: this.#seals.slice(),
      maxTransferId: this.#maxTransferId.slice(),
      timeouts: this.#timeoutPieces(this.#index),
      blocks: this.pendings
        .unresolved()
        .map((timestamp) => this.#copyOf(this.#ordinalFrom(timestamp)))
        .filter((row) => isBlocking(row)),
      lastRowTimestamp: this.#lastRowTimestamp(),
      transferCount: this.#transferCount,
      eventCount: this.#eventCount,
      keyGeneration: this.#keyGeneration,
      horizon: this.archive.horizon?.words,
    };
  }

  state(): BooksState {
    return {
      unit: this.#unit,
      index: this.#index,
      term: this.#term,
      lastTimestamp: this.#lastTimestamp,
      digest: this.#digest,
      ruleVersion: this.#ruleVersion,
      lastRowTimestamp: this.#lastRowTimestamp(),
      transferCount: this.#transferCount,
      requestedCount: this.#requestedCount,
      burntCount: this.#burnt.count,
      decisionCount: this.#crossings.image().decisions.length / DECISION_ROW_WORDS,
      eventCount: this.#eventCount,
      keyGeneration: this.#keyGeneration,
      horizon: this.archive.horizon?.words,
      baseEpoch: this.archive.base?.horizon.epoch,
      ...this.#sums,
      membership: this.#membership,
      slots: this.#slots?.slice() ?? null,
    };
  }

  erasuresAfter(sequence: number, limit: number): Uint32Array[] {
    const found: Uint32Array[] = [];
    const first = Math.max(0, sequence - this.#eventsGone);
    for (let at = first; at < this.#events.count && found.length < limit; at++) {
      if (hasAskedErasure(this.#events.row(at))) found.push(this.#events.row(at).slice());
    }
    return found;
  }

  /**
   * The copy has all that somebody needs who has the rows up to that time, and so many events. Of
   * transfers, what belongs to them, and events it has only the next `rowsMax`.
   */
  copyOut(after: bigint, events: number, rowsMax = Number.POSITIVE_INFINITY): BooksChunk[] {
    const { opened, decisions, channels } = this.#crossings.image();
    const first = this.#ordinalFrom(after + 1n);
    const end = Math.min(this.#transfers.count, first + rowsMax);
    const event = Math.max(0, events - this.#eventsGone);
    const isAll = rowsMax === Number.POSITIVE_INFINITY;
    const upTo = isAll ? 2n ** 64n : end > first ? this.#timestampOf(end - 1) : after;
    const requested = [...this.#requested].filter(
      ([timestamp]) => timestamp > after && timestamp <= upTo,
    );
    const tables: [number, Uint32Array][] = [
      [CopyTable.accounts, this.#accounts.slice(0, this.#accountIdRows.count * ACCOUNT_ROW_WORDS)],
      [CopyTable.transfers, rowsOf(this.#transfers, first, end)],
      [CopyTable.pendings, this.pendings.rows()],
      [CopyTable.requested, requestedRows(requested)],
      [CopyTable.history, this.#history.rows(after, upTo)],
      [CopyTable.burnt, rowsOf(this.#burnt, 0)],
      [CopyTable.opened, opened],
      [CopyTable.decisions, decisions],
      [CopyTable.channels, channels],
      [CopyTable.seals, this.#seals],
      [CopyTable.events, rowsOf(this.#events, event, event + rowsMax)],
      [CopyTable.notes, this.notes.between(events, events + rowsMax, rowsMax)],
    ];
    return tables.flatMap(([table, rows]) => [...chunksOf(table, rows)]);
  }

  /** Gives all that is stored, also what waits to be deleted. `keptIds` has the ids of all rows. */
  dump(): BooksChunk[] {
    const ids = [rowsOf(this.#archived, 0)];
    for (let at = 0; this.archive.horizon !== null && at < this.#transfers.count; at++) {
      const [row, time] = [this.#transfers.row(at), TransferRowWord.rowTimestamp];
      if (hasOwnId(row)) ids.push(row.subarray(0, 4), row.subarray(time, time + 2));
    }
    const index = chunksOf(CopyTable.keptIds, concat(ids));
    return [...this.archive.chunks(), ...this.copyOut(0n, 0), ...index];
  }

  /** Makes tables at the same index that have only these chunks of `dump`. */
  with(chunks: readonly BooksChunk[]): BooksTables {
    const copy = new BooksTables(this.#unit);
    for (const chunk of chunks) copy.copyIn(chunk);
    copy.copied({ ...this.state(), burntSum: burntSum(rowsOf(copy.#burnt, 0)) });
    copy.erasedIndex = this.erasedIndex;
    copy.archive.stepsLeft = this.archive.stepsLeft;
    return copy;
  }

  /** The chunk goes into new tables. */
  copyIn({ table, rows }: BooksChunk): void {
    const none = new Uint32Array(0);
    const crossings = { opened: none, closed: none, decisions: none, channels: none };
    switch (table) {
      case CopyTable.accounts:
        this.#putAccounts(rows);
        break;
      case CopyTable.transfers:
      case CopyTable.keptTransfers:
        this.#transfers.append(rows);
        this.#transferIds.extend();
        this.#raiseMaxTransferId(rows, TRANSFER_ROW_WORDS);
        break;
      case CopyTable.pendings:
        this.pendings.put(rows);
        break;
      case CopyTable.requested:
      case CopyTable.keptRequested:
        for (const [timestamp, amount] of requestedOf(rows)) this.#requested.set(timestamp, amount);
        break;
      case CopyTable.history:
        this.#history.put(rows);
        break;
      case CopyTable.burnt:
        this.#burnt.append(rows);
        this.#burntIds.extend();
        this.#raiseMaxTransferId(rows, BURNT_ROW_WORDS);
        break;
      case CopyTable.opened:
        this.#crossings.put({ ...crossings, opened: rows });
        break;
      case CopyTable.decisions:
        this.#crossings.put({ ...crossings, decisions: rows });
        break;
      case CopyTable.channels:
        this.#crossings.put({ ...crossings, channels: rows });
        break;
      case CopyTable.seals:
        this.#seals = joinRows([this.#seals, rows]);
        break;
      case CopyTable.events:
        this.#events.append(rows);
        this.notes.put(erasuresIn(rows));
        break;
      case CopyTable.notes:
      case CopyTable.keptNotes:
        this.notes.put(rows);
        break;
      case CopyTable.keptIds:
        this.#archived.append(
          pick(rows, KEPT_ID_WORDS, (at) => this.#transferIds.find(rows, at) < 0),
        );
        this.#archivedIds.extend();
        this.#raiseMaxTransferId(rows, KEPT_ID_WORDS);
        break;
      default:
        this.archive.put({ table, rows });
    }
  }

  /** The unit's audit log reads the records behind `after`. */
  readAudit(after: AuditCursor, limit: number): AuditBatch {
    if (after.event < (this.archive.base?.eventCount ?? 0)) throw new Error('records are archived');
    const first = this.#ordinalFrom(after.row + 1n);
    const rows = rowsOf(this.#transfers, first, first + limit);
    const asked: [bigint, Uint32Array][] = [];
    for (let at = TransferRowWord.rowTimestamp; at < rows.length; at += TRANSFER_ROW_WORDS) {
      const amount = this.#requested.get(u64At(rows, at));
      if (amount !== undefined) asked.push([u64At(rows, at), amount]);
    }
    const begin = after.event - this.#eventsGone;
    let end = begin;
    for (let event = 0; event < limit && end < this.#events.count; event++) {
      end += this.#events.row(end)[EventRowWord.parts]!;
    }
    const events = rowsOf(this.#events, begin, end);
    return mergeRecords(after, { rows, requested: requestedRows(asked), events }, limit);
  }

  /** The state comes after all chunks. */
  copied(state: BooksState): void {
    this.#index = state.index;
    if (hasAskedErasure(rowsOf(this.#events, 0))) this.erasedIndex = state.index;
    this.#term = state.term;
    this.#lastTimestamp = state.lastTimestamp;
    this.#digest = state.digest;
    this.#ruleVersion = state.ruleVersion;
    this.#keyGeneration = state.keyGeneration;
    this.#membership = state.membership;
    this.#slots = state.slots;
    this.#sums = { rowSum: state.rowSum, burntSum: state.burntSum };
    this.#transferCount = state.transferCount;
    this.#requestedCount = state.requestedCount;
    this.archive.horizon = state.horizon ? new Horizon(state.horizon) : null;
  }

  lookUp(ids: Uint32Array): LookUp[] {
    const results: LookUp[] = [];
    for (let at = 0; at < ids.length; at += 4) {
      const ordinal = this.#transferIds.find(ids, at);
      if (ordinal >= 0) results.push(this.#copyOf(ordinal));
      else if (this.#archivedIds.find(ids, at) >= 0) results.push('archived');
      else results.push(this.#burntIds.find(ids, at) >= 0 ? 'burnt' : null);
    }
    return results;
  }

  /** The order does not depend on the links between rows. */
  accountTransfers(query: AccountTransfersQuery): Uint32Array[] {
    const { accountId, newestRowTimestamp, fromTimestamp, toTimestamp, reversed, limit } = query;
    if (newestRowTimestamp === 0n) return [];
    const newest = this.#ordinalFrom(newestRowTimestamp);
    const isOwn = newest < this.#transfers.count && sideOf(this.#transfers.row(newest), accountId);
    if (!isOwn && newestRowTimestamp > this.archive.row) {
      throw new Error(`row ${newestRowTimestamp} is not in the books, or not the account's`);
    }
    const first = this.#ordinalFrom(fromTimestamp);
    const end = Math.min(
      this.#ordinalFrom(newestRowTimestamp + 1n),
      this.#ordinalFrom(toTimestamp + 1n),
    );
    const horizon = this.archive.base?.horizon;
    const isKept = (row: Uint32Array) =>
      !horizon!.covers(row, 0) ||
      SIDES.some((side) => sameId(row, side, accountId, 0) && horizon!.keepsFor(row, 0, side));
    const all = this.#accountRows.between(accountId, first, end);
    const ordinals = horizon ? all.filter((ordinal) => isKept(this.#transfers.row(ordinal))) : all;
    const wanted = reversed
      ? ordinals.slice(Math.max(0, ordinals.length - limit)).reverse()
      : ordinals.slice(0, limit);
    return wanted.map((ordinal) => this.#copyOf(ordinal));
  }

  rowsAt(timestamps: Uint32Array): (Uint32Array | null)[] {
    return eachTimestamp(timestamps, (timestamp) => {
      const ordinal = this.#ordinalFrom(timestamp);
      if (ordinal === this.#transfers.count) return null;
      return this.#timestampOf(ordinal) === timestamp ? this.#copyOf(ordinal) : null;
    });
  }

  /** Every row in the range is looked at, without an index. */
  scan(query: ScanQuery): Uint32Array[] {
    assertScan(query);
    const { source, fromTimestamp, toTimestamp, reversed, limit } = query;
    const first = this.#ordinalFrom(fromTimestamp);
    const end = this.#ordinalFrom(toTimestamp + 1n);
    const rows: Uint32Array[] = [];
    for (let step = 0; step < end - first && rows.length < limit; step++) {
      const row = this.#copyOf(reversed ? end - 1 - step : first + step);
      if (source.kind === 'userData' && legOf(row) === Leg.far) continue;
      if (isInScan(row, source)) rows.push(row);
    }
    return rows;
  }

  balancesAt(handle: number, timestamp: bigint): HistoryBalances | null {
    const [entry, { base, row }] = [this.#history.balancesAt(handle, timestamp), this.archive];
    if (base === null || (entry?.rowTimestamp ?? 0n) > row) return entry;
    if (timestamp < row) throw new Error(`balances of ${timestamp} are behind the base`);
    return this.archive.balancesOf(handle);
  }

  requestedAt(timestamps: Uint32Array): (Uint32Array | null)[] {
    return eachTimestamp(
      timestamps,
      (timestamp) => this.#requested.get(timestamp)?.slice() ?? null,
    );
  }

  idsAfter(id: Uint32Array | null, limit: number): Uint32Array {
    const ids: Uint32Array[] = [];
    for (const store of [this.#transfers, this.#burnt, this.#archived]) {
      for (let ordinal = 0; ordinal < store.count; ordinal++) {
        const row = store.row(ordinal);
        if (store === this.#transfers && !hasOwnId(row)) continue;
        if (id === null || compareIds(row, id) > 0) ids.push(row.subarray(0, 4));
      }
    }
    return Uint32Array.from(
      ids
        .sort((a, b) => compareIds(a, b))
        .slice(0, limit)
        .flatMap((words) => [...words]),
    );
  }

  /** The copy has the transfer's state, which alone is not stored with it. */
  #copyOf(ordinal: number): Uint32Array {
    const words = this.#transfers.wordsOf(ordinal);
    const at = this.#transfers.offsetOf(ordinal);
    const copy = this.#copies.take(TRANSFER_ROW_WORDS);
    for (let word = 0; word < TRANSFER_ROW_WORDS; word++) copy[word] = words[at + word]!;
    copy[TransferRowWord.pendingState] = isPendingTransfer(copy)
      ? this.#stateOf(copy)
      : PendingState.none;
    return copy;
  }

  /** After a copy from books that have deleted more, a row may outlast its state. */
  #stateOf(row: Uint32Array): number {
    const timestamp = u64At(row, TransferRowWord.rowTimestamp);
    const isArchived = this.archive.base?.horizon.archives(row, 0, PendingState.expired);
    if (isArchived && this.pendings.rowAt(timestamp) === null) return PendingState.expired;
    return this.pendings.stateOf(timestamp);
  }

  #timestampOf(ordinal: number): bigint {
    const at = this.#transfers.offsetOf(ordinal) + TransferRowWord.rowTimestamp;
    return u64At(this.#transfers.wordsOf(ordinal), at);
  }

  #lastRowTimestamp(): bigint {
    const { count } = this.#transfers;
    const stored = count === 0 ? 0n : this.#timestampOf(count - 1);
    return stored > this.archive.row ? stored : this.archive.row;
  }

  /**
   * The first transfer at or after the row timestamp has this ordinal, or their count if there is
   * none.
   */
  #ordinalFrom(timestamp: bigint): number {
    let low = 0;
    let high = this.#transfers.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#timestampOf(middle) < timestamp) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #assertNewTimestamps(transfers: Uint32Array): void {
    if (transfers.length === 0) return;
    const first = u64At(transfers, TransferRowWord.rowTimestamp);
    if (this.#ordinalFrom(first) < this.#transfers.count) {
      throw new Error(`a transfer's timestamp ${first} is not above those in the books`);
    }
  }

  #assertNewIds({ transfers, burnt }: Fold): void {
    const known = [this.#transferIds, this.#burntIds, this.#archivedIds];
    known.push(assertNewIds(transfers, TRANSFER_ROW_WORDS, known, hasOwnId));
    assertNewIds(burnt, BURNT_ROW_WORDS, known);
  }

  #putAccounts(rows: Uint32Array): void {
    this.#accountIdRows.append(rows);
    this.#accountIds.extend();
    while (this.#accountIdRows.count * ACCOUNT_ROW_WORDS > this.#accounts.length) {
      const larger = new Uint32Array(this.#accounts.length * 2);
      larger.set(this.#accounts);
      this.#accounts = larger;
    }
    for (let at = 0; at < rows.length; at += ACCOUNT_ROW_WORDS) {
      const row = rows.subarray(at, at + ACCOUNT_ROW_WORDS);
      this.#accounts.set(row, row[AccountRowWord.handle]! * ACCOUNT_ROW_WORDS);
    }
  }

  *#accountPieces(index: number): Generator<Uint32Array> {
    const end = this.#accountIdRows.count * ACCOUNT_ROW_WORDS;
    for (let at = 0; at < end; at += PIECE_WORDS) {
      if (this.#index !== index) throw new Error('a commit came before all accounts were loaded');
      yield this.#accounts.slice(at, Math.min(end, at + PIECE_WORDS));
    }
  }

  *#timeoutPieces(index: number): Generator<Uint32Array> {
    if (this.#index !== index) throw new Error('a commit came before all timeouts were loaded');
    const all = this.pendings.timeouts();
    if (all.length > 0) yield all;
  }

  #raiseMaxTransferId(rows: Uint32Array, rowWords: number): void {
    for (let at = 0; at < rows.length; at += rowWords) {
      if (rowWords === TRANSFER_ROW_WORDS && !hasOwnId(rows, at)) continue;
      if (compareIds(rows, this.#maxTransferId, at) > 0) {
        this.#maxTransferId = rows.slice(at, at + 4);
      }
    }
  }

  #assertRequested(rows: Uint32Array): void {
    for (const [timestamp] of requestedOf(rows)) {
      if (this.#requested.has(timestamp)) throw new Error('a row asked for two amounts');
    }
  }
}

/**
 * An id at word 0 of a row must be unknown, and come once. The result is an index of these rows.
 */
function assertNewIds(
  rows: Uint32Array,
  rowWords: number,
  known: readonly IdIndex[],
  hasId: (rows: Uint32Array, at: number) => boolean = () => true,
): IdIndex {
  const store = new RowStore(rowWords);
  store.append(rows);
  for (let at = 0; at < rows.length; at += rowWords) {
    if (!hasId(rows, at)) continue;
    for (const ids of known) if (ids.find(rows, at) >= 0) throw new Error('an id is taken already');
  }
  const added = new IdIndex(store, hasId);
  added.extend();
  return added;
}

function eachTimestamp(
  timestamps: Uint32Array,
  find: (timestamp: bigint) => Uint32Array | null,
): (Uint32Array | null)[] {
  return Array.from({ length: timestamps.length / 2 }, (_, i) => find(u64At(timestamps, i * 2)));
}

function rowsOf(store: RowStore, from: number, to: number = store.count): Uint32Array {
  const end = Math.max(from, Math.min(to, store.count));
  const rows = new Uint32Array((end - from) * store.rowWords);
  for (let ordinal = from; ordinal < end; ordinal++) {
    rows.set(store.row(ordinal), (ordinal - from) * store.rowWords);
  }
  return rows;
}

function requestedRows(amounts: readonly [timestamp: bigint, amount: Uint32Array][]): Uint32Array {
  const rows = new Uint32Array(amounts.length * REQUESTED_ROW_WORDS);
  for (const [position, [timestamp, amount]] of amounts.entries()) {
    const at = position * REQUESTED_ROW_WORDS;
    rows[at + RequestedRowWord.timestamp] = Number(timestamp & 0xffff_ffffn);
    rows[at + RequestedRowWord.timestamp + 1] = Number(timestamp >> 32n);
    rows.set(amount, at + RequestedRowWord.amount);
  }
  return rows;
}

function* requestedOf(rows: Uint32Array): Generator<[timestamp: bigint, amount: Uint32Array]> {
  for (let at = 0; at < rows.length; at += REQUESTED_ROW_WORDS) {
    const amount = rows.slice(at + RequestedRowWord.amount, at + REQUESTED_ROW_WORDS);
    yield [u64At(rows, at + RequestedRowWord.timestamp), amount];
  }
}

/** The id of `a` begins at `at`, and that of `b` at word 0. */
function compareIds(a: Uint32Array, b: Uint32Array, at = 0): number {
  for (let word = 3; word >= 0; word--) {
    if (a[at + word] !== b[word]) return a[at + word]! - b[word]!;
  }
  return 0;
}
