// Random lives of customers with an account, an overdraft, a loan, a deposit and a garnishment. They
// are judged by what a customer would say, and know none of the manual's rules for interest or schedules.

import { expect, it } from 'vitest';
import { inParallel } from '../bank/basics/in-parallel.ts';
import { balanceSheet, profitAndLoss } from '../bank/index.ts';
import { blockAccount, limitAccountId } from '../client/index.ts';
import { FIRST, startBanks } from './bank-setup.ts';
import { batchReads } from './lives/batched-reads.ts';
import { type Customer, sumOf } from './lives/customer.ts';
import { Life } from './lives/life.ts';
import { DAYS, FIRST_DAY, planOf, TERMS } from './lives/plan.ts';

const SEED = Number(process.env.EVENKEEL_SEED ?? 1);
/** The lives have the seeds from `SEED` on, so one that has failed can be lived alone. */
const LIVES = Number(process.env.EVENKEEL_LIVES ?? 20);
const LIVES_A_BANK = 500;
const LIVES_AT_ONCE = 250;
const PROMISES = 21;

const { client, newBank } = await startBanks();
// A few lives run with the plain client, whose separate reads can race.
if (LIVES >= LIVES_A_BANK) batchReads(client);

/** Tells each customer what was overdrawn at the end of the day. */
async function noteBalances(customers: readonly Customer[]): Promise<void> {
  const ids = customers.flatMap(({ accountId }) => [accountId, limitAccountId(accountId)]);
  const balances = new Map(
    (await client.lookupAccounts(ids)).map((one) => [one.id, one.creditsPosted - one.debitsPosted]),
  );
  for (const { accountId, garnished, garnishment, balances: history } of customers) {
    history.push(balances.get(accountId)! + balances.get(limitAccountId(accountId))!);
    garnished.push(garnishment?.amount ?? 0n);
  }
}

it.each(Array.from({ length: Math.ceil(LIVES / LIVES_A_BANK) }, (_, i) => i * LIVES_A_BANK))(
  'keeps its promises to customers from opening to closing (from life %i)',
  { timeout: 1_800_000 },
  async (first) => {
    const bank = await newBank(TERMS, { firstDay: FIRST_DAY });
    const { institution } = bank;
    await client.createAccounts([blockAccount(institution.ledger.number)]);
    const lives = Array.from(
      { length: Math.min(LIVES_A_BANK, LIVES - first) },
      (_, i) => new Life(institution, planOf(SEED + first + i), BigInt(2 * i + 1)),
    );
    const failed = new Set<Life>();
    for (let day = 0; day <= DAYS; day += 1) {
      const living = lives.filter((life) => !failed.has(life));
      await inParallel(living, LIVES_AT_ONCE, (life) =>
        life.live(day).catch((error: Error) => {
          failed.add(life);
          life.broken.push(`seed ${life.plan.seed}, day ${day}: ${error.stack}`);
        }),
      );
      if (day < DAYS)
        await noteBalances(living.flatMap((one) => (failed.has(one) ? [] : [one.own, one.twin])));
      await bank.close((await institution.today()) - FIRST);
      expect((await bank.work()).map(({ refusals }) => refusals.first)).toEqual(['']);
    }
    expect(lives.flatMap(({ broken }) => broken.slice(0, 1))).toEqual([]);
    expect(await bank.wrong()).toEqual([]);
    if (lives.length >= 100)
      expect(new Set(lives.flatMap(({ tried }) => [...tried])).size).toBe(PROMISES);

    // All that the customers have paid is the bank's cash, and nobody is owed anything.
    const { assets, liabilities } = await balanceSheet(institution);
    const cost = sumOf(lives.map((life) => life.cost));
    const amountOf = (lines: typeof assets.lines, code: number) =>
      lines.find((line) => line.code === code)?.amount ?? 0n;
    expect(amountOf(assets.lines, 1010)).toBe(cost);
    const open = [...assets.lines, ...liabilities.lines].filter(({ amount }) => amount !== 0n);
    // Tax is yet to be passed on, and accrued interest keeps what rounding has left.
    expect(open.filter(({ code }) => ![1010, 1190, 2030, 2040].includes(code!))).toEqual([]);
    const { result } = await profitAndLoss(institution);
    const rest = cost - result - amountOf(liabilities.lines, 2040);
    expect(Math.abs(Number(rest))).toBeLessThanOrEqual(2 * lives.length + TERMS.length);
  },
);
