import {
  ENTRY_HEADER_WORDS,
  RECORD_WORDS,
  SUB_BATCH_HEADER_WORDS,
  SubBatchKind,
  SubBatchWord,
  TransferWord,
} from '../../ledger/layout.ts';
import { asWords } from '../../server/core/words.ts';
import { NONE, RequestKind } from '../load/requests.ts';
import { type CheckedRun, type Checker, resultOf } from './checker.ts';

/** A request may be asked again just as its answer comes, but that is rare. */
const TIMES_MAX = 1.2;

/**
 * Servers do what they are asked about as often as they are asked. One that repeats what only waits
 * makes it wait longer, until nothing else is done any more. Only single transfers within a unit
 * are counted, since others take several steps.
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
      for (const { payload } of log.commands()) taken += countOf(payload, load, asked);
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
function countOf(payload: Uint8Array, { wire }: CheckedRun['load'], asked: Uint32Array): number {
  const words = asWords(payload);
  let count = 0;
  for (let at = ENTRY_HEADER_WORDS; at < words.length; ) {
    const from = at + SUB_BATCH_HEADER_WORDS;
    const isOfTransfers =
      (words[at + SubBatchWord.kindAndFlags]! & 0xffff) === SubBatchKind.createTransfers;
    const events = isOfTransfers ? words[at + SubBatchWord.count]! : 0;
    for (let event = 0; event < events; event += 1) {
      const row = wire.rowOf(words, from + event * RECORD_WORDS + TransferWord.id);
      if (row !== NONE && asked[row]! > 0) count += 1;
    }
    at = from + words[at + SubBatchWord.bodyWords]!;
  }
  return count;
}
