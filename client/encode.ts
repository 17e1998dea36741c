// Hand-written protobuf encoders for the frequent requests, which validate each value as they write
// it. A hex constant such as 0x0a is a field's tag: (field number << 3) | wire type.

import { NOTE_BYTES_MAX } from '../proto/note.ts';
import { ClientError } from './error.ts';
import { NOTE_TEXTS, type Note, noteProblem } from './note.ts';
import { type NewAccount, type NewTransfer, TransferFlag } from './types.ts';

/** The maximum number of accounts, transfers or ids in one request. */
const EVENTS_MAX = 8_190;
/**
 * The maximum encoded size of an account or a transfer without a note: tag and length, 6 u128, 2
 * u64, 3 u32 and 2 u16.
 */
const EVENT_BYTES_MAX = 3 + 6 * 18 + 2 * 9 + 3 * 6 + 2 * 4;
/**
 * The maximum encoded size of a transfer note: its texts, plus tags, lengths and the 10 characters
 * of the value day.
 */
const NOTE_WIRE_BYTES_MAX = NOTE_BYTES_MAX + 128;
/** The encoded size of a boolean field that is true: the tag and a 1. */
const FLAG_BYTES = 2;
export const BALANCES_TAG = 0x10;
/**
 * The size of the shared buffers that single transfers are encoded into. Allocating a buffer for
 * each would cost more than encoding it.
 */
const CHUNK_BYTES = 16 << 10;
let chunk: Encoder | null = null;

/**
 * The mandatory fields of a new account. `undefined` is refused, because an omitted protobuf field
 * means 0, and JavaScript callers may forget a value.
 */
const ACCOUNT_NEEDS = ['id', 'ledger', 'code'] as const;
const TRANSFER_NEEDS = [
  'id',
  'debitAccountId',
  'creditAccountId',
  'amount',
  'ledger',
  'code',
] as const;
/** The mandatory fields of a post, which takes the others from its pending transfer. */
const POST_NEEDS = ['id', 'pendingId', 'amount'] as const;
const VOID_NEEDS = ['id', 'pendingId'] as const;

const U64_MAX = 2n ** 64n - 1n;
const U128_MAX = 2n ** 128n - 1n;

/** Encodes one transfer as an element of a request's `transfers` field. */
export function encodeTransfer(transfer: NewTransfer): Buffer {
  // Take the shared buffer while writing: a getter on the caller's object could submit another
  // transfer meanwhile, which then gets a new buffer.
  const encoder =
    chunk !== null && chunk.pos <= CHUNK_BYTES - EVENT_BYTES_MAX - NOTE_WIRE_BYTES_MAX
      ? chunk
      : new Encoder(CHUNK_BYTES);
  chunk = null;
  const start = encoder.pos;
  encoder.transfer(transfer, 'transfer');
  chunk = encoder;
  return encoder.finish(start);
}

export function encodeTransfers(transfers: readonly NewTransfer[], balances: boolean): Buffer {
  const count = countOf('transfers', transfers);
  const encoder = new Encoder(count * EVENT_BYTES_MAX + FLAG_BYTES);
  let i = 0;
  try {
    for (; i < count; i += 1) encoder.transfer(transfers[i]!, 'transfers', count - i - 1);
  } catch (error) {
    // Encode the invalid transfer again, to throw with its index in the message. Building that path
    // for every transfer would be slow.
    new Encoder(EVENT_BYTES_MAX).transfer(transfers[i]!, `transfers[${i}]`);
    throw error;
  }
  if (balances) encoder.u32(BALANCES_TAG, 1, '');
  return encoder.finish();
}

export function encodeAccounts(accounts: readonly NewAccount[]): Buffer {
  const count = countOf('accounts', accounts);
  const encoder = new Encoder(count * EVENT_BYTES_MAX);
  for (let i = 0; i < count; i += 1) encoder.account(accounts[i]!, `accounts[${i}]`);
  return encoder.finish();
}

/**
 * Encodes a request with a list of ids. `consistent` is field 2 of LookupAccounts and
 * LookupTransfers, and `notes` is field 3 of LookupTransfers.
 */
export function encodeIds(ids: readonly bigint[], consistent = false, notes = false): Buffer {
  const count = countOf('ids', ids);
  const encoder = new Encoder(count * 18 + 2 * FLAG_BYTES);
  for (let i = 0; i < count; i += 1) encoder.element(0x0a, ids[i]!, `ids[${i}]`);
  encoder.u32(0x10, Number(consistent), '');
  encoder.u32(0x18, Number(notes), '');
  return encoder.finish();
}

function countOf(what: string, events: readonly unknown[] | undefined): number {
  const count = events?.length ?? 0;
  if (count >= 1 && count <= EVENTS_MAX) return count;
  throw new ClientError('invalid_argument', `${what}: ${count}, must be 1 .. ${EVENTS_MAX}`);
}

/**
 * Whether a transfer is neither a post nor a void, and has all mandatory fields. This fast path
 * avoids looping over a list of field names.
 */
