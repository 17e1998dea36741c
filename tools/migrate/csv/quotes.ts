import { type Options, parse } from 'csv-parse/sync';

/** Size limit of a row, which keeps an unclosed quote from swallowing the rest of the file. */
const ROW_BYTES_MAX = 65_536;

/** Parses CSV rows that end in line feeds. Throws `CsvError` for a misplaced quote. */
export function parseRows(text: string, options: Options): string[][] {
  return parse(text, {
    max_record_size: ROW_BYTES_MAX,
    record_delimiter: '\n',
    relax_column_count: true,
    relax_quotes: true,
    trim: true,
    ...options,
  });
}

/**
 * If the last quote of a line opens a cell that is never closed, escapes it so that it is read as
 * text.
 */
export function withoutOpenQuote(line: string, delimiter: string): string {
  const at = line.lastIndexOf('"');
  let start = at;
  while (line[start - 1] !== delimiter && line[start - 1]?.trim() === '') start -= 1;
  if (start !== 0 && line[start - 1] !== delimiter) return line;
  try {
    parseRows(line, { delimiter });
    return line;
  } catch {
    const end = `${line}${delimiter}`.indexOf(delimiter, at);
    return `${line.slice(0, at)}""${line.slice(at, end)}"${line.slice(end)}`;
  }
}

/** Splits a single line into cells. Returns none if its quotes are invalid with this delimiter. */
export function cellsOf(line: string, delimiter: string, isLenient: boolean): string[] {
  if (!line.includes('"')) return line.split(delimiter).map((cell) => cell.trim());
  try {
    const text = isLenient ? withoutOpenQuote(line, delimiter) : line;
    return parseRows(text, { delimiter, relax_quotes: isLenient })[0] ?? [];
  } catch {
    return [];
  }
}
