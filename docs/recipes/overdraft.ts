import {
  AccountFlag,
  accountId,
  availableOf,
  chain,
  type EvenkeelClient,
  isChainDone,
  limitAccountId,
} from '../../client/index.ts';

/** Kinds of account and transfer in your charts. */
const CURRENT_ACCOUNT = 200;
const LIMIT_ACCOUNT = 201;
const LIMIT = 300;

export interface CurrentAccount {
  readonly account: bigint;
  /**
   * What the bank has lent to the account as its limit: its debits less its credits are the limit
   * in force.
   */
  readonly limit: bigint;
  readonly ledger: number;
}

/**
 * An institution's customers get their limits by `evenkeel account overdraft`, with interest. This is
 * for other ledgers: an account that can be overdrawn, up to a limit of its own.
 * It may never spend more than was credited to it; the limit is a credit too, from a limit account
 * beside it, which takes no more back than it gave. Both are the same party's, so they live in one
 * unit. A call without an answer is made again: at worst it has left two accounts that nobody knows.
 */
export async function openCurrentAccount(
  client: EvenkeelClient,
  party: bigint,
  ledger: number,
): Promise<CurrentAccount> {
  const account = accountId(party);
  // By this id, statements know the limit from the customer's own money.
  const limit = limitAccountId(account);
  const { debitsMustNotExceedCredits, creditsMustNotExceedDebits } = AccountFlag;
  const both = chain([
    { id: account, ledger, code: CURRENT_ACCOUNT, flags: debitsMustNotExceedCredits },
    { id: limit, ledger, code: LIMIT_ACCOUNT, flags: creditsMustNotExceedDebits },
  ]);
  const results = await client.createAccounts(both);
  if (!isChainDone(results)) {
    throw new Error(`no account was opened: ${results.map(({ status }) => status).join(', ')}`);
  }
  return { account, limit, ledger };
}

/**
 * Raises the limit by `amount`, or lowers it: false if the account uses too much of it for that, or
 * it is not so high. `changeId` from `id()`, kept for every retry: a limit is changed once. One
 * that was refused needs a new one.
 */
export async function changeLimit(
  client: EvenkeelClient,
  { account, limit, ledger }: CurrentAccount,
  changeId: bigint,
  amount: bigint,
): Promise<boolean> {
  const [from, to] = amount > 0n ? [limit, account] : [account, limit];
  const { ok } = await client.transfer({
    id: changeId,
    debitAccountId: from,
    creditAccountId: to,
    amount: amount > 0n ? amount : -amount,
    ledger,
    code: LIMIT,
  });
  return ok;
}

/** Below zero while it is overdrawn. */
export async function balanceOf(
  client: EvenkeelClient,
  { account, limit }: CurrentAccount,
): Promise<{ balance: bigint; available: bigint }> {
  const [own, lent] = await client.lookupAccounts([account, limit]);
  const granted = lent!.debitsPosted - lent!.creditsPosted;
  return {
    balance: own!.creditsPosted - own!.debitsPosted - granted,
    available: availableOf(own!),
  };
}
