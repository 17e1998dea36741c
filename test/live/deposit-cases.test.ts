// Published examples of interest on deposits, each lived through day by day. reference.py, which lies
// beside the cases, explains their form.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { postingAfter, postingKey, transfersOfPosting } from '../../bank/deposits/posting.ts';
import { readDeposit } from '../../bank/deposits/state.ts';
import { sendChain } from '../../bank/deposits/work.ts';
import { type Deposit, depositStandingOf, openDeposit, parseDay } from '../../bank/index.ts';
import { formatAmount } from '../../client/index.ts';
import { FIRST, SAVINGS, startBanks } from '../bank-setup.ts';

const FOLDER = new URL('../../../shared/vectors/deposits/', import.meta.url);
const names = existsSync(FOLDER)
  ? readdirSync(FOLDER).filter((name) => name.endsWith('.json'))
  : [];
const { newBank } = await startBanks();

type Rates = [above: number, rate: string][];
interface CaseTerms {
  start: string;
  scale: number;
  dayCount: string;
  compound: string;
  post: string;
  rates: Rates;
  tiers?: string;
  payOut?: boolean;
  tax?: string[];
}
interface Step {
  on: string;
  move?: number;
  rates?: Rates;
  post?: boolean;
  allowance?: number;
  expect?: Record<string, number | string>;
}

/** A case that posts when asked is a term deposit, which follows its product's rates. */
async function live(terms: CaseTerms, steps: Step[]) {
  const {
    start,
    scale,
    dayCount,
    compound,
    payOut = false,
    tax: [tax, ...surcharges] = [],
  } = terms;
  const isTerm = terms.post === 'asked';
  const postings = steps.filter(({ post }) => post).length;
  const post = isTerm ? (postings > 1 ? 'yearly' : 'maturity') : terms.post;
  const products = [{ on: start, rates: terms.rates }, ...steps].flatMap(({ on, rates }) => {
    if (rates === undefined) return [];
    const tiers = rates
      .slice(1)
      .map(([above, rate]) => ({ above: formatAmount(BigInt(above), scale), rate }));
    const rules = { dayCount, compound, payOut, post, tiers, bands: terms.tiers === 'bands' };
    return {
      ...SAVINGS,
      ...rules,
      ...(tax && { tax, surcharges }),
      from: on,
      rate: rates[0]![1],
    };
  });
  const bank = await newBank(products, { firstDay: start, scale });
  const { institution } = bank;
  const [first, last] = [parseDay('start', start), parseDay('on', steps.at(-1)!.on)];
  const { party, accountId } = await bank.customer(10n ** 12n, 2);
  const amount = BigInt(steps[0]!.move!);
  const term = isTerm && { maturity: steps.at(-1)!.post ? last : last + 1, isVariable: true };
  const { deposit } = await openDeposit(institution, {
    party,
    number: 1,
    product: SAVINGS.product,
    amount,
    ...term,
  });
  const own = deposit.account('principal');
  for (let day = first + 1; day <= last; day += 1) {
    await bank.close(day - 1 - FIRST, false);
    await bank.work();
    for (const step of steps.filter(({ on }) => parseDay('on', on) === day)) {
      if (step.post && !isTerm) await postNow(deposit);
      const moved = BigInt(step.move ?? 0);
      if (moved > 0n) await bank.pay(accountId, own, moved);
      if (moved < 0n) await bank.pay(own, accountId, -moved);
      const standing = await depositStandingOf(deposit);
      const posting = standing.postings.find(({ to }) => to === day - 1);
      const interest = standing.postings.reduce((sum, { gross }) => sum + gross, 0n);
      const apy = (1 + Number(interest) / Number(amount)) ** (365 / (day - first)) - 1;
      expect(
        {
          posted: Number(posting?.gross),
          tax: Number(posting?.tax),
          accrued: Number(standing.accrued),
          balance: Number(standing.ending?.paidOut ?? standing.balance),
          apy: `${(100 * apy).toFixed(2)}%`,
        },
        step.on,
      ).toMatchObject(step.expect ?? {});
      expect(await bank.wrong()).toEqual([]);
    }
  }
}

/** Posts the closed days of a period that is not over, as a closing would. */
async function postNow(deposit: Deposit): Promise<void> {
  const { terms, today } = await deposit.institution.present();
  const posting = postingAfter(await readDeposit(deposit), today - 1, terms);
  if (posting === null) return;
  const to = deposit.account(deposit.rules.payOut ? 'current' : 'principal');
  const transfers = transfersOfPosting(deposit, posting, to);
  await sendChain(deposit, 'the posting', { transfers, once: postingKey(deposit, posting.first) });
}

/** A day that has not begun can't be closed. The calendar repeats itself after 28 years. */
function inThePast(text: string): string {
  return text.replace(/(?<=")\d{4}(?=-\d\d-\d\d")/g, (year) => `${Number(year) - 28}`);
}

describe.concurrent('published deposits', () => {
  if (names.length === 0) it.skip('need ../shared/vectors/deposits, which is not there', () => {});
  for (const name of names) {
    const { terms, steps } = JSON.parse(inThePast(readFileSync(new URL(name, FOLDER), 'utf8')));
    // Deposits have no overdraft interest, and tax allowances belong to a system for each country.
    const covered = steps.filter((step: Step) => !step.allowance);
    if (!terms.overdrawn) it(name, () => live(terms, covered), 600_000);
  }
});
