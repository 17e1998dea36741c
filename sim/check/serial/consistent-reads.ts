import { PendingState } from '../../../ledger/layout.ts';
import { AccountBit, Flag, has } from '../../../ledger/model/fields.ts';
import type { ModelLedger } from '../../../ledger/model/ledger.ts';
import type { LoadReadResult, SeenAccount } from '../../load/read-results.ts';
import { accountText, idLabel, spanText, stepText } from './explain.ts';
import type { ClientHistory, TimeSpan } from './history.ts';
import { ConflictKeys, type HistoryStep, newModel, tryStep } from './steps.ts';

/**
 * Budget of the search for the set of concurrent transfers that explains one snapshot (consistent)
 * read, in sets tried.
 */
export const SETS_MAX = 200_000;
const STEPS_MAX = 12;

/**
 * The result of one consistent read: either of the `accounts` shown, or of the transfers with the
 * requested `ids`.
 */
export interface ConsistentReadResult
  extends TimeSpan,
    Pick<LoadReadResult, 'accounts' | 'transfers'> {
  readonly client: number;
  readonly ids: readonly bigint[];
}

/** The effect of one booking on a read: what it adds to each number that the read shows. */
interface Change {
  readonly step: HistoryStep;
  readonly adds: readonly number[];
}

/**
 * Checks consistent reads against `order`, the serial order of the writes, and returns the
 * violations. A read must show a set of whole bookings: all that were acknowledged, or shown by a
 * consistent read, before it began, and none that began after it ended. If it covers all accounts
 * that these touch, the model must also be able to book that set first and the rest afterwards. Two
 * bookings that both overlap the read need not keep their order in it (docs/develop/reads.md), so
 * each read is checked by itself.
 */
export function wrongConsistentReads(
  history: ClientHistory,
  order: readonly HistoryStep[],
  results: readonly ConsistentReadResult[],
): string[] {
  if (results.length === 0) return [];
  const bookings = order.filter(({ hint }) => hint !== null);
  const ledger = newModel(history);
  const keys = new ConflictKeys(history);
  const wrong: string[] = [];
  let taken = 0;
  const sorted = results.toSorted((a, b) => a.fromMs - b.fromMs);
  for (const result of sorted) {
    const from = bookings.findLastIndex(({ toMs }) => toMs < result.fromMs) + 1;
    for (; taken < from; taken += 1) tryStep(ledger, bookings[taken]!);
    let to = from;
    while (to < bookings.length && bookings[to]!.fromMs <= result.toMs) to += 1;
    const text =
      new ReadExplainer(ledger, keys, result).wrong(bookings.slice(from, to)) ??
      wentBack(result, sorted);
    if (text !== null) wrong.push(text);
  }
  return wrong;
}

function wentBack(
  result: ConsistentReadResult,
  all: readonly ConsistentReadResult[],
): string | null {
  const hasMore = ({ accounts, transfers }: ConsistentReadResult) =>
    transfers.some(
      ({ id }) => result.ids.includes(id) && !result.transfers.some((one) => one.id === id),
    ) ||
    accounts.some(({ id, debitsPosted, creditsPosted }) =>
      result.accounts.some(
        (now) =>
          now.id === id && (now.debitsPosted < debitsPosted || now.creditsPosted < creditsPosted),
      ),
    );
  const earlier = all.find((other) => other.toMs < result.fromMs && hasMore(other));
  return earlier === undefined ? null : `${nameOf(result)} shows less than ${nameOf(earlier)}`;
}

/**
 * Searches for the set of concurrent bookings that explains one consistent read. This is a
 * subset-sum problem, solved by branch and bound.
 */
class ReadExplainer {
  readonly #ledger: ModelLedger;
  readonly #keys: ConflictKeys;
  readonly #result: ConsistentReadResult;
  #setsLeft = SETS_MAX;

  constructor(ledger: ModelLedger, keys: ConflictKeys, result: ConsistentReadResult) {
    this.#ledger = ledger;
    this.#keys = keys;
    this.#result = result;
  }

