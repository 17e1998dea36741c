import { expect, it } from 'vitest';
import { RECORD_WORDS, TransferWord } from '../../ledger/layout.ts';
import { startLoad } from '../load/load.ts';
import { COSTS } from './costs.ts';
import { World } from './world.ts';

const SECOND_US = 1_000_000;
const SETTLED_US = 5 * SECOND_US;
const ACCOUNTS = 20;
const FLOOD = 30_000;

function transfer(id: number): Uint32Array {
  const record = new Uint32Array(RECORD_WORDS);
  record[TransferWord.id] = id;
  record[TransferWord.debitAccountId] = 1;
  record[TransferWord.creditAccountId] = 2;
  record[TransferWord.amount] = 1;
  record[TransferWord.ledger] = 978;
  record[TransferWord.codeAndFlags] = 1;
  return record;
}

/**
 * Sets up servers that share one core, creates the accounts, and floods one client's stream with
 * more than a second of work.
 */
function flooded() {
  const world = new World({ seed: 1, units: 1, costs: COSTS, sharedCores: 1 });
  world.start();
  const load = {
    perSecond: 1,
    accounts: ACCOUNTS,
    popularity: 'uniform',
    crossings: 0,
    twoPhase: 0,
    chains: 0,
    reads: 0,
    repeats: 0,
    shape: 'steady',
  } as const;
  const plan = { drill: 'test', seed: 1, topology: '1-1-1', weights: '1:1:0', units: 1 } as const;
  startLoad(world, { ...plan, durationMs: 1, load, faults: [] }).stop();
  // Leaders go where they belong first, since a transfer that meets one on its way is asked again,
  // behind all others.
  world.scheduler.run(world.scheduler.nowUs + SETTLED_US);
  const ask = (peer: string, isStream: boolean, ids: readonly number[], done: () => void) =>
    world.host(1).serve(
      (gateway) => {
        for (const id of ids)
          gateway.createTransfers(transfer(id), 1, false, (error) => {
            if (error !== null) throw error;
            done();
          });
      },
      { peer, isStream },
    );
  /** The times at which the flooding client's transfers were answered. */
  const floodUs: number[] = [];
  const ids = Array.from({ length: FLOOD }, (_, i) => i + 1);
  ask('flood', true, ids, () => floodUs.push(world.scheduler.nowUs));
  return { world, floodUs, ask };
}

it.each([true, false])('a small client is served before a flood: on a stream %s', (isStream) => {
  const { world, floodUs, ask } = flooded();
  const { scheduler } = world;
  scheduler.run(scheduler.nowUs + SECOND_US / 10);
  let answeredUs = Number.POSITIVE_INFINITY;
  ask('small', isStream, [FLOOD + 1], () => {
    answeredUs = scheduler.nowUs;
  });
  scheduler.run(scheduler.nowUs + 20 * SECOND_US, () => floodUs.length === FLOOD);
  expect(floodUs).toHaveLength(FLOOD);
  expect(floodUs.filter((us) => us > answeredUs).length).toBeGreaterThan(FLOOD / 4);
});
