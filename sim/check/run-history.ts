import { isPending } from '../../ledger/fields.ts';
import { RECORD_WORDS, RowKind, TransferWord } from '../../ledger/layout.ts';
import {
  type AccountFields,
  Flag,
  has,
  isSpread,
  SECOND_NS,
  type TransferFields,
} from '../../ledger/model/fields.ts';
import { unpackAccount, unpackTransfer } from '../../ledger/model/unpack.ts';
import { isExpiry, isTransfer } from '../../ledger/row-kind.ts';
import { TransferStatus } from '../../ledger/status.ts';
import { rowTimestampOf } from '../../server/core/reads/row.ts';
import type { CheckedHistory } from './checker.ts';
import { type BookedRow, bookedRowsOf } from './rows.ts';
import { idLabel } from './serial/explain.ts';
import type { AssumedBooking, ClientHistory, HoldExpiry, OrderHint } from './serial/history.ts';
import {
  acknowledgedMs,
  isBookedAs,
  namesAny,
  type SentTransaction,
  sharedIdsOf,
  transactionsOf,
} from './transactions.ts';

/**
 * Tolerated difference between servers' clocks in a run without clock faults. A pending transfer
 * may expire this much early.
 */
const CLOCK_ERROR_MS = 50;

/**
 * The debit row and the credit row of one transfer or expiry. They are one row if both accounts are
 * in the same unit.
 */
interface Sides {
  readonly debit: BookedRow;
  readonly credit: BookedRow;
}

/**
 * The input of the linearizability check for one run: joins the clients' requests and responses
 * with the rows of the final books.
 */
export class RunHistory implements ClientHistory {
  readonly accounts: readonly AccountFields[];
  readonly transactions: SentTransaction[] = [];
  readonly expiries: HoldExpiry[] = [];
  readonly assumed: AssumedBooking[] = [];
  readonly rows: readonly BookedRow[];
  readonly rowsById: ReadonlyMap<bigint, readonly BookedRow[]>;
  /** Maps each transfer row to the client transaction that booked it. */
  readonly senders = new Map<BookedRow, SentTransaction>();
  readonly sharedIds: ReadonlySet<bigint>;
  /** Violations that the rows show regardless of any order, such as a half-booked transfer. */
  readonly wrong: string[] = [];
  readonly #timing: CheckedHistory['timing'];

  constructor(run: CheckedHistory) {
    this.#timing = run.timing;
    this.accounts = accountsOf(run.load);
    this.rows = bookedRowsOf(run);
    this.rowsById = Map.groupBy(this.rows, ({ id }) => id);
    this.sharedIds = sharedIdsOf(run.load);
    const all = transactionsOf(run.load);
    const exempt = this.#exemptOf(all);
    // Of several transactions with the same id and content, the one that got `created` claims the
    // rows first.
    const byClaim = Map.groupBy(all, (sent) =>
      sent.responses.some(({ statuses }) => statuses[0] === TransferStatus.created)
        ? 0
        : Number(acknowledgedMs(sent) === Infinity) + 1,
    );
    for (const claim of [0, 1, 2])
      for (const sent of byClaim.get(claim) ?? []) this.#claimRows(sent, exempt.has(sent));
    for (const sent of all) if (!exempt.has(sent)) this.transactions.push(sent);
    for (const row of this.rows) this.#checkRow(row);
    keepRequestOrder(this.transactions);
  }

  /**
   * Returns the id under which the reference model knows a transfer. The model allows each id once,
   * so an id that unrelated transfers share is extended by the debit account, or by the credit
   * account if the debit account is spread (sharded).
   */
  modelIdOf(id: bigint, { debit, credit }: TransferFields): bigint {
    return this.sharedIds.has(id) ? id + ((isSpread(debit) ? credit : debit) << 128n) : id;
  }

