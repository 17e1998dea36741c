import { pipeline, Readable } from 'node:stream';
import { CsvError, parse } from 'csv-parse';
import { openBytes } from './bytes.ts';
import { FileError } from './file-error.ts';
import { CSV_OPTIONS, findHeader, type Header, type Wanted } from './header.ts';

/** This keeps a quote that is never closed from pulling the rest of a file into memory. */
const ROW_BYTES_MAX = 65_536;

/**
 * Reads a CSV file of any size, and hands the wanted cells of each row to `take`, with the line in
 * which the row begins. A cell that a short row lacks is empty.
 */
export async function readTable(
  path: string,
  wanted: readonly Wanted[],
  take: (cells: readonly string[], line: number) => void,
): Promise<void> {
  const { head, all } = await openBytes(path);
  const header = findHeader(path, head, wanted);
  let next = header.line + 1;
  const takeRow = (cells: readonly string[]) => {
    const line = next;
    next += 1;
    for (const cell of cells) if (cell.includes('\n')) next += cell.split('\n').length - 1;
    if (cells.every((cell) => cell === '')) return;
    const picked = header.places.map((place) => cells[place]?.trim() ?? '');
    // Files that were joined end to end have their header again.
    if (header.line > 0 && header.places.every((place, i) => picked[i] === header.cells[place]))
      return;
    checkWidth(path, line, cells, header);
    take(picked, line);
  };
  const parser = parse({
    ...CSV_OPTIONS,
    delimiter: header.delimiter,
    relax_quotes: true,
    max_record_size: ROW_BYTES_MAX,
  });
  // Rows are taken as they are parsed, so that `next` is the line of a fault that follows them.
  parser.on('data', (cells: string[]) => {
    try {
      if (!parser.destroyed) takeRow(cells);
    } catch (error) {
      parser.destroy(error as Error);
    }
  });
  const error = await new Promise<Error | null>((resolve) =>
    pipeline(Readable.from(textOf(all, header)), parser, resolve),
  );
  if (error instanceof CsvError) {
    const problem = 'this row has a quote that is not closed where its field ends, or has no end';
    throw new FileError(path, next, problem, { cause: error });
  }
  if (error) throw error;
}

/** An amount with a comma and without quotes falls into two cells, of which the first looks fine. */
function checkWidth(path: string, line: number, cells: readonly string[], header: Header): void {
  const width = header.cells.length;
  if (cells.length <= width) return;
  const isComma = header.delimiter === ',';
  const mayBeShifted = isComma && !header.places.includes(width - 1);
  if (!mayBeShifted && cells.slice(width).every((cell) => cell === '')) return;
  const hint = isComma ? ': a field with a comma needs quotes around it' : '';
  throw new FileError(path, line, `expected ${width} fields, got ${cells.length}${hint}`);
}

/** Yields the text below the header, in which a line feed alone ends each line. */
async function* textOf(
  chunks: AsyncIterable<Buffer>,
  { encoding, line }: Header,
): AsyncGenerator<string, void, undefined> {
  const decoder = new TextDecoder(encoding);
  let linesToSkip = line;
  let endedInReturn = false;
  for await (const chunk of chunks) {
    let text = decoder.decode(chunk, { stream: true });
    if (text === '') continue;
    const isHalfLineEnd = endedInReturn && text.startsWith('\n');
    endedInReturn = text.endsWith('\r');
    // DOS and mainframes end a file with Ctrl-Z, and each of joined files may have its mark.
    text = text.slice(isHalfLineEnd ? 1 : 0).replaceAll('\u001a', '');
    text = text.replaceAll('\ufeff', '').replace(/\r\n?/g, '\n');
    for (; linesToSkip > 0 && text.includes('\n'); linesToSkip -= 1)
      text = text.slice(text.indexOf('\n') + 1);
    if (linesToSkip === 0) yield text;
  }
}
