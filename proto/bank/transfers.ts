// Recognizes the bank's transfers. Any program may use the bank's transfer codes and user data, so
// these alone are never enough. Used by note erasure, statements, the access log and the guard of
// reserved ledgers.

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

export interface BankTransferFields {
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

/**
 * The pattern of one of the bank's transfers: the id suffixes of its debit and credit accounts
 * (null for any account), and a test of its other fields.
 */
type Form = readonly [
  debit: number,
  credit: number | null,
  fits: (transfer: BankTransferFields) => boolean,
];

const { LINKED, NOTED, BALANCING_DEBIT, OVERDRAWING } = TransferFlag;
const { current } = BorrowerCode;
const { cash, interestIncome, feeIncome } = OwnCode;
const { recoveries } = LaterOwnCode;
const { deposit, migration } = IdEnd;

/**
 * Codes of the transfer from cash to the current account with which a credit line's repayment,
 * backdated correction or reversal begins.
 */
const HEAD_CODES: readonly number[] = [
  TransferCode.repayment,
  TransferCode.backdatedDraw,
  TransferCode.backdatedRepayment,
  TransferCode.reversal,
];

/**
 * By transfer code, the patterns of the only transfers that the bank books between 2 accounts that
 * other programs may use too.
 */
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
  [
    TransferCode.accountImported,
    [
      [migration, current, () => true],
      [current, migration, () => true],
    ],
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

/** Codes of the transfers that may refer to their loan order by its id in `userData128`. */
const MEMBER_CODES: readonly number[] = [
  TransferCode.draw,
  TransferCode.payment,
  TransferCode.refund,
  TransferCode.correction,
  TransferCode.returned,
  TransferCode.paidIn,
  TransferCode.recovery,
  TransferCode.feeRefunded,
  TransferCode.loss,
];

/**
 * Whether a transfer looks like the bank's: it touches one of the bank's internal accounts, or
 * matches in all fields one of the few patterns that the bank books between other accounts. In a
 * reserved ledger only the bank can book such a transfer.
 */
export function isBanksTransfer(transfer: BankTransferFields): boolean {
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

/**
 * Whether the bank ever books this transfer code between 2 accounts that other programs may use
 * too.
 */
export function hasOpenForm(code: number): boolean {
  return OPEN_FORMS.has(code);
}

/**
 * Returns the id of the loan order to which a transfer refers, or null. Every transfer that carries
 * a copy of an order's note has this reference, except the first, whose own id is the order's.
 */
export function orderIdOf(transfer: BankTransferFields): bigint | null {
  const { debitAccountId, creditAccountId, ledger, code, userData128 } = transfer;
  if (userData128 === 0n || !MEMBER_CODES.includes(code) || !isBanksTransfer(transfer)) return null;
  // Another program may pay into a credit line from one of its own accounts.
  const isWithinBank = [debitAccountId, creditAccountId].every(
    (id) => bankCodeOf(id, ledger) !== null,
  );
  return isWithinBank ? userData128 : null;
}

/** Whether a transfer can be the first of a loan order, whose id is the order's id. */
export function mayBeginOrder(transfer: BankTransferFields): boolean {
  return isBanksTransfer(transfer) && orderIdOf(transfer) === null;
}

/**
 * Whether a transfer has the fields of a credit-line order's first transfer: linked to the version
 * record after it, and with an amount of 0 or all that is offered (`userData128`).
 */
function isHead(transfer: BankTransferFields): boolean {
  const { amount, code, userData128, userData64 } = transfer;
  return (
    flagsOf(transfer) === LINKED &&
    userData128 !== 0n &&
    (amount === 0n || amount === userData128) &&
    code > NUMBERED_CODES === userData64 > 0n
  );
}

function isMember(transfer: BankTransferFields): boolean {
  return (flagsOf(transfer) & ~(LINKED | OVERDRAWING)) === 0 && transfer.userData128 !== 0n;
}

/**
 * Whether a transfer has the fields of the bank's transfers on a deposit: exactly one of the
 * `flags` values, the deposit's number in `userData64`, and no other user data.
 */
function isOfDeposit(transfer: BankTransferFields, ...flags: readonly number[]): boolean {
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

function flagsOf({ flags }: BankTransferFields): number {
  return flags & ~NOTED;
}
