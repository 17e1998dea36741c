import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import type { Fold } from '../../../../ledger/fold.ts';
import { RuleVersion } from '../../../../ledger/layout.ts';
import { FoldMaker } from '../../../core/books/books.fixture.ts';
import { prepareFile } from '../file/connection.ts';
import { BooksWriter } from '../write/writer.ts';
import { letChangesWait } from './waiting-changes.ts';

// Started by migration.test.ts: takes books of each older format one commit further, and dies by
// SIGKILL inside the next commit of all of them, with its pages partly in the WAL.

export const UNIT = 6;
/** Maps each older format to rules that books of that format have. */
export const OLDER_RULES: ReadonlyMap<number, number> = new Map([
  [10, RuleVersion.compactBooks - 1],
  [11, RuleVersion.compactBooks],
  [12, RuleVersion.accountChanges],
  [13, RuleVersion.appendOnlyBooks - 1],
  [14, RuleVersion.notes - 1],
  [15, RuleVersion.horizon - 1],
]);
/** The commit with this index brings the new rules. */
export const UPGRADE_INDEX = 3;

export function fileOf(folder: string, format: number): string {
  return join(folder, `format-${format}.sqlite`);
}

/** Every process makes the same folds. */
export function nextFold(maker: FoldMaker, index: number, format: number): Fold {
  const fold = maker.next({ accounts: index === 1 ? 150 : 2, transfers: 200, burnt: 2 });
  return index < UPGRADE_INDEX ? { ...fold, ruleVersion: OLDER_RULES.get(format)! } : fold;
}

/** Commits the fold with the index `last`, and gives a function that begins the next commit. */
function prepare(folder: string, format: number, last: number): () => void {
  const file = fileOf(folder, format);
  prepareFile(file, UNIT, 'c');
  const writer = new BooksWriter(file, UNIT);
  // With so small a cache a commit writes to the WAL before it ends.
  writer.shareCache(8_192);
  const maker = new FoldMaker(UNIT);
  for (let index = 1; index < last; index += 1) nextFold(maker, index, format);
  writer.commit(nextFold(maker, last, format));
  if (format >= 12 && last < UPGRADE_INDEX) letChangesWait(file, maker.accountRows(), [1, 7, 80]);
  return () => writer.commit(nextFold(maker, last + 1, format));
}

if (process.argv[1] === import.meta.filename) {
  const [folder, last] = process.argv.slice(2) as [string, string];
  const commits = [...OLDER_RULES.keys()].map((format) => prepare(folder, format, Number(last)));
  const next = (): void => (commits.pop() ?? (() => process.kill(process.pid, 'SIGKILL')))();
  const exec = Reflect.get(Sqlite.prototype, 'exec');
  Sqlite.prototype.exec = function (this: Sqlite.Database, sql: string): Sqlite.Database {
    if (sql === 'COMMIT') next();
    return exec.call(this, sql);
  };
  next();
}
