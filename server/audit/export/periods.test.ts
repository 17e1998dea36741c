// The auditor names a period and a time, and a bank that has all keys dates its records as it likes.
import { expect, it } from 'vitest';
import type { BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import {
  parseMoment,
  type VerifyOptions,
  verifyBundle,
} from '../../../ledger/audit/bundle/verify.mjs';
import { RowKind, TransferFlag } from '../../../ledger/layout.ts';
import { ForgedLog } from '../testing/forger.ts';
import { clearingId, MadeUpUnit, madeUpLogs, NO_HOLD, slotsOf } from '../testing/made-up-logs.ts';
import { filesOf, inMemory } from '../testing/small-bank.ts';
import { signedAgain } from '../testing/tampering.ts';
import { entryOf } from './period.ts';

const PAID = { id: 100n, debit: 1n, credit: 2n, amount: 50n, moves: [0n, 50n] } as const;
const day = (number: number) => parseMoment(`1970-01-${`${number}`.padStart(2, '0')}`);

function oneUnit(slots = slotsOf()): MadeUpUnit {
  const unit = new MadeUpUnit(1, slots);
  for (const account of [1n, 2n]) unit.account(account);
  return unit;
}

/** Gives the first failure or the verdict, and the rows of the working papers by table. */
async function audit(
  unit: MadeUpUnit,
  epochs: number,
  options: (kept: (epoch: number) => Buffer) => VerifyOptions,
  request: Partial<BundleRequest> = {},
) {
  const logs = madeUpLogs([unit], epochs);
  const entries = Array.from({ length: epochs }, (_, i) => Buffer.from(entryOf(logs, i + 1)));
  const given = options((epoch) =>
    Buffer.from(new ForgedLog(0, entries.slice(0, epoch)).checkpoint),
  );
  const files = filesOf(logs, { ...request, since: (given.since ?? []).map(String) });
  const {
    verdict,
    claims,
    tables = [],
  } = await verifyBundle(inMemory(files), {
    policy: Buffer.from(logs.policy),
    papers: {},
    ...given,
  });
  const rows: Record<string, unknown[]> = {};
  for await (const [name, all] of tables) rows[name] = await Array.fromAsync(all);
  return { outcome: claims.find(({ holds }) => !holds)?.code ?? verdict, rows };
}

const outcome = async (...all: Parameters<typeof audit>) => (await audit(...all)).outcome;

it('a transfer cannot hide from the papers behind a date after its seal', async () => {
  const unit = oneUnit();
  unit.passDays(400);
  unit.transfer(PAID);
  unit.passDays(-400);
  unit.seal(1);
  expect(await audit(unit, 1, () => ({}))).toEqual({ outcome: 'postdated', rows: {} });
});

it('nor behind a date before the transfer that precedes it', async () => {
  const unit = oneUnit();
  unit.passDays(3);
  unit.transfer(PAID);
  unit.passDays(-2);
  unit.transfer({ ...PAID, id: 101n });
  unit.passDays(5);
  unit.seal(1);
  expect(await outcome(unit, 1, () => ({ from: day(3) }))).toBe('backdated');
});

it('an old bundle is stale, and a seal of the future does not pass for a fresh one', async () => {
  for (const [days, expected] of [
    [1, 'stale'],
    [3, 'VERIFIED'],
    [80_000, 'postdated'],
  ] as const) {
    const unit = oneUnit();
    unit.passDays(days);
    unit.seal(1);
    expect(await outcome(unit, 1, () => ({ asked: day(3) }))).toBe(expected);
  }
});

it('no gap may follow any older checkpoint, in whatever order they are given', async () => {
  const unit = oneUnit();
  for (const epoch of [1, 2, 3, 4]) unit.seal(epoch);
  const from = (epoch: number, ...older: number[]) =>
    outcome(unit, 4, (kept) => ({ expect: 'all', since: older.map(kept) }), { from: { epoch } });
  expect([await from(1, 3, 1), await from(3, 3, 1), await from(3, 1, 3), await from(1)]).toEqual([
    'VERIFIED',
    'period_short',
    'period_short',
    'period_short',
  ]);
});

it("another auditor's checkpoint neither excuses a gap nor makes one", async () => {
  const unit = oneUnit();
  for (const epoch of [1, 2, 3, 4]) unit.seal(epoch);
  const from3 = (others: number, ...own: number[]) =>
    outcome(
      unit,
      4,
      (kept) => ({ expect: 'all', since: [others, ...own].map(kept), ownSince: own.map(kept) }),
      { from: { epoch: 3 } },
    );
  expect([await from3(3), await from3(1, 3)]).toEqual(['period_short', 'VERIFIED']);
});

it('a first audit starts with the books, since records before a backdated seal can hold another past', async () => {
  const unit = oneUnit();
  unit.passDays(2);
  unit.transfer(PAID);
  unit.passDays(3);
  unit.seal(1);
  unit.passDays(-5);
  unit.seal(2);
  unit.passDays(5);
  unit.seal(3);
  const asked = { expect: 'all', from: day(2), to: day(4) };
  const late = { from: { epoch: 2 } };
  expect(await outcome(unit, 3, () => asked, late)).toBe('period_short');
  expect(await outcome(unit, 3, () => asked)).not.toBe('VERIFIED');
  const trusted = await audit(unit, 3, () => ({ ...asked, trustOpening: true }), late);
  expect(trusted.rows.about).toContainEqual(
    expect.objectContaining({ item: 'WARN bundle [opening_trusted]' }),
  );
});

it('a balance is proved by a statement that opens after the kept checkpoint', async () => {
  const unit = oneUnit();
  for (const epoch of [1, 2, 3]) unit.seal(epoch);
  const request = { scope: { kind: 'account', account: 1n }, from: { epoch: 2 } } as const;
  const as = (scope: string) =>
    outcome(unit, 3, (kept) => ({ expect: scope, since: [kept(1)] }), request);
  expect([await as('balance:1'), await as('account:1')]).toEqual(['VERIFIED', 'period_short']);
});

it('all books need every account, and not just a proof of some', async () => {
  const unit = oneUnit();
  unit.account(3n, 2);
  for (const epoch of [1, 2]) unit.seal(epoch);
  const logs = madeUpLogs([unit], 2);
  const files = filesOf(logs, { from: { epoch: 1 } });
  const some = filesOf(logs, { from: { epoch: 1 }, scope: { kind: 'ledger', ledger: 1 } });
  for (const [path, bytes] of some) if (path.includes('/states-')) files.set(path, bytes);
  const { claims } = await verifyBundle(inMemory(signedAgain(files, logs)));
  expect(claims.find(({ holds }) => !holds)?.code).toBe('accounts_omitted');
});

it('the papers keep apart the parts of a spread account that differ in their code', async () => {
  const [slots, spread] = [slotsOf(9n), ((2n ** 64n - 2n) << 64n) | 7n];
  const units = [new MadeUpUnit(1, slots), new MadeUpUnit(2, slots)];
  for (const [i, unit] of units.entries()) {
    const payer = [1n, 9n][i]!;
    unit.account(payer);
    unit.account(spread, 1, 20 + i);
    unit.transfer({ ...PAID, id: PAID.id + payer, debit: payer, credit: spread });
    unit.seal(1);
  }
  const logs = madeUpLogs(units, 1);
  const options = { policy: Buffer.from(logs.policy), papers: {} };
  const { tables } = await verifyBundle(inMemory(filesOf(logs, {})), options);
  const [, rows] = (await Array.fromAsync(tables!)).find(([name]) => name === 'trial-balance')!;
  expect(await Array.fromAsync(rows)).toMatchObject([
    { code: 10, closing: '1.00', accrued_after_cut_off: '' },
    { code: 20, closing: '-0.50' },
    { code: 21, closing: '-0.50' },
  ]);
});

it('books fail without a unit that has slots, and with sides of a transfer in one unit that differ', async () => {
  const partial = oneUnit(slotsOf(9n));
  partial.seal(1);
  expect(await outcome(partial, 1, () => ({}))).toBe('unit_missing');
  const unit = oneUnit();
  unit.account(clearingId(1, 1));
  unit.transfer({ ...PAID, credit: 99n, leg: RowKind.debitSide | NO_HOLD, otherUnit: 1 });
  unit.transfer({ ...PAID, id: 101n, debit: 98n, leg: RowKind.creditSide, otherUnit: 1 });
  unit.seal(1);
  expect(await outcome(unit, 1, () => ({}))).toBe('unmatched');
});

it('an import is listed in the period after the seal before it, whatever its own time', async () => {
  const unit = oneUnit();
  unit.seal(1, [], [], { daysAhead: 4 });
  unit.passDays(1);
  unit.transfer({ ...PAID, flags: TransferFlag.imported });
  unit.passDays(9);
  unit.seal(2);
  const { rows } = await audit(unit, 2, () => ({ from: day(4), to: day(9) }));
  expect(rows.transfers).toMatchObject([
    { id: '100', booked: '1970-01-02T00:00:00.000Z', imported: true },
  ]);
  expect(rows.accounts![0]).toMatchObject({ opening: '0.00', debits: '0.50', closing: '0.50' });
});
