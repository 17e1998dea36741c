import type { CrossingReport } from '../reads/crossing-report.ts';
import { SequenceRuns } from '../reads/sequence-runs.ts';

/** One unit's log position in a consistent snapshot of all units (cut). */
export interface CutPosition {
  /** Index of the unit's last log entry that the cross-unit snapshot includes. */
  readonly index: number;
  /**
   * Sequence numbers of the cross-unit transfers that this unit started, and that are half done in
   * the snapshot: the other unit has booked or refused its side, but this unit has not applied that
   * outcome by `index`. A read must count them as finished, or it would show only one side.
   */
  readonly decided: SequenceRuns;
}

/**
 * The position of an entry in a unit's log, used to test whether a snapshot of all units includes
 * that entry. If the real index is unknown, it is 0 for an entry so old that every snapshot
 * includes it, and Infinity for one so new that none does.
 */
interface LogPosition {
  readonly unit: number;
  readonly index: number;
}

/**
 * Chooses a log index in each unit so that together they form the newest consistent snapshot (cut).
 * A cross-unit transfer is started in one unit, booked or refused in another, and then finished in
 * the first. The snapshot includes none of these steps without the ones before it. Each report
 * lists one unit's recent steps with their log indexes. Reports and results are ordered by unit,
 * from 1.
 *
 * Every unit must have begun recording its steps before any report was requested. The cluster's
 * real state between those two moments was consistent, and the newest cut is no older than that in
 * any unit. So the cut lies within the reports, and includes all causes of what the units did
 * before they began recording.
 */
export function consistentCut(reports: readonly CrossingReport[]): CutPosition[] {
  const ends = reports.map(({ index }) => index);
  const has = ({ unit, index }: LogPosition) => index <= ends[unit - 1]!;
  const links = causesAndEffects(reports).sort((a, b) => b.effect.index - a.effect.index);
  for (let hasMoved = true; hasMoved;) {
    hasMoved = false;
    for (const { cause, effect } of links) {
      if (has(cause) || !has(effect)) continue;
      ends[effect.unit - 1] = effect.index - 1;
      hasMoved = true;
    }
  }
  return reports.map(({ completed, open }, i) => {
    const index = ends[i]!;
    const decided = new SequenceRuns();
    for (const run of [...completed.all().filter(({ value }) => value > index), ...open.all()]) {
      findDecisions(reports, i + 1, run.unit, run.first, run.count, (decision, skipped, count) => {
        if (has(decision)) decided.add(run.unit, run.first + skipped, count);
      });
    }
    return { index, decided };
  });
}

function causesAndEffects(
  reports: readonly CrossingReport[],
): { readonly cause: LogPosition; readonly effect: LogPosition }[] {
  const links: { cause: LogPosition; effect: LogPosition }[] = [];
  for (const [i, { taken, completed }] of reports.entries()) {
    const here = i + 1;
    for (const { unit, first, count, value } of taken.all()) {
      reports[unit - 1]!.opened.split(here, first, count, (opened) => {
        const cause = { unit, index: opened?.value ?? Infinity };
        links.push({ cause, effect: { unit: here, index: value } });
      });
    }
    for (const { unit, first, count, value } of completed.all()) {
      findDecisions(reports, here, unit, first, count, (cause) => {
        links.push({ cause, effect: { unit: here, index: value } });
      });
    }
  }
  return links;
}

/**
 * Finds the log entries in which cross-unit transfers got their outcome (booked or refused). The
 * transfers are those that `homeUnit` sent to `unit` with the `total` sequence numbers from `first`
 * on. If `unit` passed a linked chain on to a further unit, the search continues there. `found` is
 * called for each run of transfers with the same entry: it has `count` transfers, and begins at
 * number `first + skipped`.
 */
function findDecisions(
  reports: readonly CrossingReport[],
  homeUnit: number,
  unit: number,
  first: number,
  total: number,
  found: (decision: LogPosition, skipped: number, count: number) => void,
): void {
  const { passedOn, taken, answered } = reports[unit - 1]!;
  const decidedHere = (from: number, length: number) =>
    taken.split(homeUnit, from, length, (entry, start, count) => {
      if (entry !== null) found({ unit, index: entry.value }, start - first, count);
      else {
        answered.split(homeUnit, start, count, (run, begin, some) =>
          found({ unit, index: run === null ? Infinity : 0 }, begin - first, some),
        );
      }
    });
  passedOn.split(homeUnit, first, total, (next, from, length) => {
    if (next === null) decidedHere(from, length);
    else {
      const link = next.link + (from - next.first);
      findDecisions(reports, unit, next.value, link, length, (decision, skipped, count) =>
        found(decision, from - first + skipped, count),
      );
    }
  });
}
