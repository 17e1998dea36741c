import { writeSafeU64 } from '../../../ledger/words.ts';
import { concat, safeIntegerAt } from '../words.ts';
import { Runs } from './runs.ts';

/**
 * What a unit has done about crossings since an entry of its log, which is called the mark. The
 * sequences are those of the unit that opened the crossing.
 */
export interface CrossingReport {
  /** The report ends with the entry of this index. */
  readonly index: number;
  /** All crossings that the unit ever opened. The value is the entry's index, or 0 up to the mark. */
  readonly opened: Runs;
  /** Crossings that it completed after the mark. The value is the entry's index. */
  readonly completed: Runs;
  /** Crossings that are open at the end. */
  readonly open: Runs;
  /** Other units' crossings that it decided or passed on after the mark, with the entry's index. */
  readonly taken: Runs;
  /**
   * Other units' crossings that it passed on, and had not answered at the mark. The value is the
   * next unit, and the link is the sequence of this unit's crossing to that one.
   */
  readonly passedOn: Runs;
  /** Other units' crossings that have their answer at the end. */
  readonly answered: Runs;
}

const LISTS = ['opened', 'completed', 'open', 'taken', 'passedOn', 'answered'] as const;
/** The index (u64) is followed by the length of each list in words, and then by the lists. */
const LENGTHS_WORD = 2;

export function packReport(report: CrossingReport): Uint32Array {
  const lists = LISTS.map((name) => report[name].pack());
  const head = Uint32Array.of(0, 0, ...lists.map(({ length }) => length));
  writeSafeU64(head, 0, report.index);
  return concat([head, ...lists]);
}

export function unpackReport(words: Uint32Array): CrossingReport {
  let end = LENGTHS_WORD + LISTS.length;
  const lists = LISTS.map((name, i) => {
    const from = end;
    end += words[LENGTHS_WORD + i]!;
    return [name, Runs.unpack(words.subarray(from, end))];
  });
  return {
    ...(Object.fromEntries(lists) as Record<(typeof LISTS)[number], Runs>),
    index: safeIntegerAt(words, 0),
  };
}
