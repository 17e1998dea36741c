import {
  BALANCES_WORDS,
  RECORD_WORDS,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
} from '../../../ledger/layout.ts';
import type { RowNotes, StatementPage } from '../gateway/api.ts';
import { BalanceWord } from '../reads/account-balance.ts';
import {
  ACCOUNT_BYTES_MAX,
  BALANCES_BYTES_MAX,
  TRANSFER_BYTES_MAX,
  writeAccount,
  writeAvailable,
  writeBalances,
  writeTransfer,
} from './records.ts';
import { ProtoWriter } from './writer.ts';

const LIST_TAG = 0x0a;
const BOOKED_BYTES_MAX = 3 + TRANSFER_BYTES_MAX + 9;
/** Maximum bytes before a page token: its tag, and a length of up to 3 bytes. */
const TOKEN_HEADER_BYTES_MAX = 4;

/** Encodes packed account records as a LookupAccountsResponse. */
export function encodeAccounts(records: Uint32Array): Buffer {
  return encodeQueriedAccounts(records, new Uint8Array(0));
}

/** Encodes packed account records and a page token as a QueryAccountsResponse. */
export function encodeQueriedAccounts(records: Uint32Array, token: Uint8Array): Buffer {
  const count = records.length / RECORD_WORDS;
  const writer = new ProtoWriter(count * ACCOUNT_BYTES_MAX + TOKEN_HEADER_BYTES_MAX + token.length);
  for (let base = 0; base < records.length; base += RECORD_WORDS) {
    writeAccount(writer, LIST_TAG, records, base);
  }
  writer.bytesField(0x12, token);
  return writer.finish();
}

/** Encodes transfer rows, of TRANSFER_ROW_WORDS each, as a LookupTransfersResponse. */
export function encodeTransfers(rows: Uint32Array, notes: RowNotes = []): Buffer {
  const writer = new ProtoWriter(
    (rows.length / TRANSFER_ROW_WORDS) * TRANSFER_BYTES_MAX + bytesOf(notes),
  );
  for (let base = 0; base < rows.length; base += TRANSFER_ROW_WORDS) {
    writeTransfer(writer, LIST_TAG, rows, base, notes[base / TRANSFER_ROW_WORDS]);
  }
  return writer.finish();
}

/**
 * Encodes transfer rows, of TRANSFER_ROW_WORDS each, and a page token as a QueryTransfersResponse.
 */
export function encodeQueriedTransfers(
  rows: Uint32Array,
  token: Uint8Array,
  notes: RowNotes = [],
): Buffer {
  const count = rows.length / TRANSFER_ROW_WORDS;
  const writer = new ProtoWriter(
    count * BOOKED_BYTES_MAX + bytesOf(notes) + TOKEN_HEADER_BYTES_MAX + token.length,
  );
  for (let base = 0; base < rows.length; base += TRANSFER_ROW_WORDS) {
    const start = writer.open(LIST_TAG);
    writeBooked(writer, rows, base, notes[base / TRANSFER_ROW_WORDS]);
    writer.close(start);
  }
  writer.bytesField(0x12, token);
  return writer.finish();
}

/**
 * Encodes a GetAccountTransfersResponse. `words` holds the account's record and then the transfer
 * rows, each followed by its balances if `balances` is true.
 */
export function encodeAccountTransfers(
  words: Uint32Array,
  balances: boolean,
  token: Uint8Array,
  notes: RowNotes = [],
): Buffer {
  const stride = TRANSFER_ROW_WORDS + (balances ? BALANCES_WORDS : 0);
  const count = (words.length - RECORD_WORDS) / stride;
  const writer = new ProtoWriter(
    ACCOUNT_BYTES_MAX +
      count * (BOOKED_BYTES_MAX + BALANCES_BYTES_MAX) +
      bytesOf(notes) +
      TOKEN_HEADER_BYTES_MAX +
      token.length,
  );
  writeAccount(writer, LIST_TAG, words, 0);
  for (let base = RECORD_WORDS; base < words.length; base += stride) {
    const start = writer.open(0x12);
    writeBooked(writer, words, base, notes[(base - RECORD_WORDS) / stride]);
    if (balances) writeBalances(writer, 0x1a, words, base + TRANSFER_ROW_WORDS);
    writer.close(start);
  }
  writer.bytesField(0x1a, token);
  return writer.finish();
}

/**
 * Splits a page of an account's statement (the account's record, then transfer rows with optional
 * balances) into views of its rows.
 */
export function statementRows(words: Uint32Array, balances: boolean): Uint32Array[] {
  return rowsOf(words.subarray(RECORD_WORDS), TRANSFER_ROW_WORDS + (balances ? BALANCES_WORDS : 0));
}

export function rowsOf(words: Uint32Array, stride: number = TRANSFER_ROW_WORDS): Uint32Array[] {
  return Array.from({ length: words.length / stride }, (_, i) =>
    words.subarray(i * stride, (i + 1) * stride),
  );
}

/**
 * Encodes a GetStatementsResponse. `notes` has the remittance information of the transfers on all
 * pages, in order.
 */
export function encodeStatements(
  pages: readonly StatementPage[],
  balances: boolean,
  notes: RowNotes = [],
): Buffer {
  const left = [...notes];
  const messages = pages.map(({ words, token }) => {
    const own = left.length === 0 ? left : left.splice(0, statementRows(words, balances).length);
    return encodeAccountTransfers(words, balances, token, own);
  });
  const writer = new ProtoWriter(messages.reduce((sum, { length }) => sum + 6 + length, 0));
  for (const message of messages) writer.bytesField(LIST_TAG, message);
  return writer.finish();
}

/**
 * Encodes a unit's packed response to a balance query (balances, ledger and flags) as a
 * GetAccountBalanceResponse.
 */
export function encodeAccountBalance(words: Uint32Array): Buffer {
  const writer = new ProtoWriter(BALANCES_BYTES_MAX + 6 + 2 + 18 + 3);
  writeBalances(writer, 0x0a, words, BalanceWord.balances);
  writer.uint32(0x10, words[BalanceWord.ledger]!);
  writer.uint32(0x18, words[BalanceWord.final]!);
  const flags = words[BalanceWord.flags]!;
  if (flags === 0) writeAvailable(writer, 0x22, words, BalanceWord.balances);
  writer.uint32(0x28, flags);
  return writer.finish();
}

/**
 * Writes a transfer as field 1 and its booking timestamp as field 2, which all messages of booked
 * transfers begin with.
 */
function writeBooked(
  writer: ProtoWriter,
  words: Uint32Array,
  base: number,
  note: Uint32Array | null | undefined,
): void {
  writeTransfer(writer, 0x0a, words, base, note);
  writer.fixed64(0x11, words, base + TransferRowWord.rowTimestamp);
}

function bytesOf(notes: RowNotes): number {
  return notes.reduce((sum, note) => sum + (note?.byteLength ?? 0), 0);
}
