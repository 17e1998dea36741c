/**
 * A range of consecutive sequence numbers of the cross-unit transfers between this unit and `unit`.
 */
export interface SequenceRun {
  readonly unit: number;
  readonly first: number;
  count: number;
  /**
   * A value shared by the whole range, such as a log index. Its meaning depends on the set that
   * holds the run.
   */
  readonly value: number;
  /**
   * For transfers that were forwarded to a further unit: the sequence number under which the first
   * was forwarded, with the others following consecutively. Otherwise 0.
   */
  readonly link: number;
}

const RUN_NUMBERS = 5;

/**
 * A run-length encoded set of sequence numbers of cross-unit transfers, per peer unit, with a value
 * for each number. No number may be added twice.
 */
export class SequenceRuns {
  readonly #byUnit = new Map<number, SequenceRun[]>();
  #isSorted = true;

  /**
   * Decodes the output of `pack`. It accepts any number of words, because they may come from a
   * faulty peer.
   */
  static unpack(words: Uint32Array): SequenceRuns {
    const numbers = new Float64Array(words.slice(0, words.length & ~1).buffer);
    const runs = new SequenceRuns();
    for (let at = 0; at + RUN_NUMBERS <= numbers.length; at += RUN_NUMBERS) {
      const [unit, first, count, value, link] = numbers.subarray(at, at + RUN_NUMBERS);
      runs.add(unit!, first!, count!, value, link);
    }
    return runs;
  }

  pack(): Uint32Array {
    const numbers = this.all().flatMap((run) => [
      run.unit,
      run.first,
      run.count,
      run.value,
      run.link,
    ]);
    return new Uint32Array(Float64Array.from(numbers).buffer);
  }

  add(unit: number, first: number, count: number, value = 0, link = 0): void {
    const runs = this.#byUnit.get(unit);
    const last = runs?.at(-1);
    if (runs === undefined || last === undefined) {
      this.#byUnit.set(unit, [{ unit, first, count, value, link }]);
      return;
    }
    const nextLink = last.link === 0 ? 0 : last.link + last.count;
    if (first === last.first + last.count && value === last.value && link === nextLink) {
      last.count += count;
      return;
    }
    if (first < last.first) this.#isSorted = false;
    runs.push({ unit, first, count, value, link });
  }

  all(): SequenceRun[] {
    return [...this.#byUnit.values()].flat();
  }

  has(unit: number, sequence: number): boolean {
    const runs = this.#sorted(unit);
    return (runs[firstEndingAfter(runs, sequence)]?.first ?? Infinity) <= sequence;
  }

  /**
   * Splits a range of sequence numbers at the boundaries of the runs, and visits each subrange in
   * ascending order, with the run that contains it, or null.
   */
  split(
    unit: number,
    first: number,
    count: number,
    visit: (run: SequenceRun | null, first: number, count: number) => void,
  ): void {
    const runs = this.#sorted(unit);
    const end = first + count;
    let from = first;
    for (let i = firstEndingAfter(runs, first); i < runs.length && runs[i]!.first < end; i += 1) {
      const run = runs[i]!;
      if (from < run.first) visit(null, from, run.first - from);
      const start = Math.max(from, run.first);
      from = Math.min(end, run.first + run.count);
      visit(run, start, from - start);
    }
    if (from < end) visit(null, from, end - from);
  }

  #sorted(unit: number): readonly SequenceRun[] {
    if (!this.#isSorted) {
      for (const runs of this.#byUnit.values()) runs.sort((a, b) => a.first - b.first);
      this.#isSorted = true;
    }
    return this.#byUnit.get(unit) ?? [];
  }
}

function firstEndingAfter(runs: readonly SequenceRun[], sequence: number): number {
  let [low, high] = [0, runs.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (runs[middle]!.first + runs[middle]!.count > sequence) high = middle;
    else low = middle + 1;
  }
  return low;
}
