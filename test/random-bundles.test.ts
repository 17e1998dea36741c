import { expect, it } from 'vitest';
import type { BundleScope } from '../ledger/audit/bundle/request.ts';
import { verifyBundle } from '../ledger/audit/bundle/verify.mjs';
import { Random } from '../ledger/testing/random.ts';
import { entryOf } from '../server/audit/export/period.ts';
import { ForgedLog } from '../server/audit/testing/forger.ts';
import { madeUpLogs } from '../server/audit/testing/made-up-logs.ts';
import { filesOf, inMemory } from '../server/audit/testing/small-bank.ts';
import { BookedUnit, UNITS, worldAfter } from './random-world.ts';

const firstSeed = Number(process.env.EVENKEEL_SEED ?? 1) >>> 0;
const WORLDS = 4;
const BUNDLES = 25;

it.each(Array.from({ length: WORLDS }, (_, i) => firstSeed + i))(
  'whatever units have booked, and whatever of it is asked for, is verified (seed %i)',
  async (seed) => {
    const random = new Random(seed);
    const world = worldAfter(seed, random, { endsWithSeal: true, notes: 0.5 });
    const units = UNITS.map((unit) => new BookedUnit(world, unit));
    const epochs = Math.min(...units.map(({ epoch }) => epoch));
    expect(epochs).toBeGreaterThan(1);
    const made = madeUpLogs(units, epochs);
    const logs = { ...made, ledgers: [{ ledger: 978, currency: 'EUR', scale: 2 }] };
    const policy = Buffer.from(logs.policy);
    const entries = Array.from({ length: epochs }, (_, i) => Buffer.from(entryOf(logs, i + 1)));
    for (let epoch = 1; epoch <= epochs; epoch += 1) {
      const period = { from: { epoch: epoch - 1 }, to: { epoch } };
      const { claims } = await verifyBundle(inMemory(filesOf(logs, period)), { policy });
      const clearing = claims.find(({ claim }) => claim === 'clearing');
      expect(clearing?.text).toMatch(
        /^each transfer between units has both its debit and its credit/,
      );
    }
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
      const since = Array.from(
        { length: random.below(3) },
        () => new ForgedLog(0, entries.slice(0, 1 + random.below(epochs))).checkpoint,
      );
      const notes = !scope.kind.endsWith('balance') && random.below(2) === 0;
      const files = inMemory(filesOf(logs, { scope, ...period, since, notes }));
      const kept = since.slice(random.below(2)).map((note) => Buffer.from(note));
      const { verdict, claims, warnings } = await verifyBundle(files, {
        policy,
        since: kept,
        strict: true,
        explain: true,
      });
      // A unit does not index the credit side of a post or void by its id.
      const isPost = claims.some(
        ({ claim, text }) => claim === 'transfer' && /posts|voids/.test(text),
      );
      const honest = ['beyond_period', ...(isPost ? ['one_side'] : [])];
      expect(warnings.filter(({ code }) => !honest.includes(code))).toEqual([]);
      const failed = claims.filter(({ holds }) => !holds);
      expect({ scope, ...period, failed, verdict }).toMatchObject({
        failed: [],
        verdict: 'VERIFIED',
      });
    }
  },
);
