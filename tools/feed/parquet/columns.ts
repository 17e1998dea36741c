import type { SchemaElement } from 'hyparquet-writer';
import { NOTE_TEXT_COLUMNS, type NoteColumns } from '../note-columns.ts';
import { COLUMNS, type ColumnType, type EventColumn, type EventRow } from '../row.ts';

export interface FileColumn {
  readonly element: SchemaElement;
  /** Extracts the column's values from `rows`. Decimals are returned as big-endian bytes. */
  readonly valuesIn: (rows: readonly EventRow[]) => unknown[];
}

type Type = Omit<SchemaElement, 'name'>;

/**
 * Exclusive upper bound of an amount column. Parquet readers support decimals of at most 38 digits,
 * while 128 bits may need 39.
 */
const DECIMAL_END = 10n ** 38n;
const U64_END = 2n ** 64n;
const AMOUNTS = COLUMNS.filter(({ type }) => type === 'amount').map(({ name }) => name);

const TEXT: Type = { type: 'BYTE_ARRAY', converted_type: 'UTF8', logical_type: { type: 'STRING' } };
/** Parquet type for timestamps. It uses microseconds because Spark can't read nanoseconds. */
const MICROSECONDS: Type = {
  type: 'INT64',
  converted_type: 'TIMESTAMP_MICROS',
  logical_type: { type: 'TIMESTAMP', isAdjustedToUTC: true, unit: 'MICROS' },
};

function decimal(precision: number, bytes: number): Type {
  return {
    type: 'FIXED_LEN_BYTE_ARRAY',
    type_length: bytes,
    converted_type: 'DECIMAL',
    precision,
    scale: 0,
    logical_type: { type: 'DECIMAL', precision, scale: 0 },
  };
}

/**
 * The Parquet type for each column type. Spark and Trino have no unsigned types, so each integer
 * gets the next wider signed type.
 */
const TYPES: Readonly<Record<ColumnType, Type>> = {
  u16: { type: 'INT32' },
  u32: { type: 'INT64' },
  i64: { type: 'INT64' },
  u64: decimal(20, 9),
  // Text, because most random 128-bit ids have 39 digits.
  id: TEXT,
  amount: decimal(38, 16),
  text: TEXT,
};

function fileColumn({ name, type, isNullable }: EventColumn): FileColumn {
  const repetition_type = isNullable || type === 'amount' ? 'OPTIONAL' : 'REQUIRED';
  const element = { name, repetition_type, ...TYPES[type] } as const;
  const valuesIn = (rows: readonly EventRow[]) => {
    const values = rows.map((row) => row[name]);
    if (type === 'id') return values.map((id) => id?.toString() ?? null);
    if (type === 'u32') return values.map((value) => BigInt(value!));
    const width = element.type_length;
    return width === undefined ? values : decimalsOf(values as (bigint | null)[], width);
  };
  return { element, valuesIn };
}

/**
 * Encodes numbers as big-endian decimals of `width` bytes, 9 to 16. A number of 10^38 or more
 * becomes null.
 */
function decimalsOf(values: readonly (bigint | null)[], width: number): (Uint8Array | null)[] {
  const bytes = new Uint8Array(values.length * 16);
  const view = new DataView(bytes.buffer);
  const zero = new Uint8Array(width);
  return values.map((value, i) => {
    if (value === 0n) return zero;
    if (value === null || overflows(value)) return null;
    if (value >= U64_END) view.setBigUint64(i * 16, value >> 64n);
    view.setBigUint64(i * 16 + 8, value);
    return bytes.subarray(i * 16 + 16 - width, i * 16 + 16);
  });
}

function overflows(amount: EventRow[keyof EventRow]): boolean {
  return typeof amount === 'bigint' && amount >= DECIMAL_END;
}

/**
 * Returns a JSON object of the row's amounts that are too large for their decimal columns, or null
 * if there are none.
 */
function overflowOf(row: EventRow): string | null {
  if (!AMOUNTS.some((name) => overflows(row[name]))) return null;
  const large = AMOUNTS.filter((name) => overflows(row[name]));
  return JSON.stringify(Object.fromEntries(large.map((name) => [name, `${row[name]}`])));
}

/**
 * The columns of a Parquet file. The ledger is omitted, because it is in the name of the file's
 * folder (Hive partitioning).
 */
export const FILE_COLUMNS: readonly FileColumn[] = [
  ...COLUMNS.filter(({ name }) => name !== 'ledger').map(fileColumn),
  {
    element: { name: 'booked_at', repetition_type: 'REQUIRED', ...MICROSECONDS },
    valuesIn: (rows) => rows.map(({ timestamp }) => timestamp / 1_000n),
  },
  {
    element: { name: 'overflow', repetition_type: 'OPTIONAL', ...TEXT },
    valuesIn: (rows) => rows.map(overflowOf),
  },
];

/**
 * Extra Parquet columns for remittance information, in a feed with `--notes`. They are null in a
 * row that has none.
 */
export const NOTE_ELEMENTS: readonly (SchemaElement & { readonly name: keyof NoteColumns })[] = [
  { name: 'note_timestamp', repetition_type: 'OPTIONAL', type: 'INT64' },
  { name: 'note_erased', repetition_type: 'OPTIONAL', type: 'BOOLEAN' },
  ...NOTE_TEXT_COLUMNS.map((name) => ({ name, repetition_type: 'OPTIONAL' as const, ...TEXT })),
];
