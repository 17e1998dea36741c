import type { RunningDeposit } from '../../../bank/index.ts';
import { accountOf } from './cells.ts';
import { CUSTOMER, RATE } from './columns.ts';
import type { ContractLayout } from './contracts.ts';

const COLUMNS = {
  customer: CUSTOMER,
  amount: { type: 'amount', isNeeded: true, spellings: /^(current|ledger|account)?balance$/ },
  start: { type: 'day', isNeeded: true, spellings: /^(term)?start(date|day)?$/ },
  deposit: {},
  product: {},
  until: { type: 'day', spellings: /^(maturity(date|day)?|enddate)$/ },
  rate: RATE,
  variable: { spellings: /^(is)?(variable|floating)$/ },
  renew: { spellings: /^(auto)?(renew(al)?|rollover)$/ },
  accrued: { type: 'amount', spellings: /^(accruedinterest|interestaccrued)$/ },
  principal: { type: 'amount', spellings: /^(original|initial)(principal|amount)$/ },
} as const;

const ANSWERS = { yes: /^(y|yes|t|true|1)$/, no: /^(n|no|f|false|0)$/ };
const RENEWALS = {
  all: new RegExp(`^(all|principal_?(and|[+&])_?interest|p[+&]i)$|${ANSWERS.yes.source}`),
  principal: /^principal(_only)?$/,
  no: ANSWERS.no,
};

export const DEPOSITS: ContractLayout<RunningDeposit, keyof typeof COLUMNS> = {
  noun: 'deposit',
  side: 'credit',
  columns: COLUMNS,
  itemIn(cells, row) {
    const renew = cells.word(row, 'renew', RENEWALS);
    return {
      party: cells.needed(row, 'customer', cells.read(row, 'customer', accountOf)),
      number: cells.whole(row, 'deposit') ?? 1,
      product: cells.product(row, 'product'),
      amount: cells.needed(row, 'amount', cells.amount(row, 'amount')),
      start: cells.needed(row, 'start', cells.day(row, 'start')),
      maturity: cells.day(row, 'until'),
      fixedRate: cells.rate(row, 'rate'),
      isVariable: cells.word(row, 'variable', ANSWERS) === 'yes',
      renew: renew === 'no' ? undefined : renew,
      accrued: cells.amount(row, 'accrued'),
      principal: cells.amount(row, 'principal') || undefined,
    };
  },
};
