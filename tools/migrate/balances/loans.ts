import { parseEvery, type RunningLoan } from '../../../bank/index.ts';
import { CellError } from './cells.ts';
import { ACCRUED, ARREARS_SINCE, CUSTOMER, RATE } from './columns.ts';
import type { ContractLayout } from './contracts.ts';
import { definedFields } from './row-cells.ts';

/**
 * The columns of a loan import, with the other names under which exports have them. A column named
 * just "balance" or "term" is deliberately not recognized: it may include interest, or be the
 * original term and not the remaining one.
 */
const COLUMNS = {
  borrower: CUSTOMER,
  principal: {
    type: 'amount',
    isNeeded: true,
    spellings:
      /^((outstanding|current|remaining|unpaid)principal(balance)?|principal(balance|outstanding)|outprncp|(current)?upb)$/,
  },
  next_due: {
    type: 'day',
    isNeeded: true,
    spellings: /^next(due|(re)?payment(due)?|install?ment(due)?|pymnt)(date|day|d)$/,
  },
  loan: {},
  product: {},
  rate: RATE,
  margin: { spellings: /^(spread|(interest|rate)margin)$/ },
  count: {
    spellings:
      /^(remaining(term(months)?|months|payments|install?ments)|(term|months|payments|install?ments)(remaining|left))$/,
  },
  instalment: {
    type: 'amount',
    spellings:
      /^((monthly)?install?ment|emi|(monthly|regular|scheduled)(re)?payment)(amount|amt)?$/,
  },
  every: { spellings: /^((re)?pay(ment)?|pmt|pymnt|install?ment)?(frequency|freq|interval)$/ },
  due_day: { spellings: /^(paymentday|(due)?dayofmonth)$/ },
  method: { spellings: /^(repayment|amorti[sz]ation)(method|type)$/ },
  balloon: { type: 'amount', spellings: /^balloonamount$/ },
  sized_over: {},
  interest_from: { type: 'day', spellings: /^interestfromdate$/ },
  arrears: {
    type: 'amount',
    spellings:
      /^((total)?arrears(amount|amt|balance)?|(overdue|pastdue)(amount|amt)|amount(overdue|pastdue|inarrears))$/,
  },
  arrears_interest: {
    type: 'amount',
    spellings: /^((overdue|pastdue)interest|interest(overdue|pastdue|(in)?arrears))$/,
  },
  arrears_since: ARREARS_SINCE,
  // No other name is recognized, because "accrued interest" often includes what is overdue.
  accrued: { ...ACCRUED, spellings: /^accruednotdue$/ },
  fees: {
    type: 'amount',
    spellings: /^(fees?(due|outstanding|balance)|(outstanding|unpaid)fees)$/,
  },
} as const;

const METHODS = {
  'equal-instalments':
    /^(equal_(install?ments?|payments?)|annuity|annuität|french|level(_payments?)?|emi|等额本息)$/,
  'equal-principal': /^((equal|constant|fixed)_principal|linear|straight_line|等额本金)$/,
};

export const LOANS: ContractLayout<RunningLoan, keyof typeof COLUMNS> = {
  noun: 'loan',
  side: 'debit',
  columns: COLUMNS,
  itemIn(cells, row) {
    const every = cells.read(row, 'every', (cell) => parseEvery('every', cell));
    const isMonthly = every === undefined || (every.every === 1 && every.step === 'months');
    cells.read(row, 'count', (cell, name) => {
      if (!isMonthly && /term|month/i.test(name + cell))
        throw new CellError(
          'it may count months rather than instalments: give the number of instalments in a column named count',
        );
    });
    // The field order is part of the key by which a repeated import recognizes its file.
    return {
      party: cells.party(row, 'borrower'),
      number: cells.whole(row, 'loan') ?? 1,
      product: cells.product(row, 'product'),
      principal: cells.needed(row, 'principal', cells.amount(row, 'principal')),
      nextDue: cells.needed(row, 'next_due', cells.day(row, 'next_due')),
      ...(every ?? { every: 1, step: 'months' }),
      method: cells.word(row, 'method', METHODS) ?? 'equal-instalments',
      ...definedFields({
        fixedRate: cells.rate(row, 'rate'),
        margin: cells.rate(row, 'margin'),
        count: cells.whole(row, 'count', / ?months?$/i),
        dayOfMonth: cells.whole(row, 'due_day', /(st|nd|rd|th|\.)$/i) || undefined,
        instalment: cells.amount(row, 'instalment'),
        balloon: cells.amount(row, 'balloon'),
        arrears: cells.amount(row, 'arrears'),
        arrearsInterest: cells.amount(row, 'arrears_interest'),
        fees: cells.amount(row, 'fees'),
        interestFrom: cells.day(row, 'interest_from'),
        arrearsSince: cells.day(row, 'arrears_since'),
        sizedOver: cells.whole(row, 'sized_over') || undefined,
      }),
      ...cells.accrued(row, 'accrued'),
    };
  },
};
