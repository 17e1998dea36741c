import {
  type EvenkeelClient,
  id,
  type NewTransfer,
  pending,
  post,
  type TransferResult,
  voidOf,
} from '../../client/index.ts';

/**
 * Authorises a card payment: reserves the whole order, so that the shop can later capture what it
 * has shipped, which releases the rest.
 * - Store the order, with an id from `id()`, before you call. A retry then reserves nothing twice,
 *   and `capture` and `cancel` need its id and accounts, also after a restart.
 * - A refused order stays refused. To try again, give it a new id.
 * - Repeating an order whose hold has ended does not reserve it again; `capture` reports that.
 */
export async function authorise(
  client: EvenkeelClient,
  order: Pick<
    NewTransfer,
    'id' | 'debitAccountId' | 'creditAccountId' | 'amount' | 'ledger' | 'code'
  >,
  seconds: number,
): Promise<NewTransfer> {
  const hold = pending(order, seconds);
  const { ok, status } = await client.transfer(hold);
  if (!ok) throw new Error(`the order is not covered: ${status}`);
  return hold;
}

/**
 * Captures `amount` of a hold and releases the rest, which can be done only once. Take `captureId`
 * from `id()`, and keep it for every retry.
 */
export function capture(
  client: EvenkeelClient,
  hold: NewTransfer,
  captureId: bigint,
  amount: bigint,
): Promise<TransferResult> {
  return client.transfer(post(hold, { id: captureId, amount }));
}

/**
 * Cancels a hold. Keep `cancelId` for every retry: with a new one, a second try reports that the
 * hold is already voided.
 */
export function cancel(
  client: EvenkeelClient,
  hold: NewTransfer,
  cancelId: bigint = id(),
): Promise<TransferResult> {
  return client.transfer(voidOf(hold, { id: cancelId }));
}
