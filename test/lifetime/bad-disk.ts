import { existsSync, readdirSync, readFileSync, realpathSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../live/until.ts';
import { CHECKED_ENDING, readLastCheck } from '../../server/books/file/last-check.ts';
import { DAMAGES, damagePage } from '../../server/books/file/page-damage.ts';
import type { Life } from './life.ts';
import type { Machine } from './machine.ts';

const PAGE_BYTES = 4_096;
const PAGES = 20;
/** Age of the stale page that replaces a current one. */
const OLDER_MS = 3_000;
const CHECK_MS = 10_000;
const REPAIR_MS_MAX = 240_000;

/**
 * The disk of one server damages its books and audit files, and no operator does anything about it.
 */
export async function damageDisk({ office, random }: Life): Promise<string> {
  // A server that shares its zone may hold no unit, after a move or on a new disk.
  const machine = random.pick(office.machines.filter((one) => booksOf(one).length > 0));
  const books = () => booksOf(machine);
  const all = () =>
    ['books', 'audit'].flatMap((folder) => filesIn(machine, folder, /\.sqlite(-wal)?$/));
  const older = new Map(all().map((file) => [file, readFileSync(file)]));
  await sleep(OLDER_MS);
  await machine.stop(random.pick(['SIGTERM', 'SIGKILL']));
  const below = (end: number) => random.integer(0, Math.max(0, end - 1));
  for (let page = 0; page < PAGES; page += 1) {
    const file = random.pick(all());
    damagePage(file, {
      kind: random.pick(DAMAGES),
      offset: PAGE_BYTES * below(Math.floor(statSync(file).size / PAGE_BYTES)),
      pageBytes: PAGE_BYTES,
      older: older.has(file) ? [older.get(file)!] : [],
      others: [random.pick([...older.values()])],
      below,
    });
  }
  // What no customer meets is left to the weekly check, so a week passes in seconds.
  for (const file of books()) rmSync(file + CHECKED_ENDING, { force: true });
  const damaged = books();
  machine.env = { EVENKEEL_LIMITS_BOOKS_CHECK_MS: `${CHECK_MS}` };
  machine.start();
  await until('all books to pass a check', REPAIR_MS_MAX, () =>
    books().every((file) => readLastCheck(file)?.corruption === null),
  );
  await office.untilHealthy();
  await machine.stop();
  machine.env = {};
  machine.start();
  const fetched = books().filter((file) => !damaged.includes(file));
  return `server ${machine.serverId}, which fetched ${fetched.length} of ${damaged.length} units again`;
}

function booksOf(machine: Machine): string[] {
  return filesIn(machine, 'books', /^unit-\d+\.sqlite$/);
}

function filesIn({ data }: Machine, folder: string, pattern: RegExp): string[] {
  const path = join(data, folder);
  const names = existsSync(path) ? readdirSync(path) : [];
  return names.filter((name) => pattern.test(name)).map((name) => realpathSync(join(path, name)));
}
