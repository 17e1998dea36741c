/** A CSV column that a command needs. */
export interface WantedColumn {
  /** The column's name, or its number counted from 1. */
  readonly name: string;
  /** Recognizes alternative names. If no column has `name`, the first one that matches is used. */
  readonly isSpelled?: ((name: string) => boolean) | undefined;
  /** Advice for the error message if the column is missing. */
  readonly hint: string;
  /**
   * Helps to distinguish rows from totals: every row has a number in a key column, while a total
   * has an amount but no key.
   */
  readonly role?: 'key' | 'amount' | undefined;
  readonly mayBeEmpty?: boolean | undefined;
}

/** What a command expects of a CSV file. */
export interface CsvSpec {
  readonly columns: readonly WantedColumn[];
  /**
   * Whether cells may not span lines. An unclosed quote and a stray carriage return are then
   * ordinary text.
   */
  readonly isRowPerLine: boolean;
  /** The file's text encoding. If omitted, it is detected. */
  readonly encoding?: string | undefined;
}

/** The detected format and header of a CSV file. */
export interface CsvHeader {
  /** The encodings in which the header has the wanted column names, the most likely first. */
  readonly encodings: readonly string[];
  readonly delimiter: string;
  readonly lineEnd: RegExp;
  /** Line number of the header, or 0 if the file has none. */
  readonly line: number;
  /** Number of non-empty lines above the header. */
  readonly titles: number;
  /** The header's cells, or the first row's if the file has no header. */
  readonly cells: readonly string[];
  /** Index in a row of each wanted column, in the order in which they were requested. */
  readonly indexes: readonly number[];
}

export interface CsvRow {
  /** Number of the line on which the row begins. */
  readonly line: number;
  /** All cells of the row, which may be fewer or more than the header's. */
  readonly cells: readonly string[];
  /** The cells of the wanted columns. A cell that is missing from a short row is ''. */
  readonly fields: readonly string[];
  /** Whether the row has a line ending. Only the last row of a file may not. */
  readonly isEnded: boolean;
}
