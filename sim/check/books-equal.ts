import type { Books } from '../../server/core/books/books.ts';
import { rowTimestampOf } from '../../server/core/reads/row.ts';
import { type CheckedBooks, type Checker, checkResult } from './checker.ts';
import { replicasOf, scanAll, type UnitReplica, unitNumbers } from './cluster-view.ts';

const NAME = 'copies equal';

/**
 * Checks that all replicas of a unit are at the same log index, and have the same state, digest,
 * accounts and rows.
 */
export const replicasEqual: Checker<Pick<CheckedBooks, 'world'>> = {
  name: NAME,
  check({ world }) {
    const wrong: string[] = [];
    let checked = 0;
    for (const unit of unitNumbers(world)) {
      const [first, ...others] = replicasOf(world, unit);
      if (first === undefined) continue;
      wrong.push(...differsFromMachine(first));
      // A single promoted server has no other replica to compare with, so count the comparison with
      // its own memory.
      if (world.hosts.length === 1) checked += 1;
      for (const other of others) {
        if (other.unit.machine.index !== first.unit.machine.index) {
          wrong.push(
            `unit ${unit}: servers ${first.server} and ${other.server} are at different log positions`,
          );
          continue;
        }
        checked += 1;
        wrong.push(...differsFromMachine(other), ...differences(first, other));
      }
    }
    return checkResult(NAME, checked, wrong);
  },
};

/**
 * Compares a replica's books with its in-memory state, and returns the difference if there is one.
 * The replica must have written back all of its log.
 */
function differsFromMachine({ server, unit: { unit, machine, books } }: UnitReplica): string[] {
  const image = books.load();
  if (image.index === machine.index && image.digest === machine.digest) return [];
  return [`unit ${unit}, server ${server}: its books and its memory differ`];
}

function differences(first: UnitReplica, other: UnitReplica): string[] {
  const where = `unit ${first.unit.unit}: servers ${first.server} and ${other.server} differ in`;
  const [a, b] = [first.unit, other.unit];
  if (a.machine.digest !== b.machine.digest) return [`${where} their digests`];
  if (a.machine.lastTimestamp !== b.machine.lastTimestamp) return [`${where} their last timestamp`];
  if (stateText(a.books) !== stateText(b.books)) return [`${where} their accounts or crossings`];
  const row = differentRow(a.books, b.books);
  return row === null ? [] : [`${where} the row of ${row}`];
}

/**
 * Serializes all of the books except the transfer rows, so that two replicas can be compared as
 * strings.
 */
export function stateText(books: Pick<Books, 'load'>): string {
  const { accounts, opened, decisions, channels, seals, maxTransferId, ...fields } = books.load();
  // Once old transfers are archived, some replicas may have deleted the greatest id, so compare the
  // point up to which they archive instead.
  const greatest = fields.horizon ?? maxTransferId;
  const rest = [opened, decisions, channels, seals, greatest, fields.slots ?? []];
  const words = [...accounts, ...rest];
  const { index, term, lastTimestamp, digest, transferCount } = fields;
  const numbers = [index, term, lastTimestamp, digest, transferCount];
  return `${numbers.join(',')};${words.map((chunk) => chunk.join(',')).join(';')}`;
}

/**
 * Returns the timestamp of the first row in which two books differ, or null if all rows are equal.
 */
export function differentRow(a: Pick<Books, 'scan'>, b: Pick<Books, 'scan'>): bigint | null {
  const others = scanAll(b);
  for (const row of scanAll(a)) {
    const other = others.next();
    if (other.done || !sameRow(row, other.value)) return rowTimestampOf(row);
  }
  const extra = others.next();
  return extra.done ? null : rowTimestampOf(extra.value);
}

function sameRow(a: Uint32Array, b: Uint32Array): boolean {
  for (let word = 0; word < a.length; word += 1) if (a[word] !== b[word]) return false;
  return true;
}
