import { expect, it } from 'vitest';
import { limitAccountId, type Note, spreadAccountId } from '../../client/index.ts';
import { isBankOwned, isCustomers } from '../../client/statement.ts';
import {
  BorrowerCode,
  borrowerAccountId,
  LaterBorrowerCode,
  LaterOwnCode,
  OwnCode,
  ownAccountId,
  spareAccountId,
  TransferCode,
} from '../basics/chart.ts';
import type { LineTransfer } from './line.ts';
import { partiesOf } from './parties.ts';
import { isReversal, transactionCodeOf } from './transaction-code.ts';

const [ALICE, BOB, NOSTRO] = [1n, 2n, 3n];
const NAMES = new Map([
  [ALICE, ['ALICE111']],
  [BOB, ['BOB22222']],
]);
const loan = (name: keyof typeof BorrowerCode) => borrowerAccountId(1, 7n, BorrowerCode[name]);
const CURRENT = loan('current');
const CASH = ownAccountId(1, OwnCode.cash);
const CORRECTIONS = ownAccountId(1, OwnCode.corrections);

function booking(
  debitAccountId: bigint,
  creditAccountId: bigint,
  code = 7,
  note: Note = {},
): LineTransfer {
  const userData = { userData32: 0, userData64: 0n, userData128: 0n };
  return {
    id: 9n,
    debitAccountId,
    creditAccountId,
    amount: 5n,
    ledger: 1,
    code,
    flags: 0,
    ...userData,
    timestamp: 1n,
    note,
  };
}

/** Gives the other party as the debited and as the credited account's statement shows it. */
function shown(debit: bigint, credit: bigint, note: Note = {}, isInstitution = false): string[] {
  const directory = { namesOf: (id: bigint) => NAMES.get(id) ?? [], isInstitution };
  return [false, true].map((isCredit) => {
    const { name, number, accountId } = partiesOf(
      booking(debit, credit, 7, note),
      isCredit,
      directory,
    ).other;
    return [name, number ?? accountId].filter(Boolean).join(', ');
  });
}

it('never shows the holder as the other party', () => {
  const ofBob = { partyName: 'Bob', partyAccount: 'bob 22222' };
  expect(shown(ALICE, BOB, ofBob)).toEqual(['Bob, bob 22222', 'ALICE111']);
  expect(shown(ALICE, BOB, { partyName: 'Bob' })).toEqual(['Bob, BOB22222', 'ALICE111']);
  expect(shown(ALICE, NOSTRO, { partyName: 'Cy', partyAccount: 'CY333' })[1]).toBe('ALICE111');
  // Bob collects a direct debit.
  const ofAlice = { partyName: 'Alice', partyAccount: 'ALICE111' };
  expect(shown(ALICE, BOB, ofAlice)).toEqual(['BOB22222', 'Alice, ALICE111']);
});

it('shows who has paid from another bank', () => {
  expect(shown(NOSTRO, BOB, { partyName: 'Cy' })[1]).toBe('Cy');
  expect(shown(ALICE, BOB, { partyName: 'Cy', partyAccount: 'CY333' })[1]).toBe('Cy, CY333');
});

it("shows a third person as the payer of a loan's instalment, and not as its receiver", () => {
  const note = { partyName: 'Cy', partyAccount: 'CY333' };
  expect(shown(CASH, CURRENT, note)[1]).toBe('Cy, CY333');
  expect(shown(CURRENT, CASH, note)[0]).toBe('Cy, CY333');
  const recoveries = spareAccountId(ownAccountId(1, LaterOwnCode.recoveries), 5);
  for (const debt of [loan('interestDue'), spareAccountId(loan('principal'), 5), recoveries])
    expect(shown(CURRENT, debt, note)[0]).toBe('');
});

it("hides ids that may be of the bank's internal accounts", () => {
  for (const own of [spreadAccountId(4n), loan('feesDue'), limitAccountId(8n)])
    expect(shown(8n, own)).toEqual(['', '8']);
  expect(shown(ALICE, NOSTRO)[0]).toBe('');
  expect(shown(8n, NOSTRO, {}, true)).toEqual(['', '']);
  expect(shown(8n, NOSTRO)).toEqual(['3', '8']);
});

it("recognizes all of a borrower's accounts by their ids", () => {
  for (const code of Object.values({ ...BorrowerCode, ...LaterBorrowerCode })) {
    const usual = borrowerAccountId(1, 7n, code);
    for (const id of [usual, spareAccountId(usual, 5)])
      expect([isCustomers({ id, names: [] }, 1), !isBankOwned(id, 1)]).toEqual([
        code === 2010,
        code === 2010,
      ]);
  }
});

it("gives a limit's account an id that never changes, in the same party", () => {
  expect(limitAccountId((7n << 64n) | 1n)).toBe(0x7_9e37_79b9_ba4d_0001n);
});

it.each([
  ['LDAS CSLN DDWN', booking(loan('principal'), CURRENT, TransferCode.draw)],
  ['LDAS CSLN PPAY', booking(CURRENT, loan('principal'), TransferCode.payment)],
  ['LDAS CSLN INTR', booking(CURRENT, loan('interestDue'), TransferCode.payment)],
  ['LDAS CSLN FEES reversal', booking(loan('feesDue'), CURRENT, TransferCode.returned)],
  [
    'LDAS CSLN OTHR reversal',
    {
      ...booking(ownAccountId(1, LaterOwnCode.recoveries), CURRENT, TransferCode.returned),
      userData128: 8n,
    },
  ],
  ['LDAS CSLN CAJT', booking(CORRECTIONS, CURRENT, TransferCode.correction)],
  ['LDAS CSLN DAJT', booking(CURRENT, CORRECTIONS, TransferCode.correction)],
  ['PMNT RCDT OTHR', booking(CASH, CURRENT, TransferCode.paidIn)],
  [
    'PMNT RCDT RRTN reversal',
    { ...booking(CURRENT, CASH, TransferCode.returned), userData128: 8n },
  ],
  ['PMNT ICDT OTHR', booking(CURRENT, CASH, TransferCode.returned)],
  ['PMNT ICDT OTHR', booking(CURRENT, NOSTRO, TransferCode.returned)],
])('has the transaction code %s', (expected, one) => {
  const code = transactionCodeOf(one, one.creditAccountId === CURRENT, false);
  expect([...code, ...(isReversal(one) ? ['reversal'] : [])].join(' ')).toBe(expected);
});
