import { openBytes } from '../csv/bytes.ts';
import { FileError } from '../csv/file-error.ts';
import type { Form, Header } from '../csv/header.ts';
import { CsvReader } from '../csv/reader.ts';

/** Reads a file of any size, and hands the wanted cells of each row to `take`. */
export async function readTable(
  path: string,
  columns: Form['columns'],
  take: (fields: readonly string[], line: number) => void,
): Promise<void> {
  const { head, all } = await openBytes(path);
  const form = { columns, isRowPerLine: false };
  const reader = new CsvReader(path, head, form, ({ line, cells, fields }) => {
    const { header } = reader;
    // Files that were joined end to end have their header again.
    if (header.line > 0 && header.places.every((place, i) => fields[i] === header.cells[place]))
      return;
    checkWidth(path, line, cells, header);
    take(fields, line);
  });
  for await (const chunk of all) reader.write(chunk);
  reader.end();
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
