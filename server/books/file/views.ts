import {
  AccountWord,
  PendingState,
  RowKind,
  TransferRowWord,
  TransferWord,
  WORD_BYTES,
} from '../../../ledger/layout.ts';
import { WITH_BLOCKS } from './account-view.ts';
import { ALL_ROWS, PENDING_ROWS, WITH_BYTES } from './whole-rows.ts';

/**
 * Returns the CREATE VIEW statements that show the packed binary rows as ordinary columns. They use
 * plain SQL, so that a sqlite3 shell can read the file without our code.
 * `verify-books` compares their text, so it must not change within a format version.
 */
export function views(): string[] {
  return [
    accountView(WITH_BLOCKS),
    `CREATE VIEW transfer_whole AS ${ALL_ROWS}`,
    transferView('transfer_whole'),
    pendingView(`(${PENDING_ROWS}) AS pending_row`),
    expiryView('transfer_whole'),
  ];
}

/**
 * Returns SQL for `count` bytes of the blob `row`, starting at byte `byte` of word `word` (both
 * counted from 0).
 */
function bytesAt(word: number, byte: number, count = 1): string {
  return `substr(row, ${word * WORD_BYTES + byte + 1}, ${count})`;
}

function accountView(rows: string): string {
  const columns = [
    `${bigEndianHex(AccountWord.id)} AS id`,
    `${amount(AccountWord.debitsPending)} AS debits_pending`,
    `${amount(AccountWord.debitsPosted)} AS debits_posted`,
    `${amount(AccountWord.creditsPending)} AS credits_pending`,
    `${amount(AccountWord.creditsPosted)} AS credits_posted`,
    `${bigEndianHex(AccountWord.userData128)} AS user_data_128`,
    `${u64(AccountWord.userData64)} AS user_data_64`,
    `${integer(AccountWord.userData32, 4)} AS user_data_32`,
    `${integer(AccountWord.ledger, 4)} AS ledger`,
    `${integer(AccountWord.codeAndFlags, 2)} AS code`,
    `${integer(AccountWord.codeAndFlags, 2, 2)} AS flags`,
    `${u64(AccountWord.timestamp)} AS timestamp`,
    'rowid - 1 AS handle',
  ];
  return view('account', columns, rows);
}

const kindBytes = (kind: number): string => `x'0${kind}'`;

/** SQL for the name of a pending transfer's state, or NULL if the transfer has none. */
const STATE = `CASE pending_row.state ${Object.entries(PendingState)
  .filter(([, state]) => state !== PendingState.none)
  .map(([name, state]) => `WHEN ${state} THEN '${name}'`)
  .join(' ')} END`;

const transferColumns = (): string[] => [
  `${bigEndianHex(TransferWord.id)} AS id`,
  `${bigEndianHex(TransferWord.debitAccountId)} AS debit_account_id`,
  `${bigEndianHex(TransferWord.creditAccountId)} AS credit_account_id`,
  `${amount(TransferWord.amount)} AS amount`,
];

/**
 * Returns the CREATE VIEW statement for `transfer`, which shows stored transfers as ordinary
 * columns. It omits internal rows that only reserve, release or expire pending amounts.
 */
function transferView(table: string): string {
  const columns = [
    ...transferColumns(),
    `${bigEndianHex(TransferWord.pendingId)} AS pending_id`,
    `${bigEndianHex(TransferWord.userData128)} AS user_data_128`,
    `${u64(TransferWord.userData64)} AS user_data_64`,
    `${integer(TransferWord.userData32, 4)} AS user_data_32`,
    `${integer(TransferWord.timeout, 4)} AS timeout`,
    `${integer(TransferWord.ledger, 4)} AS ledger`,
    `${integer(TransferWord.codeAndFlags, 2)} AS code`,
    `${integer(TransferWord.codeAndFlags, 2, 2)} AS flags`,
    `${u64(TransferWord.timestamp)} AS timestamp`,
    `${integer(TransferRowWord.kind, 1)} AS leg`,
    `${integer(TransferRowWord.kind, 2, 2)} AS other_unit`,
    `${STATE} AS pending_state`,
    `${table}.timestamp AS row_timestamp`,
  ];
  const states = `LEFT JOIN pending_row ON pending_row.timestamp = ${table}.timestamp`;
  const kinds = [RowKind.both, RowKind.debitSide, RowKind.creditSide].map(kindBytes).join(', ');
  return view(
    'transfer',
    columns,
    table,
    `${states} WHERE ${bytesAt(TransferRowWord.kind, 0)} IN (${kinds})`,
  );
}

/**
 * Returns the CREATE VIEW statement for `pending`: all pending transfers, each with its current
 * state.
 */
function pendingView(table: string): string {
  const columns = [
    ...transferColumns(),
    `${STATE} AS state`,
    'pending_row.timestamp AS timestamp',
    'nullif(deadline, 0) AS deadline',
    'nullif(resolved, 0) AS resolved_timestamp',
  ];
  return view('pending', columns, table);
}

/**
 * Returns the CREATE VIEW statement for `expiry`: the expiries of pending transfers. `id` is the
 * pending transfer's id.
 */
function expiryView(table: string): string {
  const columns = [
    `${table}.timestamp AS timestamp`,
    ...transferColumns(),
    `${u64(TransferWord.timestamp)} AS pending_timestamp`,
  ];
  const kinds = [RowKind.expiry, RowKind.debitSideExpiry, RowKind.creditSideExpiry]
    .map(kindBytes)
    .join(', ');
  return view('expiry', columns, table, `WHERE ${bytesAt(TransferRowWord.kind, 0)} IN (${kinds})`);
}

function view(name: string, columns: string[], table: string, rest = ''): string {
  return `CREATE VIEW ${name} AS
    ${WITH_BYTES}
    SELECT ${columns.join(',\n      ')}
    FROM ${table} CROSS JOIN bytes ${rest}`;
}

export function bigEndianHex(word: number): string {
  const bytes = Array.from({ length: 16 }, (_, byte) => `hex(${bytesAt(word, 15 - byte)})`);
  return `lower(${bytes.join(' || ')})`;
}

export function integer(word: number, byteCount: number, firstByte = 0): string {
  const terms = Array.from({ length: byteCount }, (_, byte) => {
    const value = `(instr(b, ${bytesAt(word, firstByte + byte)}) - 1)`;
    return byte === 0 ? value : `(${value} << ${8 * byte})`;
  });
  return `(${terms.join(' + ')})`;
}

/**
 * Returns SQL that decodes the u64 at `word` of `row`: as an integer below 2^63, SQLite's limit,
 * and as '0x...' text from there on.
 */
function u64(word: number): string {
  const hex = Array.from({ length: 8 }, (_, byte) => `hex(${bytesAt(word, 7 - byte)})`);
  return `CASE WHEN ${bytesAt(word, 7)} < x'80' THEN ${integer(word, 8)}
      ELSE lower('0x' || ${hex.join(' || ')}) END`;
}

function amount(word: number): string {
  return `CASE WHEN ${bytesAt(word + 2, 0, 8)} = x'0000000000000000'
        AND ${bytesAt(word, 7)} < x'80' THEN ${integer(word, 8)}
      ELSE '0x' || ${bigEndianHex(word)} END`;
}
