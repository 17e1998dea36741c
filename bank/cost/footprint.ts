import type { AccountTransfer, TrialBalance } from '../../client/index.ts';
import { BorrowerCode, OwnCode, TransferCode } from '../basics/chart.ts';
import type { Loan } from '../loans/loan.ts';
import type { Footprint } from './estimate.ts';

/** Counts what the books hold for a loan. A trial balance counts the loans, and nothing is booked. */
export async function footprintOf(loan: Loan): Promise<Footprint> {
  const { institution, contract } = loan;
  const { client, ledger } = institution;
  const names = Object.keys(BorrowerCode) as (keyof typeof BorrowerCode)[];
  const ids = [...names, 'overLimit' as const].map((name) => loan.account(name));
  const accounts = await client.lookupAccounts(ids);
  const own = accounts.map(({ id }) => id);
  const from = accounts.find(({ id }) => id === loan.account('principal'))!.timestamp;
  const [today, { ledgers }, diary, totals, ...transfers] = await Promise.all([
    institution.today(),
    client.trialBalance(),
    count(client.statement(institution.own('diary'), { from })),
    count(client.statement(institution.own('interestIncome'), { from, code: TransferCode.total })),
    // A transfer between two of the loan's accounts counts with the one that it debits.
    ...own.map((accountId) =>
      count(
        client.statement(accountId),
        ({ debitAccountId }) => debitAccountId === accountId || !own.includes(debitAccountId),
      ),
    ),
  ]);
  return {
    closedDays: today - contract.firstDay,
    accounts: own.length,
    transfers: transfers.reduce((sum, some) => sum + some),
    commonTransfers: diary + totals,
    institutionLoans: loansIn(ledgers.filter((one) => one.ledger === ledger.number)),
    clusterLoans: loansIn(ledgers),
  };
}

async function count(
  rows: AsyncIterable<AccountTransfer>,
  counts: (row: AccountTransfer) => boolean = () => true,
): Promise<number> {
  let found = 0;
  for await (const row of rows) if (counts(row)) found += 1;
  return found;
}

/** A ledger without a diary is no institution, whatever codes its accounts have. */
function loansIn(ledgers: TrialBalance['ledgers']): number {
  return ledgers
    .filter(({ codes }) => codes.some(({ code }) => code === OwnCode.diary))
    .flatMap(({ codes }) => codes.filter(({ code }) => code === BorrowerCode.principal))
    .reduce((sum, { accounts }) => sum + accounts, 0);
}
