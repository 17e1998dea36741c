import { spawnSync } from 'node:child_process';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { FoldMaker } from '../../../core/books/books.fixture.ts';
import { takeInWal } from '../file/leftover-wal.ts';
import { accountsIn, newFile, rowsIn } from '../testing/made-books.ts';
import { fileOf, nextFold, OLDER_RULES, UNIT, UPGRADE_INDEX } from '../testing/migrating-child.ts';
import { verifyBooks } from '../verify/verify.ts';

const SCRIPT = join(import.meta.dirname, '../testing/migrating-child.ts');
const LAST_INDEX = 5;

// The commits take in waiting changes, bring format 16, append blocks, and drop the oldest.
test('books of formats 10 to 15 go over to 16, with kill -9 inside and after each commit', () => {
  const folder = dirname(newFile());
  const maker = new FoldMaker(UNIT);
  for (let index = 1; index <= LAST_INDEX; index += 1) {
    const { signal, stderr } = spawnSync(process.execPath, [SCRIPT, folder, String(index)]);
    expect(signal, String(stderr)).toBe('SIGKILL');
    nextFold(maker, index, 10);
    for (const format of OLDER_RULES.keys()) {
      const file = fileOf(folder, format);
      takeInWal(file);
      const meta = rowsIn(file, 'SELECT applied_index, format_version FROM meta')[0]!.map(Number);
      expect(meta).toEqual([index, index < UPGRADE_INDEX ? format : 16]);
      expect(accountsIn(file).join()).toBe(maker.accountRows().join());
      expect(verifyBooks(file, () => {}).difference).toBe(null);
    }
  }
  for (const format of OLDER_RULES.keys()) {
    const sql = 'SELECT first > 0, (SELECT count(*) FROM account_change) FROM account_span';
    expect(rowsIn(fileOf(folder, format), sql)).toEqual([[1n, 0n]]);
  }
});
