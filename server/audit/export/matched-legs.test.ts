// A bank that has all keys shows the two sides of a transfer between units differently, with the same totals.
import { expect, it } from 'vitest';
import type { BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import { verifyBundle } from '../../../ledger/audit/bundle/verify.mjs';
import { RowKind, TransferFlag } from '../../../ledger/layout.ts';
import { ForgedLog } from '../testing/forger.ts';
import {
  clearingId,
  decidedRow,
  type MadeUpTransfer,
  MadeUpUnit,
  madeUpLogs,
  NO_HOLD,
  openRow,
  slotsOf,
} from '../testing/made-up-logs.ts';
import { filesOf, inMemory, smallBank } from '../testing/small-bank.ts';
import { entryOf } from './period.ts';

const SENT: MadeUpTransfer = { id: 100n, debit: 1n, credit: 9n, amount: 50n, moves: [0n, 50n] };
const CENTS = (amount: bigint) => ({ amount, moves: [0n, amount] }) as const;
const RESERVED = { flags: TransferFlag.pending, moves: [50n, 0n] } as const;

function twoUnits() {
  const slots = slotsOf(8n, 9n);
  const [home, far] = [new MadeUpUnit(1, slots), new MadeUpUnit(2, slots)];
  for (const account of [1n, 2n, clearingId(1, 2)]) home.account(account);
  for (const account of [8n, 9n, clearingId(1, 1)]) far.account(account);
  return {
    home,
    far,
    send: (more = {}) =>
      home.transfer({ ...SENT, leg: RowKind.debitSide | NO_HOLD, otherUnit: 2, ...more }),
    receive: (more = {}) =>
      far.transfer({ ...SENT, leg: RowKind.creditSide, otherUnit: 1, ...more }),
  };
}

/** Gives the first failure or the verdict, and then the warnings. */
async function outcome(
  units: MadeUpUnit[],
  epochs: number,
  request: Partial<BundleRequest> = {},
  { hasOlderReplicas = false, strict = true, keptEpoch = 0 } = {},
): Promise<string> {
  const logs = { ...madeUpLogs(units, epochs), hasOlderReplicas };
  const entries = Array.from({ length: keptEpoch }, (_, i) => Buffer.from(entryOf(logs, i + 1)));
  const since = keptEpoch === 0 ? [] : [new ForgedLog(0, entries).checkpoint];
  const options = {
    policy: Buffer.from(logs.policy),
    strict,
    since: since.map((one) => Buffer.from(one)),
  };
  const { verdict, claims, warnings } = await verifyBundle(
    inMemory(filesOf(logs, { ...request, since })),
    options,
  );
  return [
    claims.find(({ holds }) => !holds)?.code ?? verdict,
    ...warnings.map(({ code }) => code),
  ].join(' ');
}

it.each([
  ['the same', [{}], [{}], 'VERIFIED'],
  ['another id', [{}], [{ id: 101n }], 'unmatched'],
  ['another payee', [{}], [{ credit: 8n }], 'unmatched'],
  ['another payer', [{}], [{ debit: 2n }], 'unmatched'],
  ['another code', [{}], [{ code: 99 }], 'unmatched'],
  ['two halves', [{}], [CENTS(25n), CENTS(25n)], 'unmatched'],
  [
    'amounts that offset',
    [{}, { id: 101n }],
    [CENTS(1n), { id: 101n, ...CENTS(99n) }],
    'unmatched',
  ],
  [
    'a hold for a payment, and the reverse',
    [{}, { id: 101n, ...RESERVED }],
    [RESERVED, { id: 101n }],
    'unmatched',
  ],
  ['no side of a transfer of 0', [CENTS(0n)], [], 'unmatched'],
])('a far unit that shows %s', async (_, sent, received, expected) => {
  const { home, far, send, receive } = twoUnits();
  for (const one of sent) send(one);
  for (const one of received) receive(one);
  for (const unit of [home, far]) unit.seal(1);
  expect(await outcome([home, far], 1)).toBe(expected);
});

it('what one period lists as in transit must arrive in the next', async () => {
  const { home, far, send, receive } = twoUnits();
  const other = { ...SENT, id: 101n };
  for (const held of [SENT, other]) {
    send({ ...held, leg: RowKind.reservation, moves: [50n, 0n] });
    receive(held);
  }
  home.seal(1, [openRow(SENT, 2, 1), openRow(other, 2, 2)]);
  far.seal(1, [], [decidedRow(1, 1), decidedRow(1, 2)]);
  send({ leg: RowKind.debitSide, moves: [-50n, 50n] });
  send({ id: 102n, leg: RowKind.debitSide, moves: [-50n, 50n] });
  for (const unit of [home, far]) unit.seal(2);
  expect(await outcome([home, far], 2, { to: { epoch: 1 } })).toBe('VERIFIED beyond_period');
  expect(await outcome([home, far], 2, { from: { epoch: 1 } })).toBe('unmatched');
});

it('a row that was planted in a seal within the last audit excuses nothing later', async () => {
  const { home, far, send, receive } = twoUnits();
  const diverted = { ...SENT, credit: 8n };
  send({ leg: RowKind.reservation, moves: [50n, 0n] });
  for (const [epoch, listed] of [diverted, SENT].entries()) {
    home.seal(epoch + 1, [openRow(listed, 2, 1)]);
    far.seal(epoch + 1);
  }
  send({ ...diverted, leg: RowKind.debitSide, moves: [-50n, 50n] });
  receive(diverted);
  for (const unit of [home, far]) unit.seal(3);
  const from = { from: { epoch: 1 } };
  expect(await outcome([home, far], 3, { to: { epoch: 2 } })).toBe('VERIFIED beyond_period');
  expect(await outcome([home, far], 3, from)).toBe('VERIFIED');
  expect(await outcome([home, far], 3, from, { keptEpoch: 2 })).toBe('unmatched');
});

it('an open crossing does not excuse two sides with different amounts', async () => {
  const { home, far, send, receive } = twoUnits();
  send({ amount: 20n, leg: RowKind.reservation, moves: [20n, 0n] });
  send(CENTS(30n));
  receive();
  home.seal(1, [openRow({ ...SENT, amount: 20n }, 2, 1)]);
  far.seal(1, [], [decidedRow(1, 1)]);
  expect(await outcome([home, far], 1)).toBe('unmatched');
});

it('warns of money that stays in transit, also in a later period', async () => {
  const { home, far, send, receive } = twoUnits();
  send({ leg: RowKind.reservation, moves: [50n, 0n] });
  receive();
  for (const epoch of [1, 2]) {
    home.seal(epoch, [openRow(SENT, 2, 1)]);
    far.seal(epoch, [], [decidedRow(1, 1)]);
    for (const unit of [home, far]) unit.passDays(1);
  }
  expect(await outcome([home, far], 2, { to: { epoch: 1 } })).toBe('VERIFIED beyond_period');
  expect(await outcome([home, far], 2)).toBe('VERIFIED in_transit_long');
  expect(await outcome([home, far], 2, { from: { epoch: 1 } })).toBe('VERIFIED in_transit_long');
});

it('a bundle of 0.5.0 verifies, but says that it lacks what was in transit at its start', async () => {
  const [from, older] = [{ from: { epoch: 1 } }, { hasOlderReplicas: true }];
  expect(await outcome(smallBank(), 2, from)).toBe('VERIFIED');
  expect(await outcome(smallBank(), 2, from, { ...older, strict: false })).toBe('VERIFIED unbound');
  expect(await outcome(smallBank(), 2, from, older)).toBe('unbound unbound');
  const { home, far, send, receive } = twoUnits();
  for (const unit of [home, far]) unit.seal(1);
  send();
  receive();
  for (const unit of [home, far]) unit.seal(2);
  expect(await outcome([home, far], 2, from, older)).toBe('VERIFIED opening_unlisted');
});

it("a transfer's proof says if it has only one side", async () => {
  const { home, far, send, receive } = twoUnits();
  send();
  receive({ id: 101n });
  for (const unit of [home, far]) unit.seal(1);
  const scope = { kind: 'transfer', transfer: 100n } as const;
  expect(await outcome([home, far], 1, { scope })).toBe('VERIFIED one_side');
  expect(await outcome(smallBank(), 2, { scope: { ...scope, transfer: 50n } })).toBe('VERIFIED');
});

it.each([{ kind: 'all' }, { kind: 'ledger', ledger: 1 }] as const)(
  'transfers across ledgers fail in the scope $kind, although each ledger balances',
  async (scope) => {
    const unit = new MadeUpUnit(1, slotsOf());
    unit.account(1n, 1);
    unit.account(2n, 2);
    unit.transfer({ ...SENT, credit: 2n });
    unit.transfer({ ...SENT, id: 101n, debit: 2n, credit: 1n });
    unit.seal(1);
    expect(await outcome([unit], 1, { scope })).toMatch(/^(record_foreign|account_missing)$/);
  },
);
