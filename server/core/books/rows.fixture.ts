import {
  CHANNEL_ROW_WORDS,
  ChannelRowWord,
  DECISION_ROW_WORDS,
  DecisionRowWord,
  OPEN_ROW_WORDS,
  OpenRowWord,
  PENDING_ROW_WORDS,
  PendingRowWord,
  type PendingState,
  REQUESTED_ROW_WORDS,
  RequestedRowWord,
  RuleVersion,
  SEAL_CHUNK_WORDS,
  SEAL_HEADER_WORDS,
  SEAL_ROW_WORDS,
  SealRowWord,
  SealWord,
} from '../../../ledger/layout.ts';
import { CLOSED_ROW_WORDS, type WriteBatch } from '../../../ledger/write-batch.ts';
import { putU64 } from '../words.ts';

export const FIRST_TIMESTAMP = 1_800_000_000_000_000_000n;

/** Returns a write batch that changes only the index. */
export function emptyWriteBatch(
  unit: number,
  afterIndex: number,
  throughIndex: number,
): WriteBatch {
  return {
    unit,
    afterIndex,
    throughIndex,
    throughTerm: 1,
    lastTimestamp: FIRST_TIMESTAMP,
    digest: '0123456789abcdef',
    ruleVersion: RuleVersion.last,
    membership: null,
    slots: null,
    accounts: new Uint32Array(0),
    balances: new Uint32Array(0),
    transfers: new Uint32Array(0),
    pendings: new Uint32Array(0),
    requested: new Uint32Array(0),
    history: new Uint32Array(0),
    failedIds: new Uint32Array(0),
    opened: new Uint32Array(0),
    closed: new Uint32Array(0),
    decisions: new Uint32Array(0),
    channels: new Uint32Array(0),
    seals: new Uint32Array(0),
    events: new Uint32Array(0),
    notes: new Uint32Array(0),
    keyGeneration: 0,
  };
}

export function openRow(farUnit: number, sequence: bigint): Uint32Array {
  const row = new Uint32Array(OPEN_ROW_WORDS).fill(0xabcd_0000 + farUnit);
  row[OpenRowWord.farUnit] = farUnit;
  putU64(row, OpenRowWord.sequence, sequence);
  return row;
}

export function closedRow(farUnit: number, sequence: bigint): Uint32Array {
  return openRow(farUnit, sequence).slice(0, CLOSED_ROW_WORDS).fill(0, 1, 2);
}

export function decisionRow(
  homeUnit: number,
  sequence: bigint,
  status = 0xbcde_0000,
  timestamp = 0xbcde_0000n,
): Uint32Array {
  const row = new Uint32Array(DECISION_ROW_WORDS);
  row[DecisionRowWord.homeUnit] = homeUnit;
  row[DecisionRowWord.status] = status;
  putU64(row, DecisionRowWord.sequence, sequence);
  putU64(row, DecisionRowWord.timestamp, timestamp);
  return row;
}

export function channelRow(otherUnit: number, last: bigint, forgotten: bigint): Uint32Array {
  const row = new Uint32Array(CHANNEL_ROW_WORDS);
  row[ChannelRowWord.otherUnit] = otherUnit;
  putU64(row, ChannelRowWord.lastSequence, last);
  putU64(row, ChannelRowWord.forgottenThrough, forgotten);
  return row;
}

/** The seal has no accounts but one open crossing, so it has more than one part. */
export function sealRows(epoch: number, after = epoch - 1): Uint32Array {
  const parts = 2;
  const seal = new Uint32Array(parts * SEAL_CHUNK_WORDS);
  seal[SealWord.epoch] = epoch;
  seal[SealWord.after] = after;
  seal[SealWord.openCount] = 1;
  seal.set(openRow(9, BigInt(epoch)), SEAL_HEADER_WORDS);
  const rows = new Uint32Array(parts * SEAL_ROW_WORDS);
  for (let part = 0; part < parts; part += 1) {
    const at = part * SEAL_ROW_WORDS;
    rows[at + SealRowWord.epoch] = epoch;
    rows[at + SealRowWord.chunks] = parts;
    rows[at + SealRowWord.chunk] = part;
    const from = part * SEAL_CHUNK_WORDS;
    rows.set(seal.subarray(from, from + SEAL_CHUNK_WORDS), at + SealRowWord.words);
  }
  return rows;
}

export function clearingAccountId(ledger: number, otherUnit: number): Uint32Array {
  return Uint32Array.of((otherUnit << 16) | 1, ledger, 0xffff_ffff, 0xffff_ffff);
}

export function pendingRow(
  timestamp: bigint,
  state: PendingState,
  deadline = 0n,
  resolved = 0n,
): Uint32Array {
  const row = new Uint32Array(PENDING_ROW_WORDS);
  putU64(row, PendingRowWord.timestamp, timestamp);
  row[PendingRowWord.state] = state;
  putU64(row, PendingRowWord.deadline, deadline);
  putU64(row, PendingRowWord.resolved, resolved);
  return row;
}

export function requestedRow(timestamp: bigint, amount: ArrayLike<number>): Uint32Array {
  const row = new Uint32Array(REQUESTED_ROW_WORDS);
  putU64(row, RequestedRowWord.timestamp, timestamp);
  row.set(amount, RequestedRowWord.amount);
  return row;
}

/** Returns a copy of each row. */
export function split(rows: Uint32Array, rowWords: number): Uint32Array[] {
  const count = rows.length / rowWords;
  return Array.from({ length: count }, (_, row) =>
    rows.slice(row * rowWords, (row + 1) * rowWords),
  );
}
