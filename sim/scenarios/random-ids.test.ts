import { expect, it } from 'vitest';
import { TransferStatus } from '../../ledger/status.ts';
import { accountOf, packTransfers, transferOf } from '../../ledger/testing/records.ts';
import { LEDGER, SEED, statusesOf, ThreeUnits } from '../testing/three-units.ts';
import { Random } from '../world/random.ts';

const BATCH = 2_000;
const HISTORY_BATCHES = 30;

it('soon stops looking up random ids on disk after a restart, and still finds each duplicate', () => {
  const units = new ThreeUnits({
    serverOf: () => ({ residentTransfersMax: 0, idFilterWindow: BATCH }),
  });
  const random = new Random(SEED, 'ids');
  const debit = units.accountIn(1);
  const credit = units.accountIn(1, debit + 1n);
  units.create([debit, credit].map((id) => accountOf({ id, ledger: LEDGER })));
  const randomId = () =>
    [0, 1, 2, 3].reduce((id) => (id << 32n) | BigInt(random.below(2 ** 32)), 0n);
  const newBatch = () =>
    packTransfers(
      Array.from({ length: BATCH }, () =>
        transferOf({ id: randomId(), debit, credit, amount: 1n, ledger: LEDGER }),
      ),
    );
  const book = (batch: Uint32Array) =>
    new Set(statusesOf(units.request((to, done) => to.createTransfers(batch, BATCH, false, done))));
  const history = Array.from({ length: HISTORY_BATCHES }, newBatch);
  for (const batch of history) book(batch);
  units.world.scheduler.runMs(5_000);
  units.world.kill(3);
  units.world.restart(3);
  units.world.scheduler.runMs(2_000);

  const replica = units.world.host(3).server!.unit(1)!;
  const lookUps = Array.from({ length: 8 }, () => {
    const before = replica.idLookUps;
    expect(book(newBatch())).toEqual(new Set([TransferStatus.created]));
    const committed = Math.max(
      ...units.world.hosts.map(({ server }) => server!.unit(1)!.machine.index),
    );
    units.until(() => replica.machine.index >= committed);
    units.world.scheduler.runMs(25);
    return replica.idLookUps - before;
  });
  expect(lookUps[0]).toBeGreaterThan(BATCH / 2);
  // At the slowest pace of filling, the filter would take 30 slices of 20 ms.
  expect(Math.max(...lookUps.slice(1))).toBeLessThan(BATCH / 20);
  expect(book(history[0]!)).toEqual(new Set([TransferStatus.exists]));
});
