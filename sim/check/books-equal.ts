import { TransferRowWord } from '../../ledger/layout.ts';
import type { Books } from '../../server/core/books/books.ts';
import { u64At } from '../../server/core/words.ts';
import { type CheckedBooks, type Checker, checkResult } from './checker.ts';
import { replicasOf, type UnitReplica, unitNumbers } from './cluster-view.ts';

const NAME = 'copies equal';
const PAGE_ROWS = 20_000;
const LAST_TIMESTAMP = (1n << 63n) - 1n;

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
  // With an archive horizon the greatest id may be retired, and some replicas may have deleted it.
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
  let fromTimestamp = 0n;
  for (;;) {
    const query = {
      source: { kind: 'all' },
      fromTimestamp,
      toTimestamp: LAST_TIMESTAMP,
      reversed: false,
      limit: PAGE_ROWS,
    } as const;
    const [rows, others] = [a.scan(query), b.scan(query)];
    for (let i = 0; i < Math.max(rows.length, others.length); i += 1) {
      const [row, other] = [rows[i], others[i]];
      const isSame = row !== undefined && other !== undefined && sameRow(row, other);
      if (!isSame) return u64At((row ?? other)!, TransferRowWord.rowTimestamp);
    }
    if (rows.length < PAGE_ROWS) return null;
    fromTimestamp = u64At(rows.at(-1)!, TransferRowWord.rowTimestamp) + 1n;
  }
}

function sameRow(a: Uint32Array, b: Uint32Array): boolean {
  for (let word = 0; word < a.length; word += 1) if (a[word] !== b[word]) return false;
  return true;
}
