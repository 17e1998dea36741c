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
