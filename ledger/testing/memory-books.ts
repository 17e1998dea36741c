import { mergeRecords } from '../audit/merge.ts';
import type { AuditBatch, AuditCursor } from '../audit/source.ts';
import { applyBalances, BALANCE_ROW_WORDS, BalanceRowWord } from '../balance-row.ts';
import { isBlocking } from '../block.ts';
import type { LookUpResult } from '../ids/look-up.ts';
import {
  ACCOUNT_ROW_WORDS,
  AccountRowWord,
  CHANNEL_ROW_WORDS,
  ChannelRowWord,
  DECISION_ROW_WORDS,
  DecisionRowWord,
  EVENT_ROW_WORDS,
  EventRowWord,
  FAILED_ID_ROW_WORDS,
  OPEN_ROW_WORDS,
  OpenRowWord,
  PENDING_ROW_WORDS,
  PendingRowWord,
  PendingState,
  REQUESTED_ROW_WORDS,
  RequestedRowWord,
  TIMEOUT_ROW_WORDS,
  TimeoutRowWord,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
} from '../layout.ts';
import { hasOwnId } from '../row-kind.ts';
import { newestSeals } from '../state/seals.ts';
import { concat } from '../words.ts';
import { type BooksImage, CLOSED_ROW_WORDS, emptyImage, type WriteBatch } from '../write-batch.ts';
import { getWords, idWords } from './records.ts';

/**
 * In-memory books for tests, made of maps. They store each write batch, and check little except its
 * index.
 */
export class MemoryBooks {
  #image: BooksImage;
  readonly #accounts: Uint32Array[] = [];
  /** Rows of all kinds, by row timestamp. */
  readonly #rows = new Map<bigint, Uint32Array>();
  readonly #ids = new Map<bigint, Uint32Array>();
  readonly #inOrder: Uint32Array[] = [];
  readonly #failedIds = new Set<bigint>();
  readonly #pendings = new Map<bigint, Uint32Array>();
  readonly #requested = new Map<bigint, Uint32Array>();
  readonly #opened = new Map<bigint, Uint32Array>();
  readonly #decisions = new Map<bigint, Uint32Array>();
  readonly #channels = new Map<number, Uint32Array>();
  readonly history: Uint32Array[] = [];
  /** Event rows, ascending by sequence number. */
  readonly #events: Uint32Array[] = [];
  #lastRowTimestamp = 0n;

  constructor(unit: number) {
    this.#image = emptyImage(unit);
  }

  get index(): number {
    return this.#image.index;
  }

