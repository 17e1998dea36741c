// Describes the orders to the service Bank, and a lender's decisions, for the access log. No line contains an amount or a transfer note: its id leads to them in the
// books.

import { type DescMethod, fromBinary, toJson } from '@bufbuild/protobuf';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { RENEWALS } from '../../../bank/interest/deposit-term.ts';
import { formatRate, parseRate } from '../../../bank/interest/rate.ts';
import { codeOf } from '../../../ledger/fields.ts';
import { TransferFlag, TransferWord } from '../../../ledger/layout.ts';
import { NUMBERED_CODES, TransferCode } from '../../../proto/bank/codes.ts';
import { hasBankTag, idSuffix, SPREAD_PARTY } from '../../../proto/bank/ids.ts';
import { isBanksTransfer } from '../../../proto/bank/transfers.ts';
import { Bank } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { LIMIT_WORD } from '../../../proto/statement.ts';
import { isBarred, type Rights } from '../../core/access/rights.ts';
import { invalid } from '../../core/codec/reader.ts';
import { transferFieldsAt } from '../../core/gateway/bank-rights.ts';
import { IMPORT_LOANS_MAX } from './limits.ts';

const ORDER_FIELDS = ['ledger', 'borrower', 'loan', 'id'];
/**
 * The methods of the service `Bank` that go into the access log, each with the request fields to
 * log.
 */
const LOGGED_FIELDS = new Map<DescMethod, readonly string[]>([
  [Bank.method.openAccount, ['ledger', 'customer', 'reopen']],
  [Bank.method.closeAccount, ['ledger', 'customer', 'to']],
  [Bank.method.setOverdraft, ['ledger', 'customer', 'product', 'id']],
  [Bank.method.writeOffOverdraft, ['ledger', 'customer', 'id']],
  [
    Bank.method.creditAsOf,
    ['ledger', 'id', 'accountId', 'valueDay', 'fromAccountId', 'transferId'],
  ],
  [Bank.method.claimName, ['ledger', 'accountId']],
  [Bank.method.openLoan, [...ORDER_FIELDS, 'product', 'margin', 'rate']],
  [Bank.method.setLimit, ORDER_FIELDS],
  [Bank.method.correct, [...ORDER_FIELDS, 'kind', 'day', 'payIn']],
  [Bank.method.reverseRepayment, [...ORDER_FIELDS, 'repaymentId']],
  [Bank.method.writeOff, ORDER_FIELDS],
  [Bank.method.changeLoan, [...ORDER_FIELDS, 'terms', 'fromDay', 'margin', 'rate']],
  [Bank.method.waive, [...ORDER_FIELDS, 'all']],
  [Bank.method.refundFee, [...ORDER_FIELDS, 'all']],
  [Bank.method.cancelLoan, ORDER_FIELDS],
  [Bank.method.undoOrder, [...ORDER_FIELDS, 'orderId']],
  [Bank.method.importLoan, [...ORDER_FIELDS, 'product', 'margin', 'rate', 'dryRun', 'asOfDay']],
  [Bank.method.importLoans, ['borrower', 'loan', 'product', 'margin', 'rate', 'dryRun', 'asOfDay']],
  [
    Bank.method.importDeposits,
    ['customer', 'deposit', 'product', 'until', 'rate', 'variable', 'renew', 'dryRun', 'asOfDay'],
  ],
  [Bank.method.importAccounts, ['customer', 'product', 'dryRun', 'asOfDay']],
  [Bank.method.importCreditLines, ['borrower', 'loan', 'product', 'margin', 'dryRun', 'asOfDay']],
  [Bank.method.openInstitution, ['ledger', 'backdate']],
  [Bank.method.workDays, ['ledger']],
  [Bank.method.closeDay, ['ledger', 'day', 'withMissed']],
  [Bank.method.closeYear, ['ledger', 'year', 'into']],
  [
    Bank.method.openDeposit,
    ['ledger', 'customer', 'deposit', 'product', 'until', 'rate', 'variable', 'renew'],
  ],
  [Bank.method.closeDeposit, ['ledger', 'customer', 'deposit']],
  [Bank.method.draw, ORDER_FIELDS],
  [Bank.method.repay, [...ORDER_FIELDS, 'payIn']],
  [Bank.method.chargeFee, ORDER_FIELDS],
  [Bank.method.recoverOverdraft, ['ledger', 'customer', 'id']],
]);
/** The orders that are everyday payments, and no decisions. A full access log doesn't stop them. */
export const PAYMENT_ORDERS: readonly DescMethod[] = [
  Bank.method.draw,
  Bank.method.repay,
  Bank.method.chargeFee,
  Bank.method.recoverOverdraft,
];
/**
 * The only free-form values that are logged. The request is not validated yet, and other text might
 * be personal data.
 */
const NUMBER_OR_DAY = /^[\d.%+-]{1,40}$/;
/** Number of imported loans or deposits that fit into one line of the access log. */
const LOANS_PER_LINE = 16;

/**
 * Access-log wording for loan decisions, by transfer code. A program that runs the bank library
 * itself books its decisions as ordinary transfers, which are recognized by these codes.
 */
