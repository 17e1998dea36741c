import {
  SEAL_CHUNK_WORDS,
  SEAL_HEADER_WORDS,
  SealWord,
  TOTAL_ROW_WORDS,
  TotalRowWord,
} from '../../layout.ts';
import { putWords } from '../../testing/records.ts';
import { COLUMNS, type MadeAccount } from './made-account.ts';

/** Builds the content of an epoch seal that has only totals. */
export function packTotals(
  epoch: number,
  after: number,
  accounts: readonly MadeAccount[],
): Uint32Array {
  const groups = new Map<number, MadeAccount[]>();
  for (const account of accounts) {
    const key = (account.ledger * 0x1_0000 + account.unit) * 0x1_0000 + account.code;
    groups.set(key, [...(groups.get(key) ?? []), account]);
  }
  const length = SEAL_HEADER_WORDS + groups.size * TOTAL_ROW_WORDS;
  const content = new Uint32Array(Math.ceil(length / SEAL_CHUNK_WORDS) * SEAL_CHUNK_WORDS);
  content[SealWord.epoch] = epoch;
  content[SealWord.after] = after;
  content[SealWord.totalCount] = groups.size;
  let at = SEAL_HEADER_WORDS;
  for (const [, group] of [...groups].sort(([a], [b]) => a - b)) {
    const { ledger, unit, code } = group[0]!;
    content[at + TotalRowWord.ledger] = ledger;
    content[at + TotalRowWord.codeAndUnit] = (unit << 16) | code;
    content[at + TotalRowWord.accounts] = group.length;
    for (const [i, column] of COLUMNS.entries()) {
      const sum = group.reduce((total, account) => total + account[column], 0n);
      putWords(content, at + TotalRowWord.debitsPending + 5 * i, 5, sum);
    }
    at += TOTAL_ROW_WORDS;
  }
  return content;
}
