import type { Day } from '../../../bank/basics/dates.ts';
import type { PostedChange, PostedHistory } from './histories.ts';
import type { OldBalance } from './worksheet.ts';

/**
 * A transfer whose amount would explain a difference between two balances. It is a clue and not
 * proof, because other mistakes may add up to the same amount.
 *
 * - `same_amount`: without this transfer the balances would agree.
 * - `opposite_side`: they would agree if it had gone the other way.
 * - `from_here_on`: they would agree without this transfer and all that follow it in the day.
 */
export interface SuspectTransfer {
  readonly reason: (typeof REASONS)[number];
  readonly transfer: PostedChange;
  /**
   * Number of transfers that would each explain the balance difference in the same way (`reason`).
   * `transfer` is the last of them.
   */
  readonly alike: number;
}

/**
 * A run of consecutive compared days on which an account's ledger balance differs from the old core
 * banking system's.
 */
export interface BalanceDifference {
  /**
   * The last compared day before the difference arose, or null if it exists from the first compared
   * day.
   */
  readonly agreedOn: Day | null;
  /** The old core banking system's balance on the first day of the difference. */
  readonly old: OldBalance;
  readonly ledgerBalance: bigint;
  /** The first compared day on which the balances agree again, or null if they never do. */
  readonly agreesAgainOn: Day | null;
  /** The ledger's balance minus the old core system's, on the last day of the difference. */
  readonly lastDifference: bigint;
  /**
   * Number of the ledger's transfers after `agreedOn`, up to the end of the first differing day. If
   * `agreedOn` is null, only that day's transfers count.
   */
  readonly transfers: number;
  readonly firstTransfer: PostedChange | null;
  readonly suspect: SuspectTransfer | null;
}

/** Ways in which a transfer may explain a difference, the most likely first. */
const REASONS = ['same_amount', 'opposite_side', 'from_here_on'] as const;

/**
 * Compares one account's ledger history with its exported balances `olds`, which must be sorted by
 * day, and returns each run of differing days. Balances within `tolerance` agree.
 */
export async function differencesOf(
  olds: readonly OldBalance[],
  history: PostedHistory,
  tolerance: bigint,
): Promise<BalanceDifference[]> {
  const isClose = (one: bigint, other: bigint) =>
    one - other <= tolerance && other - one <= tolerance;
  // Each change counts towards the first compared day on or after its own day.
  const changes = olds.map(() => 0n);
  let balance = history.opening;
  for await (const movements of history.pages()) {
    for (const { day, change } of movements) {
      const index = indexOfDay(olds, day);
      if (index < 0) balance += change;
      else if (index < olds.length) changes[index]! += change;
    }
  }
  const gaps = olds.map((old, index) => {
    balance += changes[index]!;
    return balance - old.balance;
  });

  const searches = new Map<number, SuspectSearch>();
  gaps.forEach((gap, index) => {
    const before = gaps[index - 1] ?? 0n;
    if (isClose(gap, 0n) || !isClose(before, 0n)) return;
    searches.set(
      index,
      new SuspectSearch(changes[index]!, (amount) => isClose(amount, gap - before)),
    );
  });
  if (searches.size === 0) return [];
  // A second pass avoids holding a busy account's transfers in memory.
  for await (const movements of history.pages()) {
    for (const movement of movements) searches.get(indexOfDay(olds, movement.day))?.take(movement);
  }
  return [...searches].map(([index, search]) => {
    let end = index + 1;
    while (end < gaps.length && !isClose(gaps[end]!, 0n)) end += 1;
    return {
      agreedOn: olds[index - 1]?.day ?? null,
      old: olds[index]!,
      ledgerBalance: olds[index]!.balance + gaps[index]!,
      agreesAgainOn: olds[end]?.day ?? null,
      lastDifference: gaps[end - 1]!,
      ...search.result(),
    };
  });
}

/**
 * Returns the index of the first balance on or after `day` (binary search), or -1 if `day` is
 * before all of them.
 */
function indexOfDay(olds: readonly OldBalance[], day: Day): number {
  if (day < olds[0]!.day) return -1;
  let [low, high] = [0, olds.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (olds[middle]!.day < day) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Searches the transfers between two compared days for one that explains a new difference. */
class SuspectSearch {
  readonly #explains: (amount: bigint) => boolean;
  readonly #suspects = new Map<SuspectTransfer['reason'], SuspectTransfer>();
  /**
   * Net balance change of the transfers that have not been examined yet. If it matches the
   * difference, the balances would agree without those transfers.
   */
  #rest: bigint;
  #transfers = 0;
  #firstTransfer: PostedChange | null = null;

  constructor(sum: bigint, explains: (amount: bigint) => boolean) {
    this.#rest = sum;
    this.#explains = explains;
  }

  take(transfer: PostedChange): void {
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

  result(): Pick<BalanceDifference, 'transfers' | 'firstTransfer' | 'suspect'> {
    const suspect = REASONS.map((reason) => this.#suspects.get(reason)).find(Boolean) ?? null;
    return { transfers: this.#transfers, firstTransfer: this.#firstTransfer, suspect };
  }
}
