import {
  ClientError,
  type EvenkeelClient,
  type Ledger,
  type PendingTransfer,
  TransferFlag,
} from '../../client/index.ts';
import { grantedIn } from '../../tools/statements/readable.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { parseLedger } from '../../tools/terminal/parse.ts';
import { accountIdOf, parseAccount } from './account-arg.ts';
import { noTransfer } from './refusal.ts';
import type { KindFlags } from './transfer-kind.ts';

export interface FoundPending {
  readonly pending: PendingTransfer;
  readonly ledger: Ledger;
  /**
   * Whether to send the post or void with account ids of 0. Several pending transfers may share an
   * id, and a lookup returns only one of them, perhaps the wrong one. Without account ids the
   * server refuses such an ambiguous request.
   */
  readonly omitsAccounts?: boolean;
}

/**
 * Returns a function that finds the accounts and ledger of the pending transfer to post or void:
 * from `--accounts` and `--ledger`, or else by lookup. Throws at once for invalid flags.
 */
export function pendingFinder(
  id: bigint,
  { accounts, ledger }: KindFlags,
): (client: EvenkeelClient) => Promise<FoundPending> {
  if (accounts === undefined) return (client) => lookUp(client, id);
  const args = accounts.split(',').map((text) => parseAccount('--accounts', text.trim()));
  if (args.length !== 2) throw new MisuseError(`--accounts takes DEBIT,CREDIT, got '${accounts}'`);
  if (ledger === undefined) throw new MisuseError('--accounts needs --ledger');
  return async (client) => {
    const found = parseLedger(await client.ledgers(), ledger);
    const ids = await Promise.all(args.map((arg) => accountIdOf(client, arg, found.number)));
    return { pending: { id, debitAccountId: ids[0]!, creditAccountId: ids[1]! }, ledger: found };
  };
}

async function lookUp(client: EvenkeelClient, id: bigint): Promise<FoundPending> {
  const [pending] = await client.lookupTransfers([id]).catch((cause: unknown) => {
    if (!(cause instanceof ClientError) || cause.code !== 'permission_denied') throw cause;
    const hint =
      'give --accounts DEBIT,CREDIT and --ledger, so that the command need not read the pending transfer';
    throw new FailedError(cause.message, { cause, hint });
  });
  if (pending === undefined) throw noTransfer(id);
  const ledger = (await client.ledgers()).find(({ number }) => number === pending.ledger);
  if (ledger === undefined) throw new FailedError(`there is no ledger ${pending.ledger}`);
  const isHold = (pending.flags & TransferFlag.pending) !== 0;
  // Omit the accounts only with unlimited grants. The server needs them to check a limited grant,
  // including the reader's grant for the balances in the result.
  const grants = [await grantedIn(client, 'writer', 0), await grantedIn(client, 'reader', 0)];
  return { pending, ledger, omitsAccounts: isHold && grants.every((one) => one === 'all') };
}
