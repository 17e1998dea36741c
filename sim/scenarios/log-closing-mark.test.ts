import { expect, it, vi } from 'vitest';
import { MARKER_OFFSETS, RECORDS_OFFSET, segmentName } from '../../server/core/log/format.ts';
import { Log } from '../../server/core/log/log.ts';
import { IDENTITY, LogRun, seededRandom } from '../testing/log-run.ts';

const OPTIONS = { segmentBytes: 1 << 20, cacheBytes: 0 };
const entry = (index: number) => ({ term: 1, index, kind: 1, payload: new Uint8Array(8) }) as const;

/** A flush of entry 1 is under way, and one of entry 2 is announced. */
function announced(): LogRun {
  const run = new LogRun(seededRandom(1), OPTIONS);
  run.write({ unit: 1, entry: entry(1) });
  run.flush();
  run.write({ unit: 1, entry: entry(2) });
  run.log.announceFlush();
  return run;
}

function findsCorruptFirstFlush(run: LogRun): boolean {
  run.drain();
  run.disk.flipBit(segmentName(1), RECORDS_OFFSET + 20, 0);
  return Log.open(run.disk, IDENTITY, OPTIONS).corruption !== null;
}

it('leaves the closing durability marker to an announced flush', () => {
  const run = announced();
  const write = vi.spyOn(run.disk, 'write');
  run.drain();
  const before = write.mock.calls.length;
  // The flush has written its own durability marker, and no other one.
  expect(write.mock.calls.filter(([, at]) => MARKER_OFFSETS.some((of) => of === at))).toHaveLength(
    1,
  );
  run.log.withdrawFlush();
  expect(write).toHaveBeenCalledTimes(before + 1);
  run.log.withdrawFlush();
  expect(write).toHaveBeenCalledTimes(before + 1);
});

it('keeps what was flushed if the power goes before the announced flush', () => {
  const run = announced();
  run.drain();
  run.restart('crash');
  expect(run.log.unit(1).lastIndex()).toBe(1);
});

it.each<[string, (run: LogRun) => void]>([
  ['comes', (run) => run.flush()],
  ['is withdrawn', (run) => run.log.withdrawFlush()],
])('distinguishes corruption from a torn tail once the announced flush %s', (_, end) => {
  const run = announced();
  run.drain();
  end(run);
  expect(findsCorruptFirstFlush(run)).toBe(true);
});

it('does so too if the announcement is withdrawn while the flush before is under way', () => {
  const run = announced();
  run.log.withdrawFlush();
  expect(findsCorruptFirstFlush(run)).toBe(true);
});
