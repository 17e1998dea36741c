import type { RunningAccount } from '../../../bank/index.ts';
import { ACCRUED, ARREARS_SINCE, CUSTOMER, SIDE } from './columns.ts';
import type { ContractLayout } from './contracts.ts';
import { BLOCK_COLUMNS, blocksIn } from './details.ts';
import { definedFields } from './row-cells.ts';

/** An available balance is deliberately not recognized, because it may include the limit. */
const COLUMNS = {
  customer: CUSTOMER,
  balance: { type: 'amount', isNeeded: true, spellings: /^(current|ledger|book|account)balance$/ },
  side: SIDE,
  iban: { spellings: /^accountiban$/ },
  limit: { type: 'amount', spellings: /^(arranged)?(overdraft|od|credit)limit$/ },
  product: { spellings: /^overdraftproduct$/ },
  accrued: ACCRUED,
  arrears_since: {
    ...ARREARS_SINCE,
    spellings: /^(overlimit|excess|(in)?arrears|pastdue)since(date)?$/,
  },
  ...BLOCK_COLUMNS,
} as const;

export const ACCOUNTS: ContractLayout<RunningAccount, keyof typeof COLUMNS> = {
  noun: 'account',
  side: 'credit',
  columns: COLUMNS,
  itemIn: (cells, row) => ({
    party: cells.party(row, 'customer'),
    balance: cells.needed(row, 'balance', cells.balance(row, 'balance', 'side')),
    ...definedFields({
      name: cells.name(row, 'iban'),
      limit: cells.amount(row, 'limit'),
      product: cells.optionalProduct(row, 'product'),
      arrearsSince: cells.day(row, 'arrears_since'),
    }),
    ...cells.accrued(row, 'accrued'),
    ...blocksIn(cells, row),
  }),
};
