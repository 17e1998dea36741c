// A transfer that is refused for lack of money, or for a block, a closed account or a missing one,
// burns its id and can never be booked. So the successor is asked first, by requests that can't succeed.

import { id, type NewTransfer, TransferFlag } from '../../client/index.ts';
import { EVENTS_PER_REQUEST_MAX } from '../../ledger/layout.ts';
import { isBlock } from './blocks.ts';
import type { AskedTransfer } from './chain.ts';
import type { Successor } from './salvage.ts';

type Sender = Pick<Successor, 'createTransfers'>;
export interface Refusal {
  readonly transfer: AskedTransfer;
  readonly status: string;
}

const { linked, imported } = TransferFlag;

/**
 * Gives the ids that are burnt or archived, each with its status. The ledger tests the id first, and
 * then refuses a timeout on a plain transfer without using the id up.
 */
export async function unusableIds(
  successor: Sender,
  transfers: readonly AskedTransfer[],
): Promise<Map<bigint, string>> {
  const probes = transfers.map((one) => ({ ...plainOf(one), id: one.id, timeout: 1 }));
  const results = probes.length === 0 ? [] : await successor.createTransfers(probes);
  const statuses = results.map(({ status }, i) => [probes[i]!.id, status] as const);
  return new Map(statuses.filter(([, status]) => /^(id_|exists)/.test(status)));
}

/** Gives the first of the transfers that the successor would refuse if they came in this order. */
export async function firstRefusal(
  successor: Sender,
  transfers: readonly AskedTransfer[],
  unusable: ReadonlyMap<bigint, string>,
): Promise<Refusal | null> {
  const transfer = transfers.find((one) => unusable.has(one.id));
  const before = transfer ? transfers.slice(0, transfers.indexOf(transfer)) : transfers;
  const earlier = before.length === 0 ? null : await tryCopies(successor, before);
  return earlier ?? (transfer ? { transfer, status: unusable.get(transfer.id)! } : null);
}

/** The copies have new ids and no notes, and their chain has no end, so none is ever booked. */
async function tryCopies(
  successor: Sender,
  transfers: readonly AskedTransfer[],
): Promise<Refusal | null> {
  const newIds = new Map<bigint, bigint>();
  const copies = transfers.slice(0, EVENTS_PER_REQUEST_MAX - 1).map((one) => ({
    ...one,
    pendingId: newIds.get(one.pendingId) ?? one.pendingId,
    id: newIds.set(one.id, id()).get(one.id)!,
    flags: (one.flags & ~imported) | linked,
    timestamp: 0n,
    note: isBlock(one) ? { text: 'A trial by salvage' } : undefined,
  }));
  const openEnd = { ...plainOf(transfers[0]!), id: id(), flags: linked };
  const results = await successor.createTransfers([...copies, openEnd]);
  const at = results.findIndex(({ status }) => !status.startsWith('linked_event_'));
  return at < 0 ? null : { transfer: transfers[at]!, status: results[at]!.status };
}

function plainOf({
  debitAccountId,
  creditAccountId,
  ledger,
  code,
}: AskedTransfer): Omit<NewTransfer, 'id'> {
  return { debitAccountId, creditAccountId, amount: 0n, ledger, code };
}
