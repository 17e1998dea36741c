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
  // Overdraft interest that the customer owes. Current accounts earn none.
  accrued: { ...ACCRUED, side: 'debit' },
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
  itemIn: (cells, row) => {
    const account = {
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
    };
    const hasInterest = Boolean(account.accrued || account.accruedFraction);
    if (hasInterest && !account.limit && account.balance >= 0n && !cells.hasSide(row, 'accrued'))
      cells.refuse(
        row,
        'accrued',
        'the account has neither a limit nor a debt, so the customer may have earned this interest; add earned interest to the balance, or write DR after interest that the customer owes',
      );
    return account;
  },
};
