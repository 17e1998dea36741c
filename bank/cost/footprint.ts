import type { AccountTransfer, TrialBalance } from '../../client/index.ts';
import { BorrowerCode, LaterBorrowerCode, OwnCode, TransferCode } from '../basics/chart.ts';
import type { Loan } from '../loans/loan.ts';
import { loanNumberOf } from '../statements/line.ts';
import type { Footprint } from './estimate.ts';

/** Counts what the books hold for a loan. A trial balance counts the loans, and nothing is booked. */
export async function footprintOf(loan: Loan): Promise<Footprint> {
  const { institution, contract } = loan;
  const { client, ledger } = institution;
  const codes = { ...BorrowerCode, ...LaterBorrowerCode };
  const ids = (Object.keys(codes) as (keyof typeof codes)[]).map((name) => loan.account(name));
  const accounts = await client.lookupAccounts(ids);
  const own = accounts.map(({ id }) => id);
  const from = accounts.find(({ id }) => id === loan.account('principal'))!.timestamp;
  const [today, { ledgers }, diary, totals, ...transfers] = await Promise.all([
    institution.today(),
    client.trialBalance(),
    count(client.statement(institution.own('diary'), { from })),
    count(client.statement(institution.own('interestIncome'), { from, code: TransferCode.total })),
    // A transfer between two of the loan's accounts counts with the one that it debits. The current
    // account also has those of the borrower's other loans.
    ...own.map((accountId) =>
      count(
        client.statement(accountId),
        (row) =>
          (row.debitAccountId === accountId || !own.includes(row.debitAccountId)) &&
          (loanNumberOf(row) ?? loan.number) === loan.number,
      ),
    ),
  ]);
  // The account that stops earlier releases has the code of a loan.
  const guards = Number(institution.version > 0);
  return {
    closedDays: today - contract.firstDay,
    accounts: own.length,
    transfers: transfers.reduce((sum, some) => sum + some),
    commonTransfers: diary + totals,
    institutionLoans: loansIn(ledgers.filter((one) => one.ledger === ledger.number)) - guards,
    clusterLoans: loansIn(ledgers) - guards,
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