  /**
   * Returns why no subset of the concurrent bookings `open` explains the read, or null if one does.
   * The model must already contain every booking that the read has to show.
   */
  wrong(open: readonly HistoryStep[]): string | null {
    const { accounts, transfers, ids } = this.#result;
    const read = [...accounts.map(({ id }) => id), ...ids];
    const missing = minus(
      [
        ...accounts.flatMap(numbersOf),
        ...ids.map((id) => codeOf(transfers.find((one) => one.id === id)?.state)),
      ],
      this.#view(),
    );
    const changes = this.#changes(open, read);
    const steps = changes.map(({ step }) => step);
    const isWhole = steps.every((step) =>
      this.#keys.of(step).every((key) => read.includes(key) || !this.#ledger.accounts.has(key)),
    );
    const isPossible = (set: ReadonlySet<HistoryStep>) =>
      !isWhole || this.#canComeFirst(set, steps);
    const hinted = [...Map.groupBy(changes, ({ step }) => step.hint!.group).values()];
    const single = changes.map((change) => [change]);
    if ([hinted, single].some((groups) => this.#choose(groups, missing, isPossible))) return null;
    return [
      this.#setsLeft < 0
        ? `the search gave up without whole transactions that explain ${nameOf(this.#result)}`
        : `no set of whole transactions explains ${nameOf(this.#result)}`,
      ...accounts.map((account) => `shown: ${accountText(account)}`),
      ...ids.map(
        (id) => `shown: ${idLabel(id)} ${stateText(transfers.find((one) => one.id === id)?.state)}`,
      ),
      ...accounts.map(({ id }) => `before: ${accountText(this.#ledger.accounts.get(id)!)}`),
      ...steps.slice(0, STEPS_MAX).map((step) => `meanwhile: ${stepText(step)}`),
    ].join('\n    ');
  }

  #view(): number[] {
    const { accounts, pendings, transfers } = this.#ledger;
    const stateOf = (id: bigint) => {
      const transfer = transfers.get(id);
      if (transfer === undefined) return undefined;
      return has(transfer, Flag.pending)
        ? PendingState[pendings.get(id)!.state]
        : PendingState.none;
    };
    return [
      ...this.#result.accounts.flatMap(({ id }) => numbersOf(accounts.get(id)!)),
      ...this.#result.ids.map((id) => codeOf(stateOf(id))),
    ];
  }

  #changes(open: readonly HistoryStep[], read: readonly bigint[]): Change[] {
    const mark = this.#ledger.mark();
    let before = this.#view();
    const changes = open.flatMap((step) => {
      tryStep(this.#ledger, step);
      if (!this.#keys.of(step).some((key) => read.includes(key))) return [];
      const now = this.#view();
      const adds = minus(now, before);
      before = now;
      return [{ step, adds }];
    });
    this.#ledger.undo(mark);
    return changes;
  }

  /**
   * Branch-and-bound search for the concurrent bookings that a read has seen. Returns whether one
   * prefix of each group can be chosen so that their effects add up to `missing`, the unexplained
   * part of the read, and pass `isPossible`.
   */
  #choose(
    groups: readonly (readonly Change[])[],
    missing: readonly number[],
    isPossible: (set: ReadonlySet<HistoryStep>) => boolean,
  ): boolean {
    // Bounds for pruning: the least and the most that the groups from each index on can add.
    const reach = [{ least: missing.map(() => 0), most: missing.map(() => 0) }];
    for (const group of groups.toReversed()) {
      const total = (from: readonly number[], bound: (a: number, b: number) => number) =>
        from.map((sum, i) => group.reduce((all, { adds }) => all + bound(adds[i]!, 0), sum));
      reach.unshift({
        least: total(reach[0]!.least, Math.min),
        most: total(reach[0]!.most, Math.max),
      });
    }
    const chosen: HistoryStep[] = [];
    const choose = (at: number, wanted: readonly number[]): boolean => {
      this.#setsLeft -= 1;
      const { least, most } = reach[at]!;
      if (this.#setsLeft < 0 || wanted.some((sum, i) => sum < least[i]! || sum > most[i]!))
        return false;
      if (at === groups.length) return isPossible(new Set(chosen));
      if (choose(at + 1, wanted)) return true;
      const { length } = chosen;
      let rest = wanted;
      for (const { step, adds } of groups[at]!) {
        chosen.push(step);
        rest = minus(rest, adds);
        if (choose(at + 1, rest)) return true;
      }
      chosen.length = length;
      return false;
    };
    return choose(0, missing);
  }

  #canComeFirst(set: ReadonlySet<HistoryStep>, steps: readonly HistoryStep[]): boolean {
    const mark = this.#ledger.mark();
    const order = [
      ...steps.filter((step) => set.has(step)),
      ...steps.filter((step) => !set.has(step)),
    ];
    const isPossible = order.every((step) => tryStep(this.#ledger, step));
    this.#ledger.undo(mark);
    this.#setsLeft -= steps.length;
    return isPossible;
  }
}

/**
 * Returns an account's four balances and its closed flag as numbers. The amounts of a simulated
 * load fit in a double.
 */
function numbersOf(account: Omit<SeenAccount, 'transfers'>): number[] {
  const { debitsPending, debitsPosted, creditsPending, creditsPosted } = account;
  const sums = [debitsPending, debitsPosted, creditsPending, creditsPosted].map(Number);
  return [...sums, Number(has(account, AccountBit.closed))];
}

/** Encodes a transfer's `PendingState` as a number, with 0 for a transfer that is not found. */
function codeOf(state: number | undefined): number {
  return state === undefined ? 0 : state + 1;
}

function stateText(state: number | undefined): string {
  if (state === undefined) return 'is not found';
  return state === PendingState.none ? 'is found' : `is ${Object.keys(PendingState)[state]}`;
}

function minus(a: readonly number[], b: readonly number[]): number[] {
  return a.map((value, i) => value - b[i]!);
}

function nameOf(result: ConsistentReadResult): string {
  return `the consistent read of client ${result.client} at ${spanText(result)}`;
}
