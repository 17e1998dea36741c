// What the access log says of a lender's decisions. Draws, repayments and fees are payments, and are
// left out like all others. No line has an amount or a note: its id leads to them in the books.
import { type DescMethod, fromBinary, toJson } from '@bufbuild/protobuf';
import { MARK, NUMBERED_CODES, SPARE_MARK, TransferCode } from '../../../bank/basics/chart.ts';
import { TransferFlag, TransferWord } from '../../../ledger/layout.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { Bank } from '../../../proto/evenkeel/v1/bank_pb.ts';
import type { Scope } from '../../core/access/scope.ts';
import { invalid } from '../../core/codec/reader.ts';

const ORDER = ['ledger', 'borrower', 'loan', 'id'];
/** These calls of the service Bank are logged, each with these fields of its request. */
const LOGGED_FIELDS = new Map<DescMethod, readonly string[]>([
  [Bank.method.openLoan, [...ORDER, 'product', 'margin', 'rate']],
  [Bank.method.setLimit, ORDER],
  [Bank.method.correct, [...ORDER, 'kind', 'day', 'payIn']],
  [Bank.method.reverseRepayment, [...ORDER, 'repaymentId']],
  [Bank.method.writeOff, ORDER],
  [Bank.method.changeLoan, ORDER],
  [Bank.method.waive, ORDER],
  [Bank.method.cancelLoan, ORDER],
  [Bank.method.undoOrder, [...ORDER, 'orderId']],
  [Bank.method.importLoan, [...ORDER, 'product', 'margin', 'rate', 'dryRun']],
  [Bank.method.openInstitution, ['ledger', 'backdate']],
  [Bank.method.workDays, ['ledger']],
  [Bank.method.closeDay, ['ledger', 'day', 'withMissed']],
  [Bank.method.closeYear, ['ledger', 'year', 'into']],
  [
    Bank.method.openDeposit,
    ['ledger', 'customer', 'deposit', 'product', 'until', 'rate', 'variable'],
  ],
  [Bank.method.closeDeposit, ['ledger', 'customer', 'deposit']],
]);
/** The request is not checked yet, and other text might be somebody's name. */
const NUMBER_OR_DAY = /^[\d.%+-]{1,40}$/;

/** The bank library books the same decisions as plain transfers, which begin with these codes. */
const DECISIONS = new Map<number, string>([
  [TransferCode.newLimit, 'set the limit'],
  [TransferCode.backdatedDraw, 'backdate a draw'],
  [TransferCode.backdatedRepayment, 'backdate a repayment'],
  [TransferCode.reversal, 'reverse a repayment'],
  [TransferCode.instalmentReversal, 'reverse a repayment'],
  [TransferCode.writeOff, 'write off'],
  [TransferCode.change, 'change the terms'],
  [TransferCode.waiver, 'waive'],
  [TransferCode.cancelled, 'cancel'],
  [TransferCode.undo, 'undo an order'],
  [TransferCode.terms, 'set terms'],
  [TransferCode.closed, 'close a day'],
]);
/** On an instalment loan, a correction is the usual order with a day in `userData32`. */
const WITH_DAY = new Map<number, string>([
  [TransferCode.limit, 'backdate a draw'],
  [TransferCode.instalmentRepayment, 'backdate a repayment'],
]);
const MARKS = [MARK, SPARE_MARK].map(Number);

/** Describes a call of the service Bank, or gives null if it is not logged. */
export function detailOfBankCall(method: DescMethod, request: Buffer): string | null {
  const names = LOGGED_FIELDS.get(method);
  if (names === undefined) return null;
  let fields: [string, unknown][];
  try {
    const message = fromBinary(method.input, request, { readUnknownFields: false });
    fields = Object.entries(toJson(method.input, message)!);
  } catch {
    throw invalid(`the request is no valid ${method.input.name}`);
  }
  const shown = fields
    .filter(([name]) => names.includes(name))
    .map(([name, value]) => {
      if (typeof value !== 'string' || name === 'kind') return [name, value];
      const text = name === 'day' ? value : value.replace(/^0+(?=\d)/, '');
      return [name, NUMBER_OR_DAY.test(text) ? text : '?'];
    });
  return JSON.stringify(Object.fromEntries(shown));
}

/**
 * Describes a transfer that books such a decision, or gives null. The bank's accounts are known by
 * their ids, whose lowest word is a mark and the account's code.
 */
export function detailOfLoanTransfer(
  records: Uint32Array,
  at: number,
  writes: Scope,
): string | null {
  const { id, debitAccountId, creditAccountId, codeAndFlags, userData32, timeout } = TransferWord;
  const debit = records[at + debitAccountId]!;
  if (!MARKS.includes(debit >>> 16) || !MARKS.includes(records[at + creditAccountId]! >>> 16))
    return null;
  const [code, flags] = [records[at + codeAndFlags]! & 0xffff, records[at + codeAndFlags]! >>> 16];
  const what =
    DECISIONS.get(code) ??
    DECISIONS.get(code - NUMBERED_CODES) ??
    (records[at + userData32] === 0 ? undefined : WITH_DAY.get(code));
  // The library asks whether an id is taken by a transfer that the ledger never books.
  const isProbe = records[at + timeout] !== 0 && (flags & TransferFlag.pending) === 0;
  const ledger = records[at + TransferWord.ledger]!;
  if (what === undefined || isProbe || !writes.has(ledger, debit & 0xffff)) return null;
  const isOnLoan = code !== TransferCode.terms && code !== TransferCode.closed;
  const partyAt = (word: number) => toBigInt(records, at + word) >> 64n;
  // The institution's own accounts have the highest parties.
  const [a, b] = [partyAt(debitAccountId), partyAt(creditAccountId)];
  const borrower = isOnLoan ? `, borrower ${a < b ? a : b}` : '';
  return `${what} by transfer ${toBigInt(records, at + id)}: ledger ${ledger}${borrower}`;
}
