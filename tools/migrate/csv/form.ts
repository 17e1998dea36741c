/** A column that a command needs. */
export interface Wanted {
  /** Its name, or its number from 1 on. */
  readonly name: string;
  /** Knows its other names. The first column with one stands in if none has `name`. */
  readonly isSpelled?: ((name: string) => boolean) | undefined;
  /** Says what to do if it is missing. */
  readonly hint: string;
  /** Each row has a number in a key column. A total has an amount, but no key. */
  readonly role?: 'key' | 'amount' | undefined;
  readonly mayBeEmpty?: boolean | undefined;
}

/** What a command asks of a file. */
export interface Form {
  readonly columns: readonly Wanted[];
  /** No cell spans lines. A quote that stays open, and a stray carriage return, are then text. */
  readonly isRowPerLine: boolean;
  /** Without it the encoding is found from the bytes. */
  readonly encoding?: string | undefined;
}

export interface Header {
  /** The encodings that give the header the wanted names, the likeliest first. */
  readonly encodings: readonly string[];
  readonly delimiter: string;
  readonly lineEnd: RegExp;
  /** The line of the header, or 0 if the file has none. */
  readonly line: number;
  /** The lines above the header that are not empty. */
  readonly titles: number;
  /** The cells of the header, or those of the first row if there is none. */
  readonly cells: readonly string[];
  /** The places of the wanted columns, in their order. */
  readonly places: readonly number[];
}

export interface Row {
  /** The line in which the row begins. */
  readonly line: number;
  /** All cells of the row, which may be fewer or more than the header has. */
  readonly cells: readonly string[];
  /** The cells of the wanted columns. One that a short row lacks is empty. */
  readonly fields: readonly string[];
  /** False for a last row without a line end. */
  readonly isEnded: boolean;
}
