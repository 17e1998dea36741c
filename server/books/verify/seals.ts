import { unbalanced } from '../../../ledger/books/trial-balance.ts';
import { SEAL_CHUNK_WORDS, SEAL_ROW_WORDS, SealRowWord, SealWord } from '../../../ledger/layout.ts';
import { readSeal } from '../../../ledger/state/seals.ts';
import { u64At } from '../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { stripCrc } from '../file/with-crc.ts';
import { differ, mustEqual } from './difference.ts';

const SQL = 'SELECT epoch, part, row FROM seal ORDER BY epoch, part';

/**
 * Verifies the unit's recorded balances at cluster-wide snapshots (seals): each must be complete,
 * follow its predecessor, and have equal debits and credits in each ledger. The last must have the
 * snapshot number `newest`.
 */
export function checkSeals(file: CheckedFile, newest: number): void {
  const all = file.database.prepare(SQL).raw().safeIntegers();
  const rows = file.reading('seal', () => all.all()) as [bigint, bigint, Uint8Array][];
  let before: number | null = null;
  for (let at = 0; at < rows.length;) {
    const parts = checkedRow(rows[at]!)[SealRowWord.chunks]!;
    const seal = new Uint32Array(parts * SEAL_CHUNK_WORDS);
    const epoch = Number(rows[at]![0]);
    for (let part = 0; part < parts; part += 1, at += 1) {
      const row = rows[at];
      const found = row === undefined ? 'none' : `(${row[0]}, ${row[1]})`;
      mustEqual('seal', `(epoch, part) ${epoch}, ${part}`, `(${epoch}, ${part})`, found);
      seal.set(checkedRow(row!).subarray(SealRowWord.words), part * SEAL_CHUNK_WORDS);
    }
    mustEqual('seal', `epoch ${epoch}`, epoch, seal[SealWord.epoch]!);
    if (before !== null) mustEqual('seal', `before ${epoch}`, seal[SealWord.after]!, before);
    const [wrong] = unbalanced(readSeal(seal).totals);
    if (wrong !== undefined) differ('seal', `epoch ${epoch}`, 'debits that are credits', wrong);
    before = epoch;
  }
  mustEqual('meta', 'epoch', before ?? 0, newest);
}

/**
 * Returns one stored chunk of a balance snapshot (seal) without its CRC-32, after checking the
 * CRC-32 and the key: snapshot number (epoch) and chunk number.
 */
function checkedRow([epoch, part, blob]: [bigint, bigint, Uint8Array]): Uint32Array {
  const name = `(epoch, part) ${epoch}, ${part}`;
  const row = stripCrc(blob, SEAL_ROW_WORDS);
  if (row === null) return differ('seal', name, 'a row that fits its CRC-32', 'one that fails it');
  const key = `${row[SealRowWord.epoch]}, ${u64At(row, SealRowWord.chunk)}`;
  mustEqual('seal', `${name} row`, `${epoch}, ${part}`, key);
  return row;
}