const DECISIONS = new Map<number, string>([
  [TransferCode.newLimit, 'set the limit'],
  [TransferCode.overdraftOrder, 'set the overdraft limit'],
  [TransferCode.backdatedDraw, 'backdate a draw'],
  [TransferCode.backdatedRepayment, 'backdate a repayment'],
  [TransferCode.reversal, 'reverse a repayment'],
  [TransferCode.instalmentReversal, 'reverse a repayment'],
  [TransferCode.writeOff, 'write off'],
  [TransferCode.valueDated, 'correct a value date'],
  [TransferCode.change, 'change the terms'],
  [TransferCode.waiver, 'waive'],
  [TransferCode.feeRefund, 'refund a fee'],
  [TransferCode.cancelled, 'cancel'],
  [TransferCode.undo, 'undo an order'],
  [TransferCode.terms, 'set terms'],
  [TransferCode.closed, 'close a day'],
]);
/**
 * Access-log wording for loan transfers that are logged only when backdated, by transfer code. An
 * instalment loan uses the same codes for ordinary and backdated bookings. A backdated one has its
 * day in `userData32`, and an ordinary one has 0.
 */
const WITH_DAY = new Map<number, string>([
  [TransferCode.limit, 'backdate a draw'],
  [TransferCode.instalmentRepayment, 'backdate a repayment'],
]);

/**
 * Returns the access-log details of a call of the service `Bank`, one per line. Empty if the method
 * is not logged.
 */
export function detailsOfBankCall(method: DescMethod, request: Buffer): string[] {
  const names = LOGGED_FIELDS.get(method);
  if (names === undefined) return [];
  checkListLength(method, request);
  let fields: { readonly ledger?: number } & Partial<Record<string, object[]>>;
  try {
    const message = fromBinary(method.input, request, { readUnknownFields: false });
    fields = toJson(method.input, message) as object;
  } catch {
    // The bank refuses the request too, and says which field of its note is malformed.
    if (method.input.field.note !== undefined) return ['{}'];
    throw invalid(`the request is not a valid ${method.input.name}`);
  }
  const list = importedListOf(method)?.name ?? '';
  const { ledger, [list]: items, ...shared } = fields;
  if (items === undefined) return [JSON.stringify(loggable(fields, names))];
  return Array.from({ length: Math.ceil(items.length / LOANS_PER_LINE) }, (_, i) => {
    const some = items.slice(i * LOANS_PER_LINE, (i + 1) * LOANS_PER_LINE);
    const listed = some.map((item) => loggable(item, names));
    return JSON.stringify({ ledger, ...loggable(shared, names), [list]: listed });
  });
}

/**
 * Throws if an import has too many loans or deposits, counting them without decoding them. The
 * request's protobuf tags must have been validated, as `ledgerOf` does.
 */
function checkListLength(method: DescMethod, request: Buffer): void {
  const list = importedListOf(method);
  if (list === undefined) return;
  let count = 0;
  for (const reader = new BinaryReader(request); reader.pos < reader.len;) {
    const [number, type] = reader.tag();
    reader.skip(type, number);
    if (number === list.number) count += 1;
  }
  if (count > IMPORT_LOANS_MAX)
    throw invalid(
      `${list.name}: ${count}, at most ${IMPORT_LOANS_MAX}; send them in several calls`,
    );
}

function importedListOf({ input: { field } }: DescMethod) {
  return field.loans ?? field.deposits ?? field.accounts;
}

function loggable(fields: object, names: readonly string[]): object {
  const kept = Object.entries(fields)
    .filter(([name]) => names.includes(name))
    .map(([name, value]) => {
      if (typeof value === 'object') return [name, loggable(value, names)];
      if (typeof value !== 'string' || name === 'kind') return [name, value];
      if (name === 'renew') return [name, RENEWALS.find((one) => one === value) ?? '?'];
      if (name === 'rate' || name === 'margin') return [name, loggableRate(value)];
      const text = name === 'day' ? value : value.replace(/^0+(?=\d)/, '');
      return [name, NUMBER_OR_DAY.test(text) ? text : '?'];
    });
  return Object.fromEntries(kept);
}

/**
 * Normalizes a rate for the access log, or returns '?' if it is invalid. The bank accepts many
 * spellings, and none may hide a rate from the log.
 */
function loggableRate(text: string): string {
  try {
    return formatRate(parseRate('rate', text));
  } catch {
    return '?';
  }
}

/**
 * Returns the access-log detail for a transfer that books a loan decision, such as a write-off.
 * Returns null for other transfers, and if the caller may not book it.
 */
export function detailOfLoanTransfer(
  records: Uint32Array,
  at: number,
  rights: Rights,
): string | null {
  const { debitAccountId: debit, creditAccountId: credit } = TransferWord;
  const isBanks = (word: number) => hasBankTag(word) || word === LIMIT_WORD;
  if (!hasBankTag(records[at + debit]!) || !isBanks(records[at + credit]!)) return null;
  const code = codeOf(records, at);
  const what =
    DECISIONS.get(code) ??
    DECISIONS.get(code - NUMBERED_CODES) ??
    (records[at + TransferWord.userData32] === 0 ? undefined : WITH_DAY.get(code));
  if (what === undefined) return null;
  const transfer = transferFieldsAt(records, at);
  const { id, ledger, flags, debitAccountId, creditAccountId } = transfer;
  // The bank library probes whether an id is taken with an invalid transfer, which is never booked.
  const isProbe = records[at + TransferWord.timeout] !== 0 && (flags & TransferFlag.pending) === 0;
  const mayBook = rights.writes.has(ledger, idSuffix(debitAccountId)) && !isBarred(rights, ledger);
  if (isProbe || !mayBook || !isBanksTransfer(transfer)) return null;
  // The bank's internal accounts have the highest parties, so the lower id is the borrower's.
  const party = (debitAccountId < creditAccountId ? debitAccountId : creditAccountId) >> 64n;
  const borrower = party === SPREAD_PARTY ? '' : `, borrower ${party}`;
  return `${what} by transfer ${id}: ledger ${ledger}${borrower}`;
}