  /**
   * Returns the transactions whose results are not guaranteed to be linearizable
   * (docs/concepts/guarantees.md): imported transfers, transfers whose id was also sent with
   * unrelated accounts, and later ones that reuse an id of any of these.
   */
  #exemptOf(all: readonly SentTransaction[]): ReadonlySet<SentTransaction> {
    const ids = new Set<bigint>();
    const exempt = new Set<SentTransaction>();
    for (const sent of all) {
      const isExempt =
        namesAny(sent, this.sharedIds) ||
        sent.events.some((event) => has(event, Flag.imported) || ids.has(event.id));
      if (!isExempt) continue;
      exempt.add(sent);
      for (const { id } of sent.events) ids.add(id);
    }
    return exempt;
  }

  /**
   * Matches a client's transaction to the stored transfers that booked it, if all of them exist.
   * Records the booked amounts and the likely position, for the search for a serial order.
   */
  #claimRows(sent: SentTransaction, isExempt: boolean): void {
    const members = sent.events.flatMap((event) => this.#sidesOf(event) ?? []);
    if (members.length < sent.events.length) return;
    for (const { debit, credit } of members) this.senders.set(debit, sent).set(credit, sent);
    for (const row of members.flatMap(Object.values)) this.#checkBookedInTime(sent, row);
    const records = members.map(({ debit }) => unpackTransfer(debit.words, 0));
    const isEnd = records.length === 1 && records[0]!.pendingId !== 0n;
    const { rank, group } = this.#hintOf(members, isEnd);
    if (isExempt) {
      const isShared = namesAny(sent, this.sharedIds);
      const span = isShared
        ? { fromMs: 0, toMs: Infinity }
        : { fromMs: sent.fromMs, toMs: acknowledgedMs(sent) };
      this.assumed.push({
        records: records.map((record) => this.#forModel(record)),
        ...span,
        rank,
        group,
      });
    } else sent.booking = { amounts: records.map(({ amount }) => amount), rank, group };
    if (isEnd) this.#checkDeadline(records[0]!, members[0]!.debit);
  }

  #sidesOf(event: TransferFields): Sides | null {
    const rows = (this.rowsById.get(event.id) ?? []).filter(
      (row) => isTransfer(row.words) && !this.senders.has(row),
    );
    for (const debit of rows) {
      if (debit.kind === RowKind.creditSide || !isBookedAs(event, unpackTransfer(debit.words, 0)))
        continue;
      const credit =
        debit.kind === RowKind.both
          ? debit
          : rows.find((row) => row.kind === RowKind.creditSide && isSame(row, debit));
      if (credit !== undefined) return { debit, credit };
    }
    return null;
  }

  /**
   * Guesses a transaction's position in the serial order from its earliest row. A single post, void
   * or expiry (`isEnd`) uses its credit row, because it takes effect only when the credit account's
   * unit follows.
   */
  #hintOf(members: readonly Sides[], isEnd: boolean): OrderHint {
    const { credit } = members[0]!;
    const row = isEnd
      ? credit
      : members
          .flatMap(Object.values)
          .reduce((a: BookedRow, b: BookedRow) => (b.rank < a.rank ? b : a));
    return { rank: row.rank, group: row.unit };
  }

  #forModel(record: TransferFields): TransferFields {
    const [id, pendingId] = [record.id, record.pendingId].map((one) => this.modelIdOf(one, record));
    return { ...record, id: id!, pendingId: pendingId! };
  }

  /** Returns the row that created the pending transfer `id`, in the same unit as the given row. */
  holdRowOf(id: bigint, { unit }: BookedRow): BookedRow | undefined {
    return this.rowsById
      .get(id)
      ?.find((row) => row.unit === unit && isTransfer(row.words) && isHold(row));
  }

  /**
   * Checks that a row was booked before a resend acknowledged its transaction. An early answer is
   * often so brief that no read of the load meets it.
   */
  #checkBookedInTime({ responses }: SentTransaction, { id, unit, words }: BookedRow): void {
    const bookedMs = (): number => this.#timing.bookedMs(unit, rowTimestampOf(words)) ?? 0;
    if (responses.some(({ isResend, toMs }) => isResend && toMs < bookedMs()))
      this.wrong.push(`${idLabel(id)} was acknowledged to a resend before unit ${unit} booked it`);
  }

  #checkDeadline(end: TransferFields, row: BookedRow): void {
    const holdRow = this.holdRowOf(end.pendingId, row);
    if (holdRow === undefined || has(end, Flag.imported)) return;
    const hold = unpackTransfer(holdRow.words, 0);
    if (hold.timeout > 0 && end.timestamp >= deadlineOf(hold))
      this.wrong.push(`${idLabel(end.id)} ends ${idLabel(hold.id)} after its deadline`);
  }

  #checkRow(row: BookedRow): void {
    const rows = this.rowsById.get(row.id)!;
    const fail = (text: string) =>
      this.wrong.push(`${idLabel(row.id)} in unit ${row.unit} ${text}`);
    if (isTransfer(row.words) && !this.senders.has(row))
      fail('is not one side of a whole transfer or chain that was asked for and booked once');
    if (!isExpiry(row.words)) return;
    const isOther = (other: BookedRow) =>
      isExpiry(other.words) && other.kind !== row.kind && isSame(other, row);
    const other = row.kind === RowKind.expiry ? row : rows.find(isOther);
    const holdRow = this.holdRowOf(row.id, row);
    const sent = holdRow && this.senders.get(holdRow);
    if (other === undefined || sent === undefined)
      fail('has expired on one side only, or was never held');
    else if (row.kind !== RowKind.creditSideExpiry) {
      const hold = unpackTransfer(holdRow!.words, 0);
      if (rowTimestampOf(row.words) < deadlineOf(hold)) fail('has expired before its deadline');
      const waitMs = this.#timing.doClocksAgree ? hold.timeout * 1_000 - CLOCK_ERROR_MS : 0;
      const fromMs = this.sharedIds.has(hold.id) ? 0 : sent.fromMs + waitMs;
      const hint = this.#hintOf([{ debit: row, credit: other }], true);
      this.expiries.push({ hold: this.#forModel(hold), fromMs, ...hint });
    }
  }
}

function isHold({ words }: BookedRow): boolean {
  return isPending(words);
}

function deadlineOf({ timestamp, timeout }: TransferFields): bigint {
  return timestamp + BigInt(timeout) * SECOND_NS;
}

function isSame(a: BookedRow, b: BookedRow): boolean {
  return a.words.subarray(0, TransferWord.timestamp).every((word, i) => word === b.words[i]);
}

/**
 * Reassigns the guessed positions in the serial order within each request that had its accounts to
 * itself, so that they follow the request's order. Units may book independent transfers in any
 * order, but the reference model must take them as sent.
 */
function keepRequestOrder(transactions: readonly SentTransaction[]): void {
  const ordered = transactions.filter(
    (sent, i) => sent.follows !== null || transactions[i + 1]?.follows === sent,
  );
  for (const request of Map.groupBy(ordered, ({ row }) => row).values()) {
    const booked = request.filter(({ booking }) => booking !== null);
    const ranks = booked.map(({ booking }) => booking!.rank).sort((a, b) => a - b);
    for (const [i, sent] of booked.entries()) sent.booking = { ...sent.booking!, rank: ranks[i]! };
  }
}

function accountsOf({ accounts }: CheckedHistory['load']): AccountFields[] {
  const records = accounts.records(0, accounts.count);
  const ordinary = Array.from({ length: accounts.count }, (_, i) =>
    unpackAccount(records, i * RECORD_WORDS),
  );
  return [...ordinary, unpackAccount(accounts.spreadRecord(), 0)];
}
