import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { BundleScope } from '../../../ledger/audit/bundle/request.ts';
import { verifyBundle } from '../../../ledger/audit/bundle/verify.mjs';
import { RuleVersion, TransferFlag } from '../../../ledger/layout.ts';
import { StoreVersion } from '../log/store.ts';
import { MadeUpUnit, madeUpLogs, slotsOf } from '../testing/made-up-logs.ts';
import { filesOf, inMemory, smallBank } from '../testing/small-bank.ts';
import { exportBundle } from './bundle.ts';
import { inChunks } from './chunks.ts';
import type { ExportedLogs } from './cluster-logs.ts';

const SCOPES: readonly BundleScope[] = [
  { kind: 'all' },
  { kind: 'ledger', ledger: 1 },
  { kind: 'ledger', ledger: 2 },
  { kind: 'ledger', ledger: 3 },
  { kind: 'account', account: 1n },
  { kind: 'account', account: 6n },
  { kind: 'account', account: 9n },
  { kind: 'balance', account: 2n },
  { kind: 'trial-balance' },
  { kind: 'transfer', transfer: 50n },
];

describe('a bundle', () => {
  const logs = madeUpLogs(smallBank(), 2);
  const policy = Buffer.from(logs.policy);

  for (const scope of SCOPES) {
    for (const from of [null, { epoch: 1 }]) {
      it(`of ${JSON.stringify(scope, (_, v) => (typeof v === 'bigint' ? `${v}` : v))} from ${from?.epoch ?? 0}`, async () => {
        const files = filesOf(logs, { scope, from });
        const found = await verifyBundle(inMemory(files), { policy, explain: true });
        expect(found.claims.filter(({ holds }) => !holds)).toEqual([]);
        expect(found.verdict).toBe('VERIFIED');
      });
    }
  }

  it('yields chunks while a slow search finds nothing', () => {
    let nowMs = 0;
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 6_000));
    onTestFinished(() => clock.mockRestore());
    const unit = new MadeUpUnit(1, slotsOf());
    unit.account(1n);
    unit.seal(1);
    unit.account(2n);
    unit.seal(2);
    const scope = { kind: 'account', account: 1n } as const;
    const request = { scope, from: { epoch: 1 }, to: null, since: [] };
    const pieces = [...inChunks(exportBundle(madeUpLogs([unit], 2), request))];
    const found = pieces.filter(({ path }) => path === 'unit-1/records.bin');
    // One begins the file, and one ends it.
    expect(found.length).toBeGreaterThan(2);
    expect(Buffer.concat(found.map(({ bytes }) => bytes))).toHaveLength(0);
  });

  it('of a unit that changed its rules twice before it got its slots', async () => {
    const unit = new MadeUpUnit(1, slotsOf(), [RuleVersion.common, RuleVersion.moreClearing]);
    unit.account(1n);
    unit.seal(1);
    const own = madeUpLogs([unit], 1);
    const files = inMemory(filesOf(own, {}));
    const { verdict } = await verifyBundle(files, { policy: Buffer.from(own.policy) });
    expect(verdict).toBe('VERIFIED');
  });

  it('of an older period has the newest checkpoint, because earlier signers may have left', () => {
    const files = filesOf(logs, { to: { epoch: 1 } });
    expect(files.get('epochs/checkpoint')!.toString()).toBe(logs.epochs.newestCheckpoint()!.note);
  });

  it('of a balance names its ledger, because currency names are not proved', async () => {
    const files = filesOf(logs, { scope: { kind: 'balance', account: 4n } });
    const { claims } = await verifyBundle(inMemory(files), { policy });
    expect(claims.at(-2)!.text).toMatch(
      /^account 4 in ledger 2 at .*: 1 postings since it was opened, debits 7, /,
    );
  });

  it.each([
    [1, /ledger 1, unit 1 to 2: 0, pending 4$/],
    [2, /^each transfer between units in these records has both its debit and its credit$/],
  ])('of ledger %i reports what is in transit between units', async (ledger, text) => {
    const files = filesOf(logs, { scope: { kind: 'ledger', ledger } });
    const { claims } = await verifyBundle(inMemory(files), { policy });
    expect(claims.at(-3)).toMatchObject({ claim: 'clearing', text: expect.stringMatching(text) });
  });

  it('of the largest ledgers and sums is verified, and names the backdated transfer', async () => {
    const unit = new MadeUpUnit(1, slotsOf());
    const ledger = 2 ** 32 - 1;
    const amount = 2n ** 127n;
    const transfer = { debit: 1n, credit: 2n, amount, ledger, moves: [0n, amount] } as const;
    for (const id of [1n, 3n]) unit.account(id, ledger, 10);
    for (const id of [2n, 4n]) unit.account(id, ledger, 11);
    unit.transfer({ ...transfer, id: 10n });
    unit.transfer({ ...transfer, id: 11n, debit: 3n, credit: 4n, flags: TransferFlag.imported });
    unit.seal(1);
    const large = madeUpLogs([unit], 1);
    const found = async (scope: BundleScope) => {
      const files = inMemory(filesOf(large, { scope }));
      const { verdict, claims } = await verifyBundle(files, { policy: Buffer.from(large.policy) });
      return [verdict, claims.at(-2)!.text];
    };
    expect(await found({ kind: 'all' })).toContain('VERIFIED');
    const booked = expect.stringContaining('credit 2, booked 1970');
    expect(await found({ kind: 'transfer', transfer: 10n })).toEqual(['VERIFIED', booked]);
    const dated = expect.stringContaining('credit 4, imported, with the time 1970');
    expect(await found({ kind: 'transfer', transfer: 11n })).toEqual(['VERIFIED', dated]);
  });
});

it('a store that hashes its leaves again gives the same bundles as one that has them all', () => {
  const unit = new MadeUpUnit(1, slotsOf());
  for (const account of [1n, 2n]) unit.account(account);
  for (let id = 1n; id <= 1_500n; id += 1n) {
    unit.transfer({ id, debit: 1n, credit: 2n, amount: id, moves: [0n, id] });
    if (id % 700n === 0n) unit.seal(Number(id / 700n));
  }
  const [all, few] = [StoreVersion.first, StoreVersion.compact].map((storeVersion) =>
    madeUpLogs([unit], 2, { storeVersion }),
  ) as [ExportedLogs, ExportedLogs];
  const { tiles } = few.units[0]!.store;
  tiles.hashLeaves = vi.fn(tiles.hashLeaves!);
  const scopes = [{ kind: 'all' }, { kind: 'transfer', transfer: 1_100n }] as const;
  // The manifest has the hashes of all other files.
  const manifests = (logs: ExportedLogs) =>
    scopes.map((scope) => filesOf(logs, { scope }).get('MANIFEST')!.toString());
  expect(manifests(few)).toEqual(manifests(all));
  expect(tiles.hashLeaves).toHaveBeenCalled();
});
