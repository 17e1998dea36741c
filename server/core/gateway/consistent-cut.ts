import type { CrossingReport } from '../reads/crossing-report.ts';
import { Runs } from '../reads/runs.ts';

/** One unit's part of a cut. */
export interface UnitCut {
  /** The cut lies after the entry of this index. */
  readonly index: number;
  /** These crossings of the unit are open there, and the cut has their decision. */
  readonly decided: Runs;
}

/** An entry of a unit's log. Index 0 is before every cut, and Infinity is after every cut. */
interface Moment {
  readonly unit: number;
  readonly index: number;
}

/**
 * Finds the newest cut in which no unit has taken a crossing that is not opened yet, or completed
 * one that is not decided yet. Reports and cuts ascend by unit, from 1.
 *
 * All marks must have been set before any report was asked for. The real state of the cluster at a
 * moment between the two is such a cut, and the newest one can't be older in any unit. So it lies
 * within the reports, and contains all causes of what the units did before their marks.
 */
export function consistentCut(reports: readonly CrossingReport[]): UnitCut[] {
  const ends = reports.map(({ index }) => index);
  const has = ({ unit, index }: Moment) => index <= ends[unit - 1]!;
  const links = causesAndEffects(reports).sort((a, b) => b.effect.index - a.effect.index);
  for (let hasMoved = true; hasMoved; ) {
    hasMoved = false;
    for (const { cause, effect } of links) {
      if (has(cause) || !has(effect)) continue;
      ends[effect.unit - 1] = effect.index - 1;
      hasMoved = true;
    }
  }
  return reports.map(({ completed, open }, i) => {
    const index = ends[i]!;
    const decided = new Runs();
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
): { readonly cause: Moment; readonly effect: Moment }[] {
  const links: { cause: Moment; effect: Moment }[] = [];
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
 * Follows consecutive crossings along their routes to where they were decided. `found` gets them in
 * pieces: each has `count` crossings, and begins `skipped` after the first.
 */
function findDecisions(
  reports: readonly CrossingReport[],
  homeUnit: number,
  unit: number,
  first: number,
  total: number,
  found: (decision: Moment, skipped: number, count: number) => void,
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
