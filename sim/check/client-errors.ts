import { type CheckedRun, type Checker, checkResult } from './checker.ts';

/**
 * Checks that clients whose transfers carry remittance information (notes) get only transient
 * errors (server unavailable or busy), even during a rolling upgrade.
 */
export const onlyTransientErrors: Checker<CheckedRun> = {
  name: 'only new features need the new release',
  appliesTo: ({ load }) => load.notes.share > 0,
  check({ load: { notes } }) {
    const wrong = notes.errors.map(({ code, message }) => `a client got ${code}: ${message}`);
    return checkResult(this.name, 1, wrong);
  },
};
