import type { Plan } from '../plan/plan.ts';
import { type CheckedRun, type Checker, resultOf } from './checker.ts';

/**
 * A load with notes gets no error but that a server is away or busy. During an upgrade the erasure
 * of an archived note, and transfers past a limit, may also get `release_too_old`.
 */
export function refusedByOlder({ faults }: Plan): Checker<CheckedRun> {
  const isUpgraded = faults.some(({ what }) => what.kind === 'upgrade');
  return {
    name: 'only new features need the new release',
    appliesTo: ({ load }) => load.notes.share > 0,
    check({ load: { notes } }) {
      const wrong = notes.errors
        .filter(
          ({ message }) =>
            !(isUpgraded && /^release_too_old: (ids|transfers\[\d+\]\.flags): /.test(message)),
        )
        .map(({ code, message }) => `a client got ${code}: ${message}`);
      return resultOf(this.name, 1, wrong);
    },
  };
}
