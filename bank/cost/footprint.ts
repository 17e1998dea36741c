import { type AccountTransfer, ArchivedError, type TrialBalance } from '../../client/index.ts';
import { BorrowerCode, LaterBorrowerCode, OwnCode, TransferCode } from '../basics/chart.ts';
import type { Loan } from '../loans/loan.ts';
import { bookedLoanOf } from '../statements/line.ts';
import type { Footprint } from './estimate.ts';

/**
 * Counts the accounts and transfers stored for a loan, for a cost estimate. Takes a trial balance
 * to count all loans, and books nothing.
 */
export async function footprintOf(loan: Loan): Promise<Footprint> {
  const { institution, contract } = loan;
  const { client, ledger } = institution;
  const codes = { ...BorrowerCode, ...LaterBorrowerCode };
  const ids = (Object.keys(codes) as (keyof typeof codes)[]).map((name) => loan.account(name));
  const accounts = await client.lookupAccounts(ids);
  const own = accounts.map(({ id }) => id);
  const from = accounts.find(({ id }) => id === loan.account('principal'))!.timestamp;
  // A transfer between two of the loan's accounts counts once.
  const transfers = new Set<bigint>();
  let horizon: bigint | undefined;
  const read = async (accountId: bigint): Promise<void> => {
    try {
      // The current account also has the transfers of the borrower's other loans.
      for await (const row of client.statement(accountId, { reversed: true }))
        if ((bookedLoanOf(row) ?? loan.number) === loan.number) transfers.add(row.id);
    } catch (error) {
      if (!(error instanceof ArchivedError)) throw error;
      horizon = error.horizon;
    }
  };
  const [today, { ledgers }, controlRecords, totals] = await Promise.all([
    institution.today(),
    client.trialBalance(),
    count(client.statement(institution.own('diary'), { from })),
    count(client.statement(institution.own('interestIncome'), { from, code: TransferCode.total })),
    ...own.map(read),
  ]);
  // From version 1 on, the bank has one dummy account with a loan's code, which makes release 0.2.0
  // fail. Don't count it.
  const guards = Number(institution.version > 0);
  return {
    closedDays: today - contract.firstDay,
    accounts: own.length,
    transfers: transfers.size,
    ...(horizon !== undefined && { horizon }),
    commonTransfers: controlRecords + totals,
    institutionLoans: loansIn(ledgers.filter((one) => one.ledger === ledger.number)) - guards,
    clusterLoans: loansIn(ledgers) - guards,
  };
}

async function count(rows: AsyncIterable<AccountTransfer>): Promise<number> {
  let found = 0;
  for await (const _ of rows) found += 1;
  return found;
}

/**
 * Counts the loans in a trial balance, by their principal accounts. Skips ledgers that lack the
 * account for a bank's settings, because they are not banks, whatever codes they use.
 */
function loansIn(ledgers: TrialBalance['ledgers']): number {
  return ledgers
    .filter(({ codes }) => codes.some(({ code }) => code === OwnCode.diary))
    .flatMap(({ codes }) => codes.filter(({ code }) => code === BorrowerCode.principal))
    .reduce((sum, { accounts }) => sum + accounts, 0);
}
