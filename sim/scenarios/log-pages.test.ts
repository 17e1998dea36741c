import { expect, it } from 'vitest';
import { isUpToDate } from '../../consensus/log.ts';
import { DAMAGES } from '../../server/books/file/page-damage.ts';
import { RECORDS_OFFSET } from '../../server/core/log/format.ts';
import { Log } from '../../server/core/log/log.ts';
import { damagePage, pagesOf } from '../plan/apply/log-damage.ts';
import { IDENTITY, LogRun, modelOf, seededRandom } from '../testing/log-run.ts';
import { SteppedDisk } from '../testing/stepped-disk.ts';
import { Random } from '../world/random.ts';

const SEEDS = process.env.EVENKEEL_EXHAUSTIVE === undefined ? 40 : 600;
/** With these seeds the power cut tears a slot of the votes file between its votes and `reached`. */
const TORN_VOTES = [292, 294];
const OPTIONS = { segmentBytes: RECORDS_OFFSET + 4 * 4096, cacheBytes: 0, hasPeers: true };

/** The power has gone after some flushes, or within the last. */
function crashedLog(seed: number): LogRun {
  const run = new LogRun(seededRandom(seed), OPTIONS);
  for (const unit of [1, 2, 3]) run.write({ unit, hard: { term: 1, vote: 1, commit: 0 } });
  for (let flushes = 2 + (seed % 11); flushes > 0; flushes -= 1) {
    run.drain();
    for (let i = 0; i < 3; i += 1) run.writeAnything();
    run.flush();
  }
  for (let steps = run.random() % 20; steps > 0; steps -= 1) run.complete();
  run.disk.crash(run.random);
  return run;
}

/** Whether the log has all of the first `records` records, or knows that it may be missing some. */
function accountsFor(log: Log, run: LogRun, records: number): boolean {
  return [...modelOf(run.written.slice(0, records)).units].every(([id, model]) => {
    const unit = log.unit(id);
    const { term, vote } = unit.hardState();
    const { hard, entries, start } = model;
    if (term < hard.term || (term === hard.term && ![0, vote].includes(hard.vote))) return false;
    if (unit.recovering && unit.held === null) return true;
    const end = entries.at(-1) ?? start ?? { term: 0, index: 0 };
    return [unit.end, unit.held].some(
      (known) => known !== null && isUpToDate(known.term, known.index, end.term, end.index),
    );
  });
}

it.each(DAMAGES)(
  'forgets no vote and no entry without knowing it, if any page is %s after a power cut',
  (how) => {
    const forgotten: string[] = [];
    let cases = 0;
    for (const seed of new Set([...Array(SEEDS).keys(), ...TORN_VOTES])) {
      const run = crashedLog(seed);
      const random = new Random(seed, how);
      const counts = run.written.map((_, i) => i + 1).filter((count) => count >= run.durable);
      for (const page of run.disk.list().flatMap((name) => pagesOf(run.disk, name))) {
        const stepped = new SteppedDisk(run.disk);
        damagePage(stepped.disk, page, how, random);
        cases += 1;
        // What a start has learnt must outlast a power cut, during its first flush or after it.
        for (const steps of [random.below(16), 100, 0]) {
          const log = Log.open(stepped.disk, IDENTITY, OPTIONS);
          if (!counts.some((count) => accountsFor(log, run, count))) {
            forgotten.push(
              `seed ${seed}, ${page.name} at ${page.offset}: ${log.corruption?.message}`,
            );
            break;
          }
          log.flush(() => {});
          for (let step = 0; step < steps; step += 1) stepped.complete();
          stepped.forget();
          stepped.disk.crash(run.random);
        }
      }
    }
    expect(cases).toBeGreaterThan(5 * SEEDS);
    expect(forgotten, `${forgotten.length} of ${cases}`).toEqual([]);
  },
  120_000,
);
