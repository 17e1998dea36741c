import { expect, it } from 'vitest';
import type { TrialSums } from '../../ledger/books/trial-balance.ts';
import { TransferWord } from '../../ledger/layout.ts';
import { CrossingWord } from '../../server/core/unit/open-crossings.ts';
import { LinkedUnits } from '../testing/linked-units.ts';

it('a crossing whose far unit decides nothing shows through every server, until it does', () => {
  const units = new LinkedUnits(Number(process.env.EVENKEEL_SEED ?? 1) >>> 0, 2);
  const { world } = units;
  const gateway = (server: number) => world.host(server).server!.gateway;
  units.hold(2, true);
  const sent = units.send(77, 1, 2);
  units.until(() => units.leader(1).openCrossings.count === 1);

  const listed = () => {
    const answers: Uint32Array[] = [];
    for (const server of [1, 2, 3]) {
      const query = { unit: 1, minAgeMs: 0, limit: 10 };
      gateway(server).openCrossings(query, (error, rows) => {
        expect(error).toBeNull();
        answers.push(rows);
      });
    }
    units.until(() => answers.length === 3);
    return answers.map((rows) => [
      rows[TransferWord.id],
      rows[CrossingWord.farUnit],
      rows[CrossingWord.isDecided],
    ]);
  };
  expect(listed()).toEqual(Array(3).fill([77, 2, 0]));
  expect(sent.statuses).toBeNull();

  // A unit that can't seal holds up the whole trial balance, since there is no part of one.
  const balances: TrialSums[] = [];
  gateway(3).trialBalance(0, (error, balance) => {
    expect(error).toBeNull();
    balances.push(balance!);
  });
  units.runMs(1_000);
  expect(balances).toEqual([]);

  units.hold(2, false);
  units.until(() => sent.statuses !== null && balances.length === 1);
  const [{ epoch, ledgers, wrong }] = balances as [TrialSums];
  expect([epoch, wrong]).toEqual([1, []]);
  // The transfer began before the cut and was booked at home after it, so no balance there shows it.
  const pair = ledgers[0]!.pairs.find(({ fromUnit }) => fromUnit === 1)!;
  expect(pair).toMatchObject({ toUnit: 2, crossings: 1, sentPending: 0n, sentPosted: 0n });
  expect(listed()).toEqual(Array(3).fill([undefined, undefined, undefined]));
  // Open crossings are counted where the unit is led, and there alone.
  const led = [1, 2, 3].map((server) => world.host(server).server!.units[0]!.transfersLed);
  expect(led.toSorted((a, b) => a - b)).toEqual([0, 0, 1]);
});
