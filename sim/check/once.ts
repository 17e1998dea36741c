import { readEntry } from '../../ledger/entry.ts';
import {
  RECORD_WORDS,
  RESULT_WITH_BALANCES_WORDS,
  RESULT_WORDS,
  ResultWord,
  SubBatchFlag,
  SubBatchKind,
  TransferWord,
} from '../../ledger/layout.ts';
import { InternalStatus } from '../../ledger/status.ts';
import { asWords } from '../../server/core/words.ts';
import { NONE, RequestKind } from '../load/requests.ts';
import { type CheckedRun, type Checker, resultOf } from './checker.ts';
import type { CommittedEntry } from './committed-log.ts';

/** A request may be asked again just as its answer comes, but that is rare. */
const TIMES_MAX = 1.2;

/**
 * Servers do what they are asked about as often as they are asked. One that repeats what only waits
 * makes it wait longer, until nothing else is done any more. Only single transfers within a unit
 * are counted, since others take several steps. Where a unit has answered that one must wait, that
 * try is not counted: the unit has asked for the next.
 */
export const once: Checker<Pick<CheckedRun, 'isCalm' | 'load' | 'watch'>> = {
  name: 'work done once',
  /** After a fault work may have to be done again, and some loads have nothing that is counted. */
  appliesTo({ isCalm, load }) {
    return isCalm && timesAsked(load).some((times) => times > 0);
  },
  check({ load, watch }) {
    const asked = timesAsked(load);
    let taken = 0;
    for (const log of watch.logs.values()) {
      for (const entry of log.commands()) taken += countOf(entry, load, asked);
    }
    const sent = asked.reduce((sum, times) => sum + times, 0);
    const text = `transfers that clients sent ${sent} times were done ${taken} times`;
    return resultOf(this.name, sent, taken > TIMES_MAX * sent ? [text] : []);
  },
};

/** Repetitions count for their first row. Rows with 0 are not looked at. */
function timesAsked({ requests, accounts }: CheckedRun['load']): Uint32Array {
  const asked = new Uint32Array(requests.count);
  for (let row = 0; row < requests.count; row += 1) {
    const origin = requests.origin(row);
    const isPlain = requests.kind[origin] === RequestKind.transfer && requests.of[origin] === NONE;
    const [debit, credit] = [requests.debit[origin]!, requests.credit[origin]!];
    const isWithin = accounts.unitOf[debit] === accounts.unitOf[credit];
    if (isPlain && isWithin && !requests.clashing.has(origin))
      asked[origin]! += requests.tries[row]!;
  }
  return asked;
}

/** Counts the transfers of an entry that are looked at. */
function countOf(
  { payload, results }: CommittedEntry,
  { wire }: CheckedRun['load'],
  asked: Uint32Array,
): number {
  const words = asWords(payload);
  let counted = 0;
  let result = 0;
  for (const { kind, flags, count, bodyAt } of readEntry(words).subBatches) {
    const stride =
      (flags & SubBatchFlag.balances) === 0 ? RESULT_WORDS : RESULT_WITH_BALANCES_WORDS;
    for (let event = 0; event < count; event += 1, result += stride) {
      if (kind !== SubBatchKind.createTransfers) continue;
      if (mustWait(results[result + ResultWord.status]!, flags)) continue;
      const row = wire.rowOf(words, bodyAt + event * RECORD_WORDS + TransferWord.id);
      if (row !== NONE && asked[row]! > 0) counted += 1;
    }
  }
  return counted;
}

/** A transfer waits for undecided money, and an import also for an earlier one of its request. */
function mustWait(status: number, flags: number): boolean {
  const isImport = (flags & SubBatchFlag.imported) !== 0;
  return status === InternalStatus.undecided || (isImport && status === InternalStatus.in_flight);
}
