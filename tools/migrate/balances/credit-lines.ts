import type { RunningLine } from '../../../bank/index.ts';
import type { ContractLayout } from './contracts.ts';
import { LOANS } from './loans.ts';
import { definedFields } from './row-cells.ts';

const {
  borrower,
  principal,
  loan,
  product,
  margin,
  due_day,
  accrued,
  arrears,
  arrears_since,
  fees,
} = LOANS.columns;
const COLUMNS = {
  ...{ borrower, principal, loan, product, margin, accrued, arrears, arrears_since, fees },
  limit: { type: 'amount', isNeeded: true, spellings: /^creditlimit$/ },
  due_day: { ...due_day, isNeeded: true },
} as const;

export const CREDIT_LINES: ContractLayout<RunningLine, keyof typeof COLUMNS> = {
  noun: 'loan',
  side: 'debit',
  columns: COLUMNS,
  itemIn: (cells, row) => ({
    party: cells.party(row, 'borrower'),
    number: cells.whole(row, 'loan') ?? 0,
    product: cells.product(row, 'product'),
    principal: cells.needed(row, 'principal', cells.amount(row, 'principal')),
    limit: cells.needed(row, 'limit', cells.amount(row, 'limit')),
    dueDate: cells.needed(row, 'due_day', cells.whole(row, 'due_day', /(st|nd|rd|th|\.)$/i)),
    margin: cells.rate(row, 'margin') ?? 0,
    ...cells.accrued(row, 'accrued', { isSigned: true }),
    ...definedFields({
      arrears: cells.amount(row, 'arrears'),
      arrearsSince: cells.day(row, 'arrears_since'),
      fees: cells.amount(row, 'fees'),
    }),
  }),
};
