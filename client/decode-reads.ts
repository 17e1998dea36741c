import { BinaryReader } from '@bufbuild/protobuf/wire';
import { endOf, readAccount, readBalances, readTransfer, readU64 } from './decode.ts';
import type {
  AccountBalance,
  AccountTransfer,
  AccountTransfers,
  BookedTransfer,
  Page,
} from './read-types.ts';
import type { Account, Balances, Transfer } from './types.ts';

export function decodeAccountTransfers(bytes: Uint8Array): AccountTransfers {
  const reader = new BinaryReader(bytes);
  let owner: Account | null = null;
  let nextPageToken: Uint8Array | null = null;
  const transfers: AccountTransfer[] = [];
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === 0x0a) owner = readAccount(reader, endOf(reader));
    else if (tag === 0x12) transfers.push(readBooked(reader, endOf(reader)));
    else if (tag === 0x1a) nextPageToken = readToken(reader);
    else reader.skip(tag & 7);
  }
  if (owner === null) throw new Error('response without an account');
  return { account: owner, transfers, nextPageToken };
}

export function decodeStatements(bytes: Uint8Array): AccountTransfers[] {
  const reader = new BinaryReader(bytes);
  const statements: AccountTransfers[] = [];
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === 0x0a) statements.push(decodeAccountTransfers(reader.bytes()));
    else reader.skip(tag & 7);
  }
  return statements;
}

export function decodeAccountPage(bytes: Uint8Array): Page<Account> {
  return readPage(bytes, readAccount);
}

export function decodeTransferPage(bytes: Uint8Array): Page<BookedTransfer> {
  return readPage(bytes, readBooked);
}

export function decodeAccountBalance(bytes: Uint8Array): AccountBalance {
  const reader = new BinaryReader(bytes);
  let found: Balances | null = null;
  let ledger = 0;
  let final = false;
  let flags = 0;
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === 0x0a) found = readBalances(reader);
    else if (tag === 0x10) ledger = reader.uint32();
    else if (tag === 0x18) final = reader.bool();
    else if (tag === 0x28) flags = reader.uint32();
    else reader.skip(tag & 7);
  }
  if (found === null) throw new Error('response without balances');
  return { ...found, ledger, final, ...(flags !== 0 && { flags }) };
}

/** Decodes any paged response: the rows are field 1, and the next page's token is field 2. */
function readPage<T>(bytes: Uint8Array, read: (reader: BinaryReader, end: number) => T): Page<T> {
  const reader = new BinaryReader(bytes);
  const rows: T[] = [];
  let nextPageToken: Uint8Array | null = null;
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === 0x0a) rows.push(read(reader, endOf(reader)));
    else if (tag === 0x12) nextPageToken = readToken(reader);
    else reader.skip(tag & 7);
  }
  return { rows, nextPageToken };
}

/**
 * Reads a page token, or null if it is empty. It is copied, because a view would keep the whole
 * response in memory.
 */
function readToken(reader: BinaryReader): Uint8Array | null {
  const bytes = Uint8Array.from(reader.bytes());
  return bytes.length === 0 ? null : bytes;
}

function readBooked(reader: BinaryReader, end: number): AccountTransfer {
  let row: Transfer | null = null;
  let bookedTimestamp = 0n;
  let after: Balances | null = null;
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === 0x0a) row = readTransfer(reader, endOf(reader));
    else if (tag === 0x11) bookedTimestamp = readU64(reader);
    else if (tag === 0x1a) after = readBalances(reader);
    else reader.skip(tag & 7);
  }
  if (row === null) throw new Error('row without a transfer');
  return { ...row, bookedTimestamp, ...(after === null ? {} : { balances: after }) };
}
