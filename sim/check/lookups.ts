import { PendingState, RowKind } from '../../ledger/layout.ts';
import { unpackTransfer } from '../../ledger/model/unpack.ts';
import type { LoadReadResult, SeenTransfer } from '../load/read-results.ts';
import { RequestKind } from '../load/requests.ts';
import { analysisOf } from './analysis.ts';
import { type CheckedHistory, type Checker, checkResult } from './checker.ts';
import type { RunHistory } from './run-history.ts';
import { idLabel } from './serial/explain.ts';
import { acknowledgedMs, idsIn } from './transactions.ts';

/**
 * Checks lookups of transfers by id:
 * - A transfer is found once it was acknowledged, or a statement or another lookup has shown it.
 * - It is found as the final books have it, and never as pending after a read showed it resolved.
 * - Of two transfers with one id, the same one is found each time, from when both are booked until
 *   one may be archived.
 */
export const transfersFound: Checker<CheckedHistory> = {
  name: 'booked transfers found',
  appliesTo(run) {
    const { readResults, requests } = run.load;
    return (
      readResults.some(({ row }) => requests.kind[row] === RequestKind.getTransfers) &&
      analysisOf(run).search !== null
    );
  },
  check(run) {
    const { history } = analysisOf(run);
    const { requests, readResults, wire } = run.load;
    const shownMs = firstShown(run, () => true);
    const endedMs = firstShown(run, ({ state }) => state > PendingState.pending);
    const lookUps = readResults.filter(
      ({ row }) => requests.kind[row] === RequestKind.getTransfers,
    );
    const chosen = new Map<bigint, bigint>();
    const wrong: string[] = [];
    for (const { row, transfers } of lookUps) {
      const fromMs = requests.dueMs[row]!;
      for (const id of idsIn(wire.ids(requests.of[row]!))) {
        const fail = (text: string) =>
          wrong.push(
            `client ${requests.client[row]} at ${fromMs.toFixed(1)} ms: ${idLabel(id)} ${text}`,
          );
        const ackedMs = ackTimes(history, id);
        const seen = transfers.find((transfer) => transfer.id === id);
        if (seen === undefined) {
          if (Math.min(...ackedMs) < fromMs) fail('was acknowledged, and is not found');
          else if ((shownMs.get(id) ?? Infinity) < fromMs) fail('was shown, and is not found');
        } else if (!isStored(history, seen)) fail('is found as the books never had it');
        else if (Math.max(...ackedMs) < fromMs && (chosen.get(id) ?? seen.debit) !== seen.debit)
          fail('is found as another transfer than before');
        else if (
          seen.state === PendingState.pending &&
          !history.sharedIds.has(id) &&
          (endedMs.get(id) ?? Infinity) < fromMs
        )
          fail('was shown as ended, and is found pending');
        else if (Math.max(...ackedMs) < fromMs && !run.world.backup?.requestedTime)
          chosen.set(id, seen.debit);
      }
    }
    return checkResult(this.name, lookUps.length, wrong);
  },
};

/**
 * Returns, by transfer id, when the first read ended that showed the transfer in a state that
 * satisfies `matches`.
 */
function firstShown(
  { load: { requests, readResults } }: CheckedHistory,
  matches: (transfer: SeenTransfer) => boolean,
): ReadonlyMap<bigint, number> {
  const times = new Map<bigint, number>();
  const listed = ({ accounts }: LoadReadResult) =>
    accounts.flatMap(({ transfers }) => transfers ?? []);
  for (const read of readResults) {
    const atMs = requests.answeredMs[read.row]!;
    const shown = [...read.transfers, ...listed(read)];
    for (const { id } of shown.filter(matches))
      times.set(id, Math.min(atMs, times.get(id) ?? Infinity));
  }
  return times;
}

/**
 * Returns when each booked transfer with this id was first acknowledged, in ms. Infinity means
 * never.
 */
function ackTimes({ rowsById, senders }: RunHistory, id: bigint): number[] {
  return (rowsById.get(id) ?? []).flatMap((row) => {
    const sent = senders.get(row);
    return sent === undefined ? [] : [acknowledgedMs(sent)];
  });
}

function isStored({ rowsById }: RunHistory, seen: SeenTransfer): boolean {
  return (rowsById.get(seen.id) ?? []).some(({ kind, words }) => {
    const { debit, credit, amount, timestamp } = unpackTransfer(words, 0);
    const isSame = debit === seen.debit && credit === seen.credit && amount === seen.amount;
    return kind < RowKind.creditSide && isSame && timestamp === seen.timestamp;
  });
}
