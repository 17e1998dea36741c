import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { NO_LIMIT } from '../books/tables.ts';
import { noteName, noteNamesIn } from '../load/notes.ts';
import { Outcome } from '../load/request-log.ts';
import type { Host } from '../world/host.ts';
import type { World } from '../world/world.ts';
import { type CheckedRun, type Checker, checkResult } from './checker.ts';
import { replicasOf, unitNumbers } from './cluster-view.ts';
import { erasedTimes, isErasing } from './notes.ts';
import { idsIn } from './transactions.ts';

/**
 * Checks that once the erasure of a transfer's remittance information (note) is acknowledged, no
 * file of any server contains its text, or that of another attempt at the same transfer. A text
 * that was sent again may remain until the next erasure.
 */
export const erasedEverywhere: Checker<CheckedRun> = {
  name: 'erased notes in no file',
  appliesTo: (run) => erasedTimes(run).size > 0,
  check(run) {
    return checkResult(this.name, run.world.members.length, filesWith(run.world, erasedNames(run)));
  },
};

/**
 * Checks that no file of any server contains remittance information (a note) that archiving has
 * deleted, unless a client sent it again later.
 */
export const archivedEverywhere: Checker<CheckedRun> = {
  name: 'archived notes in no file',
  appliesTo: ({ world, load }) => world.backup.requestedUs.size > 0 && load.notes.share > 0,
  check({ world, watch }) {
    const gone = new Set<string>();
    const sentLater = new Set<string>();
    for (const unit of unitNumbers(world)) {
      const books = replicasOf(world, unit)[0]?.unit.books;
      const namesIn = (notes?: Uint32Array) => new Set(notes && noteNamesIn(notes));
      const all = namesIn(world.backup.unpruned(unit)!.notes.between(0, NO_LIMIT, NO_LIMIT));
      for (const name of all.difference(namesIn(books?.notesBetween(0, NO_LIMIT, NO_LIMIT))))
        gone.add(name);
      for (const { index, payload } of watch.logs.get(unit)!.commands()) {
        if (index > (books?.archivedIndex ?? 0))
          for (const name of noteNamesIn(payload)) sentLater.add(name);
      }
    }
    return checkResult(
      this.name,
      world.members.length,
      filesWith(world, gone.difference(sentLater)),
    );
  },
};

function filesWith({ members }: World, names: ReadonlySet<string>): string[] {
  return members.flatMap((host) =>
    [...filesOf(host)].flatMap(([file, bytes]) =>
      noteNamesIn(bytes)
        .filter((name) => names.has(name))
        .map((name) => `${file} of server ${host.id} has ${name}`),
    ),
  );
}

/**
 * Yields the name and content of each of a server's files: those of the log, and those of each
 * unit's books, including WALs and snapshots being received.
 */
function* filesOf({ disk, books }: Host): Generator<[name: string, bytes: Uint8Array]> {
  for (const name of disk.list()) yield [name, disk.peek(name)];
  for (const [unit, { file }] of books) {
    for (const name of readdirSync(dirname(file)).sort())
      yield [`${name} of unit ${unit}`, readFileSync(join(dirname(file), name))];
  }
}

/**
 * Returns the unique marker strings (names) of the erased remittance texts, which no file may
 * contain any more.
 */
function erasedNames(run: CheckedRun): ReadonlySet<string> {
  const { requests, readResults, wire, notes } = run.load;
  const erased = erasedTimes(run);
  const erasures = readResults.filter(({ erasures }) => erasures?.some(isErasing));
  const lastMs = Math.max(...erasures.map(({ row }) => requests.dueMs[row]!));
  const [names, late] = [new Set<string>(), new Set(notesCommittedFrom(run, lastMs))];
  for (let row = 0; row < requests.count; row += 1) {
    const ids = idsIn(wire.ids(row));
    const isOver = requests.answeredMs[row]! < lastMs && requests.outcome[row] !== Outcome.failed;
    for (const member of notes.notedMembers(row)) {
      // An id that several transfers share may have been booked again after its erasure.
      if (!erased.has(ids[member]!) || requests.clashing.has(requests.origin(row))) continue;
      (isOver ? names : late).add(noteName(notes.authorOf(row), member));
    }
  }
  return new Set([...names].filter((name) => !late.has(name)));
}

/**
 * Returns the unique marker strings (names) of the remittance texts in all log entries first
 * applied at or after `fromMs`. These may outlive an erasure, because a request that its client has
 * abandoned can reach a unit at any time.
 */
function notesCommittedFrom({ watch, load }: CheckedRun, fromMs: number): string[] {
  return [...watch.logs.values()]
    .flatMap((log) => [...log.commands()])
    .filter(({ appliedUs }) => appliedUs >= load.startUs + fromMs * 1_000)
    .flatMap(({ payload }) => noteNamesIn(payload));
}
