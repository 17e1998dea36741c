import {
  AccountFlag,
  AccountRowWord,
  CrossingKind,
  FAILED_ID_ROW_WORDS,
  FailedIdRowWord,
  PendingState,
  RECORD_WORDS,
  RowKind,
  TRANSFER_ROW_WORDS,
  TransferFlag,
  TransferRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import type { WriteBatch } from '../../../ledger/write-batch.ts';
import { concat, putU64, u64At } from '../words.ts';
import { MadeAccounts } from './accounts.fixture.ts';
import {
  MadeCrossings,
  MadePendings,
  type OpenPending,
  rowTimestamp,
} from './crossings.fixture.ts';
import { MadeEvents } from './events.fixture.ts';
import { Noise } from './random.fixture.ts';
import { isPendingTransfer, rowKindOf } from './row.ts';
import { clearingAccountId, emptyWriteBatch, FIRST_TIMESTAMP, sealRows } from './rows.fixture.ts';

export * from './rows.fixture.ts';

export const LEDGER = 7;
/** Every crossing in these tests has its other end in this unit. */
export const OTHER_UNIT = 9;

export interface WriteBatchSize {
  readonly accounts?: number;
  readonly transfers?: number;
  readonly failedIds?: number;
  /** These notes and erasures (notes.fixture.ts) get their sequences. */
  readonly notes?: readonly Uint32Array[];
}

export interface WriteBatchMakerOptions {
  readonly seed?: number;
  readonly randomIds?: boolean;
  /** 'plain' makes only transfers between two accounts of the unit, without user data. */
  readonly mix?: 'plain' | 'all';
}

/**
 * Generates realistic write batches from a seed: balances, linked histories, sparse history,
 * two-phase transfers and cross-unit transfers. Accounts and amounts are random, so balance limits
 * are not respected.
 */
export class WriteBatchMaker {
  readonly unit: number;
  readonly accounts = new MadeAccounts();
  readonly pendings = new MadePendings();
  readonly #crossings = new MadeCrossings(OTHER_UNIT);
  readonly #events = new MadeEvents();
  /** The newest row has this timestamp. */
  #lastRow = 0n;
  readonly #noise: Noise;
  readonly #randomIds: boolean;
  readonly #plain: boolean;
  #index = 0;
  /** The epoch of the newest seal. Write batches without transfers have no seal. */
  #epoch = 0;
  #timestamp = FIRST_TIMESTAMP;
  #nextId = 1;

  constructor(unit: number, options: WriteBatchMakerOptions = {}) {
    this.unit = unit;
    this.#noise = new Noise(options.seed ?? 1);
    this.#randomIds = options.randomIds ?? false;
    this.#plain = options.mix === 'plain';
  }

  accountId(handle: number): Uint32Array {
    return this.accounts.idOf(handle);
  }

  /** Returns all accounts as of the last write batch. */
  accountRows(): Uint32Array {
    return this.accounts.rowsOf(Array(this.accounts.count).keys());
  }

  newestRowTimestamp(handle: number): bigint {
    return u64At(this.accounts.row(handle), AccountRowWord.latestTransfer);
  }

  next(size: WriteBatchSize): WriteBatch {
    const firstNew = this.accounts.count;
    for (let i = 0; i < (size.accounts ?? 0); i++) this.#addAccount();
    const added = Array.from({ length: size.accounts ?? 0 }, (_, i) =>
      this.accounts.row(firstNew + i).slice(0, RECORD_WORDS),
    );
    this.#events.addAccounts(this.#lastRow, added);
    const transfers = new Uint32Array((size.transfers ?? 0) * TRANSFER_ROW_WORDS);
    for (let at = 0; at < transfers.length; at += TRANSFER_ROW_WORDS) {
      this.#addRow(transfers.subarray(at, at + TRANSFER_ROW_WORDS));
      this.#lastRow = rowTimestamp(transfers.subarray(at, at + TRANSFER_ROW_WORDS));
    }
    const failedIds = new Uint32Array((size.failedIds ?? 0) * FAILED_ID_ROW_WORDS);
    for (let at = 0; at < failedIds.length; at += FAILED_ID_ROW_WORDS) {
      failedIds.set(this.#newId(), at + FailedIdRowWord.id);
      putU64(failedIds, at + FailedIdRowWord.timestamp, this.#newTimestamp());
    }
    this.#events.addFailedId(this.#lastRow, failedIds);
    for (const note of size.notes ?? []) this.#events.addNote(this.#lastRow, note);
    const afterIndex = this.#index;
    this.#index += 1;
    const isSealed = !this.#plain && transfers.length > 0;
    const seals = isSealed ? this.#seal() : new Uint32Array(0);
    this.#events.addSeal(this.#lastRow, seals, this.accounts.count);
    return {
      ...emptyWriteBatch(this.unit, afterIndex, this.#index),
      throughTerm: 3,
      lastTimestamp: this.#timestamp,
      digest: this.#index.toString(16).padStart(16, '0'),
      ...this.accounts.takeChanged(),
      transfers,
      history: this.accounts.takeHistory(),
      failedIds,
      ...this.pendings.take(),
      ...this.#crossings.take(),
      seals,
      events: this.#events.take(),
      notes: concat(size.notes ?? []),
    };
  }

  #seal(): Uint32Array {
    const after = this.#epoch;
    this.#epoch = this.#index;
    return sealRows(this.#epoch, after);
  }

  /** Copies the row with its current pending state, as the books return it. */
  withState(row: Uint32Array): Uint32Array {
    const copy = row.slice();
    const transfer = (row[TransferRowWord.kind]! & 0xffff) <= RowKind.creditSide;
    const state = transfer ? this.pendings.states.get(rowTimestamp(row)) : undefined;
    copy[TransferRowWord.pendingState] = state ?? PendingState.none;
    return copy;
  }

  #addAccount(): void {
    const handle = this.accounts.count;
    const id = handle === 0 ? clearingAccountId(LEDGER, OTHER_UNIT) : this.#noise.id();
    const flags = !this.#plain && handle % 5 === 4 ? AccountFlag.history : 0;
    this.accounts.add(id, LEDGER, flags, this.#newTimestamp());
  }

  #addRow(row: Uint32Array): void {
    const kind = this.#plain ? KINDS : this.#noise.below(KINDS + 8);
    const make = [
      () => this.#hold(row),
      () => this.#settle(row),
      () => this.#far(row),
      () => this.#pend(row),
      () => this.#pend(row),
      () => this.#pend(row),
      () => this.#resolve(row),
      () => this.#expire(row),
      () => this.#balance(row),
    ][kind];
    if (make === undefined) this.#transfer(row);
    else make();
  }

  /**
   * Writes a transfer between two accounts, which is not booked yet. The result is their handles.
   */
  #fill(row: Uint32Array, flags = 0): [debit: number, credit: number] {
    const own = this.accounts.count - 1;
    const debit = 1 + this.#noise.below(own);
    let credit = 1 + this.#noise.below(own);
    if (credit === debit) credit = (debit % own) + 1;
    row.set(this.#newId(), TransferWord.id);
    row.set(this.accounts.idOf(debit), TransferWord.debitAccountId);
    row.set(this.accounts.idOf(credit), TransferWord.creditAccountId);
    row[TransferWord.amount] = 1 + this.#noise.below(1_000_000);
    row[TransferWord.ledger] = LEDGER;
    row[TransferWord.codeAndFlags] = 20 | (flags << 16);
    if (!this.#plain) this.#fillUserData(row);
    this.#stamp(row, this.#newTimestamp());
    return [debit, credit];
  }

  /** The user data has few values, so that many rows share one. */
  #fillUserData(row: Uint32Array): void {
    const noise = this.#noise;
    if (noise.below(4) === 0) row[TransferWord.userData32] = 1 + noise.below(5);
    if (noise.below(4) === 0) row[TransferWord.userData64 + noise.below(2)] = 1 + noise.below(5);
    if (noise.below(4) === 0) row[TransferWord.userData128 + noise.below(4)] = 1 + noise.below(5);
  }

  #stamp(row: Uint32Array, timestamp: bigint, recordTimestamp = timestamp): void {
    putU64(row, TransferWord.timestamp, recordTimestamp);
    putU64(row, TransferRowWord.rowTimestamp, timestamp);
  }

  #transfer(row: Uint32Array): void {
    const [debit, credit] = this.#fill(row);
    this.accounts.book(row, debit, credit, { pending: 0, posted: row[TransferWord.amount]! });
  }

  #balance(row: Uint32Array): void {
    const flag = TransferFlag.balancingDebit << this.#noise.below(2);
    const [debit, credit] = this.#fill(row, flag);
    const amount = row[TransferWord.amount]!;
    this.accounts.book(row, debit, credit, { pending: 0, posted: amount });
    this.pendings.request(rowTimestamp(row), Uint32Array.of(amount, 1, 0, 1));
  }

  /** Every other transfer that crosses stays pending, and some of those may expire. */
  #fillCrossing(row: Uint32Array): [debit: number, credit: number] {
    const isPending = this.#noise.below(2) === 0;
    const accounts = this.#fill(row, isPending ? TransferFlag.pending : 0);
    if (isPending) row[TransferWord.timeout] = this.#noise.below(3) * 100;
    return accounts;
  }

  #hold(row: Uint32Array): void {
    const [debit] = this.#fillCrossing(row);
    row.set(this.#noise.id(), TransferWord.creditAccountId);
    row[TransferRowWord.kind] = RowKind.reservation | (OTHER_UNIT << 16);
    this.accounts.book(row, debit, 0, { pending: row[TransferWord.amount]!, posted: 0 });
    this.#crossings.add(row, CrossingKind.transfer);
  }

  #settle(row: Uint32Array): void {
    const told = this.#crossings.open.find(({ kind }) => kind !== CrossingKind.transfer);
    if (told !== undefined) this.#crossings.settle(told);
    const hold = this.#crossings.open.find(({ kind }) => kind === CrossingKind.transfer);
    if (hold === undefined) {
      this.#hold(row);
      return;
    }
    const rowKind = this.#noise.below(3) === 0 ? RowKind.release : RowKind.debitSide;
    row.set(hold.row.subarray(0, RECORD_WORDS));
    row[TransferRowWord.kind] = rowKind | (OTHER_UNIT << 16);
    this.#stamp(row, this.#newTimestamp(), rowTimestamp(hold.row));
    const amount = row[TransferWord.amount]!;
    const debit = this.accounts.handleOf(row.subarray(4, 8));
    this.#crossings.settle(hold);
    if (rowKind === RowKind.debitSide && isPendingTransfer(row)) {
      this.accounts.book(row, debit, 0, { pending: 0, posted: 0 });
      this.pendings.book(row);
      return;
    }
    const posted = rowKind === RowKind.debitSide ? amount : 0;
    this.accounts.book(row, debit, 0, { pending: -amount, posted });
  }

  #far(row: Uint32Array): void {
    const [, credit] = this.#fillCrossing(row);
    row.set(this.#noise.id(), TransferWord.debitAccountId);
    row[TransferRowWord.kind] = RowKind.creditSide | (OTHER_UNIT << 16);
    this.#stamp(row, rowTimestamp(row), rowTimestamp(row) - 5n);
    const amount = row[TransferWord.amount]!;
    const isPending = isPendingTransfer(row);
    const moved = isPending ? { pending: amount, posted: 0 } : { pending: 0, posted: amount };
    this.accounts.book(row, 0, credit, moved);
    if (isPending) this.pendings.book(row);
    this.#crossings.decide(row);
  }

  #pend(row: Uint32Array): void {
    const [debit, credit] = this.#fill(row, TransferFlag.pending);
    if (this.#noise.below(2) === 0) row[TransferWord.timeout] = 1 + this.#noise.below(1_000);
    if (this.#noise.below(8) === 0 && !this.accounts.isClosed(debit)) {
      row[TransferWord.codeAndFlags]! |= TransferFlag.closingDebit << 16;
      this.accounts.setClosed(debit, true);
    }
    this.accounts.book(row, debit, credit, { pending: row[TransferWord.amount]!, posted: 0 });
    this.pendings.book(row);
  }

  /** Posts or voids a pending transfer that is not overdue. */
  #resolve(row: Uint32Array): void {
    const due = this.#timestamp + 10n;
    const open = this.pendings.open.filter(({ deadline }) => deadline === 0n || deadline > due);
    const pending = open[this.#noise.below(open.length + 1)];
    if (pending === undefined) {
      this.#pend(row);
      return;
    }
    const post = this.#noise.below(2) === 0;
    const flag = post ? TransferFlag.postPendingTransfer : TransferFlag.voidPendingTransfer;
    const reserved = pending.row[TransferWord.amount]!;
    row.set(pending.row.subarray(0, RECORD_WORDS));
    row.set(this.#newId(), TransferWord.id);
    row.set(pending.row.subarray(0, 4), TransferWord.pendingId);
    row[TransferWord.timeout] = 0;
    row[TransferWord.codeAndFlags] = 20 | (flag << 16);
    if (post) row[TransferWord.amount] = this.#noise.below(reserved + 1);
    row[TransferRowWord.kind] = pending.row[TransferRowWord.kind]!;
    this.#stamp(row, this.#newTimestamp());
    const posted = post ? row[TransferWord.amount]! : 0;
    this.#bookResolution(row, pending, posted, !post);
    this.#passOn(row, CrossingKind.resolution);
    if (post && posted === reserved && rowKindOf(row) !== RowKind.creditSide) {
      this.pendings.request(rowTimestamp(row), new Uint32Array(4).fill(0xffff_ffff));
    }
    const state = post ? PendingState.posted : PendingState.voided;
    this.pendings.resolve(pending, state, rowTimestamp(row));
  }

  #expire(row: Uint32Array): void {
    const pending = this.pendings.open.find(
      ({ row: { [TransferRowWord.kind]: rowKind }, deadline }) =>
        deadline > 0n || (rowKind! & 0xffff) === RowKind.creditSide,
    );
    if (pending === undefined) {
      this.#pend(row);
      return;
    }
    row.set(pending.row.subarray(0, RECORD_WORDS));
    const rowKind = EXPIRIES.get(rowKindOf(pending.row))!;
    row[TransferRowWord.kind] = rowKind | (pending.row[TransferRowWord.kind]! & 0xffff_0000);
    if (this.#timestamp < pending.deadline) this.#timestamp = pending.deadline;
    this.#stamp(row, this.#newTimestamp(), u64At(pending.row, TransferWord.timestamp));
    this.#bookResolution(row, pending, 0, true);
    this.#passOn(row, CrossingKind.expiry);
    this.pendings.resolve(pending, PendingState.expired, rowTimestamp(row));
  }

  /**
   * If a pending transfer ended at home, the far unit is told. If it ended at the far end, that
   * unit has decided as it was told.
   */
  #passOn(row: Uint32Array, kind: number): void {
    const rowKind = rowKindOf(row);
    if (rowKind === RowKind.debitSide || rowKind === RowKind.debitSideExpiry) {
      const told = row.slice();
      putU64(told, TransferWord.timestamp, rowTimestamp(row));
      this.#crossings.add(told, kind);
    }
    if (rowKind === RowKind.creditSide || rowKind === RowKind.creditSideExpiry)
      this.#crossings.decide(row);
  }

  #bookResolution(row: Uint32Array, pending: OpenPending, posted: number, reopens: boolean): void {
    const rowKind = rowKindOf(pending.row);
    const debit = rowKind === RowKind.creditSide ? 0 : this.accounts.handleOf(row.subarray(4, 8));
    const credit = rowKind === RowKind.debitSide ? 0 : this.accounts.handleOf(row.subarray(8, 12));
    const flags = pending.row[TransferWord.codeAndFlags]! >>> 16;
    if (reopens && (flags & TransferFlag.closingDebit) !== 0) {
      this.accounts.setClosed(debit, false);
    }
    const reserved = pending.row[TransferWord.amount]!;
    this.accounts.book(row, debit, credit, { pending: -reserved, posted });
  }

  #newTimestamp(): bigint {
    this.#timestamp += 1n + BigInt(this.#noise.below(3));
    return this.#timestamp;
  }

  /** Time-ordered ids have their time in the highest 48 bits, as clients make them. */
  #newId(): Uint32Array {
    const id = this.#noise.id();
    if (this.#randomIds) return id;
    const milliseconds = 1_800_000_000_000 + Math.floor(this.#nextId / 64);
    id[3] = Math.floor(milliseconds / 2 ** 16);
    id[2] = ((milliseconds % 2 ** 16) * 2 ** 16 + (this.#nextId++ % 64) * 1_024) >>> 0;
    return id;
  }
}

/** The row kind of an expiry, by the row kind of the pending transfer. */
const EXPIRIES = new Map<number, number>([
  [RowKind.both, RowKind.expiry],
  [RowKind.debitSide, RowKind.debitSideExpiry],
  [RowKind.creditSide, RowKind.creditSideExpiry],
]);

/** There are this many kinds of rows beside plain transfers (#addRow). */
const KINDS = 9;