  commit(batch: WriteBatch): void {
    if (batch.afterIndex !== this.index) {
      throw new Error(`a fold after ${batch.afterIndex} for books at ${this.index}`);
    }
    for (const row of rowsOf(batch.accounts, ACCOUNT_ROW_WORDS)) {
      this.#accounts[row[AccountRowWord.handle]!] = row;
    }
    for (const row of rowsOf(batch.balances, BALANCE_ROW_WORDS)) {
      applyBalances(row, 0, this.#accounts[row[BalanceRowWord.handle]!]!, 0);
    }
    for (const row of rowsOf(batch.transfers, TRANSFER_ROW_WORDS)) this.#addRow(row);
    for (const row of rowsOf(batch.failedIds, FAILED_ID_ROW_WORDS)) {
      const id = getWords(row, 0, 4);
      if (this.#ids.has(id) || this.#failedIds.has(id)) throw new Error(`${id} burnt twice`);
      this.#failedIds.add(id);
    }
    for (const row of rowsOf(batch.pendings, PENDING_ROW_WORDS)) this.#setPending(row);
    for (const row of rowsOf(batch.requested, REQUESTED_ROW_WORDS)) {
      const amount = row.slice(RequestedRowWord.amount, RequestedRowWord.amount + 4);
      this.#requested.set(getWords(row, RequestedRowWord.timestamp, 2), amount);
    }
    this.#commitCrossings(batch);
    this.history.push(batch.history);
    const { unit, throughIndex, throughTerm, lastTimestamp, digest, ruleVersion } = batch;
    const slots = batch.slots ?? this.#image.slots;
    for (const row of rowsOf(batch.events, EVENT_ROW_WORDS)) {
      this.#events.push(row);
      if (row[EventRowWord.sequence] !== this.#events.length) throw new Error('an event is lost');
    }
    const seals = newestSeals(this.#image.seals, batch.seals);
    const at = {
      index: throughIndex,
      term: throughTerm,
      lastTimestamp,
      digest,
      ruleVersion,
      slots,
      seals,
      eventCount: this.#events.length,
      keyGeneration: batch.keyGeneration,
    };
    this.#image = { ...emptyImage(unit), ...at };
  }

  image(): BooksImage {
    return {
      ...this.#image,
      accountCount: this.#accounts.length,
      accounts: this.#accounts.map((row) => row.slice()),
      opened: join(this.#opened),
      decisions: join(this.#decisions),
      channels: join(this.#channels),
      timeouts: [this.#timeouts()],
      blocks: [...this.#pendings]
        .filter(([, row]) => row[PendingRowWord.state] === PendingState.pending)
        .map(([at]) => this.#rows.get(at)!)
        .filter((row) => isBlocking(row)),
      lastRowTimestamp: this.#lastRowTimestamp,
      maxTransferId: idWords(maxOf([...this.#ids.keys(), ...this.#failedIds])),
      transferCount: this.#rows.size,
    };
  }

  /** Looks up transfer ids, which have 4 words each. */
  lookUp(ids: Uint32Array): LookUpResult[] {
    return rowsOf(ids, 4).map((words) => {
      const id = getWords(words, 0, 4);
      const row = this.#ids.get(id);
      if (row === undefined) return this.#failedIds.has(id) ? 'burnt' : null;
      return this.#withState(row);
    });
  }

  /** Returns at most `limit` ids after `id`, including failed ids: ascending, 4 words each. */
  idsAfter(id: Uint32Array | null, limit: number): Uint32Array {
    const after = id === null ? -1n : getWords(id, 0, 4);
    const ids = [...this.#ids.keys(), ...this.#failedIds].filter((known) => known > after);
    ids.sort((a, b) => (a < b ? -1 : 1));
    return Uint32Array.from(ids.slice(0, limit).flatMap((known) => [...idWords(known)]));
  }

  /** Returns the row for each timestamp (2 words), or null where there is none. */
  rowsAt(timestamps: Uint32Array): (Uint32Array | null)[] {
    return rowsOf(timestamps, 2).map((words) => {
      const row = this.#rows.get(getWords(words, 0, 2));
      return row === undefined ? null : this.#withState(row);
    });
  }

  /** Returns the next records for the unit's audit log. */
  readAudit(after: AuditCursor, limit: number): AuditBatch {
    const from = this.#inOrder.findLastIndex((row) => rowTime(row) <= after.row) + 1;
    const rows = this.#inOrder.slice(from, from + limit);
    const requested = rows.flatMap((row) => {
      const amount = this.#requested.get(rowTime(row));
      const timestamp = row.subarray(TransferRowWord.rowTimestamp);
      return amount === undefined ? [] : [Uint32Array.of(...timestamp, 0, 0, ...amount)];
    });
    const events = concat(this.#events.slice(after.event));
    return mergeRecords(after, { rows: concat(rows), requested: concat(requested), events }, limit);
  }

  /** Returns the rows of all kinds, ascending by row timestamp. */
  transfers(): Uint32Array[] {
    return [...this.#inOrder];
  }

  #addRow(row: Uint32Array): void {
    const at = rowTime(row);
    if (at <= this.#lastRowTimestamp) throw new Error(`row ${at} is not the newest`);
    this.#lastRowTimestamp = at;
    this.#rows.set(at, row);
    this.#inOrder.push(row);
    if (!hasOwnId(row)) return;
    const id = getWords(row, 0, 4);
    if (this.#ids.has(id) || this.#failedIds.has(id)) throw new Error(`a second row of ${id}`);
    this.#ids.set(id, row);
  }

  #setPending(row: Uint32Array): void {
    const at = getWords(row, PendingRowWord.timestamp, 2);
    const isNew = row[PendingRowWord.state] === PendingState.pending;
    if (isNew === this.#pendings.has(at)) throw new Error(`pending ${at} comes twice or too late`);
    if (!this.#rows.has(at)) throw new Error(`pending ${at} has no row`);
    this.#pendings.set(at, row);
  }

  #withState(row: Uint32Array): Uint32Array {
    const copy = row.slice();
    copy[TransferRowWord.pendingState] =
      this.#pendings.get(rowTime(row))?.[PendingRowWord.state] ?? PendingState.none;
    return copy;
  }

  #timeouts(): Uint32Array {
    const waiting = [...this.#pendings.values()].filter(
      (row) =>
        row[PendingRowWord.state] === PendingState.pending &&
        getWords(row, PendingRowWord.deadline, 2) !== 0n,
    );
    const words = new Uint32Array(waiting.length * TIMEOUT_ROW_WORDS);
    waiting.forEach((row, i) => {
      const at = i * TIMEOUT_ROW_WORDS;
      const { timestamp, deadline } = PendingRowWord;
      words.set(row.subarray(timestamp, timestamp + 2), at + TimeoutRowWord.timestamp);
      words.set(row.subarray(deadline, deadline + 2), at + TimeoutRowWord.deadline);
    });
    return words;
  }

  #commitCrossings(batch: WriteBatch): void {
    for (const row of rowsOf(batch.closed, CLOSED_ROW_WORDS)) {
      const key = keyOf(row[OpenRowWord.farUnit]!, getWords(row, OpenRowWord.sequence, 2));
      if (!this.#opened.delete(key)) throw new Error(`crossing ${key} was closed but not open`);
    }
    for (const row of rowsOf(batch.opened, OPEN_ROW_WORDS)) {
      const sequence = getWords(row, OpenRowWord.sequence, 2);
      const key = keyOf(row[OpenRowWord.farUnit]!, sequence);
      if (this.#opened.has(key)) throw new Error(`crossing ${key} was opened twice`);
      this.#opened.set(key, row);
    }
    for (const row of rowsOf(batch.decisions, DECISION_ROW_WORDS)) {
      const sequence = getWords(row, DecisionRowWord.sequence, 2);
      this.#decisions.set(keyOf(row[DecisionRowWord.homeUnit]!, sequence), row);
    }
    for (const row of rowsOf(batch.channels, CHANNEL_ROW_WORDS)) {
      const otherUnit = row[ChannelRowWord.otherUnit]!;
      this.#channels.set(otherUnit, row);
      const forgotten = keyOf(otherUnit, getWords(row, ChannelRowWord.forgottenThrough, 2));
      for (const key of this.#decisions.keys()) {
        if (key >> 64n === BigInt(otherUnit) && key <= forgotten) this.#decisions.delete(key);
      }
    }
  }
}

function keyOf(unit: number, sequence: bigint): bigint {
  return (BigInt(unit) << 64n) | sequence;
}

export function rowTime(row: Uint32Array): bigint {
  return getWords(row, TransferRowWord.rowTimestamp, 2);
}

export function rowsOf(words: Uint32Array, rowWords: number): Uint32Array[] {
  const count = words.length / rowWords;
  return Array.from({ length: count }, (_, i) => words.slice(i * rowWords, (i + 1) * rowWords));
}

function join<K extends bigint | number>(byKey: Map<K, Uint32Array>): Uint32Array {
  const sorted = [...byKey].sort(([a], [b]) => (a < b ? -1 : 1));
  return Uint32Array.from(sorted.flatMap(([, row]) => [...row]));
}

function maxOf(ids: readonly bigint[]): bigint {
  return ids.reduce((max, id) => (id > max ? id : max), 0n);
}
