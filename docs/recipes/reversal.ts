import {
  type BookedTransfer,
  chain,
  type EvenkeelClient,
  isChainDone,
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
 * - `in_chain`: the transfer is linked to others, as one leg of an exchange is. Use `reverseChain`.
 * - `not_a_chain`: the ids given to `reverseChain` are not those of one chain, in its order.
 */
export type Reversal =
  | TransferResult
  | {
      readonly ok: false;
      readonly status: 'nothing_moved' | 'is_reversal' | 'in_chain' | 'not_a_chain';
    };

/**
 * Reverses a transfer by booking the opposite one, because a ledger never changes or deletes
 * anything. For a hold, it reverses what was captured. The reversal's id is derived from the
 * original's, so nothing is reversed twice, however many callers ask. Its `user_data_128` is the id
 * of the reversed transfer.
 *
 * The ledger can't tell a chain's last transfer from a single one, so never pass that.
 */
export async function reverse(
  client: EvenkeelClient,
  original: Pick<Transfer, 'id'>,
): Promise<Reversal> {
  const moved = await whatMoved(client, original.id);
  if (moved === null) return { ok: false, status: 'nothing_moved' };
  if (moved.code === REVERSAL) return { ok: false, status: 'is_reversal' };
  const [asked] = await client.lookupTransfers([original.id]);
  if (isLinked(moved) || isLinked(asked!)) return { ok: false, status: 'in_chain' };
  return bookOpposites(client, [moved]);
}

/**
 * Reverses all transfers of a chain atomically, or none, and only once. A chain has no id of its
 * own, so pass the ids of all its transfers, in their order. The ledger can't tell if the first is
 * missing. The result is that of the transfer that was refused, if one was.
 */
export async function reverseChain(
  client: EvenkeelClient,
  ids: readonly bigint[],
): Promise<Reversal> {
  const members = await client.lookupTransfers(ids);
  // The transfers of a chain have consecutive timestamps.
  const isWhole = members.every(
    (member, i) =>
      isLinked(member) === i < ids.length - 1 &&
      member.timestamp === members[0]!.timestamp + BigInt(i),
  );
  if (members.length < Math.max(2, ids.length) || !isWhole)
    return { ok: false, status: 'not_a_chain' };
  const found = await Promise.all(ids.map((id) => whatMoved(client, id)));
  const moved = found.filter((one) => one !== null);
  if (moved.length === 0 || members.some(({ pendingState }) => pendingState === 'pending'))
    return { ok: false, status: 'nothing_moved' };
  if (moved.some(({ code }) => code === REVERSAL)) return { ok: false, status: 'is_reversal' };
  // Last first, so that money which the chain has passed on is back before it is returned.
  return bookOpposites(client, moved.toReversed());
}

function isLinked({ flags }: Transfer): boolean {
  return (flags & TransferFlag.linked) !== 0;
}

/** Books the opposite of each transfer, in one chain. */
async function bookOpposites(
  client: EvenkeelClient,
  moved: readonly Transfer[],
): Promise<TransferResult> {
  // A reversal is refused if the money has been spent. That id can then never succeed, so a later
  // call moves on to the next one.
  const refusals = moved.map(() => 0n);
  for (;;) {
    const opposites = moved.map(({ id, debitAccountId, creditAccountId, amount, ledger }, i) => ({
      id: reversalId(id, refusals[i]!),
      ...{ debitAccountId: creditAccountId, creditAccountId: debitAccountId, amount, ledger },
      ...{ code: REVERSAL, userData128: id },
    }));
    const results = await client.createTransfers(chain(opposites));
    if (isChainDone(results)) return results[0]!;
    const at = results.findIndex(({ status }) => status !== 'linked_event_failed');
    if (results[at]!.status !== 'id_already_failed') return results[at]!;
    refusals[at]! += 1n;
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
