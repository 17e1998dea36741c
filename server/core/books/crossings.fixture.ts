import {
  OpenRowWord,
  PendingState,
  RECORD_WORDS,
  RowKind,
  TransferRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import type { WriteBatch } from '../../../ledger/write-batch.ts';
import { NS_PER_SECOND } from '../../../proto/time.ts';
import { u64At } from '../words.ts';
import { rowKindOf } from './row.ts';
import {
  channelRow,
  closedRow,
  decisionRow,
  openRow,
  pendingRow,
  requestedRow,
} from './rows.fixture.ts';

const CREATED = 0xffff_ffff;

export interface OpenPending {
  readonly row: Uint32Array;
  /** The deadline is 0 if the transfer never expires. */
  readonly deadline: bigint;
}

/** Tracks the unresolved pending transfers, and the pending-state rows for the next write batch. */
export class MadePendings {
  readonly open: OpenPending[] = [];
  /** The states are found by row timestamp. */
  readonly states = new Map<bigint, PendingState>();
  /** The amounts, of four words each, are found by row timestamp. */
  readonly requested = new Map<bigint, Uint32Array>();
  #pendings: number[] = [];
  #requested: number[] = [];

  book(row: Uint32Array): void {
    const timestamp = rowTimestamp(row);
    // A pending transfer that came from another unit expires there.
    const seconds = rowKindOf(row) === RowKind.creditSide ? 0n : BigInt(row[TransferWord.timeout]!);
    const booked = u64At(row, TransferWord.timestamp);
    const deadline = seconds === 0n ? 0n : booked + seconds * NS_PER_SECOND;
    this.open.push({ row: row.slice(), deadline });
    this.states.set(timestamp, PendingState.pending);
    this.#pendings.push(...pendingRow(timestamp, PendingState.pending, deadline));
  }

  resolve(pending: OpenPending, state: PendingState, resolved: bigint): void {
    const timestamp = rowTimestamp(pending.row);
    this.open.splice(this.open.indexOf(pending), 1);
    this.states.set(timestamp, state);
    this.#pendings.push(...pendingRow(timestamp, state, pending.deadline, resolved));
  }

  request(timestamp: bigint, amount: Uint32Array): void {
    this.requested.set(timestamp, amount);
    this.#requested.push(...requestedRow(timestamp, amount));
  }

  take(): Pick<WriteBatch, 'pendings' | 'requested'> {
    const taken = {
      pendings: Uint32Array.from(this.#pendings),
      requested: Uint32Array.from(this.#requested),
    };
    this.#pendings = [];
    this.#requested = [];
    return taken;
  }
}

export interface OpenCrossing {
  readonly row: Uint32Array;
  readonly sequence: bigint;
  readonly kind: number;
}

/** A unit's end of the channel to one other unit, with its open crossings and its decisions. */
export class MadeCrossings {
  readonly #otherUnit: number;
  readonly open: OpenCrossing[] = [];
  #opened: OpenCrossing[] = [];
  #closed: number[] = [];
  #decisions: number[] = [];
  #lastSequence = 0n;
  #decided = 0n;
  #changed = false;

  constructor(otherUnit: number) {
    this.#otherUnit = otherUnit;
  }

  /** The row is a hold, or the end of a pending transfer. */
  add(row: Uint32Array, kind: number): void {
    this.#lastSequence += 1n;
    const hold = { row: row.slice(), sequence: this.#lastSequence, kind };
    this.open.push(hold);
    this.#opened.push(hold);
    this.#changed = true;
  }

  /** Closes a cross-unit transfer. A write batch omits one that it both opens and closes. */
  settle(hold: OpenCrossing): void {
    this.open.splice(this.open.indexOf(hold), 1);
    const at = this.#opened.indexOf(hold);
    if (at >= 0) this.#opened.splice(at, 1);
    else this.#closed.push(...closedRow(this.#otherUnit, hold.sequence));
  }

  decide(row: Uint32Array): void {
    this.#decided += 1n;
    const decision = decisionRow(this.#otherUnit, this.#decided, CREATED, rowTimestamp(row));
    this.#decisions.push(...decision);
    this.#changed = true;
  }

  take(): Pick<WriteBatch, 'opened' | 'closed' | 'decisions' | 'channels'> {
    const opened = this.#opened.flatMap(({ row, sequence, kind }) => {
      const open = openRow(this.#otherUnit, sequence);
      open[OpenRowWord.kindAndFlags] = kind;
      open.set(row.subarray(0, RECORD_WORDS), OpenRowWord.record);
      return [...open];
    });
    const channel = channelRow(this.#otherUnit, this.#lastSequence, 0n);
    const taken = {
      opened: Uint32Array.from(opened),
      closed: Uint32Array.from(this.#closed),
      decisions: Uint32Array.from(this.#decisions),
      channels: this.#changed ? channel : new Uint32Array(0),
    };
    this.#opened = [];
    this.#closed = [];
    this.#decisions = [];
    this.#changed = false;
    return taken;
  }
}

export function rowTimestamp(row: Uint32Array): bigint {
  return u64At(row, TransferRowWord.rowTimestamp);
}
