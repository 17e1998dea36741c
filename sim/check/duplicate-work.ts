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
import { NO_ROW, RequestKind } from '../load/requests.ts';
import { type CheckedRun, type Checker, checkResult } from './checker.ts';
import type { CommittedEntry } from './committed-log.ts';

/**
 * Highest tolerated ratio of how often servers execute transfers to how often clients send them. It
 * is above 1 because a server may retry just as the response arrives.
 */
const RATIO_MAX = 1.2;

/**
 * Checks for retry amplification: servers must execute a transfer about as often as clients sent
 * it. Retrying work that is merely queued makes it wait longer, until nothing else gets done. Only
 * single transfers within one unit are counted, because others take several steps. An attempt that
 * the unit told to wait is not counted, because the unit has asked for the retry.
 */
export const workDoneOnce: Checker<Pick<CheckedRun, 'isFaultFree' | 'load' | 'watch'>> = {
  name: 'work done once',
  /**
   * Skips runs with faults, after which work may have to be redone, and runs without a countable
   * transfer.
   */
  appliesTo({ isFaultFree, load }) {
    return isFaultFree && sendCounts(load).some((times) => times > 0);
  },
  check({ load, watch }) {
    const sends = sendCounts(load);
    let executed = 0;
    for (const log of watch.logs.values()) {
      for (const entry of log.commands()) executed += countOf(entry, load, sends);
    }
    const sent = sends.reduce((sum, times) => sum + times, 0);
    const text = `transfers that clients sent ${sent} times were done ${executed} times`;
    return checkResult(this.name, sent, executed > RATIO_MAX * sent ? [text] : []);
  },
};

/**
 * Returns how often clients sent each simple single-unit transfer, by request index. Repetitions
 * count for the original request. All other requests have 0, and are ignored.
 */
function sendCounts({ requests, accounts }: CheckedRun['load']): Uint32Array {
  const sends = new Uint32Array(requests.count);
  for (let row = 0; row < requests.count; row += 1) {
    const isResend = requests.kind[row] === RequestKind.resend;
    const origin = isResend ? requests.of[row]! : requests.origin(row);
    const isSimple =
      requests.kind[origin] === RequestKind.transfer && requests.of[origin] === NO_ROW;
    const [debit, credit] = [requests.debit[origin]!, requests.credit[origin]!];
    const isWithin = accounts.unitOf[debit] === accounts.unitOf[credit];
    if (isSimple && isWithin && !requests.clashing.has(origin))
      sends[origin]! += requests.tries[row]!;
  }
  return sends;
}

/** Counts how many of the tracked transfers (those with a nonzero `sends`) a log entry executes. */
function countOf(
  { payload, results }: CommittedEntry,
  { wire }: CheckedRun['load'],
  sends: Uint32Array,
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
      if (row !== NO_ROW && sends[row]! > 0) counted += 1;
    }
  }
  return counted;
}

/**
 * Whether a result tells the gateway to retry later: the transfer depends on cross-unit transfers
 * that may still commit or abort, or is an imported transfer that waits for an earlier one of its
 * request.
 */
function mustWait(status: number, flags: number): boolean {
  const isImport = (flags & SubBatchFlag.imported) !== 0;
  return status === InternalStatus.undecided || (isImport && status === InternalStatus.in_flight);
}
