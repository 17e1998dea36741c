import { hash } from 'node:crypto';
import {
  AccountFlag,
  AMOUNT_ALL,
  accountId,
  chain,
  type EvenkeelClient,
  isChainDone,
  type NewTransfer,
  TransferFlag,
  type TransferResult,
} from '../../client/index.ts';

/** Code of both accounts of a daily limit. */
const ALLOWANCE_ACCOUNT = 210;
/** Transfer codes: a change of the limit, a payment's use of it, and the daily reset. */
const [CHANGE, USE, RESET] = [310, 311, 312];
const DAY_MS = 86_400_000;

/** A customer's daily limit. The credit balances of its two accounts add up to the limit. */
export interface DailyLimit {
  /** Id of the account whose balance is what the customer may still pay today. */
  readonly left: bigint;
  /** Id of the account whose balance is what the customer has paid today. */
  readonly used: bigint;
  /** A ledger that holds only limits, so that they appear in no report of the bank. */
  readonly ledger: number;
}

/**
 * Opens a daily limit of 0. Its accounts have the customer's party, and so are in the customer's unit. If a
 * call gets no response, repeat it: at worst it has left two unused accounts.
 */
export async function openDailyLimit(
  client: EvenkeelClient,
  party: bigint,
  ledger: number,
): Promise<DailyLimit> {
  const [left, used] = [accountId(party), accountId(party)];
  const flags = AccountFlag.debitsMustNotExceedCredits;
  const both = [left, used].map((id) => ({ id, ledger, code: ALLOWANCE_ACCOUNT, flags }));
  if (!isChainDone(await client.createAccounts(chain(both))))
    throw new Error('no limit was opened');
  return { left, used, ledger };
}

/**
 * Raises the limit by `amount`, or lowers it if `amount` is negative, with effect from now on. `source` is
 * one spread account of the limits' ledger, for all customers. Lowering needs the role `overdrawer`,
 * because the customer may already have paid more than the new limit today.
 */
export function changeDailyLimit(
  client: EvenkeelClient,
  { left, ledger }: DailyLimit,
  { id, source, amount }: { id: bigint; source: bigint; amount: bigint },
): Promise<TransferResult> {
  const movement =
    amount > 0n
      ? { debitAccountId: source, creditAccountId: left, amount }
      : {
          debitAccountId: left,
          creditAccountId: source,
          amount: -amount,
          flags: TransferFlag.overdrawing,
        };
  return client.transfer({ id, ledger, code: CHANGE, ...movement });
}

/**
 * Books a payment if today's limit has room for it. `day` counts days since 1970 in the bank's time zone,
 * and `useId` is a second id from `id()`. The first result says `exceeds_credits` if the limit refuses it.
 *
 * If the payment is a hold, its use of the limit is one too, with the same timeout. Post or void both in one
 * chain, after `resetDailyLimit`. A hold then counts against each day on which it is open or is posted.
 *
 * - Take `day` from your own clock, never from a request. A future day stops all resets until then.
 * - A balancing payment uses its whole `amount` of the limit, however little it moves.
 * - To refund a payment on a later day, leave its use out. The reset has given that back already.
 */
export async function payWithinLimit(
  client: EvenkeelClient,
  limit: DailyLimit,
  { payment, useId, day }: { payment: NewTransfer; useId: bigint; day: number },
): Promise<TransferResult[]> {
  await resetDailyLimit(client, limit, day);
  const use = {
    ...{ id: useId, debitAccountId: limit.left, creditAccountId: limit.used },
    ...{ amount: payment.amount, ledger: limit.ledger, code: USE },
    ...{ flags: (payment.flags ?? 0) & TransferFlag.pending, timeout: payment.timeout ?? 0 },
  };
  return client.createTransfers(chain([use, payment]));
}

/**
 * Gives back what earlier days have used. The id is derived from the day, so only the day's first call
 * books anything, and no job has to run at midnight.
 */
export async function resetDailyLimit(
  client: EvenkeelClient,
  { left, used, ledger }: DailyLimit,
  day: number,
): Promise<void> {
  const random = BigInt(`0x${hash('sha256', `${left}`).slice(0, 20)}`);
  const idOf = (of: number) => (BigInt(of * DAY_MS) << 80n) | random;
  const { transfers } = await client.accountTransfers(left, {
    code: RESET,
    reversed: true,
    limit: 1,
  });
  if (transfers.some(({ id }) => id >= idOf(day))) return;
  const back = { debitAccountId: used, creditAccountId: left, ledger, code: RESET };
  // Take yesterday's id first. Otherwise a concurrent call of yesterday could reset the limit a second time today.
  const results = await client.createTransfers([
    { ...back, id: idOf(day - 1), amount: 0n },
    { ...back, id: idOf(day), amount: AMOUNT_ALL, flags: TransferFlag.balancingDebit },
  ]);
  const failed = results.find(({ ok, status }) => !ok && !status.startsWith('exists'));
  if (failed !== undefined) throw new Error(`the limit was not reset: ${failed.status}`);
}
