import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { INCARNATIONS_MAX } from '../limits.ts';
import { branchesOff, isRolledBack, type ServerHistory } from './incarnations.ts';

const NEW_FOLDER: ServerHistory = {
  epoch: 1,
  incarnations: [{ epoch: 1, startPosition: 1 }],
  logEnd: 1,
};
let lastEpoch = 1;

function started(folder: ServerHistory, more: { isReadmitted?: true } = {}): ServerHistory {
  const epoch = ++lastEpoch;
  const incarnations = [...folder.incarnations, { epoch, startPosition: folder.logEnd, ...more }];
  return { ...folder, epoch, incarnations: incarnations.slice(-INCARNATIONS_MAX) };
}

const grown = (folder: ServerHistory, by: number) => ({ ...folder, logEnd: folder.logEnd + by });

/** What may happen to a data folder: 0 is a restart, and any other number lengthens the log. */
const life = fc.array(fc.oneof(fc.constant(0), fc.integer({ min: 1, max: 2 ** 33 })), {
  maxLength: 12,
});
const lived = (folder: ServerHistory, steps: number[]) =>
  steps.reduce((now, step) => (step === 0 ? started(now) : grown(now, step)), folder);

it('a folder is accepted by a peer that last saw it at any earlier instant', async () => {
  await fc.assert(
    fc.property(life, life, (before, since) => {
      const seen = lived(NEW_FOLDER, before);
      expect(isRolledBack(lived(seen, since), seen)).toBe(false);
    }),
  );
});

it('a snapshot is refused once a peer has seen a longer log, however it is run afterwards', async () => {
  await fc.assert(
    fc.property(life, life, life, (before, lost, afterwards) => {
      const snapshot = lived(NEW_FOLDER, before);
      const seen = grown(lived(snapshot, lost), 1);
      expect(isRolledBack(lived(started(snapshot), afterwards), seen)).toBe(true);
    }),
  );
});

it('a readmitted folder is accepted, and from then on the other copy is refused', async () => {
  await fc.assert(
    fc.property(life, life, life, (before, ofOther, afterwards) => {
      const fork = lived(NEW_FOLDER, before);
      const other = grown(lived(started(fork), ofOther), 1);
      const real = lived(started(fork, { isReadmitted: true }), afterwards);
      expect(isRolledBack(real, other)).toBe(false);
      expect(isRolledBack(other, real)).toBe(true);
      expect(isRolledBack(started(other), real)).toBe(true);
    }),
  );
});

it('a readmission does not excuse a later rollback', () => {
  const readmitted = started(NEW_FOLDER, { isReadmitted: true });
  expect(isRolledBack(started(readmitted), grown(readmitted, 5))).toBe(true);
});

it('a process that resumes from a snapshot of its memory is refused', () => {
  const snapshot = grown(NEW_FOLDER, 100);
  expect(isRolledBack(snapshot, grown(snapshot, 1))).toBe(true);
});

it('a healthy server is accepted if its list of starts is lost, stale or full', () => {
  const stale = grown(started(NEW_FOLDER), 10);
  const seen = grown(started(stale), 10);
  expect(isRolledBack(started({ ...seen, incarnations: [] }), seen)).toBe(false);
  expect(isRolledBack(started({ ...seen, incarnations: stale.incarnations }), seen)).toBe(false);
  const restarts = Array<number>(2 * INCARNATIONS_MAX).fill(0);
  expect(isRolledBack(lived(seen, restarts), seen)).toBe(false);
});

it('a log whose end is unknown after corruption is accepted, because it recovers before it votes', () => {
  expect(isRolledBack(started({ ...NEW_FOLDER, logEnd: 0 }), grown(NEW_FOLDER, 9))).toBe(false);
});

it('release 0.5.0 is judged by its position, before and after an upgrade', () => {
  const older = (logEnd: number): ServerHistory => ({
    epoch: ++lastEpoch,
    incarnations: [],
    logEnd,
  });
  expect(isRolledBack(older(499), older(500))).toBe(true);
  expect(isRolledBack(older(500), older(500))).toBe(false);
  expect(isRolledBack(grown(started(older(499)), 900), older(500))).toBe(true);
  // It was upgraded and taken back once before, while the peer was down.
  expect(isRolledBack(started(grown(started(older(100)), 400)), older(500))).toBe(false);
});

it('a server that was upgraded first is accepted by a peer that has stored its position under release 0.5.0', () => {
  const running = grown(started(NEW_FOLDER), 500);
  const stored = { epoch: 0, incarnations: [], logEnd: 400 };
  expect(isRolledBack(running, stored)).toBe(false);
  expect(isRolledBack(started(NEW_FOLDER), stored)).toBe(true);
});

it("a peer's sighting reveals a snapshot, and never accuses the one true folder", async () => {
  const sightingOf = ({ incarnations, logEnd }: ServerHistory) => ({
    server: 1,
    epochs: incarnations.map(({ epoch }) => epoch),
    logEnd,
  });
  await fc.assert(
    fc.property(life, life, life, (before, since, afterwards) => {
      const earlier = lived(NEW_FOLDER, before);
      const later = grown(lived(earlier, since), 1);
      expect(branchesOff(later, sightingOf(earlier))).toBe(false);
      expect(branchesOff(earlier, sightingOf(later))).toBe(false);
      expect(branchesOff(lived(started(earlier), afterwards), sightingOf(later))).toBe(true);
    }),
  );
});
