import { isPost } from '../../../ledger/fields.ts';
import {
  PendingRowWord,
  PendingState,
  RECORD_WORDS,
  RowKind,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import { equal } from '../../../ledger/u128.ts';
import { NS_PER_SECOND } from '../../../proto/time.ts';
import { isExpiry, isPendingTransfer, resolvesPending, rowKindOf } from '../../core/books/row.ts';
import { concat, u64At } from '../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { NUMBERS } from '../file/connection.ts';
import { RowReader } from '../read/row-reader.ts';
import { StoredRows } from '../read/stored-rows.ts';
import { checkedAfter, offsetsOf, type RowChunk, rowName } from './chunk.ts';
import { differ, mustEqual } from './difference.ts';
import { firstUnequal, idHex } from './words.ts';

const TABLE = 'pending_row';
const STATES = `SELECT timestamp, state, resolved FROM pending_row
  WHERE timestamp > ? ORDER BY timestamp LIMIT ${NUMBERS}`;

type State = [timestamp: bigint, state: bigint, resolved: bigint];

const STATE_NAMES = Object.keys(PendingState);

/**
 * Verifies that every pending transfer has a stored state and the right deadline, and that each
 * state matches the post, void or expiry among the transfer rows.
 */
export class PendingCheck {
  readonly #file: CheckedFile;
  readonly #rows: RowReader;
  readonly #after: bigint;
  #pendings = 0;
  #resolved = 0;

  constructor(file: CheckedFile) {
    this.#file = file;
    this.#after = checkedAfter(file);
    this.#rows = new RowReader(file);
  }

  /**
   * Checks the chunk's pending transfers, posts, voids and expiries. It also fills
   * `chunk.resolves`, which the replay of balances needs.
   */
  check(chunk: RowChunk): void {
    const { rows } = chunk;
    this.#findResolved(chunk);
    for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
      const resolved = chunk.resolves.get(at);
      if (isPendingTransfer(rows, at)) this.#checkBooked(rows, at);
      if (resolved !== undefined) this.#checkResolved(rows, at, resolved);
      if (isExpiry(rows, at)) this.#checkExpired(rows, at);
    }
  }

  finish(): void {
    const sql = `SELECT count(*), count(*) FILTER (WHERE state > ${PendingState.pending}) FROM pending_row
      WHERE timestamp > ${this.#after}`;
    const counts = this.#file.database.prepare(sql).raw();
    const [pendings, resolved] = this.#file.reading(TABLE, () => counts.get()) as [number, number];
    if (pendings !== this.#pendings || resolved !== this.#resolved) this.#findExtra();
    mustEqual(TABLE, 'number of pending transfers', this.#pendings, pendings);
    mustEqual(TABLE, 'number of resolved ones', this.#resolved, resolved);
  }

  #findResolved(chunk: RowChunk): void {
    const { rows, resolves } = chunk;
    const offsets = offsetsOf(chunk, resolvesPending);
    const { pendingId } = TransferWord;
    const ids = concat(offsets.map((at) => rows.subarray(at + pendingId, at + pendingId + 4)));
    for (const [i, found] of this.#rows.lookUp(ids).entries()) {
      const at = offsets[i]!;
      if (found instanceof Uint32Array) resolves.set(at, found);
      else {
        const key = `${rowName(rows, at)} pending_id`;
        const id = 'the id of a pending transfer';
        differ('transfer_row', key, id, idHex(ids, i * 4));
      }
    }
  }

  #checkBooked(rows: Uint32Array, at: number): void {
    const timestamp = u64At(rows, at + TransferRowWord.rowTimestamp);
    const pending = this.#rows.pendings.rowAt(timestamp);
    const name = rowName(rows, at);
    if (pending === null) differ(TABLE, name, 'the state of a pending transfer', 'no row');
    // A pending transfer from another unit expires in that unit, so it has no deadline here.
    const seconds =
      rowKindOf(rows, at) === RowKind.creditSide ? 0n : BigInt(rows[at + TransferWord.timeout]!);
    const booked = u64At(rows, at + TransferWord.timestamp);
    const deadline = seconds === 0n ? 0n : booked + seconds * NS_PER_SECOND;
    mustEqual(TABLE, `${name} deadline`, deadline, u64At(pending, PendingRowWord.deadline));
    this.#pendings += 1;
  }

  #checkResolved(rows: Uint32Array, at: number, pending: Uint32Array): void {
    const name = rowName(rows, at);
    if (!isPendingTransfer(pending)) {
      const found = `${rowName(pending, 0)}, which is not pending`;
      differ('transfer_row', `${name} pending_id`, 'a pending transfer', found);
    }
    this.#mustBe(pending, isPost(rows, at) ? PendingState.posted : PendingState.voided, rows, at);
    const accounts = TransferWord.debitAccountId;
    const word = firstUnequal(rows, at + accounts, pending, accounts, 8);
    if (word < 0) return;
    const side = word < 4 ? TransferWord.debitAccountId : TransferWord.creditAccountId;
    const key = `${name} ${word < 4 ? 'debit' : 'credit'}_account_id`;
    differ('transfer_row', key, idHex(pending, side), idHex(rows, at + side));
  }

  #checkExpired(rows: Uint32Array, at: number): void {
    const name = rowName(rows, at);
    const [pending] = this.#rows.lookUp(rows.slice(at, at + 4));
    const expected = `the record of the pending transfer ${idHex(rows, at)}`;
    if (!(pending instanceof Uint32Array)) differ('transfer_row', name, expected, 'no such row');
    if (!isPendingTransfer(pending) || firstUnequal(rows, at, pending, 0, RECORD_WORDS) >= 0) {
      differ('transfer_row', name, expected, 'another record');
    }
    this.#mustBe(pending, PendingState.expired, rows, at);
  }

  /**
   * Checks that the pending transfer `pending` is stored with the state `state`, and with the
   * booking time of the post, void or expiry at `rows[at]` as its time of resolution.
   */
  #mustBe(pending: Uint32Array, state: PendingState, rows: Uint32Array, at: number): void {
    const timestamp = u64At(pending, TransferRowWord.rowTimestamp);
    const row = this.#rows.pendings.rowAt(timestamp);
    const name = rowName(pending, 0);
    if (row === null) differ(TABLE, name, 'the state of a pending transfer', 'no row');
    const found = STATE_NAMES[row[PendingRowWord.state]!] ?? `state ${row[PendingRowWord.state]}`;
    mustEqual(TABLE, `${name} state`, STATE_NAMES[state]!, found);
    const resolved = u64At(rows, at + TransferRowWord.rowTimestamp);
    mustEqual(TABLE, `${name} resolved`, resolved, u64At(row, PendingRowWord.resolved));
    if (timestamp > this.#after) this.#resolved += 1;
  }

  /**
   * Throws for the first stored state that has no pending transfer, or no row that resolves it as
   * it claims. Call it when the counts of states and rows differ.
   */
  #findExtra(): void {
    const next = this.#file.database.prepare(STATES).raw().safeIntegers();
    const rows = new StoredRows(this.#file);
    let last = this.#after;
    for (;;) {
      const all = this.#file.reading(TABLE, () => next.all(last)) as State[];
      if (all.length === 0) return;
      for (const [timestamp, state, resolved] of all) {
        const name = `row ${timestamp}`;
        const pending = rows.at(timestamp);
        if (pending === null || !isPendingTransfer(pending)) {
          differ(TABLE, name, 'no row', 'the state of a pending transfer');
        }
        const byNone =
          Number(state) !== PendingState.pending && !resolves(rows.at(resolved), pending);
        if (byNone) differ(TABLE, `${name} resolved`, 'a row that resolves it', `row ${resolved}`);
        last = timestamp;
      }
    }
  }
}

function resolves(row: Uint32Array | null, pending: Uint32Array): boolean {
  if (row === null) return false;
  if (isExpiry(row)) return equal(row, TransferWord.id, pending, TransferWord.id);
  return resolvesPending(row, 0) && equal(row, TransferWord.pendingId, pending, TransferWord.id);
}
