import { writeSafeU64 } from '../../../ledger/words.ts';
import { concat, safeIntegerAt } from '../words.ts';
import { SequenceRuns } from './sequence-runs.ts';

/**
 * Which cross-unit transfers a unit has started, decided and completed since some index of its log.
 * From all units' reports the gateway computes a consistent snapshot for a read. A transfer is
 * identified by the sequence number that its starting unit gave it.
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
   * The sequence numbers of other units' transfers that this unit decided, or forwarded to a
   * further unit, within the report's range. Each run of numbers carries the log index of that
   * entry.
   */
  readonly taken: SequenceRuns;
  /**
   * The sequence numbers of other units' transfers that this unit forwarded to a further unit (in a
   * multi-unit chain), and had not answered at the start of the report's range. Each run of numbers
   * carries that further unit as `value`, and the sequence number under which it was forwarded as
   * `link`.
   */
  readonly passedOn: SequenceRuns;
  /** Other units' cross-unit transfers that this unit has answered by the end of the report. */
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
