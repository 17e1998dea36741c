// Any program may use the bank's transfer codes and user data, so these alone never tell whose a
// transfer is. Erasure, statements, the access log and the guard of reserved ledgers all ask here.

import { TransferFlag } from '../evenkeel/v1/ledger_pb.ts';
import {
  BorrowerCode,
  IdEnd,
  LaterOwnCode,
  LOAN_NUMBER_MAX,
  NUMBERED_CODES,
  OwnCode,
  TransferCode,
} from './codes.ts';
import { bankCodeOf, isReservedId } from './ids.ts';

export interface TransferFields {
  readonly debitAccountId: bigint;
  readonly creditAccountId: bigint;
  readonly amount: bigint;
  readonly ledger: number;
  readonly code: number;
  readonly flags: number;
  readonly userData128: bigint;
  readonly userData64: bigint;
  readonly userData32: number;
}

/** The ends of a transfer's debit and credit accounts, and what else the bank's transfer always has. Null is any account. */
type Form = readonly [
  debit: number,
  credit: number | null,
  fits: (transfer: TransferFields) => boolean,
];

const { LINKED, NOTED, BALANCING_DEBIT, OVERDRAWING } = TransferFlag;
const { current } = BorrowerCode;
const { cash, interestIncome, feeIncome } = OwnCode;
const { recoveries } = LaterOwnCode;
const { deposit } = IdEnd;

/** These orders on a credit line begin with a transfer from cash to the current account. */
const HEAD_CODES: readonly number[] = [
  TransferCode.repayment,
  TransferCode.backdatedDraw,
  TransferCode.backdatedRepayment,
  TransferCode.reversal,
];

/** The bank books only these transfers between two accounts that are open to other programs. */
const OPEN_FORMS = new Map<number, readonly Form[]>([
  ...HEAD_CODES.flatMap((code) => [code, code + NUMBERED_CODES]).map((code): [number, Form[]] => [
    code,
    [[cash, current, isHead]],
  ]),
  [TransferCode.refund, [[interestIncome, current, (one) => flagsOf(one) === LINKED]]],
  [TransferCode.paidIn, [[cash, current, (one) => isMember(one) && one.userData64 > 0n]]],
  [TransferCode.recovery, [[current, recoveries, isMember]]],
  [
    TransferCode.returned,
    [
      [current, cash, isMember],
      [recoveries, current, isMember],
    ],
  ],
  [
    TransferCode.accountPaidOut,
    [[current, null, (one) => flagsOf(one) === LINKED && one.userData128 === one.debitAccountId]],
  ],
  [TransferCode.deposited, [[current, deposit, (one) => isOfDeposit(one, 0, LINKED)]]],
  [TransferCode.penalty, [[deposit, feeIncome, (one) => isOfDeposit(one, LINKED)]]],
  [
    TransferCode.paidOut,
    [
      [
        deposit,
        current,
        (one) => isOfDeposit(one, LINKED, BALANCING_DEBIT, LINKED | BALANCING_DEBIT),
      ],
    ],
  ],
]);

/** Transfers with these codes may have the id of their order in `userData128`. */
const MEMBER_CODES: readonly number[] = [
  TransferCode.draw,
  TransferCode.payment,
  TransferCode.refund,
  TransferCode.correction,
  TransferCode.returned,
  TransferCode.paidIn,
  TransferCode.recovery,
  TransferCode.feeRefunded,
];

/**
 * True if a transfer is on a reserved account, or has in all its fields one of the few forms that the
 * bank books between other accounts. In a reserved ledger only the bank can book either.
 */
export function isBanksTransfer(transfer: TransferFields): boolean {
  const { debitAccountId, creditAccountId, ledger, code, userData64 } = transfer;
  if (isReservedId(debitAccountId) || isReservedId(creditAccountId)) return true;
  const forms = OPEN_FORMS.get(code);
  if (forms === undefined || userData64 > LOAN_NUMBER_MAX) return false;
  const ends = [bankCodeOf(debitAccountId, ledger), bankCodeOf(creditAccountId, ledger)];
  return forms.some(
    ([debit, credit, fits]) =>
      ends[0] === debit && (credit ?? ends[1]) === ends[1] && fits(transfer),
  );
}

/** False if no transfer between two open accounts is the bank's with this code. */
export function hasOpenForm(code: number): boolean {
  return OPEN_FORMS.has(code);
}

/**
 * Gives the id of the order that a transfer names, or null. Each transfer with a copy of an order's note
 * names it, except for the first, which has that id itself.
 */
export function orderIdOf(transfer: TransferFields): bigint | null {
  const { debitAccountId, creditAccountId, ledger, code, userData128 } = transfer;
  if (userData128 === 0n || !MEMBER_CODES.includes(code) || !isBanksTransfer(transfer)) return null;
  // Another program may pay into a credit line from an account of its own.
  const isWithinBank = [debitAccountId, creditAccountId].every(
    (id) => bankCodeOf(id, ledger) !== null,
  );
  return isWithinBank ? userData128 : null;
}

/** True if a transfer can be the first of an order. */
export function mayBeginOrder(transfer: TransferFields): boolean {
  return isBanksTransfer(transfer) && orderIdOf(transfer) === null;
}

/** The loan's version follows the head, which pays in all that is offered or nothing. */
function isHead(transfer: TransferFields): boolean {
  const { amount, code, userData128, userData64 } = transfer;
  return (
    flagsOf(transfer) === LINKED &&
    userData128 !== 0n &&
    (amount === 0n || amount === userData128) &&
    code > NUMBERED_CODES === userData64 > 0n
  );
}

function isMember(transfer: TransferFields): boolean {
  return (flagsOf(transfer) & ~(LINKED | OVERDRAWING)) === 0 && transfer.userData128 !== 0n;
}

/** `userData64` is the deposit's number. */
function isOfDeposit(transfer: TransferFields, ...flags: readonly number[]): boolean {
  const { debitAccountId, creditAccountId, userData128, userData64, userData32 } = transfer;
  const isOwnMoney =
    transfer.code === TransferCode.penalty || debitAccountId >> 64n === creditAccountId >> 64n;
  return (
    isOwnMoney &&
    flags.includes(flagsOf(transfer)) &&
    userData64 > 0n &&
    userData128 === 0n &&
    userData32 === 0
  );
}

function flagsOf({ flags }: TransferFields): number {
  return flags & ~NOTED;
}
