import { IDS_NAMED_MAX, repeatedKeys } from '../../../ledger/audit/bundle/verify.mjs';
import { RowKind, TRANSFER_ROW_WORDS, WORD_BYTES } from '../../../ledger/layout.ts';
import { rowKindOf } from '../../../ledger/row-kind.ts';
import { bytesOf } from '../../../ledger/words.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { ID_BYTES } from '../file/columns.ts';
import { openToRead } from '../file/connection.ts';
import { convertTemporarily, needsConversion, withTempFiles } from '../upgrade/convert.ts';
import { rowChunks } from './chunk.ts';
import type { VerifyResult } from './verify.ts';

export interface ReusedIds {
  readonly count: number;
  /**
   * The first IDS_NAMED_MAX reused transfer ids, each with the units of its transfers' debit
   * accounts.
   */
  readonly ids: readonly { readonly id: bigint; readonly units: readonly number[] }[];
}

/**
 * Finds transfer ids that are used for different transfers in different units, among the unarchived
 * rows of these verified files. That can happen because each unit checks only its own ids for
 * duplicates. `onRows` receives the number of rows read so far.
 */
export async function reusedIds(
  books: readonly VerifyResult[],
  onRows: (count: number) => void,
): Promise<ReusedIds> {
  const ids: ReusedIds['ids'][number][] = [];
  let [count, read] = [0, 0];
  const eachId = (visit: (id: Uint8Array, unit: number) => void): void => {
    for (const { file, unit } of books) {
      for (const rows of rowsOf(file)) {
        const bytes = bytesOf(rows);
        for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS, read += 1) {
          if (rowKindOf(rows, at) > RowKind.debitSide) continue;
          visit(bytes.subarray(at * WORD_BYTES, at * WORD_BYTES + ID_BYTES), unit);
        }
        onRows(read);
      }
    }
  };
  const rows = books.length < 2 ? 0 : books.reduce((sum, one) => sum + one.rows, 0);
  for await (const [key, units] of repeatedKeys(rows, eachId)) {
    count += 1;
    const id = BigInt(`0x${Buffer.from(key, 'latin1').reverse().toString('hex')}`);
    if (count <= IDS_NAMED_MAX) ids.push({ id, units });
  }
  return { count, ids };
}

function* rowsOf(path: string): Generator<Uint32Array> {
  const file = new CheckedFile(path, { open: (name) => withTempFiles(openToRead(name)) });
  try {
    file.database.exec('BEGIN');
    if (needsConversion(file.database)) convertTemporarily(file.database, () => {});
    for (const { rows } of rowChunks(file)) yield rows;
  } finally {
    file.database.close();
  }
}