function hasUsualFields(transfer: Partial<NewTransfer>): boolean {
  return (
    needsOf(transfer.flags) === TRANSFER_NEEDS &&
    transfer.id !== undefined &&
    transfer.debitAccountId !== undefined &&
    transfer.creditAccountId !== undefined &&
    transfer.amount !== undefined &&
    transfer.ledger !== undefined &&
    transfer.code !== undefined
  );
}

function needsOf(flags: unknown): readonly (keyof NewTransfer)[] {
  if (typeof flags !== 'number') return TRANSFER_NEEDS;
  if ((flags & TransferFlag.postPendingTransfer) !== 0) return POST_NEEDS;
  return (flags & TransferFlag.voidPendingTransfer) === 0 ? TRANSFER_NEEDS : VOID_NEEDS;
}

function checkGiven<Event>(event: Event, needs: readonly (keyof Event & string)[], path: string) {
  for (const name of needs) if (event[name] === undefined) failArg(path, name, undefined, 'given');
}

class Encoder {
  pos = 0;
  #bytes: Buffer;
  /**
   * A view of `#bytes`. A DataView writes the low 64 bits of a bigint several times as fast as a
   * Buffer.
   */
  #view: DataView;

  constructor(capacityBytes: number) {
    this.#bytes = Buffer.allocUnsafe(capacityBytes);
    this.#view = new DataView(this.#bytes.buffer, this.#bytes.byteOffset, capacityBytes);
  }

  finish(start = 0): Buffer {
    return this.#bytes.subarray(start, this.pos);
  }

  /**
   * Appends a transfer. `path` names it in errors. If a note makes the buffer grow, space is kept
   * for `following` more transfers without notes.
   */
  transfer(transfer: NewTransfer, path: string, following = 0): void {
    checkObject(transfer, path);
    if (!hasUsualFields(transfer)) checkGiven(transfer, needsOf(transfer.flags), path);
    const start = this.#open();
    this.u128(0x0a, transfer.id, path, 'id');
    this.u128(0x12, transfer.debitAccountId, path, 'debitAccountId');
    this.u128(0x1a, transfer.creditAccountId, path, 'creditAccountId');
    // An amount of 0 is written too, because a server refuses a post without an amount.
    if (transfer.amount !== undefined) this.element(0x22, transfer.amount, path, 'amount');
    this.u128(0x2a, transfer.pendingId, path, 'pendingId');
    this.u128(0x32, transfer.userData128, path, 'userData128');
    this.u64(0x39, transfer.userData64, path, 'userData64');
    this.u32(0x40, transfer.userData32, path, 'userData32');
    this.u32(0x48, transfer.timeout, path, 'timeout');
    this.u32(0x50, transfer.ledger, path, 'ledger');
    this.u32(0x58, transfer.code, path, 'code', 0xffff);
    this.u32(0x60, transfer.flags, path, 'flags', 0xffff);
    this.u64(0x69, transfer.timestamp, path, 'timestamp');
    const { note } = transfer;
    if (note !== undefined) this.#note(note, path, following);
    this.#close(start);
  }

