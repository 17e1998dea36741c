import {
  AccountWord,
  Leg,
  PendingState,
  TransferRowWord,
  TransferWord,
  WORD_BYTES,
} from '../../../../ledger/layout.ts';
import { WITH_BLOCKS, WITH_CHANGES } from './account-view.ts';
import { GAP_END_WORD, GAP_WORD, SHORT_ROW_BYTES, WHOLE_ROW_BYTES } from './stored-row.ts';
import { ALL_ROWS, PENDING_ROWS, WITH_BYTES } from './whole-rows.ts';

const ACCOUNT_ROWS = { rows: 'account_row', changes: WITH_CHANGES, blocks: WITH_BLOCKS };

/**
 * The views show plain columns over the packed little-endian rows. They use SQL alone, so that a
 * sqlite3 shell reads the books without our code.
 * `verify-books` compares their text, so that of a format must never change.
 */
export function viewsOf(
  rows: 'whole' | 'short' | 'blocks',
  accounts: keyof typeof ACCOUNT_ROWS,
): Record<string, string> {
  const account = accountView(ofWholeRow, ACCOUNT_ROWS[accounts]);
  if (rows === 'blocks') {
    return {
      account,
      transfer_whole: `CREATE VIEW transfer_whole AS ${ALL_ROWS}`,
      transfer: transferView(ofWholeRow, 'transfer_whole'),
      pending: pendingView(ofWholeRow, `(${PENDING_ROWS}) AS pending_row`, ''),
      expiry: expiryView(ofWholeRow, 'transfer_whole'),
    };
  }
  const cut = rows === 'short' ? ofEitherForm : ofWholeRow;
  const join = 'LEFT JOIN transfer_row ON transfer_row.timestamp = pending_row.timestamp';
  return {
    account,
    transfer: transferView(cut, 'transfer_row'),
    pending: pendingView(cut, 'pending_row', join),
    expiry: expiryView(cut, 'transfer_row'),
  };
}

/** Gives the SQL for bytes of a row, from this byte of this word on, as a blob. */
type Cut = (word: number, byte: number, count?: number) => string;

/** SQL counts from 1. */
export function ofWholeRow(word: number, byte: number, count = 1): string {
  return `substr(row, ${word * WORD_BYTES + byte + 1}, ${count})`;
}

/** What follows the gap is counted from the end of the row, where it lies in both forms. */
function ofEitherForm(word: number, byte: number, count = 1): string {
  const at = word * WORD_BYTES + byte;
  if (at >= GAP_END_WORD * WORD_BYTES) return `substr(row, ${at - WHOLE_ROW_BYTES}, ${count})`;
  const whole = ofWholeRow(word, byte, count);
  if (at < GAP_WORD * WORD_BYTES) return whole;
  return `CASE length(row) WHEN ${SHORT_ROW_BYTES} THEN x'${'00'.repeat(count)}' ELSE ${whole} END`;
}

function accountView(cut: Cut, rows: string): string {
  const columns = [
    `${bigEndianHex(cut, AccountWord.id)} AS id`,
    `${amount(cut, AccountWord.debitsPending)} AS debits_pending`,
    `${amount(cut, AccountWord.debitsPosted)} AS debits_posted`,
    `${amount(cut, AccountWord.creditsPending)} AS credits_pending`,
    `${amount(cut, AccountWord.creditsPosted)} AS credits_posted`,
    `${bigEndianHex(cut, AccountWord.userData128)} AS user_data_128`,
    `${u64(cut, AccountWord.userData64)} AS user_data_64`,
    `${integer(cut, AccountWord.userData32, 4)} AS user_data_32`,
    `${integer(cut, AccountWord.ledger, 4)} AS ledger`,
    `${integer(cut, AccountWord.codeAndFlags, 2)} AS code`,
    `${integer(cut, AccountWord.codeAndFlags, 2, 2)} AS flags`,
    `${u64(cut, AccountWord.timestamp)} AS timestamp`,
    'rowid - 1 AS handle',
  ];
  return view('account', columns, rows);
}

const legBytes = (leg: number): string => `x'0${leg}'`;

/** Gives the word for a pending state, and NULL where there is none. */
const STATE = `CASE pending_row.state ${Object.entries(PendingState)
  .filter(([, state]) => state !== PendingState.none)
  .map(([name, state]) => `WHEN ${state} THEN '${name}'`)
  .join(' ')} END`;

