import { expect, it } from 'vitest';
import { TransferFlag } from '../../ledger/layout.ts';
import { idWords, packTransfers, transferOf } from '../../ledger/testing/records.ts';
import type { EvenkeelError } from '../../server/core/error.ts';
import { ALL } from '../../server/core/reads/testing/query.ts';
import { SEED } from '../testing/three-units.ts';
import { OLDER_RELEASE } from '../world/releases.ts';
import { World } from '../world/world.ts';

it('blocks are neither set, lifted nor listed while a server of an older release remains', () => {
  const world = new World({ seed: SEED, units: 1 });
  world.host(3).release = OLDER_RELEASE;
  world.start();
  world.scheduler.run(3_000_000);
  const { gateway } = world.host(1).server!;
  const refusals: string[] = [];
  const done = (error: EvenkeelError | null) => void refusals.push(String(error?.message));
  const { pending, voidPendingTransfer, blockingDebit } = TransferFlag;
  for (const kind of [pending, voidPendingTransfer]) {
    const events = [transferOf({}), transferOf({ id: 2n, flags: kind | blockingDebit })];
    gateway.createTransfers(packTransfers(events), 2, false, done);
  }
  const query = { ...ALL, accountId: idWords(1n), blocks: true };
  gateway.accountTransfers(query, done);
  gateway.consistentStatements([query], done);
  world.scheduler.run(4_000_000);
  const why = 'blocks need cluster version 23 on all servers, but server 3 is of an older release';
  const fields = ['transfers[1].flags', 'transfers[1].flags', 'blocks', 'query.blocks'];
  expect(refusals).toEqual(
    fields.map((field) => `release_too_old: ${field}: ${why}; upgrade it first`),
  );
});
