/** Says that what was read can't be what was written. */
export class BooksDamage extends Error {
  override readonly name = 'BooksDamage';
  readonly table: string;
  readonly text: string;

  constructor(file: string, table: string, text: string, cause?: unknown) {
    super(`${file}: table ${table}: ${text}`, { cause });
    this.table = table;
    this.text = text;
  }
}
