import type { Change, NewInstalmentLoan } from '../../bank/index.ts';
import { FIRST_DAY, random } from './plan.ts';

/**
 * A simulated borrower whose instalment loans all start on the day `start`. A merchant also has a
 * credit line.
 */
export interface Household {
  readonly party: bigint;
  readonly kind: (typeof KINDS)[number];
  readonly habit: (typeof HABITS)[number];
  readonly start: number;
  readonly loans: readonly NewInstalmentLoan[];
  readonly actions: readonly LoanAction[];
}

/**
 * Something that happens to a simulated borrower on `day`. The less obvious kinds:
 * - `repayment`: paid in from outside, and backdated if `countsFrom` is earlier;
 * - `bounce` reverses the newest repayment, and `recall` the newest automatic collection;
 * - `draw`: on the credit line, and may be refused;
 * - `change`: new terms from `countsFrom` on, unless the loan refuses them;
 * - a waiver: of at most `amount`;
 * - `undo`: reverses the write-off.
 */
export interface LoanAction {
  readonly kind:
    | 'salary'
    | 'repayment'
    | 'bounce'
    | 'recall'
    | 'fee'
    | 'draw'
    | 'write-off'
    | 'change'
    | 'lowering repayment'
    | 'waiver of fees'
    | 'waiver of interest'
    | 'undo';
  readonly day: number;
  readonly countsFrom: number;
  readonly loan: number;
  readonly amount: bigint;
  readonly terms?: Omit<Change, 'day'>;
}

const KINDS = ['car', 'consumer', 'merchant', 'saver', 'home'] as const;
const HABITS = [
  'punctual',
  'late',
  'early',
  'backdated',
  'bounced',
  'jobless',
  'lost',
  'on leave',
  'restructured',
  'lowering',
  'forgiven',
] as const;
const BORROWERS_A_HOUSEHOLD = 20;
export const RENTS = 12;

/**
 * Generates the demo's borrowers with instalment loans. KINDS and HABITS have coprime lengths, so
 * every combination occurs.
 */
export function householdsOf(borrowers: number, days: number): Household[] {
  const length = Math.max(KINDS.length * HABITS.length, borrowers / BORROWERS_A_HOUSEHOLD);
  // A short run gets short instalment periods, so that it covers the whole life of most loans.
  const period = Math.min(30, Math.max(1, Math.floor(days / RENTS)));
  return Array.from({ length }, (_, i) => {
    const [kind, habit] = [KINDS[i % KINDS.length]!, HABITS[i % HABITS.length]!];
    const [party, start] = [BigInt(borrowers + 1 + i), FIRST_DAY + ((i * period) % (period + 1))];
    const price = 100_00n * BigInt(50 + random(`price ${i}`, 300));
    const loans = loansOf(kind, price, period).map((loan, at) => ({
      ...loan,
      party,
      start,
      number: at + 1,
      ...(i % 3 === 1 && { firstDue: start + 1 + random(`first due day ${i}`, 2 * period) }),
    }));
    const household = { party, kind, habit, start, loans };
    const actions = actionsOf(household, period).filter(({ day }) => day < FIRST_DAY + days);
    return { ...household, actions };
  });
}

function loansOf(
  kind: Household['kind'],
  principal: bigint,
  every: number,
): Omit<NewInstalmentLoan, 'party' | 'number'>[] {
  const inDays = { principal, every, step: 'days' } as const;
  const monthly = { principal, every: 1, step: 'months' } as const;
  const tenth = principal / 10n;
  switch (kind) {
    case 'car': {
      const financed = { principal: principal - tenth, balloon: 4n * tenth };
      return [{ ...inDays, ...financed, product: 11, count: RENTS, fixedRate: 59_000 }];
    }
    case 'consumer':
      return [{ ...monthly, product: 12, count: 10, margin: 12_500 }];
    case 'merchant':
      return [
        { ...inDays, product: 11, count: 1, every: 3 * every, principal: 2n * tenth },
        { ...inDays, product: 14, count: 9, method: 'equal-principal', interestOnly: 2 },
      ];
    case 'saver':
      return [
        { ...inDays, product: 13, count: 20, every: Math.ceil(every / 2) },
        { ...inDays, product: 14, count: 10, principal: 3n * tenth, interestOnly: 1 },
      ];
    case 'home':
      return [{ ...monthly, product: 12, count: 9, sizedOver: 60 }];
  }
}

function actionsOf(household: Omit<Household, 'actions'>, period: number): LoanAction[] {
  const { party, kind, habit, start, loans } = household;
  const all = loans.reduce((sum, { principal }) => sum + principal, 0n);
  /** Returns a pseudo-random day within instalment period `index`, counted from 0. */
  const dayIn = (index: number) => start + index * period + random(`day ${party} ${index}`, period);
  const actions: LoanAction[] = [];
  const add = (what: LoanAction['kind'], index: number, amount = 0n, loan = 1, from = index) =>
    actions.push({ kind: what, day: dayIn(index), countsFrom: dayIn(from), loan, amount });
  const salaries = { jobless: 3, lost: 1 }[habit as string] ?? 2 * RENTS;
  const firstSalary = habit === 'restructured' || habit === 'forgiven' ? 4 : 0;
  const change = (
    loan: number,
    index: number,
    terms: NonNullable<LoanAction['terms']>,
    from = index,
  ) =>
    actions.push({
      kind: 'change',
      day: dayIn(index),
      countsFrom: dayIn(from),
      loan,
      amount: 0n,
      terms,
    });
  for (let index = firstSalary; index < salaries; index += 1) {
    if (habit !== 'late') add('salary', index, all / 7n);
    else if (index % 2 === 1) add('salary', index, all / 6n);
  }
  for (const { number, principal } of loans) {
    if (habit === 'late') add('fee', 2, 15_00n, number);
    if (habit === 'early') {
      add('repayment', 1, principal / 30n, number);
      add('repayment', 3, principal / 4n, number);
      change(number, 3, { holiday: 1 });
      add('repayment', 7, principal, number);
    }
    if (habit === 'backdated') add('repayment', 4, principal / 5n, number, 1);
    if (habit === 'bounced') {
      add('repayment', 1, principal / 6n, number);
      add('bounce', 2, 0n, number);
      add('recall', 4, 0n, number);
    }
    if (habit === 'on leave') {
      change(number, 1, { holiday: 2, withoutInterest: party % 2n === 0n }, 2);
      change(number, 6, { pauseUntil: dayIn(7) });
      change(number, 8, { rate: 45_000 }, 5);
    }
    if (habit === 'restructured') {
      change(number, 3, { arrears: party % 2n === 0n ? 'capitalise' : 'spread', count: 7 });
      change(number, 5, { nextDue: dayIn(6), margin: 10_000 });
    }
    if (habit === 'lowering') add('lowering repayment', 2, principal / 3n, number);
    if (habit === 'forgiven') {
      add('write-off', 2, 0n, number);
      add('undo', 3, 0n, number);
      add('waiver of fees', 3, 20_00n, number);
      add('waiver of interest', 3, principal / 100n, number);
    }
    if (habit === 'lost' && number === loans.length) {
      add('write-off', 6, 0n, number);
      add('repayment', 7, principal / 10n, number);
    }
  }
  if (kind === 'merchant') for (const index of [0, 4, 6, 9]) add('draw', index, 500_00n, 0);
  return actions.sort((a, b) => a.day - b.day);
}
