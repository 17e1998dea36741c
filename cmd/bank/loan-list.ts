import {
  formatDay,
  type Institution,
  Loan,
  loansOf,
  type Standing,
  standingsOf,
} from '../../bank/index.ts';
import { table, toJson } from '../../tools/terminal/show.ts';
import { type InstitutionFlags, idFields, moneyText, plural } from './institutions.ts';

/** Prints a borrower's loans as a table, or as one line of JSON each. */
export async function listLoans(
  institution: Institution,
  party: bigint,
  { json }: InstitutionFlags,
): Promise<void> {
  const found = await loansOf(institution, party);
  // Without any loan, `Loan.load` throws the usual error.
  const loans = found.length > 0 ? found : [await Loan.load(institution, party)];
  const rows = (await standingsOf(loans)).map((standing, i) => {
    const { number, contract } = loans[i]!;
    const { limit, principal, owed, due, daysPastDue, claim } = standing;
    return {
      loan: number,
      kind: loanKind(loans[i]!),
      product: contract.product,
      firstDay: formatDay(contract.firstDay),
      limit,
      principal,
      owed,
      due,
      daysPastDue,
      claim,
      state: stateOf(institution, standing),
    };
  });
  if (json) {
    for (const { state: _, ...row } of rows)
      console.log(toJson({ ...idFields(institution), borrower: party, ...row }));
    return;
  }
  const head = ['loan', 'kind', 'product', 'since', 'limit', 'principal', 'owed', 'due', ''];
  const cells = rows.map(
    ({ loan, kind, product, firstDay, limit, principal, owed, due, state }) => [
      `${loan}`,
      kind,
      `${product}`,
      firstDay,
      ...[limit, principal, owed, due].map((minor) => moneyText(institution, minor)),
      state,
    ],
  );
  console.log(table([head, ...cells], [4, 5, 6, 7]));
}

export function loanKind({ contract }: Loan): string {
  return contract.instalments === undefined ? 'credit line' : 'instalment loan';
}

function stateOf(
  institution: Institution,
  { claim, daysPastDue, schedule, owed }: Standing,
): string {
  if (claim !== null) return `written off, ${moneyText(institution, claim)} not recovered`;
  if (daysPastDue > 0) return `${plural(daysPastDue, 'day')} past due`;
  if (schedule === null) return '';
  if (schedule.drawn === null) return 'not paid out';
  return owed === 0n ? 'repaid' : '';
}
