import { expect, it } from 'vitest';
import { votersOnly } from '../../consensus/membership.ts';
import { Log } from '../../server/core/log/log.ts';
import { IDENTITY, seededRandom } from '../testing/log-run.ts';
import { powerCutStates } from '../testing/power-cut-states.ts';
import { SHORT_LOG } from '../testing/short-run.ts';
import { SteppedDisk } from '../testing/stepped-disk.ts';

const seed = Number(process.env.EVENKEEL_SEED ?? 1) >>> 0;
const UNIT = 1;
const OTHER = 2;
const END = { term: 3, index: 6 };
const entries = (count: number) =>
  Array.from({ length: count }, (_, i) => ({
    term: END.term,
    index: i + 1,
    kind: 1,
    payload: new Uint8Array(700),
  }));

function flush(log: Log, disk: SteppedDisk, between = () => {}): void {
  log.flush((error) => expect(error).toBeNull());
  do between();
  while (disk.complete());
}

function written() {
  const disk = new SteppedDisk();
  const log = Log.open(disk.disk, IDENTITY, SHORT_LOG);
  for (const unit of [UNIT, OTHER]) {
    log.append(unit, entries(END.index));
    log.setHardState(unit, { term: END.term, vote: 2, commit: 4 });
  }
  log.compact(UNIT, { term: END.term, index: 2, membership: votersOnly([1, 2, 3]) });
  flush(log, disk);
  return { disk, log };
}

it('knows how far a deleted replica went, and its vote, wherever the power is cut', () => {
  const { disk, log } = written();
  const random = seededRandom(seed);
  const seen = new Set<string>();
  const cut = () => {
    for (const left of powerCutStates(disk.disk, 6, random)) {
      const opened = Log.open(left.disk, IDENTITY, SHORT_LOG);
      const unit = opened.unit(UNIT);
      expect([opened.corruption, opened.recovering, opened.unit(OTHER).end]).toEqual([
        null,
        [],
        END,
      ]);
      expect(unit.hardState()).toMatchObject({ term: END.term, vote: 2 });
      expect(unit.recovering ? unit.held : unit.end).toEqual(END);
      seen.add(unit.copy);
    }
  };
  const steps = [
    () => log.recordDeletion(UNIT),
    () => log.empty(UNIT),
    () => {
      log.recordReturn(UNIT);
      log.append(UNIT, entries(3));
    },
    // A replica that is deleted again before it has caught up has still promised as much as the
    // first one.
    () => log.recordDeletion(UNIT),
    () => log.empty(UNIT),
  ];
  for (const step of steps) {
    step();
    flush(log, disk, cut);
  }
  expect(seen).toEqual(new Set(['here', 'deleted', 'returning']));
  const unit = Log.open(disk.disk, IDENTITY, SHORT_LOG).unit(UNIT);
  expect([unit.firstIndex(), unit.lastIndex(), unit.startMembership()]).toEqual([1, 0, null]);
});

it('drops no entries of a unit before it has recorded how far they went', () => {
  expect(() => written().log.empty(UNIT)).toThrow('would forget how far its log went');
});
