import type { BookOperation, BookRow } from '../book/book.ts';
import {
  AccountCode,
  type BankAccountKind,
  BOOK_LEDGER,
  bankAccountId,
  customerAccountId,
  type PlannedAccount,
  u128,
} from './accounts.ts';

/**
 * The transfer code for each operation of a transaction file. A row without an operation is the
 * bank's own booking, such as interest.
 */
export const TransferCode: Readonly<Record<BookOperation, number>> = {
  'cash-deposit': 1,
  'cash-withdrawal': 2,
  'card-withdrawal': 3,
  'transfer-in': 4,
  'transfer-out': 5,
  '': 6,
};

/**
 * The transfer that books one row of a transaction file. Ids are u128, and the amount is in minor
 * units.
 */
export interface PlannedTransfer {
  readonly id: bigint;
  readonly debitAccountId: bigint;
  readonly creditAccountId: bigint;
  readonly amount: bigint;
  readonly ledger: number;
  readonly code: number;
  /** The row's transaction_id. */
  readonly userData64: bigint;
  /** The row's date as the number YYYYMMDD. */
  readonly userData32: number;
}

interface BankAccount {
  readonly kind: BankAccountKind;
  readonly partnerBank: string;
}

/**
 * Returns the bank's internal account on the other side of a row. The row's purpose takes
 * precedence over its operation.
 */
function bankAccountOf(row: BookRow): BankAccount {
  if (row.purpose === 'interest-credited') return { kind: 'interestExpense', partnerBank: '' };
  if (row.purpose === 'statement-fee') return { kind: 'feeIncome', partnerBank: '' };
  if (row.purpose === 'sanction-interest') return { kind: 'interestIncome', partnerBank: '' };
  switch (row.operation) {
    case 'cash-deposit':
    case 'cash-withdrawal':
    case 'card-withdrawal':
      return { kind: 'cash', partnerBank: '' };
    case 'transfer-in':
    case 'transfer-out':
    case '':
      return { kind: 'partnerBank', partnerBank: row.partnerBank };
  }
}

/**
 * Returns the transfer id for a transaction_id. It depends on nothing else, so a transaction is
 * booked only once, whatever file or line it is in.
 *
 * The ledger number in the upper bits keeps these ids apart from others. It also keeps them below
 * the time-based ids of `id()`, whose duplicate check is fastest while they are the highest.
 */
export function bookingId(transactionId: number): bigint {
  return u128(BigInt(BOOK_LEDGER) << 32n, BigInt(transactionId));
}

/** Returns each account that `rows` touch, once, in order of first use. */
export function planAccounts(rows: Iterable<BookRow>): PlannedAccount[] {
  const accounts: PlannedAccount[] = [];
  const seen = new Set<number | string>();
  for (const row of rows) {
    const { kind, partnerBank } = bankAccountOf(row);
    const bankKey = `${kind} ${partnerBank}`;
    if (!seen.has(bankKey)) {
      seen.add(bankKey);
      accounts.push(account(bankAccountId(kind, partnerBank), AccountCode[kind]));
    }
    if (!seen.has(row.accountId)) {
      seen.add(row.accountId);
      // Customers may be overdrawn, so their accounts get no balance limit.
      const id = customerAccountId(row.accountId);
      accounts.push(account(id, AccountCode.customer));
    }
  }
  return accounts;
}

function account(id: bigint, code: number): PlannedAccount {
  return { id, ledger: BOOK_LEDGER, code, flags: 0 };
}

export function planTransfer(row: BookRow): PlannedTransfer {
  const { kind, partnerBank } = bankAccountOf(row);
  const bank = bankAccountId(kind, partnerBank);
  const customer = customerAccountId(row.accountId);
  return {
    id: bookingId(row.transactionId),
    debitAccountId: row.side === 'credit' ? bank : customer,
    creditAccountId: row.side === 'credit' ? customer : bank,
    amount: BigInt(row.amount),
    ledger: BOOK_LEDGER,
    code: TransferCode[row.operation],
    userData64: BigInt(row.transactionId),
    userData32: Number(row.date.replaceAll('-', '')),
  };
}
