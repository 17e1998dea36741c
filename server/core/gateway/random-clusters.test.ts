import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { RuleVersion } from '../../../ledger/layout.ts';
import { accountOf, Flag, type TransferFields, transferOf } from '../../../ledger/model/fields.ts';
import { TransferStatus as S } from '../../../ledger/status.ts';
import { Random } from '../../../ledger/testing/random.ts';
import { accountIn } from '../../../ledger/testing/slots.ts';
import { BareCluster } from './testing/bare-cluster.ts';
import { ClusterWorld } from './testing/cluster-world.ts';
import { ComparedWorld } from './testing/compared-world.ts';
import { Crowd } from './testing/crowd.ts';

const seed = fc.integer({ min: 0, max: 0xffff_ffff });

describe('three units', () => {
  it('give a request that runs alone the results of the model', async () => {
    const steps = fc.array(seed, { maxLength: 120, size: 'max' });
    await fc.assert(
      fc.property(seed, steps, (worldSeed, stepSeeds) => {
        const world = new ComparedWorld(worldSeed);
        for (const step of stepSeeds) world.step(step);
        world.end();
      }),
      { numRuns: 6 },
    );
  });

  it.each([
    ['the newest rules', RuleVersion.last],
    ['rules that rise meanwhile', RuleVersion.last - 1],
  ])('keep chains whole and cuts balanced for overlapping requests, by %s', async (_, rules) => {
    const chains = { booked: 0, refused: 0 };
    for (const [i, worldSeed] of (await fc.sample(seed, { numRuns: 20 })).entries()) {
      // Few random chains are booked, so a seed may need more worlds.
      if (i >= 2 && chains.booked > 0) break;
      const cluster = new BareCluster(worldSeed, rules);
      const crowd = new Crowd(new ClusterWorld(cluster), new Random(worldSeed));
      crowd.run(60);
      cluster.ruleVersion = RuleVersion.last;
      crowd.run(60);
      const { booked, refused } = crowd.end();
      chains.booked += booked;
      chains.refused += refused;
    }
    expect(Math.min(chains.booked, chains.refused)).toBeGreaterThan(0);
  });
});

describe('a refusal is that of one ledger', () => {
  const [debit, near, far] = [accountIn(1, 0), accountIn(1, 1), accountIn(2, 0)];
  const statusesOf = (...requests: Partial<TransferFields>[][]) => {
    const cluster = new BareCluster(1);
    cluster.createAccounts([debit, near, far].map((id) => accountOf({ id })));
    const results = requests.map((events) => cluster.createTransfers(events.map(transferOf)));
    return results.at(-1)!.map(({ status }) => status);
  };

  it('for a used id in an invalid transfer that starts at its credit account', () => {
    const invalid = { debit, credit: far, flags: Flag.balancingCredit, code: 0 };
    expect(statusesOf([{ debit, credit: near }], [invalid])).toEqual([
      S.exists_with_different_flags,
    ]);
    expect(statusesOf([invalid])).toEqual([S.code_must_not_be_zero]);
  });

  it('for a post of an earlier member that names no accounts either', () => {
    const end = { debit: 0n, credit: 0n, amount: 0n };
    const chain = [
      { ...end, id: 2n, pendingId: 1n, flags: Flag.void | Flag.linked },
      { ...end, id: 3n, pendingId: 2n, flags: Flag.post },
    ];
    expect(statusesOf([{ debit, credit: far, flags: Flag.pending }], chain)).toEqual([
      S.linked_event_failed,
      S.pending_transfer_not_pending,
    ]);
  });
});
