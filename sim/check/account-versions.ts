import { TransferWord } from '../../ledger/layout.ts';
import { BLOCKS, Flag, has, type TransferFields } from '../../ledger/model/fields.ts';
import { getWords, unpackTransfer } from '../../ledger/model/unpack.ts';
import { clearsCredit, clearsDebit, isExpiry, isTransfer } from '../../ledger/row-kind.ts';
import type { ReadBalances } from '../load/read-results.ts';
import type { BookedRow } from './rows.ts';
import type { RunHistory } from './run-history.ts';

/**
 * The state of an account after the transfer or expiry `row` was booked. If `row` is null, its
 * initial state.
 */
export interface AccountVersion extends ReadBalances {
  readonly row: BookedRow | null;
  /** The account blocks (freezes) in force. */
  readonly blocks: readonly TransferFields[];
}

const EMPTY = { debitsPending: 0n, debitsPosted: 0n, creditsPending: 0n, creditsPosted: 0n };

/**
 * Replays the run's booked transfers and expiries, and returns every successive state of each
 * account in `ids`, oldest first.
 */
export function versionsOf(
  history: RunHistory,
  ids: Iterable<bigint>,
): ReadonlyMap<bigint, readonly AccountVersion[]> {
  const all = new Map<bigint, AccountVersion[]>(
    [...ids].map((id) => [id, [{ ...EMPTY, row: null, blocks: [] }]]),
  );
  for (const row of history.rows) {
    const { words } = row;
    const debit = clearsDebit(words)
      ? undefined
      : all.get(getWords(words, TransferWord.debitAccountId, 4));
    const credit = clearsCredit(words)
      ? undefined
      : all.get(getWords(words, TransferWord.creditAccountId, 4));
    if (debit === undefined && credit === undefined) continue;
    const { pending, posted } = movedBy(history, row);
    if (debit !== undefined) {
      const last = debit.at(-1)!;
      debit.push({
        ...last,
        debitsPending: last.debitsPending + pending,
        debitsPosted: last.debitsPosted + posted,
        blocks: blocksAfter(last.blocks, row),
        row,
      });
    }
    if (credit !== undefined) {
      const last = credit.at(-1)!;
      credit.push({
        ...last,
        creditsPending: last.creditsPending + pending,
        creditsPosted: last.creditsPosted + posted,
        row,
      });
    }
  }
  return all;
}

function blocksAfter(
  blocks: AccountVersion['blocks'],
  { words }: BookedRow,
): AccountVersion['blocks'] {
  const record = unpackTransfer(words, 0);
  if (!has(record, BLOCKS)) return blocks;
  if (isExpiry(words)) return blocks.filter(({ id }) => id !== record.id);
  if (!isTransfer(words)) return blocks;
  if (has(record, Flag.pending)) return [...blocks, record];
  return blocks.filter(({ id }) => id !== record.pendingId);
}

function movedBy(history: RunHistory, row: BookedRow): { pending: bigint; posted: bigint } {
  const record = unpackTransfer(row.words, 0);
  const { amount } = record;
  if (isExpiry(row.words)) return { pending: -amount, posted: 0n };
  if (!isTransfer(row.words)) return { pending: 0n, posted: 0n };
  if (has(record, Flag.pending)) return { pending: amount, posted: 0n };
  if (record.pendingId === 0n) return { pending: 0n, posted: amount };
  const hold = history.holdRowOf(record.pendingId, row);
  const held = hold === undefined ? 0n : getWords(hold.words, TransferWord.amount, 4);
  return { pending: -held, posted: has(record, Flag.post) ? amount : 0n };
}
