import {
  BorrowerCode,
  closeDay,
  draw,
  type Loan,
  type NewInstalmentLoan,
  openInstalmentLoan,
  openInstitution,
  openLoan,
  parseCharter,
  parseDay,
  repay,
  workDays,
  writeOff,
} from '../../../bank/index.ts';
import { type EvenkeelClient, id } from '../../../client/index.ts';

export const CAR_BANK = 8;
/** Only the last of these borrowers has a loan 0. */
export const [LATE, PUNCTUAL, DEFAULTED] = [8001n, 8002n, 8003n];

export interface CarBank extends Readonly<Record<'car' | 'long' | 'lostLine', Loan>> {
  /** This account stops runners of earlier releases. */
  readonly guardId: bigint;
}

/** Makes an institution with loans in every state, whose open day is 2025-04-25. */
export async function openCarBank(client: EvenkeelClient): Promise<CarBank> {
  const from = '2025-01-01';
  const charter = parseCharter({
    name: 'carbank',
    ledger: CAR_BANK,
    scale: 2,
    currency: 'EUR',
    timeZone: 'Europe/Berlin',
    firstDay: from,
    terms: [
      { product: 1, from, rate: '12%', dayCount: 'MONTH/12', rounding: 'even' },
      { product: 2, from, rate: '12%', dayCount: 'ACT/360' },
      { product: 3, from, rate: '0%', dayCount: 'ACT/360' },
    ],
  });
  const { institution } = await openInstitution(client, charter);
  const goTo = async (openDay: string) => {
    const day = parseDay('day', openDay) - 1;
    await closeDay([institution], { day, withMissed: true, nowMs: Date.now() });
    await Array.fromAsync(workDays(institution));
  };
  const open = async (party: bigint, number: number, asked: Partial<NewInstalmentLoan>) => {
    const usual = { product: 1, principal: 500_00n, count: 1, every: 1, step: 'months' } as const;
    return (await openInstalmentLoan(institution, { ...usual, ...asked, party, number })).loan;
  };
  const line = async (party: bigint, number: number, product: number) => {
    const asked = { party, number, product, margin: 0, dueDate: 1, limit: 2_000_00n };
    return (await openLoan(institution, asked)).loan;
  };
  const spend = async (loan: Loan, amount: bigint, kept = 0n) => {
    await draw(loan, { id: id(), amount });
    const [current, cash] = [loan.account('current'), institution.own('cash')];
    if (kept < amount) await client.transfer(loan.transfer(99, current, cash, amount - kept));
  };

  await spend(await line(LATE, 2, 2), 900_00n);
  await open(LATE, 3, {});
  const long = await open(PUNCTUAL, 999, {
    product: 3,
    principal: 6_000_00n,
    count: 600,
    every: 2,
    step: 'days',
  });
  await spend(long, 6_000_00n, 6_000_00n);
  const lost = await open(DEFAULTED, 1, { product: 3, principal: 1_000_00n, count: 2 });
  await spend(lost, 1_000_00n);
  const lostLine = await line(DEFAULTED, 0, 3);
  await spend(lostLine, 300_00n);
  await goTo('2025-01-15');
  const car = await open(LATE, 1, { principal: 12_000_00n, count: 12, balloon: 3_000_00n });
  await spend(car, 12_000_00n, 1_200_00n);
  await goTo('2025-04-25');
  for (const loan of [lost, lostLine]) await writeOff(loan, { id: id() });
  await repay(lost, { id: id(), amount: 100_00n, paysIn: true });

  const { rows } = await client.accountPage({ ledger: CAR_BANK, code: BorrowerCode.principal });
  const guard = rows.find((one) => ![LATE, PUNCTUAL, DEFAULTED].includes(one.id >> 64n))!;
  return { car, long, lostLine, guardId: guard.id };
}
