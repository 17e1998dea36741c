import { BankError, formatDay, type Institution, workDays } from '../../bank/index.ts';
import { Progress } from '../terminal/progress.ts';
import { toJson } from '../terminal/show.ts';
import { type InstitutionsFlags, moneyText, namesOf } from './institutions.ts';

/** A fault in the books of one institution does not keep the others from their work. */
export async function runDays(
  institutions: readonly Institution[],
  flags: InstitutionsFlags,
): Promise<void> {
  const faults: BankError[] = [];
  for (const institution of institutions) {
    await run(institution, flags).catch((error: unknown) => {
      if (!(error instanceof BankError)) throw error;
      faults.push(error);
    });
  }
  const [first, ...others] = faults;
  if (first === undefined) return;
  for (const { message } of others) console.error(message);
  throw first;
}

async function run(institution: Institution, { json }: InstitutionsFlags): Promise<void> {
  const name = institution.ledger.currency;
  const progress = new Progress({ plain: true });
  const refused = { count: 0, first: '' };
  let days = 0;
  progress.step(`${name}: working out interest`);
  for await (const worked of workDays(institution, (day, loans) =>
    progress.update(`${name} ${formatDay(day)}: ${loans} loans are done`),
  )) {
    const { loans, charges, totals, refusals } = worked;
    const day = formatDay(worked.day);
    const interest = totals.reduce((sum, { amount }) => sum + amount, 0n);
    console.log(
      json
        ? toJson({ ...namesOf(institution), ...worked, day, interest, ok: refusals.count === 0 })
        : `${name} ${day}: ${moneyText(institution, interest)} of interest on ${loans} loans, ${charges} charges`,
    );
    days += 1;
    refused.count += refusals.count;
    refused.first ||= refusals.first;
  }
  if (days === 0 && !json) console.log(`${name}: no closed day lacks its work`);
  if (refused.count === 0) return;
  throw new BankError(
    'refused',
    `${name}: ${refused.count} charges were refused, and their loans' next charges will have those days too; first, ${refused.first}`,
  );
}
