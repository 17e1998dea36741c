/** The first inconsistency that verification found in a unit's SQLite file. */
export interface BooksMismatch {
  /** Name of the affected table, or 'file' for a fault of the file itself. */
  readonly table: string;
  /**
   * The affected row's key and the field that differs, as text. Empty if no single row is known.
   */
  readonly row: string;
  readonly expected: string;
  readonly found: string;
}

export class DifferenceError extends Error {
  override readonly name = 'DifferenceError';
  readonly difference: BooksMismatch;

  constructor(difference: BooksMismatch) {
    super(`${difference.table}: ${difference.row}`);
    this.difference = difference;
  }
}

type Printable = string | number | bigint;

export function differ(table: string, row: string, expected: Printable, found: Printable): never {
  const difference = { table, row, expected: String(expected), found: String(found) };
  throw new DifferenceError(difference);
}

export function mustEqual(table: string, row: string, expected: Printable, found: Printable): void {
  if (expected !== found) differ(table, row, expected, found);
}
