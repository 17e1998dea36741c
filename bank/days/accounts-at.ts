import {
  type Account,
  type AccountQuery,
  ArchivedError,
  type EvenkeelClient,
  TransferFlag,
} from '../../client/index.ts';
import { batchesOf } from '../basics/batches.ts';
import { BorrowerCode, hasBankId, hasIdEnd, IdEnd, OverdraftCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { inParallel } from '../basics/in-parallel.ts';
import type { Institution } from '../institution/institution.ts';

/**
 * Accounts per page of a scan. A larger page would delay the server's customer requests for longer.
 */
const PAGE_ROWS = 768;
/** Maximum number of units that are scanned concurrently. */
const UNITS_AT_ONCE = 16;
const ACCOUNTS_AT_ONCE = 16;
const KEPT_ENDS = [IdEnd.deposit, IdEnd.accrued, OverdraftCode.overdraftInterest];

interface Scan {
  readonly day: Day;
  readonly code?: number;
  /** Restricts the scan to one unit's accounts that were created at or after timestamp `from`. */
  readonly only?: { readonly unit: number; readonly from: bigint };
}

/**
 * Scans the bank's accounts, or those with one code, with their balances at the end of a closed
 * day. Units are read in parallel, and each waits for `take` before its next page.
 * If the day's history has been archived and deleted, posted balances are computed backwards from
 * the current ones. Accounts whose transfers are gone are then skipped, and their codes are
 * returned. Loan and deposit accounts are never skipped.
 */
export async function forAccountsAt(
  { client, controlRecords, ledger, units }: Institution,
  { day, code, only }: Scan,
  take: (accounts: readonly Account[]) => void | Promise<void>,
): Promise<ReadonlySet<number>> {
  const archivedCodes = new Set<number>();
  await inParallel(only ? [only.unit] : units, UNITS_AT_ONCE, async (unit) => {
    const at = await controlRecords.cutOf(day, unit);
    const query = {
      unit,
      ledger: ledger.number,
      ...(code !== undefined && { code }),
    };
    async function* pages(): AsyncGenerator<readonly Account[]> {
      let from = only?.from ?? 0n;
      try {
        for await (const page of accountPages(client, { ...query, from, at })) {
          yield page;
          from = (page.at(-1)?.timestamp ?? from - 1n) + 1n;
        }
      } catch (error) {
        if (!(error instanceof ArchivedError)) throw error;
        for await (const page of accountPages(client, { ...query, from, to: at })) {
          const accounts: Account[] = [];
          await inParallel(page, ACCOUNTS_AT_ONCE, async ({ id, code: own }) => {
            const isNeeded =
              KEPT_ENDS.some((end) => hasIdEnd(id, end)) ||
              (own === (code ?? BorrowerCode.principal) && hasBankId(id, ledger.number, own));
            if (!isNeeded && archivedCodes.has(own)) return;
            try {
              accounts.push(await rolledBack(client, id, unit, at));
            } catch (cause) {
              if (isNeeded || !(cause instanceof ArchivedError)) throw cause;
              archivedCodes.add(own);
            }
          });
          yield accounts.sort((a, b) => Number(a.timestamp - b.timestamp));
        }
      }
    }
    for await (const page of pages()) await take(page);
  });
  return archivedCodes;
}

export async function* accountPages(
  client: EvenkeelClient,
  query: AccountQuery,
): AsyncGenerator<readonly Account[]> {
  for (let page = await client.accountPage({ ...query, limit: PAGE_ROWS }); ;) {
    yield page.rows;
    if (page.nextPageToken === null) return;
    page = await client.accountPage({ ...query, limit: PAGE_ROWS, pageToken: page.nextPageToken });
  }
}

/**
 * Returns an account with its posted balances as of timestamp `at`, by undoing all later transfers.
 * Reads newest first, so that the pages are consistent with the balances that came with the first.
 */
async function rolledBack(
  client: EvenkeelClient,
  id: bigint,
  unit: number,
  at: bigint,
): Promise<Account> {
  const query = { unit, from: at + 1n, reversed: true };
  let page = await client.accountTransfers(id, query);
  const account = { ...page.account };
  for (;;) {
    for (const { flags, debitAccountId, amount } of page.transfers) {
      if ((flags & (TransferFlag.pending | TransferFlag.voidPendingTransfer)) !== 0) continue;
      account[debitAccountId === id ? 'debitsPosted' : 'creditsPosted'] -= amount;
    }
    if (page.nextPageToken === null) return account;
    page = await client.accountTransfers(id, { ...query, pageToken: page.nextPageToken });
  }
}

/** Looks up any number of accounts, in several calls if needed. */
export async function lookUpAll(
  client: EvenkeelClient,
  ids: readonly bigint[],
): Promise<Account[]> {
  const accounts: Account[] = [];
  for (const some of batchesOf(ids, PAGE_ROWS))
    accounts.push(...(await client.lookupAccounts(some)));
  return accounts;
}
