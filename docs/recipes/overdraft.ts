import {
  AccountFlag,
  accountId,
  availableOf,
  chain,
  type EvenkeelClient,
  isChainDone,
  limitAccountId,
} from '../../client/index.ts';

/** Code of current accounts in your chart of accounts. */
const CURRENT_ACCOUNT = 200;
/** Code of limit accounts in your chart of accounts. */
const LIMIT_ACCOUNT = 201;
/** Transfer code for changes of a limit. */
const LIMIT = 300;

export interface CurrentAccount {
  readonly account: bigint;
  /**
   * Id of the limit account, which lends the overdraft limit to `account`. Its debits less its
   * credits are the limit in force.
   */
  readonly limit: bigint;
  readonly ledger: number;
}

/**
 * Opens an account that can be overdrawn up to its own limit. Use this in plain ledgers; an
 * institution's customers get overdrafts with interest from `evenkeel account overdraft`.
 * The account can never spend more than was credited to it. The limit is one such credit, from a
 * limit account that cannot take back more than it gave. Both belong to the same party, and so to
 * one unit. If a call gets no response, repeat it: at worst it has left two unused accounts.
 */
export async function openCurrentAccount(
  client: EvenkeelClient,
  party: bigint,
  ledger: number,
): Promise<CurrentAccount> {
  const account = accountId(party);
  // Statements recognize the limit account by this id, and so separate the limit from the
  // customer's own money.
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
 * Raises the overdraft limit by `amount`, or lowers it if `amount` is negative. Returns false if
 * too much of the limit is in use for that, or if it would fall below 0. Take `changeId` from
 * `id()`, and keep it for every retry. After a refusal, use a new one.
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

/**
 * Returns the account's balance, which is negative while it is overdrawn, and the amount that it
 * can still spend.
 */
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
