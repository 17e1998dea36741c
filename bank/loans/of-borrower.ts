import { LOAN_NUMBER_MAX, numberedId } from '../basics/chart.ts';
import { principalIdsOf } from '../customers/current.ts';
import type { Institution } from '../institution/institution.ts';
import { Loan } from './loan.ts';

/** Reads all loans of a borrower, ascending by number. */
export async function loansOf(institution: Institution, party: bigint): Promise<Loan[]> {
  // At format version 0 a borrower has only one loan. Read again, because another program may have
  // upgraded the bank since.
  if (institution.version === 0) await institution.present();
  const [usual, spare] = principalIdsOf(institution, party);
  const numbers = institution.version === 0 ? 0 : LOAN_NUMBER_MAX;
  const further = Array.from({ length: numbers }, (_, i) => numberedId(spare, i + 1));
  const accounts = await institution.client.lookupAccounts([usual, spare, ...further]);
  return accounts.flatMap((account) => Loan.of(institution, account) ?? []);
}
