import { crossingKindOf, isChainMember } from '../../../ledger/crossing-kind.ts';
import {
  CHANNEL_ROW_WORDS,
  ChannelRowWord,
  CrossingKind,
  DECISION_ROW_WORDS,
  DecisionRowWord,
  OPEN_ROW_WORDS,
  OpenRowWord,
  RECORD_WORDS,
  RowKind,
  TransferRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import { hadReservation, isChained, otherUnitOf } from '../../../ledger/row-kind.ts';
import { isTransfer, resolvesPending, rowKindOf } from '../../core/books/row.ts';
import { u64At } from '../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { unpackDeltas } from '../file/delta-block.ts';
import { RowReader } from '../read/row-reader.ts';
import { checkedAfter, recordAt, rowName } from './chunk.ts';
import { differ, mustEqual } from './difference.ts';
import { firstUnequal } from './words.ts';

/**
 * The result code `created`. In this unit's stored decision on a transfer from another unit, it
 * means that the transfer succeeded and is booked here.
 */
const CREATED = 0xffff_ffff;

interface Reservation {
  readonly farUnit: number;
  readonly record: Uint32Array;
}

/**
 * Verifies the stored two-phase commit state of cross-unit transfers against the booked rows:
 * - Each row that reserves an outgoing amount, and that no later row settles, must be stored as in
 *   flight. A post, void or expiry that is in flight to another unit must be booked here.
 * - The transfers to each other unit are numbered. The last number must equal the count of such
 *   reservations, posts, voids and expiries, plus a stored count of all other transfers.
 */
export class CrossingCheck {
  readonly #file: CheckedFile;
  readonly #rows: RowReader;
  /**
   * Booking time up to which archiving may have deleted transfers, so that nothing can be compared
   * with them.
   */
  readonly #after: bigint;
  /**
   * The rows that reserve the amount of an outgoing cross-unit transfer, and that no later row has
   * committed or released yet, by booking time.
   */
  readonly #open = new Map<bigint, Reservation>();
  /** Number of outgoing cross-unit transfers that the rows show, by destination unit. */
  readonly #opened = new Map<number, number>();
  /**
   * The peer units for which the table of per-peer sequence numbers (channel) must have a row. It
   * omits rows with the flag `chained`, because a chain of linked transfers may join 2 units that
   * never exchange messages.
   */
  readonly #otherUnits = new Set<number>();

  constructor(file: CheckedFile) {
    this.#file = file;
    this.#after = checkedAfter(file);
    this.#rows = new RowReader(file);
  }

  /**
   * Tracks the cross-unit transfer that one stored row starts or settles, if any. Call it for every
   * row, in booking order.
   */
  check(rows: Uint32Array, at: number): void {
    const rowKind = rowKindOf(rows, at);
    const otherUnit = otherUnitOf(rows, at);
    // A chain takes its own route through the units, so two of its units need not share a channel.
    if (otherUnit !== 0 && !isChained(rows, at)) this.#otherUnits.add(otherUnit);
    const endsPending =
      rowKind === RowKind.debitSide && resolvesPending(rows, at) && !isChained(rows, at);
    if (rowKind === RowKind.reservation || rowKind === RowKind.debitSideExpiry || endsPending) {
      this.#opened.set(otherUnit, (this.#opened.get(otherUnit) ?? 0) + 1);
    }
    if (rowKind === RowKind.reservation) {
      const timestamp = u64At(rows, at + TransferRowWord.rowTimestamp);
      this.#open.set(timestamp, { farUnit: otherUnit, record: recordAt(rows, at).slice() });
    }
    if (hadReservation(rows, at) || rowKind === RowKind.release) this.#settle(rows, at, otherUnit);
  }

  finish(decisionCount: number): void {
    const channels = this.#channels();
    this.#checkOpened(channels);
    this.#checkDecisions(channels, decisionCount);
  }

  #settle(rows: Uint32Array, at: number, farUnit: number): void {
    const timestamp = u64At(rows, at + TransferWord.timestamp);
    if (timestamp <= this.#after) return;
    const hold = this.#open.get(timestamp);
    const expected = `the record of the open hold of row ${timestamp}`;
    const name = rowName(rows, at);
    if (hold === undefined) differ('transfer_row', name, expected, 'no such hold');
    if (hold.farUnit !== farUnit || firstUnequal(rows, at, hold.record, 0, RECORD_WORDS) >= 0) {
      differ('transfer_row', name, expected, 'another record');
    }
    this.#open.delete(timestamp);
  }

  /**
   * Verifies the table `channel` (the sequence numbers of cross-unit transfers per peer unit), and
   * returns its rows by that unit's number.
   */
  #channels(): Map<number, Uint32Array> {
    const channels = new Map<number, Uint32Array>();
    for (const { key, row } of this.#rowsOf('channel', ['other_unit'], CHANNEL_ROW_WORDS)) {
      const otherUnit = row[ChannelRowWord.otherUnit]!;
      mustEqual('channel', `other_unit ${key} row`, key, String(otherUnit));
      const last = u64At(row, ChannelRowWord.lastSequence);
      const opened = BigInt(this.#opened.get(otherUnit) ?? 0) + u64At(row, ChannelRowWord.chained);
      const hasBase = this.#after >= 0n;
      if (!hasBase || opened > last)
        mustEqual('channel', `other_unit ${key} lastSequence`, opened, last);
      channels.set(otherUnit, row);
    }
    for (const unit of this.#otherUnits) {
      if (!channels.has(unit)) differ('channel', `other_unit ${unit}`, 'a channel', 'no row');
    }
    return channels;
  }

  #checkOpened(channels: Map<number, Uint32Array>): void {
    for (const { key, row } of this.#rowsOf('opened', ['far_unit', 'sequence'], OPEN_ROW_WORDS)) {
      const farUnit = row[OpenRowWord.farUnit]!;
      const sequence = u64At(row, OpenRowWord.sequence);
      mustEqual('opened', `(far_unit, sequence) ${key} row`, key, `${farUnit}, ${sequence}`);
      const name = `(far_unit, sequence) ${key}`;
      const channel =
        channels.get(farUnit) ?? differ('channel', `other_unit ${farUnit}`, 'a channel', 'no row');
      const last = u64At(channel, ChannelRowWord.lastSequence);
      if (sequence > last) differ('opened', name, `a sequence up to ${last}`, sequence);
      const kind = crossingKindOf(row);
      // Linked transfers, and those whose amount is only reserved internally (earmarked), have no
      // row until they are booked.
      if (isChainMember(kind) || kind === CrossingKind.earmarked) continue;
      const timestamp = u64At(row, OpenRowWord.record + TransferWord.timestamp);
      if (timestamp <= this.#after) continue;
      if (kind !== CrossingKind.transfer) {
        this.#checkResolution(row, name);
        continue;
      }
      const hold = this.#open.get(timestamp);
      const expected = `an open hold, as of row ${timestamp}`;
      if (hold?.farUnit !== farUnit) differ('opened', name, expected, 'none in the rows');
      const word = firstUnequal(row, OpenRowWord.record, hold.record, 0, RECORD_WORDS);
      if (word >= 0) differ('opened', name, expected, 'another record');
      this.#open.delete(timestamp);
    }
    for (const [timestamp, { farUnit }] of this.#open) {
      const expected = `the open hold of row ${timestamp}`;
      differ('opened', `far_unit ${farUnit}`, expected, 'no row');
    }
  }

  /**
   * `opened` is the in-flight message that tells another unit about the post, void or expiry of a
   * pending cross-unit transfer. Checks that this unit has booked that post, void or expiry.
   */
  #checkResolution(opened: Uint32Array, name: string): void {
    const record = opened.subarray(OpenRowWord.record, OpenRowWord.record + RECORD_WORDS);
    const isExpiry = crossingKindOf(opened) === CrossingKind.expiry;
    const { timestamp } = TransferWord;
    const [row] = this.#rows.rowsAt(record.slice(timestamp, timestamp + 2));
    const expected = `the end of a pending transfer in row ${u64At(record, timestamp)}`;
    if (row === undefined || row === null) differ('opened', name, expected, 'no such row');
    const rowKind = isExpiry ? RowKind.debitSideExpiry : RowKind.debitSide;
    const isSo = rowKindOf(row) === rowKind && (isExpiry || resolvesPending(row));
    const isSame = firstUnequal(record, 0, row, 0, timestamp) < 0;
    if (isSo && isSame && otherUnitOf(row) === opened[OpenRowWord.farUnit]) return;
    differ('opened', name, expected, 'another row');
  }

  #checkDecisions(channels: Map<number, Uint32Array>, decisionCount: number): void {
    let count = 0;
    const keys = ['home_unit', 'sequence'];
    for (const { key, row } of this.#rowsOf('decision', keys, DECISION_ROW_WORDS)) {
      const homeUnit = row[DecisionRowWord.homeUnit]!;
      const sequence = u64At(row, DecisionRowWord.sequence);
      const name = `(home_unit, sequence) ${key}`;
      mustEqual('decision', `${name} row`, key, `${homeUnit}, ${sequence}`);
      const channel = channels.get(homeUnit);
      if (channel === undefined) differ('channel', `other_unit ${homeUnit}`, 'a channel', 'no row');
      const forgotten = u64At(channel, ChannelRowWord.forgottenThrough);
      if (sequence <= forgotten) differ('decision', name, `a sequence past ${forgotten}`, sequence);
      const isChains = isChainMember(row[DecisionRowWord.kind]!);
      const hasRow = !isChains && u64At(row, DecisionRowWord.timestamp) > this.#after;
      if (row[DecisionRowWord.status] === CREATED && hasRow) checkCredit(this.#rows, row, name);
      count += 1;
    }
    mustEqual('meta', 'decision_count', count, decisionCount);
  }

  /**
   * Returns all rows of a table of delta-encoded blocks in key order, each with its key as text.
   * Throws if a block fails its CRC-32.
   */
  #rowsOf(
    table: string,
    keys: readonly string[],
    rowWords: number,
  ): { key: string; row: Uint32Array }[] {
    const columns = keys.join(', ');
    const sql = `SELECT ${columns}, row FROM ${table} ORDER BY ${columns}`;
    const all = this.#file.database.prepare(sql).raw().safeIntegers();
    const stored = this.#file.reading(table, () => all.all()) as (bigint | Uint8Array)[][];
    return stored.flatMap((values) => {
      const key = values.slice(0, -1) as bigint[];
      const rows = unpackDeltas(values.at(-1) as Uint8Array, rowWords);
      const name = `(${columns}) ${key.join(', ')}`;
      if (rows === null) differ(table, name, 'a row that fits its CRC-32', 'one that fails it');
      // A block is stored under the key of its last row, and its rows have consecutive sequence
      // numbers.
      const count = rows.length / rowWords;
      return Array.from({ length: count }, (_, i) => ({
        key: key.with(-1, BigInt(key.at(-1)!) - BigInt(count - 1 - i)).join(', '),
        row: rows.subarray(i * rowWords, (i + 1) * rowWords),
      }));
    });
  }
}

/**
 * Checks that a transfer from another unit, which this unit's stored `decision` says it accepted,
 * is booked: a row at the decision's timestamp must name the unit that started it.
 */
function checkCredit(rows: RowReader, decision: Uint32Array, name: string): void {
  const { timestamp } = DecisionRowWord;
  const [row] = rows.rowsAt(decision.slice(timestamp, timestamp + 2));
  const isOfUnit = (found: Uint32Array) =>
    otherUnitOf(found) === decision[DecisionRowWord.homeUnit] &&
    (rowKindOf(found) === RowKind.creditSideExpiry ||
      (isTransfer(found) && !hadReservation(found)));
  if (row !== undefined && row !== null && isOfUnit(row)) return;
  const time = u64At(decision, timestamp);
  differ('decision', name, `a credit from that unit in row ${time}`, 'none');
}
