import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const read = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

/** Each file has a list of error codes, which the pattern finds. */
const LISTS: readonly (readonly [path: string, list: RegExp])[] = [
  ['client/error.ts', /type ClientErrorCode =.*?';/s],
  ['bank/basics/error.ts', /type BankErrorCode =.*?';/s],
  ['tools/feed/error.ts', /type FeedErrorCode =.*?';/s],
  ['tools/backup/errors.ts', /(?<=EvenkeelError\(\s*)'\w+'/g],
  ['server/core/log/error.ts', /type LogErrorCode =.*?';/s],
  ['server/core/placement/request.ts', /code:\s+\|.*?';/s],
  ['server/core/registry/cluster-change.ts', /code:\s+\|.*?';/s],
  ['server/api/access/refusals.ts', /const CODES = \[.*?\]/s],
  ['server/api/services/status.ts', /case '\w+':/g],
];

it.each(LISTS)('docs/reference/errors.md has a row for each code of %s', (path, list) => {
  const codes =
    read(path)
      .match(list)
      ?.join()
      .match(/(?<=')[a-z_]+(?=')/g) ?? [];
  expect(codes).not.toEqual([]);
  const firstCells = read('docs/reference/errors.md').match(/^\| `.*? \|/gm)!;
  const documented = firstCells.join().match(/\w+/g)!;
  expect(codes.filter((code) => !documented.includes(code))).toEqual([]);
});
