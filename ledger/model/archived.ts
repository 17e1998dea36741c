import { TransferStatus as S } from '../status.ts';
import type { TransferFields } from './fields.ts';
import type { ModelLedger } from './ledger.ts';

/** Only a ledger with a horizon gives these statuses. They book nothing, and burn no id. */
export const ARCHIVED: readonly number[] = [
  S.id_too_old,
  S.exists_archived,
  S.pending_transfer_archived,
];

const EXISTS: readonly number[] = Object.entries(S).flatMap(([name, status]) =>
  name.startsWith('exists') ? [status] : [],
);

/**
 * The model has no horizon. This tells whether a ledger in its state, with some horizon, may answer a
 * transfer or chain with `told`, which has one of ARCHIVED. Nothing changes.
 */
export function mayBeArchived(
  ledger: ModelLedger,
  events: readonly TransferFields[],
  told: readonly number[],
  at: bigint,
): boolean {
  const mark = ledger.mark();
  const results = ledger.createTransfers(events, at);
  ledger.undo(mark);
  const member = told.findIndex((status) => status !== S.linked_event_failed);
  const isFailure = (status: number) => status !== S.created && status !== S.linked_event_failed;
  if (results.slice(0, member).some(({ status }) => isFailure(status))) return false;
  const { status } = results[member]!;
  if (told[member] === S.id_too_old) return true;
  if (told[member] === S.exists_archived) return EXISTS.includes(status);
  const isOpen = ledger.pendings.get(events[member]!.pendingId)?.state === 'pending';
  const isKnown = EXISTS.includes(status) || status === S.id_already_failed;
  return isFailure(status) && !isKnown && (!isOpen || status === S.pending_transfer_expired);
}
