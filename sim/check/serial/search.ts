import type { ModelLedger } from '../../../ledger/model/ledger.ts';
import type { ClientHistory } from './history.ts';
import { ConflictKeys, type HistoryStep, newModel, stepsOf, tryStep } from './steps.ts';

/**
 * Work budget of the search for a serial order, in steps examined, after which it gives up. Trying
 * the order that the stored transfers suggest is free.
 */
export const WORK_MAX = 2_000_000;
/**
 * Minimum number of bookings that the search can backtrack over. Undo information for older ones is
 * freed.
 */
export const BACKTRACK_MAX = 1_000;

/**
 * Result of the search: a serial order with the model's final state, or where the search failed.
 */
export type SearchResult =
  | {
      readonly verdict: 'explained';
      readonly order: readonly HistoryStep[];
      readonly ledger: ModelLedger;
    }
  | SearchFailure;

/**
 * A failed search: no serial order exists ('impossible'), or the work budget or the backtracking
 * limit was reached ('gave up').
 */
export interface SearchFailure {
  readonly verdict: 'impossible' | 'gave up';
  /** The client operation or expiry that no serial order could include. */
  readonly step: HistoryStep;
  /** The first partial order that got as far as the failing step. */
  readonly order: readonly HistoryStep[];
  readonly steps: readonly HistoryStep[];
}

/**
 * A state of the depth-first search. `mark` is the model's undo position and `taken` the length of
 * the order so far. The other numbers are indexes into the sorted lists of steps.
 */
interface Node {
  readonly mark: number;
  readonly taken: number;
  /**
   * Index, in order of end time, of the first operation that is not yet in the serial order. No
   * operation that starts after its end can come next.
   */
  readonly due: number;
  /**
   * Number of operations, in order of start time, that start before or when the earliest-ending
   * unplaced operation ends, and so may come next in the serial order.
   */
  readonly begun: number;
  /** Index of the first booking not yet taken, in the order that the stored transfers suggest. */
  readonly hinted: number;
  /** Steps that have started and move no money, but whose result the model does not return yet. */
  readonly waiting: readonly HistoryStep[];
  /**
   * Alternatives still to try from this state. Null until the first guess, the next booking in the
   * suggested order, has failed.
   */
  others: HistoryStep[] | null;
  hasTriedHint: boolean;
}

/**
 * Searches for a linearization: an order of all steps that respects real time, and in which the
 * reference model returns each step's result. It is the depth-first search of Wing and Gong, with
 * Lowe's memoization of failed states.
 *
 * Each step has one known effect, so the state depends only on the set of steps taken, and the memo
 * stores a hash of that set. A step that moves no money is taken as soon as the model agrees,
 * because it can't hinder another. Only steps that are connected to the one due next, by shared
 * accounts or ids, are reordered.
 */
export function findSerialOrder(history: ClientHistory, workMax = WORK_MAX): SearchResult {
  return new Search(history, workMax).run();
}

class Search {
  readonly #ledger: ModelLedger;
  readonly #keys: ConflictKeys;
  readonly #byStart: readonly HistoryStep[];
  readonly #byEnd: readonly HistoryStep[];
  readonly #byHint: readonly HistoryStep[];
  readonly #order: HistoryStep[] = [];
  readonly #failed = new Set<number>();
  readonly #hashes = new Map<HistoryStep, number>();
  /**
   * Length of the prefix of the order that is final. The search never backtracks into it, and the
   * state hash leaves it out.
   */
  #base = 0;
  #nodes: Node[] = [];
  #workLeft: number;
  #furthest: { readonly due: number; readonly order: readonly HistoryStep[] } | null = null;

  constructor(history: ClientHistory, workMax: number) {
    const steps = stepsOf(history);
    this.#ledger = newModel(history);
    this.#keys = new ConflictKeys(history);
    this.#workLeft = workMax;
    this.#byStart = steps.toSorted((a, b) => compare(a.fromMs, b.fromMs));
    this.#byEnd = steps.toSorted((a, b) => compare(a.toMs, b.toMs));
    this.#byHint = steps.filter(({ hint }) => hint !== null).sort(byRank);
  }

