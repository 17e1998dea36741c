// Dry runs for salvage. A transfer that is refused for insufficient funds, or for a blocked, closed
// or missing account, leaves a failed id that can never be booked. So the successor cluster is
// probed first, with requests that can't succeed.

import { id, type NewTransfer, TransferFlag } from '../../client/index.ts';
import { EVENTS_PER_REQUEST_MAX } from '../../ledger/layout.ts';
import { isBlock } from './blocks.ts';
import type { LostTransfer } from './chain.ts';
import type { SuccessorClient } from './successor.ts';

type Sender = Pick<SuccessorClient, 'createTransfers'>;
export interface TrialRefusal {
  readonly transfer: LostTransfer;
  readonly status: string;
}

const { linked, imported } = TransferFlag;

/**
 * Returns the transfers' ids that can't be booked, because they have failed before, are archived or
 * exist, each with its status. It sends probes with a timeout but no flag `pending`: the ledger
 * checks the id first, and then refuses the probe without using up the id.
 */
export async function unusableIds(
  successor: Sender,
  transfers: readonly LostTransfer[],
): Promise<Map<bigint, string>> {
  const probes = transfers.map((one) => ({ ...probeOf(one), id: one.id, timeout: 1 }));
  const results = probes.length === 0 ? [] : await successor.createTransfers(probes);
  const statuses = results.map(({ status }, i) => [probes[i]!.id, status] as const);
  return new Map(statuses.filter(([, status]) => /^(id_|exists)/.test(status)));
}

/**
 * Returns the first transfer that the successor cluster would refuse if they were sent in this
 * order, or null. It is a dry run, and books nothing.
 */
export async function firstRefusal(
  successor: Sender,
  transfers: readonly LostTransfer[],
  unusable: ReadonlyMap<bigint, string>,
): Promise<TrialRefusal | null> {
  const transfer = transfers.find((one) => unusable.has(one.id));
  const before = transfer ? transfers.slice(0, transfers.indexOf(transfer)) : transfers;
  const earlier = before.length === 0 ? null : await tryCopies(successor, before);
  return earlier ?? (transfer ? { transfer, status: unusable.get(transfer.id)! } : null);
}

/**
 * Dry-runs transfers, and returns the first refusal. It sends copies with new ids and without their
 * notes, in a chain that is left open, so none is ever booked.
 */
async function tryCopies(
  successor: Sender,
  transfers: readonly LostTransfer[],
): Promise<TrialRefusal | null> {
  const newIds = new Map<bigint, bigint>();
  const copies = transfers.slice(0, EVENTS_PER_REQUEST_MAX - 1).map((one) => ({
    ...one,
    pendingId: newIds.get(one.pendingId) ?? one.pendingId,
    id: newIds.set(one.id, id()).get(one.id)!,
    flags: (one.flags & ~imported) | linked,
    timestamp: 0n,
    note: isBlock(one) ? { text: 'A trial by salvage' } : undefined,
  }));
  const openEnd = { ...probeOf(transfers[0]!), id: id(), flags: linked };
  const results = await successor.createTransfers([...copies, openEnd]);
  const at = results.findIndex(({ status }) => !status.startsWith('linked_event_'));
  return at < 0 ? null : { transfer: transfers[at]!, status: results[at]!.status };
}

function probeOf({
  debitAccountId,
  creditAccountId,
  ledger,
  code,
}: LostTransfer): Omit<NewTransfer, 'id'> {
  return { debitAccountId, creditAccountId, amount: 0n, ledger, code };
}