  #note(note: Note, path: string, following: number): void {
    const problem = noteProblem(note);
    if (problem !== null) {
      const field = problem.field === '' ? 'note' : `note.${problem.field}`;
      throw new ClientError('invalid_argument', `${path}.${field}: ${problem.text}`);
    }
    const needed = this.pos + NOTE_WIRE_BYTES_MAX + following * EVENT_BYTES_MAX + FLAG_BYTES;
    if (needed > this.#bytes.length) {
      const bytes = Buffer.allocUnsafe(2 * needed);
      this.#bytes.copy(bytes, 0, 0, this.pos);
      this.#bytes = bytes;
      this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    }
    // The tag of field 16 has two bytes.
    this.#bytes[this.pos] = 0x82;
    this.pos += 1;
    const start = this.#open(0x01);
    for (let i = 0; i < NOTE_TEXTS.length; i += 1) this.#text(0x0a + 8 * i, note[NOTE_TEXTS[i]!]);
    for (const [key, value] of note.metadata === undefined ? [] : Object.entries(note.metadata)) {
      const pair = this.#open(0x2a);
      this.#text(0x0a, key);
      this.#text(0x12, value);
      this.#close(pair);
    }
    this.#text(0x32, note.valueDay);
    this.#close(start);
  }

  #text(tag: number, value: string | undefined): void {
    if (value === undefined || value === '') return;
    const start = this.#open(tag);
    this.pos += this.#bytes.write(value, start);
    this.#close(start);
  }

  account(account: NewAccount, path: string): void {
    checkObject(account, path);
    checkGiven(account, ACCOUNT_NEEDS, path);
    const start = this.#open();
    this.u128(0x0a, account.id, path, 'id');
    this.u128(0x32, account.userData128, path, 'userData128');
    this.u64(0x39, account.userData64, path, 'userData64');
    this.u32(0x40, account.userData32, path, 'userData32');
    this.u32(0x48, account.ledger, path, 'ledger');
    this.u32(0x50, account.code, path, 'code', 0xffff);
    this.u32(0x58, account.flags, path, 'flags', 0xffff);
    this.u64(0x61, account.timestamp, path, 'timestamp');
    this.#close(start);
  }

  /** Appends a 128-bit field, or nothing for 0 or undefined. */
  u128(tag: number, value: bigint | undefined, path: string, name?: string): void {
    if (value === undefined) return;
    const { pos } = this;
    this.element(tag, value, path, name);
    if (this.pos === pos + 10 && this.#endsWithZero()) this.pos = pos;
  }

  /**
   * Appends a 128-bit value as big-endian bytes, 8 if they suffice and otherwise 16. It writes 0
   * too, because a list must not lose an element.
   */
  element(tag: number, value: bigint, path: string, name?: string): void {
    const { pos } = this;
    const isNarrow = isU64(value);
    if (!isNarrow) {
      const high = typeof value === 'bigint' ? value >> 64n : -1n;
      if (!isU64(high)) bigintOf(value, 128, path, name);
      this.#view.setBigUint64(pos + 2, high);
    }
    const length = isNarrow ? 8 : 16;
    this.#bytes[pos] = tag;
    this.#bytes[pos + 1] = length;
    this.pos = pos + 2 + length;
    this.#view.setBigUint64(this.pos - 8, value);
  }

  /** Appends a fixed64 field, or nothing for 0 or undefined. */
  u64(tag: number, value: bigint | undefined, path: string, name: string): void {
    if (value === undefined) return;
    if (!isU64(value)) bigintOf(value, 64, path, name);
    this.#bytes[this.pos] = tag;
    this.#view.setBigUint64(this.pos + 1, value, true);
    this.pos += 9;
    if (this.#endsWithZero()) this.pos -= 9;
  }

  /**
   * Whether the last 8 bytes written are all 0. Reading them back is faster than comparing a bigint
   * with 0.
   */
  #endsWithZero(): boolean {
    return (this.#view.getInt32(this.pos - 8) | this.#view.getInt32(this.pos - 4)) === 0;
  }

  /** Appends a varint field, or nothing for 0 or undefined. */
  u32(
    tag: number,
    value: number | undefined,
    path: string,
    name?: string,
    max = 0xffff_ffff,
  ): void {
    if (value === undefined || value === 0) return;
    u32Of(value, path, name, max);
    const bytes = this.#bytes;
    let { pos } = this;
    bytes[pos] = tag;
    pos += 1;
    while (value > 0x7f) {
      bytes[pos] = value | 0x80;
      pos += 1;
      value >>>= 7;
    }
    bytes[pos] = value;
    this.pos = pos + 1;
  }

  /**
   * Begins a length-delimited field, and returns the start of its content for `#close`, which
   * writes the length. The default tag is field 1, a request's list of accounts or transfers.
   */
  #open(tag = 0x0a): number {
    this.#bytes[this.pos] = tag;
    this.pos += 2;
    return this.pos;
  }

  #close(start: number): void {
    const bytes = this.#bytes;
    const length = this.pos - start;
    if (length < 0x80) {
      bytes[start - 1] = length;
      return;
    }
    bytes.copyWithin(start + 1, start, this.pos);
    bytes[start - 1] = length | 0x80;
    bytes[start] = length >>> 7;
    this.pos += 1;
  }
}

/**
 * Whether the value is a bigint from 0 to 2^64-1. It uses a single bigint comparison, because each
 * is a slow call out of V8's compiled code.
 */
function isU64(value: unknown): boolean {
  return typeof value === 'bigint' && BigInt.asUintN(64, value) === value;
}

function checkObject(value: unknown, path: string): void {
  if (typeof value !== 'object' || value === null) failArg(path, undefined, value, 'an object');
}

export function checkedText(value: unknown, path: string): string {
  return typeof value === 'string' ? value : failArg(path, undefined, value, 'a text');
}

export function u32Of(value: unknown, path: string, name?: string, max = 0xffff_ffff): number {
  const isWhole = Number.isInteger(value) && (value as number) >= 0 && (value as number) <= max;
  return isWhole ? (value as number) : failArg(path, name, value, `an integer, 0 .. ${max}`);
}

export function bigintOf(value: unknown, bits: 64 | 128, path: string, name?: string): bigint {
  const max = bits === 64 ? U64_MAX : U128_MAX;
  const isInRange = typeof value === 'bigint' && value >= 0n && value <= max;
  return isInRange ? value : failArg(path, name, value, `a bigint, 0 .. 2^${bits}-1`);
}

/** Throws `invalid_argument` for the field `path.name`, saying what was expected. */
export function failArg(
  path: string,
  name: string | undefined,
  value: unknown,
  expected: string,
): never {
  const field = name === undefined ? path : `${path}.${name}`;
  throw new ClientError('invalid_argument', `${field}: ${String(value)}, must be ${expected}`);
}
