import { writeSafeU64 } from '../../../ledger/words.ts';
import { concat, safeIntegerAt } from '../words.ts';
import { SequenceRuns } from './sequence-runs.ts';

/**
 * What a unit has done about cross-unit transfers (crossings) since an index of its log, the
 * *mark*. The gateway computes a consistent cut from all units' reports. A crossing is identified
 * by the sequence number that its originating unit gave it.
 */
export interface CrossingReport {
  /** The log index of the last entry that the report covers. */
  readonly index: number;
  /**
   * All cross-unit transfers that the unit ever opened. A run's value is the log index of the
   * opening entry, or 0 if that is before the report's range.
   */
  readonly opened: SequenceRuns;
  /**
   * The cross-unit transfers that the unit completed within the report's range. A run's value is
   * the log index of the completing entry.
   */
  readonly completed: SequenceRuns;
  /** The unit's cross-unit transfers that are still open at the end of the report. */
  readonly open: SequenceRuns;
  /**
   * Other units' transfers that this unit decided or forwarded within the report's range. A run's
   * value is the log index of that entry.
   */
  readonly taken: SequenceRuns;
  /**
   * Other units' transfers that this unit forwarded to a further unit, and had not answered at the
   * start of the report's range. A run's value is that further unit, and its link is the sequence
   * number of the forwarded transfer.
   */
  readonly passedOn: SequenceRuns;
  /** Other units' cross-unit transfers that this unit has answered by the end of the report. */
  readonly answered: SequenceRuns;
}

const LISTS = ['opened', 'completed', 'open', 'taken', 'passedOn', 'answered'] as const;
/**
 * Word offset of the lists' lengths in a packed report. The log index (u64) comes before them, and
 * the lists after.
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
