import { expect, it, onTestFinished } from 'vitest';
import { Hasher } from '../../../ledger/audit/hasher.ts';
import { AuditReader } from '../../books/read/audit-reader.ts';
import { AgingUnit, Replica, SALT_KEY } from '../../books/testing/aging-unit.ts';
import { newFile } from '../../books/testing/made-books.ts';
import { UnitTailer } from './tailer.ts';

const hasher = new Hasher();

function followerOf({ file }: Replica): UnitTailer {
  const follower = new UnitTailer({
    unit: 1,
    storeFile: newFile(),
    saltKey: SALT_KEY,
    hasher,
    firstKey: 'key',
    openBooks: () => new AuditReader(file),
    release: () => {},
    nowMs: () => 0,
    lagMax: 1_000_000,
    checkMs: 0,
    found: () => {},
    isCrowded: () => false,
    log: (_, text) => expect.unreachable(text),
  });
  onTestFinished(() => follower.close());
  return follower;
}

it('a replica that was copied from pruned books has the log and seals of one with all rows', async () => {
  const pruned = new Replica(100);
  const unit = new AgingUnit(1, [pruned]);
  const [, horizon] = [1, 2, 3].map(() => {
    unit.book(300);
    return unit.seal();
  });
  unit.adopt(horizon!);
  pruned.makeBase();
  pruned.prune();
  const copy = await pruned.copy(null, null);
  const [seeded, whole] = [copy, unit.whole].map((replica) => {
    const follower = followerOf(replica);
    for (let isMore = true; isMore;) isMore = follower.work() || follower.shrink();
    const { log, store } = follower.open!;
    const seals = [1, 2, 3].map((epoch) => store.sealOf(epoch)!);
    return {
      progress: follower.progress,
      roots: [log.size, ...seals.map(({ leaf }) => leaf + 1)].map((size) => store.rootAt(size)),
      seals: seals.slice(1),
      states: [...store.statesAt(3, seals[2]!.accounts)],
    };
  });
  expect(seeded).toEqual(whole);
  const books = new AuditReader(copy.file);
  onTestFinished(() => books.close());
  expect([books.handleOf(3n), books.handleOf(999n)]).toEqual([2, null]);
});
