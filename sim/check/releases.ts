import { Outcome } from '../load/request-log.ts';
import { RequestKind } from '../load/requests.ts';
import { isOrder } from '../plan/faults.ts';
import type { Plan } from '../plan/plan.ts';
import { type CheckedRun, type Checker, resultOf } from './checker.ts';

/**
 * Until the last server is upgraded, whatever needs notes or blocks gets `release_too_old` and no
 * result. No client gets any other error, but that a server is away or busy.
 */
export function refusedByOlder({ faults }: Plan): Checker<CheckedRun> {
  const upgrades = faults.filter(({ what }) => what.kind === 'upgrade');
  const byTarget = Map.groupBy(upgrades, ({ what }) => JSON.stringify(what));
  const firsts = [...byTarget.values()].map((own) => Math.min(...own.map(({ atMs }) => atMs)));
  // An operator may remove the last older server instead.
  const olderUntilMs = faults.some(({ what }) => isOrder(what)) ? 0 : Math.max(0, ...firsts);
  return {
    name: 'notes need the new release',
    appliesTo: ({ load }) => load.notes.share > 0,
    check({ load: { requests, notes } }) {
      const wrong = notes.errors
        .filter(({ code }) => code !== 'release_too_old' || upgrades.length === 0)
        .map(({ code, message }) => `a client got ${code}: ${message}`);
      for (let row = 0; row < requests.count; row += 1) {
        const [kind, outcome] = [requests.kind[row], requests.outcome[row]];
        const hasResult = outcome === Outcome.ok || outcome === Outcome.refused;
        if (!hasResult || requests.answeredMs[row]! >= olderUntilMs) continue;
        const isNew = kind === RequestKind.erasure || kind === RequestKind.byReference;
        if (isNew || notes.notedMembers(row).length > 0)
          wrong.push(`request #${row + 1} got a result while a server was of an older release`);
      }
      return resultOf(this.name, 1, wrong);
    },
  };
}
