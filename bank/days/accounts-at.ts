import type { Account } from '../../client/index.ts';
import type { Day } from '../basics/dates.ts';
import { inParallel } from '../basics/in-parallel.ts';
import type { Institution } from '../institution/institution.ts';

/** A longer page would keep a server from its customers for longer. */
const PAGE_ROWS = 768;
/** A runner reads this many units at once, and the others wait. */
const UNITS_AT_ONCE = 16;

/**
 * Reads the institution's accounts, or those with one code, with their balances at the end of a closed
 * day. Each unit has a worker of its own, which waits for `take` before it reads on.
 */
export function forAccountsAt(
  { client, diary, ledger, units }: Institution,
  { day, code }: { readonly day: Day; readonly code?: number },
  take: (accounts: readonly Account[]) => void | Promise<void>,
): Promise<void> {
  return inParallel(units, UNITS_AT_ONCE, async (unit) => {
    const at = await diary.cutOf(day, unit);
    const query = {
      unit,
      at,
      ledger: ledger.number,
      limit: PAGE_ROWS,
      ...(code !== undefined && { code }),
    };
    for (let page = await client.accountPage(query); ; ) {
      await take(page.rows);
      if (page.nextPageToken === null) return;
      page = await client.accountPage({ ...query, pageToken: page.nextPageToken });
    }
  });
}
