import { flagsOf, isPending, isPost } from '../../../../ledger/fields.ts';
import {
  AccountWord,
  BALANCES_WORDS,
  HISTORY_EVERY,
  PendingState,
  RECORD_WORDS,
  RowKind,
  RowKindFlag,
  RuleVersion,
  TRANSFER_ROW_WORDS,
  TransferFlag,
  TransferRowWord,
  TransferWord,
} from '../../../../ledger/layout.ts';
import type { AccountRowsQuery, ScanQuery } from '../../books/books.ts';
import { putU64, u64At } from '../../words.ts';
import { rowKindOf, rowTimestampOf } from '../row.ts';
import type { BooksReads, MachineReads, ReadSource } from '../source.ts';

/** The next thing that happens in a model. The model interprets the numbers as it likes. */
export interface Step {
  readonly kind:
    | 'plain'
    | 'pending'
    | 'post'
    | 'void'
    | 'expire'
    | 'hold'
    | 'home'
    | 'release'
    | 'earmarked'
    | 'far';
  readonly debit: number;
  readonly credit: number;
  readonly amount: number;
  /** Chooses one of the open transfers, and also the user data and code. */
  readonly pick: number;
}

export type FourBalances = readonly [bigint, bigint, bigint, bigint];

export const ACCOUNTS = 4;
export const OTHER_UNIT = 9;
/** The first account was created at this time, and each further one 10 later. */
export const FIRST_CREATED = 1_000;
const LEDGERS = [978, 756];

/** A row with the balances that it left in its accounts. */
export interface Booked {
  readonly row: Uint32Array;
  readonly debitAfter: FourBalances | null;
  readonly creditAfter: FourBalances | null;
  /** The place of the pending transfer that this row posts, voids or lets expire. */
  readonly resolves: number | null;
}

/**
 * Models a unit by brute force: every row with the balances after it, in bigints. As a Source it
 * has its first rows in books and the rest in memory.
 */
export class ModelUnit implements ReadSource {
  readonly booked: Booked[] = [];
  readonly machine: MachineReads;
  readonly books: BooksReads;
  /** The books hold this many rows, and memory doesn't wait for them any more. */
  writtenBack = 0;
  /** The books really hold this many rows: a commit may be there before memory hears of it. */
  inBooks = 0;
  /** Counts the rows that the books have returned since this was set to 0. */
  rowsRead = 0;
  readonly #balances: bigint[][] = [];
  readonly #latest: bigint[] = [];
  /**
   * The requested amounts of transfers for which the model pretends that another amount was booked.
   */
  readonly requested = new Map<bigint, number>();
  readonly #open: number[] = [];
  readonly #holds: number[] = [];
  #timestamp = 10_000n;
  #nextId = 1;

  constructor(timestampStep = 1n, firstTimestamp = 10_000n) {
    this.#timestamp = firstTimestamp;
    for (let handle = 0; handle < ACCOUNTS; handle += 1) {
      this.#balances.push([0n, 0n, 0n, 0n]);
      this.#latest.push(0n);
    }
    this.#step = timestampStep;
    this.machine = this.#machineReads();
    this.books = this.#booksReads();
  }

  readonly #step: bigint;

  run(steps: readonly Step[]): this {
    for (const step of steps) this.#take(step);
    return this;
  }

  /** Sets where the books end and memory begins. */
  writeBackTo(writtenBack: number, inBooks = writtenBack): this {
    this.writtenBack = Math.min(writtenBack, this.booked.length);
    this.inBooks = Math.min(Math.max(inBooks, this.writtenBack), this.booked.length);
    return this;
  }

  /**
   * Returns the rows of all kinds that touch the account, oldest first, each with the account's
   * balances after it.
   */
  historyOf(handle: number): { row: Uint32Array; after: FourBalances }[] {
    return this.booked.flatMap(({ row, debitAfter, creditAfter }) => {
      const side = this.#sideOf(row, handle);
      if (side === null) return [];
      return [{ row, after: (side === 'debit' ? debitAfter : creditAfter)! }];
    });
  }