const transferColumns = (cut: Cut): string[] => [
  `${bigEndianHex(cut, TransferWord.id)} AS id`,
  `${bigEndianHex(cut, TransferWord.debitAccountId)} AS debit_account_id`,
  `${bigEndianHex(cut, TransferWord.creditAccountId)} AS credit_account_id`,
  `${amount(cut, TransferWord.amount)} AS amount`,
];

/** The view leaves out rows that only move pending amounts, so it has transfers alone. */
function transferView(cut: Cut, table: string): string {
  const columns = [
    ...transferColumns(cut),
    `${bigEndianHex(cut, TransferWord.pendingId)} AS pending_id`,
    `${bigEndianHex(cut, TransferWord.userData128)} AS user_data_128`,
    `${u64(cut, TransferWord.userData64)} AS user_data_64`,
    `${integer(cut, TransferWord.userData32, 4)} AS user_data_32`,
    `${integer(cut, TransferWord.timeout, 4)} AS timeout`,
    `${integer(cut, TransferWord.ledger, 4)} AS ledger`,
    `${integer(cut, TransferWord.codeAndFlags, 2)} AS code`,
    `${integer(cut, TransferWord.codeAndFlags, 2, 2)} AS flags`,
    `${u64(cut, TransferWord.timestamp)} AS timestamp`,
    `${integer(cut, TransferRowWord.leg, 1)} AS leg`,
    `${integer(cut, TransferRowWord.leg, 2, 2)} AS other_unit`,
    `${STATE} AS pending_state`,
    `${table}.timestamp AS row_timestamp`,
  ];
  const states = `LEFT JOIN pending_row ON pending_row.timestamp = ${table}.timestamp`;
  const legs = [Leg.both, Leg.home, Leg.far].map(legBytes).join(', ');
  return view(
    'transfer',
    columns,
    table,
    `${states} WHERE ${cut(TransferRowWord.leg, 0)} IN (${legs})`,
  );
}

/** The view shows pending transfers, and what became of each. */
function pendingView(cut: Cut, table: string, join: string): string {
  const columns = [
    ...transferColumns(cut),
    `${STATE} AS state`,
    'pending_row.timestamp AS timestamp',
    'nullif(deadline, 0) AS deadline',
    'nullif(resolved, 0) AS resolved_timestamp',
  ];
  return view('pending', columns, table, join);
}

/** The view shows expiries of pending transfers. `id` is that of the pending transfer. */
function expiryView(cut: Cut, table: string): string {
  const columns = [
    `${table}.timestamp AS timestamp`,
    ...transferColumns(cut),
    `${u64(cut, TransferWord.timestamp)} AS pending_timestamp`,
  ];
  const legs = [Leg.expiry, Leg.homeExpiry, Leg.farExpiry].map(legBytes).join(', ');
  return view('expiry', columns, table, `WHERE ${cut(TransferRowWord.leg, 0)} IN (${legs})`);
}

function view(name: string, columns: string[], table: string, rest = ''): string {
  return `CREATE VIEW ${name} AS
    ${WITH_BYTES}
    SELECT ${columns.join(',\n      ')}
    FROM ${table} CROSS JOIN bytes ${rest}`;
}

export function bigEndianHex(cut: Cut, word: number): string {
  const bytes = Array.from({ length: 16 }, (_, byte) => `hex(${cut(word, 15 - byte)})`);
  return `lower(${bytes.join(' || ')})`;
}

export function integer(cut: Cut, word: number, byteCount: number, firstByte = 0): string {
  const terms = Array.from({ length: byteCount }, (_, byte) => {
    const value = `(instr(b, ${cut(word, firstByte + byte)}) - 1)`;
    return byte === 0 ? value : `(${value} << ${8 * byte})`;
  });
  return `(${terms.join(' + ')})`;
}

/** Gives an integer below 2^63, which SQLite can hold, and '0x...' text for larger numbers. */
function u64(cut: Cut, word: number): string {
  const hex = Array.from({ length: 8 }, (_, byte) => `hex(${cut(word, 7 - byte)})`);
  return `CASE WHEN ${cut(word, 7)} < x'80' THEN ${integer(cut, word, 8)}
      ELSE lower('0x' || ${hex.join(' || ')}) END`;
}

function amount(cut: Cut, word: number): string {
  return `CASE WHEN ${cut(word + 2, 0, 8)} = x'0000000000000000'
        AND ${cut(word, 7)} < x'80' THEN ${integer(cut, word, 8)}
      ELSE '0x' || ${bigEndianHex(cut, word)} END`;
}
