import { type Account, AccountFlag, Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { ApiError, type ConsoleClient } from '../cluster/console-client.ts';
import { html, type Markup } from '../parts/html.ts';

/**
 * Timeout for the consistent read. It may need a unit that is down, and the accounts should be
 * shown anyway.
 */
const CONSISTENT_MS_MAX = 3_000;

/**
 * Rereads accounts with a consistent read if they may span units, so that no balance shows half of
 * a transfer or chain. If that read is unavailable, returns `rows` unchanged, with a warning in
 * `note`.
 */
export async function readConsistently(
  consoles: ConsoleClient,
  rows: readonly Account[],
  signal: AbortSignal,
): Promise<{ readonly rows: readonly Account[]; readonly note?: Markup }> {
  if (rows.length < 2 && !rows.some(({ flags }) => flags & AccountFlag.SPREAD)) return { rows };
  const request = { ids: rows.map(({ id }) => id), consistent: true };
  const timed = AbortSignal.any([signal, AbortSignal.timeout(CONSISTENT_MS_MAX)]);
  try {
    return { rows: (await consoles.call(Ledger.method.lookupAccounts, request, timed)).accounts };
  } catch (error) {
    const code = error instanceof ApiError ? error.code : '';
    if (signal.aborted || !(timed.aborted || code === 'unavailable')) throw error;
    const text = 'Not all units answer, so these balances may have only one side of a transfer.';
    return { rows, note: html`<p class="note">${text}</p>` };
  }
}
