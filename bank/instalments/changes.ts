import { type Day, formatDay } from '../basics/dates.ts';
import type { BankState } from '../institution/institution.ts';
import { formatRate } from '../interest/rate.ts';
import type { Loan } from '../loans/loan.ts';
import { type Change, describeChange } from '../schedule/change.ts';
import { eventsInForce, type LoanEvent } from './events.ts';
import type { LoanHistory } from './history.ts';

/**
 * An action of the lender on an instalment loan, such as a change of terms or a waiver, for display
 * with the loan's schedule.
 */
export interface LoanChange {
  /** Id of the command that made the change, by which it can be undone. */
  readonly id: bigint;
  readonly kind:
    | 'new terms'
    | 'waiver'
    | 'refund'
    | 'backdated rate'
    | 'write-off'
    | 'cancellation'
    | 'import';
  /** Value date: the day from which the change applies. */
  readonly day: Day;
  readonly bookedOn: Day;
  /** The change in English words, without its amount. */
  readonly description: string;
  /** Amount waived, refunded, written off or imported, in minor units. Null for other kinds. */
  readonly amount: bigint | null;
  readonly terms: Change | null;
  /**
   * The lender's reason for the change, from the text of the command's remittance information. Null
   * if it has none.
   */
  readonly reason: string | null;
  readonly isUndone: boolean;
}

const KINDS: Partial<Record<LoanEvent['kind'], readonly [LoanChange['kind'], string]>> = {
  'waiver of fees': ['waiver', 'fees waived'],
  'waiver of interest': ['waiver', 'interest waived'],
  refund: ['refund', 'fees refunded'],
  'write-off': ['write-off', 'written off'],
  cancellation: ['cancellation', 'cancelled'],
  import: ['import', 'imported from another system'],
};

/**
 * Lists the lender's actions in a loan's history, such as waivers and changes of terms. Each
 * `reason` is left null, because it needs a further read.
 */
export function changesIn({ loan, events }: LoanHistory, { backdated }: BankState): LoanChange[] {
  const inForce = new Set(eventsInForce(events));
  let repriced = 0;
  return events.flatMap((event): LoanChange | LoanChange[] => {
    const { id, day, bookedOn, change } = event;
    const shared = {
      id,
      day,
      bookedOn,
      amount: null,
      terms: null,
      reason: null,
      isUndone: !inForce.has(event),
    };
    if (change !== undefined)
      return { ...shared, kind: 'new terms', description: describeChange(change), terms: change };
    if (event.kind === 'repricing') {
      const rates = backdated.slice(repriced, Number(event.amount));
      repriced = Number(event.amount);
      return rates
        .filter(({ product }) => product === loan.contract.product)
        .map(({ from, to, rate }) => ({
          ...shared,
          kind: 'backdated rate',
          day: from,
          description: `the product's rate is ${formatRate(rate)} for the closed days up to ${formatDay(to - 1)}`,
        }));
    }
    const [kind, description] = KINDS[event.kind] ?? [];
    return kind === undefined
      ? []
      : { ...shared, kind, description: description!, amount: event.amount || null };
  });
}

export async function withReasons(
  loan: Loan,
  changes: readonly LoanChange[],
): Promise<readonly LoanChange[]> {
  if (changes.every(({ kind }) => kind === 'import')) return changes;
  const rows = loan.institution.client.statement(loan.account('undrawn'), { notes: true });
  const texts = new Map(await Array.fromAsync(rows, ({ id, note }) => [id, note?.text] as const));
  return changes.map((one) => ({ ...one, reason: texts.get(one.id) || null }));
}
