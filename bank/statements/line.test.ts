import { expect, it } from 'vitest';
import { TransferFlag } from '../../client/index.ts';
import {
  BorrowerCode,
  borrowerAccountId,
  NUMBERED_CODES,
  OwnCode,
  ownAccountId,
  TransferCode,
} from '../basics/chart.ts';
import { type LineTransfer, labelOf, valueDayOf, withEffectiveValueDay } from './line.ts';

const account = (name: keyof typeof BorrowerCode, party = 7n) =>
  borrowerAccountId(1, party, BorrowerCode[name]);
const PAYMENT: LineTransfer = {
  id: 9n,
  debitAccountId: account('current'),
  creditAccountId: account('interestDue'),
  amount: 5n,
  ledger: 1,
  code: TransferCode.payment,
  flags: 0,
  userData32: 0,
  userData64: 0n,
  userData128: 0n,
  timestamp: 1n,
};

it("labels the bank's bookings, but not other transfers with the same code", () => {
  const to = (creditAccountId: bigint) => labelOf({ ...PAYMENT, creditAccountId });
  expect(to(account('interestDue'))).toBe('Interest');
  expect(to(account('principal'))).toBe('Repayment of principal');
  expect(to(account('current', 8n))).toBeNull();
  expect(to(BigInt(BorrowerCode.principal))).toBeNull();
});

it('distinguishes a fee refund from its undoing', () => {
  const taken = { ...PAYMENT, code: TransferCode.feeRefunded, creditAccountId: account('feesDue') };
  const given = {
    ...taken,
    debitAccountId: account('feesDue'),
    creditAccountId: account('current'),
  };
  expect([given, taken].map(labelOf)).toEqual(['Fee refunded', 'Refund of a fee taken back']);
});

it("prefers a note's value day to the business day, also once the note is erased", () => {
  const note = { erased: true, valueDay: '2026-01-31' };
  expect(valueDayOf({ ...PAYMENT, note }, 1, 1)).toBe('2026-01-31');
  expect(valueDayOf(PAYMENT, 1, 1)).toBe('1970-01-02');
  expect(valueDayOf(PAYMENT, null, 0)).toBeNull();
});

it("prints a note's value day on an account that bears interest only if interest follows it", () => {
  const plain = { ...PAYMENT, code: 1, note: { valueDay: '1970-01-02' } };
  const shown = (booking: LineTransfer, accountId: bigint, limitSince: bigint | undefined) =>
    valueDayOf(withEffectiveValueDay(booking, 100n, accountId, limitSince), 5, 1);
  const current = account('current');
  expect(shown(plain, current, undefined)).toBe('1970-01-02');
  expect(shown(plain, current, 99n)).toBe('1970-01-06');
  // A limit that is granted later leaves the statement as it was.
  expect(shown(plain, current, 101n)).toBe('1970-01-02');
  expect(shown({ ...plain, code: TransferCode.datedCredit }, current, 99n)).toBe('1970-01-02');
});

it('names a loan that has a number, and the day from which its payment counts', () => {
  const late = { ...PAYMENT, userData64: 2n, userData32: 3 };
  expect([labelOf(late), valueDayOf(late, 5, 1)]).toEqual(['Interest, loan 2', '1970-01-04']);
  const foreign = { ...late, creditAccountId: account('current', 8n) };
  expect([labelOf(foreign), valueDayOf(foreign, 5, 1)]).toEqual([null, '1970-01-06']);
  const ofLine = {
    ...late,
    code: TransferCode.backdatedRepayment + NUMBERED_CODES,
    flags: TransferFlag.linked,
    userData128: late.amount,
    debitAccountId: ownAccountId(1, OwnCode.cash),
    creditAccountId: account('current'),
  };
  expect([labelOf(ofLine), valueDayOf(ofLine, 5, 1)]).toEqual(['Paid in, loan 2', '1970-01-04']);
});
