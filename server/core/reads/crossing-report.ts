import { writeSafeU64 } from '../../../ledger/words.ts';
import { concat, safeIntegerAt } from '../words.ts';
import { SequenceRuns } from './sequence-runs.ts';

/**
 * A unit's recent cross-unit transfers, from some index of its log on. From all units' reports the
 * gateway computes a snapshot in which no transfer is half done.
 * One unit starts such a transfer and gives it a sequence number, the other commits or refuses
 * (decides) it, and the first then books the outcome (completes it).
 */
export interface CrossingReport {
  /** The log index of the last entry that the report covers. */
  readonly index: number;
  /**
   * The sequence numbers of all cross-unit transfers that the unit ever started. Each run of
   * numbers carries the log index of the starting entry, or 0 if that is before the report's range.
   */
  readonly opened: SequenceRuns;
  /**
   * The sequence numbers of the cross-unit transfers that the unit completed within the report's
   * range. Each run of numbers carries the log index of the completing entry.
   */
  readonly completed: SequenceRuns;
  /**
   * The cross-unit transfers that the unit has started, and not completed by the end of the report.
   */
  readonly open: SequenceRuns;
  /**
   * The sequence numbers of transfers that other units started, and that this unit committed,
   * refused or forwarded to a third unit in the period reported. Each run of numbers has the index
   * of the log entry that did so.
   */
  readonly taken: SequenceRuns;
  /**
   * Linked transfers that span 3 or more units are forwarded from unit to unit. This lists, by the
   * sender's sequence numbers, those that this unit forwarded and whose outcome it didn't have when
   * the reported period began. In each run, `value` is the next unit, and `link` the sequence
   * number used towards it.
   */
  readonly passedOn: SequenceRuns;
  /**
   * The sequence numbers of transfers that other units asked this unit to commit or refuse, and for
   * which it has given its answer by the end of the report.
   */
  readonly answered: SequenceRuns;
}

const LISTS = ['opened', 'completed', 'open', 'taken', 'passedOn', 'answered'] as const;
/**
 * Word offset, in a packed CrossingReport, of the lengths of its 6 lists. The log index (u64) comes
 * before them, and the lists after.
 */
const LENGTHS_WORD = 2;

export function packReport(report: CrossingReport): Uint32Array {
  const lists = LISTS.map((name) => report[name].pack());
  const header = Uint32Array.of(0, 0, ...lists.map(({ length }) => length));
  writeSafeU64(header, 0, report.index);
  return concat([header, ...lists]);
}

export function unpackReport(words: Uint32Array): CrossingReport {
  let end = LENGTHS_WORD + LISTS.length;
  const lists = LISTS.map((name, i) => {
    const from = end;
    end += words[LENGTHS_WORD + i]!;
    return [name, SequenceRuns.unpack(words.subarray(from, end))];
  });
  return {
    ...(Object.fromEntries(lists) as Record<(typeof LISTS)[number], SequenceRuns>),
    index: safeIntegerAt(words, 0),
  };
}
