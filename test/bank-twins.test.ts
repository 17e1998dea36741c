import { expect, it } from 'vitest';
import {
  chargeFee,
  correct,
  draw,
  type Loan,
  openLoan,
  repay,
  reverseRepayment,
  setLimit,
  standingOf,
} from '../bank/index.ts';
import { id } from '../client/index.ts';
import { Random } from '../ledger/testing/random.ts';
import { FIRST, startBanks, TERMS } from './bank-setup.ts';

const { client, newBank } = await startBanks();

const seed = Number(process.env.EVENKEEL_SEED ?? 1) >>> 0;
const PAIRS = 24;
/** Borrowers act on these days, and the dates between are missed. */
const DAYS = [0, 3, 15, 29, 30, 36, 59, 70];
const PRODUCTS = [
  { dayCount: 'ACT/360', repayment: ['fees', 'interest', 'principal'] },
  { dayCount: '30E/360', repayment: ['principal', 'fees', 'interest'] },
  { dayCount: 'ACT/ACT', repayment: ['interest', 'principal', 'fees'] },
].flatMap((terms, i) => [
  { ...TERMS, ...terms, product: i + 1 },
  { ...TERMS, ...terms, product: i + 1, from: '2024-02-03', rate: '17.3%' },
]);
const NEGATIVE = { ...TERMS, product: 4, rate: '-7.5%' };
const LIMIT = 10n ** 9n;
const SEND = { draw, repayment: repay, fee: chargeFee };

interface Deed<Kind = keyof typeof SEND> {
  readonly day: number;
  readonly kind: Kind;
  readonly amount: bigint;
}

/**
 * Generates a random history for two twin credit lines. Both get the `common` events. One gets the
 * `late` events on time, and the other as corrections on `correctedOn`. Only the second gets the
 * `bounced` repayments, which are reversed under a low limit.
 */
function storyOf(random: Random) {
  const deed = <Kind>(day: number, kinds: readonly Kind[]): Deed<Kind> => ({
    day,
    kind: random.pick(kinds),
    amount: BigInt(1 + random.below(random.oneIn(4) ? 3_000_00 : 300_00)),
  });
  const common: Deed[] = [
    { day: 0, kind: 'draw', amount: BigInt(1_000_00 + random.below(2_000_00)) },
    ...DAYS.slice(1).map((day) => deed(day, ['draw', 'repayment', 'repayment', 'fee'] as const)),
  ];
  const late = Array.from({ length: 1 + random.below(3) }, () => {
    const at = random.below(DAYS.length - 1);
    const correctedOn = random.pick(DAYS.slice(at + 1));
    return { ...deed(DAYS[at]!, ['draw', 'repayment'] as const), correctedOn };
  });
  const bounced = Array.from({ length: random.below(3) }, () => {
    const at = random.below(DAYS.length);
    const [reversedOn, limit] = [random.pick(DAYS.slice(at)), BigInt(random.below(3_000_00))];
    const isBackdated = random.oneIn(3);
    const bookedOn = isBackdated ? reversedOn : DAYS[at]!;
    return {
      ...deed(DAYS[at]!, ['repayment']),
      id: id(),
      isBackdated,
      bookedOn,
      reversedOn,
      limit,
    };
  });
  return { common, bounced, late: late.sort((a, b) => a.correctedOn - b.correctedOn) };
}

const send = (loan: Loan, { kind, amount }: Deed) =>
  SEND[kind](loan, { id: id(), amount, paysIn: true } as const);

/** Whatever is done under a limit, the credit that is left is the limit less the principal. */
async function under(loan: Loan, limit: bigint, act: () => Promise<unknown>): Promise<void> {
  await setLimit(loan, { id: id(), limit });
  await act();
  const { principal, overLimit } = await standingOf(loan);
  const left = limit - principal;
  expect([(await loan.balances()).undrawn, overLimit]).toEqual(
    left < 0n ? [0n, -left] : [left, 0n],
  );
  await setLimit(loan, { id: id(), limit: LIMIT });
}

it(`a loan with corrections and reversals ends as its twin that had all in time (seed ${seed})`, async () => {
  const random = new Random(seed);
  const { institution, close, work, wrong } = await newBank([...PRODUCTS, NEGATIVE]);
  const pairs = await Promise.all(
    Array.from({ length: PAIRS }, async () => {
      const story = storyOf(random);
      const asked = { product: 1 + random.below(4), dueDate: 1 + random.below(31), margin: 0 };
      const open = async (unit: number) => {
        const party = await client.partyIn(unit);
        return (await openLoan(institution, { ...asked, party, limit: LIMIT })).loan;
      };
      return { ...story, inTime: await open(1), corrected: await open(2) };
    }),
  );
  for (const today of DAYS) {
    if (today > 0) {
      await close(today - 1);
      if (random.oneIn(2)) await work();
      expect(await wrong()).toEqual([]);
    }
    await Promise.all(
      pairs.map(async ({ common, late, bounced, inTime, corrected }) => {
        for (const { day, kind, amount } of late.filter((one) => one.correctedOn === today)) {
          const paysIn = kind === 'repayment';
          await correct(corrected, { id: id(), day: FIRST + day, kind, amount, paysIn });
        }
        for (const deed of [...common, ...late].filter(({ day }) => day === today))
          await send(inTime, deed);
        for (const deed of common.filter(({ day }) => day === today)) await send(corrected, deed);
        for (const { id: repaymentId, amount, day, limit, ...when } of bounced) {
          const order = { id: repaymentId, amount, paysIn: true };
          if (when.bookedOn === today)
            await under(corrected, limit, () =>
              when.isBackdated
                ? correct(corrected, { ...order, kind: 'repayment', day: FIRST + day })
                : repay(corrected, order),
            );
          if (when.reversedOn === today)
            await under(corrected, limit, () =>
              reverseRepayment(corrected, { id: id(), repaymentId }),
            );
        }
      }),
    );
  }
  await close(DAYS.at(-1)!);
  expect(await wrong()).toEqual([]);
  const end = async (loan: Loan) => {
    await repay(loan, { id: id(), amount: 10n ** 8n, paysIn: true });
    return loan.balances();
  };
  const ends = (name: 'inTime' | 'corrected') => Promise.all(pairs.map((pair) => end(pair[name])));
  expect(await ends('corrected')).toEqual(await ends('inTime'));
});
