// Hand-written protobuf decoders for the frequent responses. A hex constant such as 0x0a is a
// field's tag: (field number << 3) | wire type.

import { BinaryReader } from '@bufbuild/protobuf/wire';
import { decodeNote, type Note } from './note.ts';
import { accountStatus, transferStatus } from './status.ts';
import type { Account, AccountResult, Balances, Transfer, TransferResult } from './types.ts';

const PENDING_STATES = ['none', 'pending', 'posted', 'voided', 'expired'] as const;
const CREATED = 0xffff_ffff;
const BARE_CREATED_BYTES = 22;
const ACCOUNT_EXISTS = 21;
const TRANSFER_EXISTS = 46;

export function decodeAccountResults(bytes: Uint8Array): AccountResult[] {
  return readList(bytes, (reader, end) => {
    let status = 0;
    let timestamp = 0n;
    let chainExists = false;
    while (reader.pos < end) {
      const tag = reader.uint32();
      if (tag === 0x08) status = reader.uint32();
      else if (tag === 0x11) timestamp = readU64(reader);
      else if (tag === 0x28) chainExists = reader.bool();
      else reader.skip(tag & 7);
    }
    const ok = status === CREATED || status === ACCOUNT_EXISTS || chainExists;
    return { status: accountStatus(status), ok, timestamp };
  });
}

export function decodeTransferResults(bytes: Uint8Array): TransferResult[] {
  return decodeStreamAnswer(bytes).results;
}

/**
 * Decodes a response on a SubmitTransfers stream. `messages[i]` is the number of the request
 * message that `results[i]` belongs to.
 */
export function decodeStreamAnswer(bytes: Uint8Array): {
  readonly messages: readonly number[];
  readonly results: TransferResult[];
} {
  const reader = new BinaryReader(bytes);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const results: TransferResult[] = [];
  const messages: number[] = [];
  while (reader.pos < reader.len) {
    if (isBareCreated(view, reader.pos)) {
      reader.pos += BARE_CREATED_BYTES;
      results.push({
        status: 'created',
        ok: true,
        timestamp: view.getBigUint64(reader.pos - 8, true),
      });
      continue;
    }
    const tag = reader.uint32();
    if (tag === 0x0a) results.push(transferResult(reader, endOf(reader)));
    else if (tag === 0x10 || tag === 0x18) messages.push(reader.uint32());
    else if (tag !== 0x1a) reader.skip(tag & 7);
    else for (const end = endOf(reader); reader.pos < end;) messages.push(reader.uint32());
  }
  return { messages: messages.length === 0 ? [0] : messages, results };
}

/**
 * Whether the result at `at` fits the fast path: the 14 fixed bytes that encode the status
 * `created`, followed only by the timestamp. Nearly every result does.
 */
function isBareCreated(view: DataView, at: number): boolean {
  return (
    at + BARE_CREATED_BYTES <= view.byteLength &&
    view.getInt32(at) === 0x0a14_08ff &&
    view.getInt32(at + 4) === -1 &&
    view.getInt32(at + 8) === -1 &&
    view.getUint16(at + 12) === 0x0111
  );
}

function transferResult(reader: BinaryReader, end: number): TransferResult {
  let status = 0;
  let timestamp = 0n;
  let chainExists = false;
  let debitAccount: Balances | null = null;
  let creditAccount: Balances | null = null;
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === 0x08) status = reader.uint32();
    else if (tag === 0x11) timestamp = readU64(reader);
    else if (tag === 0x1a) debitAccount = readBalances(reader);
    else if (tag === 0x22) creditAccount = readBalances(reader);
    else if (tag === 0x28) chainExists = reader.bool();
    else reader.skip(tag & 7);
  }
  const ok = status === CREATED || status === TRANSFER_EXISTS || chainExists;
  const result = { status: transferStatus(status), ok, timestamp };
  if (debitAccount === null && creditAccount === null) return result;
  return {
    ...result,
    ...(debitAccount === null ? {} : { debitAccount }),
    ...(creditAccount === null ? {} : { creditAccount }),
  };
}

export function decodeAccounts(bytes: Uint8Array): Account[] {
  return readList(bytes, readAccount);
}

export function decodeTransfers(bytes: Uint8Array): Transfer[] {
  return readList(bytes, readTransfer);
}

/**
 * Decodes the repeated field 1 of a message. Other fields, which a newer server may send, are
 * skipped.
 */
function readList<T>(bytes: Uint8Array, read: (reader: BinaryReader, end: number) => T): T[] {
  const reader = new BinaryReader(bytes);
  const items: T[] = [];
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === 0x0a) items.push(read(reader, endOf(reader)));
    else reader.skip(tag & 7);
  }
  return items;
}

