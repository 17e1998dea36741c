import { expect, it } from 'vitest';
import type { BundleScope } from '../ledger/audit/bundle/request.ts';
import { verifyBundle } from '../ledger/audit/bundle/verify.mjs';
import { Random } from '../ledger/testing/random.ts';
import { madeUpLogs } from '../server/audit/testing/made-up-logs.ts';
import { filesOf, inMemory } from '../server/audit/testing/small-bank.ts';
import { BookedUnit, UNITS, worldAfter } from './random-world.ts';

const firstSeed = Number(process.env.EVENKEEL_SEED ?? 1) >>> 0;
const WORLDS = 4;
const BUNDLES = 10;

it.each(Array.from({ length: WORLDS }, (_, i) => firstSeed + i))(
  'whatever units have booked, and whatever of it is asked for, is verified (seed %i)',
  async (seed) => {
    const random = new Random(seed);
    const world = worldAfter(seed, random);
    const units = UNITS.map((unit) => new BookedUnit(world, unit));
    const epochs = Math.min(...units.map(({ epoch }) => epoch));
    expect(epochs).toBeGreaterThan(1);
    const made = madeUpLogs(units, epochs);
    const logs = { ...made, ledgers: [{ ledger: 978, currency: 'EUR', scale: 2 }] };
    const policy = Buffer.from(logs.policy);
    for (let i = 0; i < BUNDLES; i += 1) {
      const scope = random.pick<BundleScope>([
        { kind: 'all' },
        { kind: 'trial-balance' },
        { kind: 'ledger', ledger: 978 },
        ...Array.from(UNITS, () => random.pick(random.pick(units).scopes())),
      ]);
      const to = 1 + random.below(epochs);
      const from = random.below(to);
      const period = { from: from === 0 ? null : { epoch: from }, to: { epoch: to } };
      const files = inMemory(filesOf(logs, { scope, ...period }));
      const { verdict, claims } = await verifyBundle(files, { policy, explain: true });
      const failed = claims.filter(({ holds }) => !holds);
      expect({ scope, ...period, failed, verdict }).toMatchObject({
        failed: [],
        verdict: 'VERIFIED',
      });
    }
  },
);
