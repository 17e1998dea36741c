import type { Day } from './days.ts';
import type { History, Movement } from './histories.ts';
import type { OldBalance } from './worksheet.ts';

/**
 * A transfer whose amount would explain a difference. That is a clue and no proof: other mistakes
 * may add up to the same.
 *
 * - `same_amount`: without this transfer the balances would agree.
 * - `opposite_side`: they would agree if it had gone the other way.
 * - `from_here_on`: they would agree without this transfer and all that follow it in the day.
 */
export interface Suspect {
  readonly reason: (typeof REASONS)[number];
  readonly transfer: Movement;
  /** Counts the transfers that fit for this reason. The last of them is named. */
  readonly alike: number;
}

/** A run of compared days on which an account's balances differ. */
export interface Difference {
  /** The day that was compared before the run, or null if the run begins with the first. */
  readonly agreedOn: Day | null;
  /** The old core's balance on the first day of the run. */
  readonly old: OldBalance;
  readonly ledgerBalance: bigint;
  /** The day that was compared after the run, or null if the run lasts to the end. */
  readonly agreesAgainOn: Day | null;
  /** The ledger's balance less the old core's, on the last day of the run. */
  readonly lastDifference: bigint;
  /**
   * Counts the ledger's transfers since `agreedOn`, up to the end of the run's first day. Without
   * `agreedOn` they are those of that day.
   */
  readonly transfers: number;
  readonly firstTransfer: Movement | null;
  readonly suspect: Suspect | null;
}

/** The likelier reason comes first. */
const REASONS = ['same_amount', 'opposite_side', 'from_here_on'] as const;

/**
 * Compares an account on each day of which the old core has a balance. `olds` are in the order of
 * their days. Balances that are at most `tolerance` apart agree.
 */
export async function differencesOf(
  olds: readonly OldBalance[],
  history: History,
  tolerance: bigint,
): Promise<Difference[]> {
  const isClose = (one: bigint, other: bigint) =>
    one - other <= tolerance && other - one <= tolerance;
  // Each change counts for the first compared day that is not before its own.
  const changes = olds.map(() => 0n);
  let balance = history.opening;
  for await (const movements of history.pages()) {
    for (const { day, change } of movements) {
      const place = placeOf(olds, day);
      if (place < 0) balance += change;
      else if (place < olds.length) changes[place]! += change;
    }
  }
  const gaps = olds.map((old, place) => {
    balance += changes[place]!;
    return balance - old.balance;
  });

  const searches = new Map<number, Search>();
  gaps.forEach((gap, place) => {
    const before = gaps[place - 1] ?? 0n;
    if (isClose(gap, 0n) || !isClose(before, 0n)) return;
    searches.set(place, new Search(changes[place]!, (amount) => isClose(amount, gap - before)));
  });
  if (searches.size === 0) return [];
  // A second reading keeps a busy account's transfers out of memory.
  for await (const movements of history.pages()) {
    for (const movement of movements) searches.get(placeOf(olds, movement.day))?.take(movement);
  }
  return [...searches].map(([place, search]) => {
    let end = place + 1;
    while (end < gaps.length && !isClose(gaps[end]!, 0n)) end += 1;
    return {
      agreedOn: olds[place - 1]?.day ?? null,
      old: olds[place]!,
      ledgerBalance: olds[place]!.balance + gaps[place]!,
      agreesAgainOn: olds[end]?.day ?? null,
      lastDifference: gaps[end - 1]!,
      ...search.result(),
    };
  });
}

/** Gives the place of the first balance that is not before the day, or -1 before the first of all. */
function placeOf(olds: readonly OldBalance[], day: Day): number {
  if (day < olds[0]!.day) return -1;
  let [low, high] = [0, olds.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (olds[middle]!.day < day) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Looks at the transfers between two compared days for one that explains a new difference. */
class Search {
  readonly #explains: (amount: bigint) => boolean;
  readonly #suspects = new Map<Suspect['reason'], Suspect>();
  /** The sum of the changes that are yet to come. */
  #rest: bigint;
  #transfers = 0;
  #firstTransfer: Movement | null = null;

  constructor(sum: bigint, explains: (amount: bigint) => boolean) {
    this.#rest = sum;
    this.#explains = explains;
  }

  take(transfer: Movement): void {
    const { change } = transfer;
    const amounts = { same_amount: change, opposite_side: 2n * change, from_here_on: this.#rest };
    for (const reason of REASONS) {
      if (!this.#explains(amounts[reason])) continue;
      const alike = (this.#suspects.get(reason)?.alike ?? 0) + 1;
      this.#suspects.set(reason, { reason, transfer, alike });
    }
    this.#rest -= change;
    this.#transfers += 1;
    this.#firstTransfer ??= transfer;
  }

  result(): Pick<Difference, 'transfers' | 'firstTransfer' | 'suspect'> {
    const suspect = REASONS.map((reason) => this.#suspects.get(reason)).find(Boolean) ?? null;
    return { transfers: this.#transfers, firstTransfer: this.#firstTransfer, suspect };
  }
}