  run(): SearchResult {
    this.#enter({ due: 0, begun: 0, hinted: 0, waiting: [] }, null);
    for (;;) {
      const node = this.#nodes.at(-1);
      if (node === undefined) return this.#stuck(this.#base === 0 ? 'impossible' : 'gave up');
      if (node.due === this.#byEnd.length)
        return { verdict: 'explained', order: this.#order, ledger: this.#ledger };
      if (this.#workLeft < 0 && this.#furthest !== null) return this.#stuck('gave up');
      const step = this.#next(node);
      if (step === undefined) this.#leave(node);
      else if (this.#take(step)) this.#enter(node, step);
    }
  }

  #next(node: Node): HistoryStep | undefined {
    const hinted = this.#byHint[node.hinted];
    if (!node.hasTriedHint) {
      node.hasTriedHint = true;
      if (hinted !== undefined && hinted.fromMs <= this.#byEnd[node.due]!.toMs) return hinted;
    }
    node.others ??= this.#connected(node).filter((step) => step !== hinted);
    return node.others.shift();
  }

  /**
   * Returns the candidates for the next position in the serial order, likeliest first: the unplaced
   * bookings that may precede the earliest-ending unplaced operation and can affect it, directly or
   * through others.
   */
  #connected({ due, begun }: Node): HistoryStep[] {
    let rest = this.#byStart.slice(0, begun).filter(({ isDone }) => !isDone);
    const found = [this.#byEnd[due]!];
    this.#workLeft -= begun / 16;
    for (const step of found) {
      this.#workLeft -= rest.length;
      rest = rest.filter((other) => {
        const isConnected = step.after.includes(other) || this.#keys.overlap(step, other);
        if (isConnected && other !== found[0]) found.push(other);
        return !isConnected;
      });
    }
    return found.filter(({ hint }) => hint !== null).sort(byRank);
  }

  #take(step: HistoryStep): boolean {
    if (this.#furthest !== null) this.#workLeft -= 1;
    if (!step.after.every(({ isDone }) => isDone) || !tryStep(this.#ledger, step)) return false;
    step.isDone = true;
    this.#order.push(step);
    return true;
  }

  /**
   * Greedily takes every step that moves no money and has become possible, and then pushes the new
   * search state. Backtracks instead if that state has failed before. `cause` is the step just
   * taken, or null at the start.
   */
  #enter(
    from: Pick<Node, 'due' | 'begun' | 'hinted' | 'waiting'>,
    cause: HistoryStep | null,
  ): void {
    let { due, begun, hinted, waiting } = from;
    let toTry = waiting.filter((step) => step.after.length > 0 || this.#keys.overlap(step, cause!));
    for (let hasChanged = true; hasChanged;) {
      while (this.#byEnd[due]?.isDone === true) due += 1;
      const endMs = this.#byEnd[due]?.toMs ?? Infinity;
      const fresh: HistoryStep[] = [];
      for (; begun < this.#byStart.length && this.#byStart[begun]!.fromMs <= endMs; begun += 1)
        if (this.#byStart[begun]!.hint === null) fresh.push(this.#byStart[begun]!);
      if (fresh.length + toTry.length === 0) break;
      const taken = [...toTry, ...fresh].filter((step) => this.#take(step));
      hasChanged = taken.length > 0;
      waiting = [...waiting, ...fresh].filter(({ isDone }) => !isDone);
      toTry = waiting.filter(
        (step) =>
          hasChanged &&
          (step.after.length > 0 || taken.some((one) => this.#keys.overlap(step, one))),
      );
    }
    while (this.#byHint[hinted]?.isDone === true) hinted += 1;
    if (this.#failed.size > 0 && this.#failed.has(this.#hash())) {
      this.#backtrack();
      return;
    }
    if (this.#nodes.length > 10 * BACKTRACK_MAX) this.#trim();
    const [mark, taken] = [this.#ledger.mark(), this.#order.length];
    this.#nodes.push({
      mark,
      taken,
      due,
      begun,
      hinted,
      waiting,
      others: null,
      hasTriedHint: false,
    });
  }

  #leave(node: Node): void {
    if (node.due > (this.#furthest?.due ?? -1))
      this.#furthest = { due: node.due, order: [...this.#order] };
    this.#failed.add(this.#hash());
    this.#nodes.pop();
    this.#backtrack();
  }

  #backtrack(): void {
    const node = this.#nodes.at(-1);
    if (node === undefined) return;
    this.#ledger.undo(node.mark);
    for (const step of this.#order.splice(node.taken)) step.isDone = false;
  }

  /**
   * Bounds memory: makes all but the newest BACKTRACK_MAX search states final, frees the model's undo
   * log, and replays the newest steps so that they can still be undone.
   */
  #trim(): void {
    const kept = this.#nodes.slice(-BACKTRACK_MAX);
    this.#base = kept[0]!.taken;
    this.#failed.clear();
    this.#ledger.undo(kept[0]!.mark);
    this.#ledger.forgetPast();
    let taken = this.#base;
    const takeUntil = (end: number) => {
      for (; taken < end; taken += 1) tryStep(this.#ledger, this.#order[taken]!);
    };
    this.#nodes = kept.map((node) => {
      takeUntil(node.taken);
      return { ...node, mark: this.#ledger.mark() };
    });
    takeUntil(this.#order.length);
  }

  /**
   * Hashes the set of steps taken, regardless of their order. A collision can only make the search
   * miss an order, and never accept a wrong one.
   */
  #hash(): number {
    let sum = 0;
    for (let at = this.#base; at < this.#order.length; at += 1) {
      const step = this.#order[at]!;
      if (!this.#hashes.has(step)) this.#hashes.set(step, scatter(this.#hashes.size + 1));
      sum = (sum + this.#hashes.get(step)!) % 2 ** 52;
    }
    this.#workLeft -= (this.#order.length - this.#base) / 16;
    return sum;
  }

  #stuck(verdict: SearchFailure['verdict']): SearchFailure {
    const { due, order } = this.#furthest!;
    return { verdict, step: this.#byEnd[due]!, order, steps: this.#byStart };
  }
}

function compare(a: number, b: number): number {
  return a === b ? 0 : a - b;
}

function byRank(a: HistoryStep, b: HistoryStep): number {
  return a.hint!.rank - b.hint!.rank;
}

/** Hashes an integer to 52 bits. */
function scatter(number: number): number {
  const mix = (value: number) => {
    const once = Math.imul(value ^ (value >>> 16), 0x85eb_ca6b);
    const twice = Math.imul(once ^ (once >>> 13), 0xc2b2_ae35);
    return (twice ^ (twice >>> 16)) >>> 0;
  };
  return (mix(number) >>> 12) * 2 ** 32 + mix(~number);
}
