import { type Band, formatDay, type Institution, loanBook } from '../../bank/index.ts';
import { currencyOf } from '../../client/index.ts';
import { Progress } from '../../tools/terminal/progress.ts';
import { table, toJson } from '../../tools/terminal/show.ts';
import { counted, type InstitutionFlags, moneyText, namesOf } from './institutions.ts';

export async function showLoanBook(
  institution: Institution,
  { json }: InstitutionFlags,
): Promise<void> {
  const progress = new Progress();
  progress.step('reading the loans');
  const tell = (loans: number) => progress.update(`${counted(loans, 'loan')} read`);
  const book = await loanBook(institution, tell).finally(() => progress.stop());
  const { ledger } = institution;
  const { bands, writtenOff } = book;
  const day = formatDay(book.day);
  if (json) {
    const unit = { currency: currencyOf(ledger), scale: ledger.scale };
    console.log(toJson({ ...namesOf(institution), ...unit, ...book, day }));
    return;
  }
  const money = (minor: bigint) => moneyText(institution, minor);
  const row = (name: string, some: readonly Band[]) => [
    name,
    `${some.reduce((sum, { loans }) => sum + loans, 0)}`,
    money(some.reduce((sum, { principal }) => sum + principal, 0n)),
    money(some.reduce((sum, { due }) => sum + due, 0n)),
  ];
  const rows = bands.map((band) => row(nameOf(band), [band]));
  console.log(
    [
      `${ledger.currency}: loan book on ${day}\n`,
      table(
        [['days past due', 'loans', 'principal', 'due'], ...rows, row('total', bands)],
        [1, 2, 3],
      ),
      `\nwritten off: ${counted(writtenOff.loans, 'loan')}, with ${money(writtenOff.claims)} not recovered`,
    ].join('\n'),
  );
}

function nameOf({ fromDays, toDays }: Band): string {
  if (toDays === null) return `over ${fromDays - 1}`;
  return toDays === 0 ? 'none' : `${fromDays} to ${toDays}`;
}
