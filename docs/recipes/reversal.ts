import {
  type BookedTransfer,
  type EvenkeelClient,
  type Transfer,
  TransferFlag,
  type TransferResult,
} from '../../client/index.ts';

/** Transfer code for reversals. */
export const REVERSAL = 9_000;

/**
 * The ledger's result for a reversal, or why none was sent:
 * - `nothing_moved`: the transfer does not exist, is a void, or is a hold that is pending, voided
 *   or expired. Void a pending hold instead.
 * - `is_reversal`: to undo a reversal, book the original again as a new transfer.
 */
export type Reversal =
  | TransferResult
  | { readonly ok: false; readonly status: 'nothing_moved' | 'is_reversal' };

/**
 * Reverses a transfer by booking the opposite one, because a ledger never changes or deletes
 * anything. For a hold, it reverses what was captured. The reversal's id is derived from the
 * original's, so nothing is reversed twice, however many callers ask. Its `user_data_128` is the id
 * of the reversed transfer.
 */
export async function reverse(
  client: EvenkeelClient,
  original: Pick<Transfer, 'id'>,
): Promise<Reversal> {
  const moved = await whatMoved(client, original.id);
  if (moved === null) return { ok: false, status: 'nothing_moved' };
  if (moved.code === REVERSAL) return { ok: false, status: 'is_reversal' };
  const { id, debitAccountId, creditAccountId, amount, ledger } = moved;
  const accounts = { debitAccountId: creditAccountId, creditAccountId: debitAccountId };
  // The reversal is refused if the money has been spent. That id can then never succeed, so a later
  // call moves on to the next one.
  for (let refusals = 0n; ; refusals += 1n) {
    const reversal = { id: reversalId(id, refusals), ...accounts, amount, ledger };
    const result = await client.transfer({ ...reversal, code: REVERSAL, userData128: id });
    if (result.status !== 'id_already_failed') return result;
  }
}

/**
 * Returns the transfer that actually moved the money for `id`: itself, or the post of a hold.
 * Returns null if nothing has moved. It reads again, because a hold may have been posted or voided
 * since the caller saw it.
 */
async function whatMoved(client: EvenkeelClient, id: bigint): Promise<Transfer | null> {
  const [transfer] = await client.lookupTransfers([id]);
  if (transfer === undefined) return null;
  const { flags, pendingState, debitAccountId, timestamp: from, code } = transfer;
  if ((flags & TransferFlag.voidPendingTransfer) !== 0) return null;
  if ((flags & TransferFlag.pending) === 0) return transfer;
  if (pendingState !== 'posted') return null;
  for await (const later of client.statement(debitAccountId, { from, code, side: 'debits' }))
    if (later.pendingId === id) return later;
  return null;
}

/**
 * Derives a reversal's id: flips the highest of the original's 80 random bits, and XORs the number
 * of earlier refusals into the next 15. The lowest bits can't be used, because ids of the same
 * moment are consecutive.
 */
function reversalId(original: bigint, refusals: bigint): bigint {
  return original ^ (1n << 79n) ^ (refusals << 64n);
}

/** Returns the reversal of the transfer `original`, or null if there is none. */
export async function reversalOf(
  client: EvenkeelClient,
  original: bigint,
): Promise<BookedTransfer | null> {
  const moved = await whatMoved(client, original);
  if (moved === null) return null;
  for await (const transfer of client.queryTransfers({ userData128: moved.id, code: REVERSAL }))
    return transfer;
  return null;
}
