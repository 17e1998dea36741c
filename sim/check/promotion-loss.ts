import { unpackTransfer } from '../../ledger/model/unpack.ts';
import { TransferStatus } from '../../ledger/status.ts';
import type { PromotionSummary } from '../run/record.ts';
import type { CheckedBooks } from './checker.ts';
import { allRowsOf, replicasOf } from './cluster-view.ts';
import { isBookedAs, namesAny, sharedIdsOf, transactionsOf } from './transactions.ts';

/**
 * The acknowledged transfers that were lost when a surviving server was promoted to a new cluster
 * after a disaster.
 */
export interface PromotionLoss
  extends Pick<PromotionSummary, 'lost' | 'rpoMs' | 'refusedAgain' | 'twoBanksMs'> {
  /**
   * When the first lost transfer was acknowledged, in ms from the start of the load. Infinity if
   * none was lost.
   */
  readonly fromMs: number;
}

/**
 * Measures what was lost when a surviving server was promoted to a new cluster. An acknowledged
 * transfer is lost unless the new cluster stores it with the timestamp that the old one reported:
 * one that was resent and booked again has a later timestamp.
 */
export function measureLoss({ world, load }: CheckedBooks, promotedMs: number): PromotionLoss {
  const { requests, accounts, wire } = load;
  const shared = sharedIdsOf(load);
  const byOrigin = Map.groupBy(requests.cutover?.oldRows ?? [], (row) => requests.origin(row));
  const id = new Uint32Array(4);
  let [lost, refusedAgain, fromMs, toMs, lastMs] = [0, 0, Infinity, -Infinity, -Infinity];
  for (const sent of transactionsOf(load)) {
    const { row: origin, first, events } = sent;
    const acked = (byOrigin.get(origin) ?? []).filter((row) => {
      const status = requests.statuses.get(row)?.[first] ?? requests.status[row];
      return status === TransferStatus.created || status === TransferStatus.exists;
    });
    if (acked.length === 0 || namesAny(sent, shared)) continue;
    const atMs = Math.min(...acked.map((row) => requests.answeredMs[row]!));
    lastMs = Math.max(lastMs, atMs);
    wire.putId(origin, id, 0, first);
    const [replica] = replicasOf(world, accounts.unitOf[wire.debitOf(origin, first)]!);
    const [row] = replica ? allRowsOf(world, replica).lookUp(id) : [];
    const stored = row instanceof Uint32Array ? unpackTransfer(row, 0) : null;
    const isThere = stored !== null && isBookedAs(events[0]!, stored);
    if (isThere && stored.timestamp === requests.timestampsOf(acked[0]!)[first]) continue;
    lost += events.length;
    if (!isThere) refusedAgain += events.length;
    fromMs = Math.min(fromMs, atMs);
    toMs = Math.max(toMs, atMs);
  }
  const rpoMs = Math.ceil(Math.max(0, lastMs - fromMs));
  return {
    lost,
    refusedAgain,
    fromMs,
    rpoMs,
    twoBanksMs: Math.ceil(Math.max(0, toMs - promotedMs)),
  };
}
