import { formatDay, formatRate, type Loan, standingOf } from '../../bank/index.ts';
import { formatId } from '../../tools/terminal/parse.ts';
import { table, toJson } from '../../tools/terminal/show.ts';
import { type InstitutionFlags, moneyText, namesOf } from './institutions.ts';

export async function showLoan(loan: Loan, { json }: InstitutionFlags): Promise<void> {
  const { institution, party, contract } = loan;
  const { terms, today, chargedThrough, ...amounts } = await standingOf(loan);
  const facts = {
    ...namesOf(institution),
    borrower: party,
    product: contract.product,
    rate: terms === undefined ? null : formatRate(terms.rate),
    margin: formatRate(contract.margin),
    dayCount: terms?.dayCount ?? null,
    dueDay: contract.dueDate,
    firstDay: formatDay(contract.firstDay),
    today: formatDay(today),
    chargedThrough: chargedThrough < contract.firstDay ? null : formatDay(chargedThrough),
  };
  const accounts = [
    ['principal', amounts.principal, 'principal'],
    ['interest due', amounts.interest, 'interestDue'],
    ['fees due', amounts.fees, 'feesDue'],
    ['credit not drawn', amounts.undrawn, 'undrawn'],
    ['current account', amounts.current, 'current'],
  ] as const;
  if (json) {
    const ids = accounts.map(([, , name]) => [`${name}AccountId`, loan.account(name)] as const);
    console.log(toJson({ ...facts, ...amounts, ...Object.fromEntries(ids) }));
    return;
  }
  const money = (minor: bigint) => moneyText(institution, minor);
  const unchargedNote =
    amounts.uncharged < 0n
      ? 'the next charge credits it'
      : `of the closed days from ${formatDay(chargedThrough + 1)} on`;
  const overNote = amounts.overLimit > 0n ? `exceeded by ${money(amounts.overLimit)}` : '';
  const orLast = facts.dueDay > 28 ? ', or on its last' : '';
  console.log(
    [
      `borrower ${party} of ${facts.institution} on ${facts.today}, since ${facts.firstDay}`,
      `  product ${facts.product}: ${facts.rate} and a margin of ${facts.margin}, ${facts.dayCount}, due on day ${facts.dueDay} of each month${orLast}`,
      table([
        ...accounts.map(([label, minor, name]) => [
          `  ${label}`,
          money(minor),
          `account ${formatId(loan.account(name))}`,
        ]),
        ['  limit', money(amounts.limit), overNote],
        ['  interest not charged', money(amounts.uncharged), unchargedNote],
        ['  owed in all', money(amounts.owed), 'principal, interest and fees'],
      ]),
    ].join('\n'),
  );
}
