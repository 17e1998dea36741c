import { noteName, noteNamesIn } from '../load/notes.ts';
import { Outcome } from '../load/request-log.ts';
import { type CheckedRun, type Checker, resultOf } from './checker.ts';
import { erasedTimes, isErasing } from './notes.ts';
import { idsIn } from './transactions.ts';

/**
 * No file of any server has the text of a note whose erasure was acknowledged, nor that of another
 * attempt at its transfer. A text that was sent again may stay until the next erasure.
 */
export const erasedEverywhere: Checker<CheckedRun> = {
  name: 'erased notes in no file',
  appliesTo: (run) => erasedTimes(run).size > 0,
  check(run) {
    const gone = goneNames(run);
    const { members } = run.world;
    const wrong = members.flatMap(({ id, disk }) =>
      disk.list().flatMap((file) =>
        noteNamesIn(disk.peek(file))
          .filter((name) => gone.has(name))
          .map((name) => `${file} of server ${id} has ${name}`),
      ),
    );
    return resultOf(this.name, members.length, wrong);
  },
};

function goneNames(run: CheckedRun): ReadonlySet<string> {
  const { requests, readings, wire, notes } = run.load;
  const erased = erasedTimes(run);
  const erasures = readings.filter(({ erasures }) => erasures?.some(isErasing));
  const lastMs = Math.max(...erasures.map(({ row }) => requests.dueMs[row]!));
  const [names, late] = [new Set<string>(), new Set(committedFrom(run, lastMs))];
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

/** An attempt that its client has given up may reach a unit at any time. */
function committedFrom({ watch, load }: CheckedRun, fromMs: number): string[] {
  return [...watch.logs.values()]
    .flatMap((log) => [...log.commands()])
    .filter(({ appliedUs }) => appliedUs >= load.startUs + fromMs * 1_000)
    .flatMap(({ payload }) => noteNamesIn(payload));
}
