import { ClientError, type EvenkeelClient, TransferFlag } from '../../client/index.ts';
import { lookUpUnarchived } from './look-up.ts';
import type { Line } from './salvage.ts';

/** `eraseNotes` takes no more ids at once. */
const IDS_AT_ONCE = 256;

/**
 * Yields a line for each transfer whose note the former cluster has erased. It is missing if the
 * successor has a text, even under another timestamp, since programs send lost transfers again.
 */
export async function* salvageErasures(
  transferIds: readonly bigint[],
  successor: Pick<EvenkeelClient, 'lookupTransfers' | 'eraseNotes'>,
  { books, complies }: { readonly books: boolean; readonly complies: boolean },
): AsyncGenerator<Line> {
  for (let at = 0; at < transferIds.length; at += IDS_AT_ONCE) {
    const ids = transferIds.slice(at, at + IDS_AT_ONCE);
    const missing = (await lookUpUnarchived(successor, ids, true))
      .filter(
        ({ flags, note }) => (flags & TransferFlag.noted) !== 0 && !note?.erased && !note?.archived,
      )
      .map(({ id }) => id);
    let done: Pick<Line, 'notSent' | 'outcome' | 'status'> = {};
    if (!complies) done = { notSent: 'needs_compliance' };
    else if (books && missing.length > 0) done = await erase(successor, missing);
    for (const id of ids) {
      const line = { kind: 'erasure', asked: { id }, committed: true } as const;
      yield missing.includes(id)
        ? { ...line, state: 'missing', ...done }
        : { ...line, state: 'present' };
    }
  }
}

async function erase(
  successor: Pick<EvenkeelClient, 'eraseNotes'>,
  ids: readonly bigint[],
): Promise<Pick<Line, 'outcome' | 'status'>> {
  try {
    await successor.eraseNotes(ids);
    return { outcome: 'booked' };
  } catch (error) {
    // With four eyes the message names the request that a second person must approve.
    if (!(error instanceof ClientError) || error.code !== 'failed_precondition') throw error;
    return { outcome: 'refused', status: error.message };
  }
}
