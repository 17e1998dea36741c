import { type Account, AccountFlag, Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { CallError, type Consoles } from '../cluster/consoles.ts';
import { html, type Markup } from '../parts/html.ts';

/** A consistent read may need a unit that is down, and the accounts should be shown even then. */
const CONSISTENT_MS_MAX = 3_000;

/**
 * Reads the accounts again if they may lie in several units, so that their balances have whole
 * transfers and chains. Where the cluster can't answer so, they stay as they are.
 */
export async function together(
  consoles: Consoles,
  rows: readonly Account[],
  signal: AbortSignal,
): Promise<{ readonly rows: readonly Account[]; readonly note?: Markup }> {
  if (rows.length < 2 && !rows.some(({ flags }) => flags & AccountFlag.SPREAD)) return { rows };
  const request = { ids: rows.map(({ id }) => id), consistent: true };
  const inTime = AbortSignal.any([signal, AbortSignal.timeout(CONSISTENT_MS_MAX)]);
  try {
    return { rows: (await consoles.call(Ledger.method.lookupAccounts, request, inTime)).accounts };
  } catch (error) {
    const code = error instanceof CallError ? error.code : '';
    if (signal.aborted || !(inTime.aborted || code === 'unavailable')) throw error;
    const text = 'Not all units answer, so these balances may have only one side of a transfer.';
    return { rows, note: html`<p class="note">${text}</p>` };
  }
}