  stateOf(position: number, rowsSeen = this.booked.length): PendingState {
    const { row } = this.booked[position]!;
    if (rowKindOf(row) > RowKind.creditSide) return PendingState.none;
    if (!isPending(row)) return PendingState.none;
    for (let i = position + 1; i < rowsSeen; i += 1) {
      if (this.booked[i]!.resolves !== position) continue;
      const resolving = this.booked[i]!.row;
      if (rowKindOf(resolving) > RowKind.creditSide) return PendingState.expired;
      return isPost(resolving) ? PendingState.posted : PendingState.voided;
    }
    return PendingState.pending;
  }

  #take(step: Step): void {
    const debit = step.debit % ACCOUNTS;
    const credit = (debit + 1 + (step.credit % (ACCOUNTS - 1))) % ACCOUNTS;
    const { kind } = step;
    if (kind === 'post' || kind === 'void' || kind === 'expire') this.#resolve(step);
    else if (kind === 'home' || kind === 'release') this.#finish(step);
    else if (kind === 'far') {
      const flags = step.pick % 2 === 0 ? TransferFlag.pending : 0;
      if (flags !== 0) this.#open.push(this.booked.length);
      this.#book(step, RowKind.creditSide, flags, null, credit, step.amount, null);
    } else if (kind === 'earmarked') {
      const flags = step.pick % 2 === 0 ? TransferFlag.pending : 0;
      if (flags !== 0) this.#open.push(this.booked.length);
      this.#book(
        step,
        RowKind.debitSide | RowKindFlag.chained,
        flags,
        debit,
        null,
        step.amount,
        null,
      );
    } else if (kind === 'hold') {
      this.#holds.push(this.booked.length);
      const flags = step.pick % 2 === 0 ? TransferFlag.pending : 0;
      this.#book(step, RowKind.reservation, flags, debit, null, step.amount, null);
    } else if (kind === 'pending') {
      this.#open.push(this.booked.length);
      this.#book(step, RowKind.both, TransferFlag.pending, debit, credit, step.amount, null);
    } else this.#book(step, RowKind.both, 0, debit, credit, step.amount, null);
  }

  #resolve(step: Step): void {
    if (this.#open.length === 0) return;
    const [position] = this.#open.splice(step.pick % this.#open.length, 1);
    const pending = this.booked[position!]!.row;
    const leg = rowKindOf(pending);
    const debit = leg === RowKind.creditSide ? null : pending[TransferWord.debitAccountId]! - 1;
    const credit = leg === RowKind.debitSide ? null : pending[TransferWord.creditAccountId]! - 1;
    const whole = pending[TransferWord.amount]!;
    if (step.kind === 'expire') {
      const expiry = [RowKind.expiry, RowKind.debitSideExpiry, RowKind.creditSideExpiry][leg]!;
      this.#book(step, expiry, 0, debit, credit, whole, position!);
      return;
    }
    const post = step.kind === 'post';
    const flag = post ? TransferFlag.postPendingTransfer : TransferFlag.voidPendingTransfer;
    const amount = post ? step.amount % (whole + 1) : whole;
    this.#book(step, leg, flag, debit, credit, amount, position!);
  }

  #finish(step: Step): void {
    if (this.#holds.length === 0) return;
    const [position] = this.#holds.splice(step.pick % this.#holds.length, 1);
    const hold = this.booked[position!]!.row;
    const leg = step.kind === 'home' ? RowKind.debitSide : RowKind.release;
    const debit = hold[TransferWord.debitAccountId]! - 1;
    const flags = flagsOf(hold);
    if (leg === RowKind.debitSide && flags !== 0) this.#open.push(this.booked.length);
    this.#book(step, leg, flags, debit, null, hold[TransferWord.amount]!, null, hold);
  }

  #book(
    step: Step,
    kindWord: number,
    flags: number,
    debit: number | null,
    credit: number | null,
    amount: number,
    resolves: number | null,
    hold: Uint32Array | null = null,
  ): void {
    this.#timestamp += this.#step;
    const leg = kindWord & ~RowKindFlag.chained;
    const pending = resolves === null ? null : this.booked[resolves]!.row;
    const row = new Uint32Array(TRANSFER_ROW_WORDS);
    if (leg >= RowKind.expiry) row.set(pending!.subarray(0, RECORD_WORDS));
    else if (hold !== null) row.set(hold.subarray(0, RECORD_WORDS));
    else {
      row[TransferWord.id] = this.#nextId++;
      row[TransferWord.debitAccountId] = debit === null ? 77 : debit + 1;
      row[TransferWord.creditAccountId] = credit === null ? 77 : credit + 1;
      row[TransferWord.amount] = amount;
      row[TransferWord.pendingId] = pending === null ? 0 : pending[TransferWord.id]!;
      row[TransferWord.userData128 + 1] = step.pick % 3;
      row[TransferWord.userData64] = step.pick % 5;
      row[TransferWord.userData32] = step.pick % 4;
      row[TransferWord.ledger] = LEDGERS[step.pick % 2]!;
      row[TransferWord.codeAndFlags] = (flags << 16) | (1 + (step.pick % 3));
      putU64(row, TransferWord.timestamp, this.#timestamp);
    }
    row[TransferRowWord.kind] =
      leg === RowKind.both || leg === RowKind.expiry ? leg : (OTHER_UNIT << 16) | kindWord;
    putU64(row, TransferRowWord.rowTimestamp, this.#timestamp);
    this.#link(row, TransferRowWord.previousDebit, debit);
    this.#link(row, TransferRowWord.previousCredit, credit);
    const change = changeOf(
      leg,
      flags,
      hold !== null,
      BigInt(amount),
      BigInt(pending?.[TransferWord.amount] ?? 0),
    );
    this.#add(debit, 0, change);
    this.#add(credit, 2, change);
    const after = (handle: number | null) =>
      handle === null ? null : ([...this.#balances[handle]!] as unknown as FourBalances);
    if (resolves !== null && leg < RowKind.creditSide && step.pick % 2 === 0) {
      this.requested.set(this.#timestamp, amount + 7);
    }
    this.booked.push({ row, debitAfter: after(debit), creditAfter: after(credit), resolves });
  }

  #add(handle: number | null, column: number, [pending, posted]: readonly [bigint, bigint]): void {
    if (handle === null) return;
    this.#balances[handle]![column]! += pending;
    this.#balances[handle]![column + 1]! += posted;
  }

  #link(row: Uint32Array, word: number, handle: number | null): void {
    if (handle === null) return;
    putU64(row, word, this.#latest[handle]!);
    this.#latest[handle] = this.#timestamp;
  }

  #sideOf(row: Uint32Array, handle: number): 'debit' | 'credit' | null {
    if (row[TransferWord.debitAccountId] === handle + 1) return 'debit';
    return row[TransferWord.creditAccountId] === handle + 1 ? 'credit' : null;
  }

  /** Copies the row with its pending state, as memory and the books return it. */
  #give(position: number, rowsSeen: number): Uint32Array {
    const row = this.booked[position]!.row.slice();
    row[TransferRowWord.pendingState] = this.stateOf(position, rowsSeen);
    return row;
  }

  #positionOf(timestamp: bigint): number {
    return this.booked.findIndex(({ row }) => rowTimestampOf(row) === timestamp);
  }

  #positionOfId(words: Uint32Array, at: number): number {
    return this.booked.findIndex(
      ({ row, resolves }) =>
        row[TransferWord.id] === words[at] &&
        rowKindOf(row) <= RowKind.creditSide &&
        (rowKindOf(row) !== RowKind.creditSide || resolves === null),
    );
  }

  #machineReads(): MachineReads {
    const lastRowTimestamp = () =>
      this.booked.length === 0 ? 0n : rowTimestampOf(this.booked.at(-1)!.row);
    return {
      unit: 1,
      index: 1,
      lastTimestamp: 0n,
      ruleVersion: RuleVersion.last,
      horizon: null,
      dirtyNotes: () => [],
      blocksOf: () => [],
      owns: () => true,
      accountCount: ACCOUNTS,
      findAccount: (words, at) => (words[at]! >= 1 && words[at]! <= ACCOUNTS ? words[at]! - 1 : -1),
      readAccount: (handle, out, at) => {
        out.fill(0, at, at + RECORD_WORDS);
        out[at] = handle + 1;
        this.#balances[handle]!.forEach((value, column) => {
          putU64(out, at + AccountWord.debitsPending + column * 4, value);
        });
        out[at + AccountWord.userData32] = handle % 2;
        out[at + AccountWord.ledger] = LEDGERS[handle % 2]!;
        out[at + AccountWord.codeAndFlags] = 1 + (handle % 3);
        putU64(out, at + AccountWord.timestamp, BigInt(FIRST_CREATED + handle * 10));
      },
      accountsOfLedger: (ledger) =>
        Uint32Array.from({ length: ACCOUNTS }, (_, handle) => handle).filter(
          (handle) => LEDGERS[handle % 2] === ledger,
        ),
      firstAccountFrom: (timestamp) => {
        let handle = 0;
        while (handle < ACCOUNTS && BigInt(FIRST_CREATED + handle * 10) < timestamp) handle += 1;
        return handle;
      },
      accountLatestTransfer: (handle) => this.#latest[handle]!,
      findResidentTransfer: (words, at) => {
        const position = this.#positionOfId(words, at);
        return position >= this.writtenBack ? this.#give(position, this.booked.length) : null;
      },
      progress: { findOpen: () => null },
      pendingStateOf: (row) => this.stateOf(this.#positionOf(rowTimestampOf(row))),
      get lastRowTimestamp() {
        return lastRowTimestamp();
      },
      dirtyRows: (from, to, reversed, limit) =>
        this.#inRange(
          this.writtenBack,
          this.booked.length,
          this.booked.length,
          from,
          to,
          reversed,
          limit,
        ),
      dirtyRequested: (timestamp) =>
        this.#positionOf(timestamp) >= this.writtenBack ? this.#requestedAt(timestamp) : null,
      dirtyAccountTransfers: (accountId, bounds) => {
        const { from = 0n, to = 1n << 64n, reversed = true, limit = Infinity } = bounds ?? {};
        const rows = this.#dirtyOf(accountId).filter((row) => {
          return rowTimestampOf(row) >= from && rowTimestampOf(row) <= to;
        });
        return (reversed ? rows.reverse() : rows).slice(0, limit);
      },
      visitDirty: (accountId, visit) => {
        const handle = accountId[0]! - 1;
        for (const row of this.#dirtyOf(accountId).reverse()) {
          // The row does not lie at the start of its words, because readers must not rely on that.
          const words = Uint32Array.of(9, 9, ...row);
          if (!visit(words, 2, this.#sideOf(row, handle) === 'debit')) return;
        }
      },
      newestStoredRow: (accountId) => {
        const writtenBack = this.booked.slice(0, this.writtenBack).map(({ row }) => row);
        const newest = writtenBack.filter((row) => this.#sideOf(row, accountId[0]! - 1)).at(-1);
        return newest === undefined ? 0n : rowTimestampOf(newest);
      },
    };
  }

  #booksReads(): BooksReads {
    return {
      notesAt: () => [],
      notesWithReference: () => ({ keys: new Uint32Array(0), next: null }),
      notesBetween: () => new Uint32Array(0),
      erasuresAfter: () => [],
      lookUp: (ids) =>
        Array.from({ length: ids.length / 4 }, (_, i) => {
          const position = this.#positionOfId(ids, i * 4);
          return position < 0 || position >= this.inBooks
            ? null
            : this.#give(position, this.inBooks);
        }),
      accountTransfers: (query) => this.#walk(query),
      scan: (query) => this.#scan(query),
      balancesAt: (handle, timestamp) => {
        const seen = this.historyOf(handle).slice(0, this.#countIn(handle, this.inBooks));
        const count = seen.filter(({ row }) => rowTimestampOf(row) <= timestamp).length;
        const entry = seen[count - (count % HISTORY_EVERY) - 1];
        if (entry === undefined) return null;
        const balances = new Uint32Array(BALANCES_WORDS);
        entry.after.forEach((value, column) => {
          putU64(balances, column * 4, value);
        });
        return { rowTimestamp: rowTimestampOf(entry.row), balances };
      },
      requestedAt: (timestamps) =>
        Array.from({ length: timestamps.length / 2 }, (_, i) => {
          const timestamp = u64At(timestamps, i * 2);
          return this.#positionOf(timestamp) < this.inBooks ? this.#requestedAt(timestamp) : null;
        }),
    };
  }

  /** The oldest row comes first. */
  #dirtyOf(accountId: Uint32Array): Uint32Array[] {
    return this.booked
      .map((_, position) => position)
      .slice(this.writtenBack)
      .filter((position) => this.#sideOf(this.booked[position]!.row, accountId[0]! - 1))
      .map((position) => this.#give(position, this.booked.length));
  }

  #requestedAt(timestamp: bigint): Uint32Array | null {
    const amount = this.requested.get(timestamp);
    return amount === undefined ? null : Uint32Array.of(amount, 0, 0, 0);
  }

  #countIn(handle: number, rows: number): number {
    return this.booked.slice(0, rows).filter(({ row }) => this.#sideOf(row, handle)).length;
  }

  #walk(query: AccountRowsQuery): Uint32Array[] {
    const handle = query.accountId[0]! - 1;
    const newest = this.#positionOf(query.newestRowTimestamp);
    if (newest < 0 || newest >= this.inBooks) throw new Error('a walk starts outside of the books');
    const { fromTimestamp, toTimestamp, reversed, limit } = query;
    const rows = this.#inRange(
      0,
      newest + 1,
      this.inBooks,
      fromTimestamp,
      toTimestamp,
      reversed,
      Infinity,
    );
    const own = rows.filter((row) => this.#sideOf(row, handle)).slice(0, limit);
    this.rowsRead += own.length;
    return own;
  }

  #scan({ source, fromTimestamp, toTimestamp, reversed, limit }: ScanQuery): Uint32Array[] {
    const rows = this.#inRange(
      0,
      this.inBooks,
      this.inBooks,
      fromTimestamp,
      toTimestamp,
      reversed,
      Infinity,
    );
    const wanted = rows.filter((row) => {
      if (source.kind === 'all') return true;
      if (source.kind === 'pending') {
        return row[TransferRowWord.pendingState] === PendingState.pending;
      }
      if (rowKindOf(row) > RowKind.creditSide) return false;
      if (source.bits === 32) return BigInt(row[TransferWord.userData32]!) === source.value;
      if (source.bits === 64) return u64At(row, TransferWord.userData64) === source.value;
      return u64At(row, TransferWord.userData128) === source.value;
    });
    this.rowsRead += Math.min(wanted.length, limit);
    return wanted.slice(0, limit);
  }

  #inRange(
    first: number,
    end: number,
    /** Pending states are as of this many rows. */
    seen: number,
    from: bigint,
    to: bigint,
    reversed: boolean,
    limit: number,
  ): Uint32Array[] {
    const rows: Uint32Array[] = [];
    for (let position = first; position < end; position += 1) {
      const timestamp = rowTimestampOf(this.booked[position]!.row);
      if (timestamp >= from && timestamp <= to) rows.push(this.#give(position, seen));
    }
    return (reversed ? rows.reverse() : rows).slice(0, limit);
  }
}

/** How a row changes the pending and posted amounts of each of its sides. */
function changeOf(
  leg: number,
  flags: number,
  hadHold: boolean,
  amount: bigint,
  reserved: bigint,
): readonly [bigint, bigint] {
  if (leg === RowKind.reservation) return [amount, 0n];
  if (leg > RowKind.reservation) return [-amount, 0n];
  if ((flags & TransferFlag.postPendingTransfer) !== 0) return [-reserved, amount];
  if ((flags & TransferFlag.voidPendingTransfer) !== 0) return [-reserved, 0n];
  // The hold of a crossing is given back, or kept if the transfer is pending.
  const held = hadHold ? amount : 0n;
  return (flags & TransferFlag.pending) === 0 ? [-held, amount] : [amount - held, 0n];
}