export function readAccount(reader: BinaryReader, end: number): Account {
  const wide = [0n, 0n, 0n, 0n, 0n, 0n];
  let userData64 = 0n;
  let timestamp = 0n;
  const narrow = [0, 0, 0, 0];
  while (reader.pos < end) {
    const tag = reader.uint32();
    const field = tag >>> 3;
    if (field >= 1 && field <= 6) wide[field - 1] = readU128(reader);
    else if (tag === 0x39) userData64 = readU64(reader);
    else if (field >= 8 && field <= 11) narrow[field - 8] = reader.uint32();
    else if (tag === 0x61) timestamp = readU64(reader);
    else reader.skip(tag & 7);
  }
  return {
    id: wide[0]!,
    debitsPending: wide[1]!,
    debitsPosted: wide[2]!,
    creditsPending: wide[3]!,
    creditsPosted: wide[4]!,
    ledger: narrow[1]!,
    code: narrow[2]!,
    flags: narrow[3]!,
    userData128: wide[5]!,
    userData64,
    userData32: narrow[0]!,
    timestamp,
  };
}

export function readTransfer(reader: BinaryReader, end: number): Transfer {
  const wide = [0n, 0n, 0n, 0n, 0n, 0n];
  let userData64 = 0n;
  let timestamp = 0n;
  let state = 0;
  let expiresTimestamp = 0n;
  let note: Note | null = null;
  const narrow = [0, 0, 0, 0, 0];
  while (reader.pos < end) {
    const tag = reader.uint32();
    const field = tag >>> 3;
    if (field >= 1 && field <= 6) wide[field - 1] = readU128(reader);
    else if (tag === 0x39) userData64 = readU64(reader);
    else if (field >= 8 && field <= 12) narrow[field - 8] = reader.uint32();
    else if (tag === 0x69) timestamp = readU64(reader);
    else if (tag === 0x70) state = reader.uint32();
    else if (tag === 0x79) expiresTimestamp = readU64(reader);
    else if (tag === 0x82) note = decodeNote(reader, endOf(reader));
    else reader.skip(tag & 7);
  }
  const row: Transfer = {
    id: wide[0]!,
    debitAccountId: wide[1]!,
    creditAccountId: wide[2]!,
    amount: wide[3]!,
    ledger: narrow[2]!,
    code: narrow[3]!,
    pendingId: wide[4]!,
    timeout: narrow[1]!,
    flags: narrow[4]!,
    userData128: wide[5]!,
    userData64,
    userData32: narrow[0]!,
    timestamp,
    pendingState: PENDING_STATES[state] ?? 'none',
    expiresTimestamp,
  };
  return note === null ? row : Object.assign(row, { note });
}

export function readBalances(reader: BinaryReader): Balances {
  const wide = [0n, 0n, 0n, 0n];
  const end = endOf(reader);
  while (reader.pos < end) {
    const tag = reader.uint32();
    const field = tag >>> 3;
    if (field >= 1 && field <= 4) wide[field - 1] = readU128(reader);
    else reader.skip(tag & 7);
  }
  return {
    debitsPending: wide[0]!,
    debitsPosted: wide[1]!,
    creditsPending: wide[2]!,
    creditsPosted: wide[3]!,
  };
}

/** Reads the length of a nested message, and returns the position at which it ends. */
export function endOf(reader: BinaryReader): number {
  const length = reader.uint32();
  return reader.pos + length;
}

/**
 * The size of the scratch buffer in which 64- and 128-bit numbers are assembled. Bigint arithmetic
 * would allocate at every step.
 */
const WIDE_BYTES = 16;
const WIDE = new DataView(new ArrayBuffer(WIDE_BYTES));

export function readU64(reader: BinaryReader): bigint {
  WIDE.setUint32(4, reader.fixed32());
  WIDE.setUint32(0, reader.fixed32());
  return WIDE.getBigUint64(0);
}

export function readU128(reader: BinaryReader): bigint {
  const bytes = reader.bytes();
  const zeros = WIDE_BYTES - bytes.length;
  if (zeros < 0) throw new Error(`a number of ${bytes.length} bytes`);
  for (let at = 0; at < WIDE_BYTES; at += 1) WIDE.setUint8(at, at < zeros ? 0 : bytes[at - zeros]!);
  const low = WIDE.getBigUint64(8);
  return zeros >= 8 ? low : (WIDE.getBigUint64(0) << 64n) | low;
}
