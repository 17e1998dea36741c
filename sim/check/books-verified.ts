import { CheckedFile } from '../../server/node/books/file/checked-file.ts';
import { verifyFile } from '../../server/node/books/verify/verify.ts';
import { type CheckedRun, type Checker, resultOf } from './checker.ts';
import { copiesOf, unitNumbers } from './unit-copies.ts';

/** Each replica's file passes `verify-books`, which also sees the indexes that no client has read. */
export const booksVerified: Checker<Pick<CheckedRun, 'world'>> = {
  name: 'books verified',
  check({ world }) {
    const wrong: string[] = [];
    let made = 0;
    for (const unit of unitNumbers(world)) {
      for (const { server } of copiesOf(world, unit)) {
        const { file, database } = world.host(server).books.get(unit)!.tables;
        const opened = new CheckedFile(file, { numbers: false, open: () => database });
        const { difference } = verifyFile(opened, () => {});
        made += 1;
        if (difference === null) continue;
        const { table, row, expected, found } = difference;
        wrong.push(`unit ${unit}, server ${server}: ${table} ${row}: ${found}, not ${expected}`);
      }
    }
    return resultOf(this.name, made, wrong);
  },
};
