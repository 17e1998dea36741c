import Sqlite from 'better-sqlite3';
import { LAYOUTS } from '../../server/books/file/checksums/layouts.ts';
import type { SimulatedBooks } from '../books/books.ts';

export type BlobTable = 'transfer_row' | 'run_block' | 'run_segment' | 'account_row';

/**
 * Corrupts the first row of a table by zeroing its value, or deletes it if `isLost`. For tests that
 * need the damage at a known location.
 */
export function damageRow(books: SimulatedBooks, table: BlobTable, isLost = false): void {
  const { values } = LAYOUTS[table];
  const change = `UPDATE ${table} SET ${values} = zeroblob(length(${values}))`;
  const sql = `${isLost ? `DELETE FROM ${table}` : change} WHERE rowid = (SELECT min(rowid) FROM ${table})`;
  books.damage(() => new Sqlite(books.file).exec(sql).close());
}
