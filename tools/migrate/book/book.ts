/**
 * The columns of a bank's transaction file (book): CSV with one transaction per line, in booking
 * order. `generate.ts` writes the format. `csv.ts` reads it, including the variants that
 * spreadsheets turn it into.
 */

/** The column that holds each field of a row, in the order of the file. */
export const COLUMN_OF = {
  transactionId: 'transaction_id',
  date: 'date',
  accountId: 'account_id',
  side: 'side',
  operation: 'operation',
  purpose: 'purpose',
  amount: 'amount_haler',
  recordedBalance: 'recorded_balance_haler',
  partnerBank: 'partner_bank',
  partnerAccount: 'partner_account',
} as const satisfies Record<Exclude<keyof BookRow, 'line'>, string>;

export const COLUMNS = Object.values(COLUMN_OF);

/** Sides from the customer's point of view: a credit raises the balance, and a debit lowers it. */
export const SIDES = ['credit', 'debit'] as const;

export const OPERATIONS = [
  'cash-deposit',
  'cash-withdrawal',
  'card-withdrawal',
  'transfer-in',
  'transfer-out',
  '',
] as const;

export const PURPOSES = [
  'interest-credited',
  'statement-fee',
  'household',
  'pension',
  'insurance',
  'loan-payment',
  'sanction-interest',
  '',
] as const;

export type BookColumn = (typeof COLUMNS)[number];
export type BookSide = (typeof SIDES)[number];
export type BookOperation = (typeof OPERATIONS)[number];
export type BookPurpose = (typeof PURPOSES)[number];

export interface BookRow {
  /** The row's line number in the file, from 1, for error messages. */
  readonly line: number;
  readonly transactionId: number;
  /** The booking date, as YYYY-MM-DD. */
  readonly date: string;
  readonly accountId: number;
  readonly side: BookSide;
  readonly operation: BookOperation;
  readonly purpose: BookPurpose;
  /** The amount in haler (1/100 CZK), as a non-negative safe integer. */
  readonly amount: number;
  /** The customer's balance after this row as the bank recorded it, in haler (1/100 CZK). */
  readonly recordedBalance: number;
  /** The counterparty's bank code: two capital letters, or empty. */
  readonly partnerBank: string;
  /** The counterparty's account number: digits, or empty. */
  readonly partnerAccount: string;
}

/** A bank's parsed transaction file. */
export interface BankFile {
  readonly path: string;
  readonly rows: readonly BookRow[];
}
