/**
 * Error for corrupt data in a table of a unit's SQLite file. If it wraps a `cause`, it counts as
 * corruption only if that cause does (a lock error, for example, does not).
 */
export class BooksCorruption extends Error {
  override readonly name = 'BooksCorruption';
  readonly table: string;
  readonly text: string;

  constructor(file: string, table: string, text: string, cause?: unknown) {
    super(`${file}: table ${table}: ${text}`, { cause });
    this.table = table;
    this.text = text;
  }
}
