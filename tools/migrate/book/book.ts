/**
 * The form of a bank's book: a CSV file with a transaction on each line, in the order in which the
 * bank booked them. `generate.ts` writes it. `csv.ts` reads it, and also the forms into which
 * spreadsheets turn it.
 */

export const COLUMNS = [
  'transaction_id',
  'date',
  'account_id',
  'side',
  'operation',
  'purpose',
  'amount_haler',
  'recorded_balance_haler',
  'partner_bank',
  'partner_account',
] as const;

/** The side is seen by the customer: a credit raises the balance, and a debit lowers it. */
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

export type Column = (typeof COLUMNS)[number];
export type Side = (typeof SIDES)[number];
export type Operation = (typeof OPERATIONS)[number];
export type Purpose = (typeof PURPOSES)[number];

export interface BookRow {
  /** Errors name a row by its line in the file, where the header is line 1. */
  readonly line: number;
  readonly transactionId: number;
  /** A day of the calendar in the form YYYY-MM-DD. */
  readonly date: string;
  readonly accountId: number;
  readonly side: Side;
  readonly operation: Operation;
  readonly purpose: Purpose;
  /** The amount in haler, a safe integer that is not negative. */
  readonly amount: number;
  /**
   * The customer's balance after this row as the bank recorded it, in haler and as a safe integer.
   */
  readonly recordedBalance: number;
  /** Two capital letters, or an empty text. */
  readonly partnerBank: string;
  /** Digits, or an empty text. */
  readonly partnerAccount: string;
}

export interface Book {
  readonly path: string;
  readonly rows: readonly BookRow[];
}
