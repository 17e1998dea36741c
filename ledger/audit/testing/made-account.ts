export const COLUMNS = [
  'debitsPending',
  'debitsPosted',
  'creditsPending',
  'creditsPosted',
] as const;
export type Column = (typeof COLUMNS)[number];

/** The expected state of an account after the generated audit records. */
export interface MadeAccount extends Record<Column, bigint> {
  readonly id: bigint;
  readonly ledger: number;
  readonly code: number;
  readonly unit: number;
  /** Indexes, among all records, of the account's `account` record and of its postings. */
  readonly records: number[];
}
