import { TransferStatus as S } from '../status.ts';
import type { TransferFields } from './fields.ts';
import type { ModelLedger } from './ledger.ts';

/**
 * The transfer statuses that only a ledger that has archived and deleted old transfers returns.
 * They book nothing, and don't mark the id as failed.
 */
export const ARCHIVED: readonly number[] = [
  S.id_too_old,
  S.exists_archived,
  S.pending_transfer_archived,
];

const EXISTS: readonly number[] = Object.entries(S).flatMap(([name, status]) =>
  name.startsWith('exists') ? [status] : [],
);

/**
 * The real ledger archives old transfers and the reference model doesn't, so their results can
 * differ. Returns whether archiving can explain the statuses `reported` for `events`, a transfer or
 * a chain of linked transfers. One of the statuses must be in ARCHIVED. The model is left
 * unchanged.
 */
export function mayBeArchived(
  ledger: ModelLedger,
  events: readonly TransferFields[],
  reported: readonly number[],
  at: bigint,
): boolean {
  const savepoint = ledger.mark();
  const results = ledger.createTransfers(events, at);
  ledger.undo(savepoint);
  const failedAt = reported.findIndex((status) => status !== S.linked_event_failed);
  const isFailure = (status: number) => status !== S.created && status !== S.linked_event_failed;
  if (results.slice(0, failedAt).some(({ status }) => isFailure(status))) return false;
  const { status } = results[failedAt]!;
  if (reported[failedAt] === S.id_too_old) return true;
  if (reported[failedAt] === S.exists_archived) return EXISTS.includes(status);
  const isOpen = ledger.pendings.get(events[failedAt]!.pendingId)?.state === 'pending';
  const isKnown = EXISTS.includes(status) || status === S.id_already_failed;
  return isFailure(status) && !isKnown && (!isOpen || status === S.pending_transfer_expired);
}
