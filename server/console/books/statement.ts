import { useRef } from 'preact/hooks';
import {
  type Account,
  type AccountTransfer,
  type Balances,
  Ledger,
} from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { html, type Markup } from '../parts/html.ts';
import type { Session } from '../parts/session.ts';
import type { Column } from '../parts/table.ts';
import { idLink, timeLabel } from '../parts/widgets.ts';
import { decodeU128 } from '../text/u128.ts';
import { counterpartyLink, dropOwnParties, otherIdOf, readNames } from './counterparties.ts';
import { noteColumn, tryWithNotes } from './notes.ts';
import { pagedTable } from './paged-table.ts';
import { isControlRecord, isPosting, outcomeOf, pendingOf, postedOf } from './records.ts';
import type { PaymentFilters } from './search.ts';

interface Props {
  readonly session: Session;
  readonly account: Account;
  /** The account that funds `account`'s overdraft limit, if there is one. */
  readonly lender: Account | undefined;
  /** -1 if the account's debits are shown as positive (assets and expenses), or else 1. */
  readonly sign: bigint;
  readonly search: Partial<PaymentFilters>;
  readonly withControlRecords: boolean;
  readonly none: string;
}

/**
 * Reads the balances at `timestamp` of the account that funds an overdraft limit. Returns undefined
 * if there was no such account then.
 */
export async function lentAt(
  { consoles }: Session,
  lender: Account | undefined,
  timestamp: bigint,
  signal: AbortSignal,
): Promise<Balances | undefined> {
  if (lender === undefined || timestamp < lender.timestamp) return undefined;
  const request = { accountId: lender.id, timestamp };
  return (await consoles.call(Ledger.method.getAccountBalance, request, signal)).balances;
}

/** Renders an account's statement: its transfers with running balances, newest first. */
export function Statement({
  session,
  account,
  lender,
  sign,
  search,
  withControlRecords,
  none,
}: Props): Markup {
  const { consoles, ledgers, format } = session;
  const { ledger } = account;
  const currency = ledgers.of(ledger);
  const holder = decodeU128(account.id);
  const isDebit = ({ transfer }: AccountTransfer) =>
    decodeU128(transfer!.debitAccountId) === holder;
  const changesLimit = (row: AccountTransfer) =>
    lender !== undefined && otherIdOf(holder, row) === decodeU128(lender.id);
  const limits = useRef(new WeakMap<AccountTransfer, bigint>()).current;
  const names = useRef(new Map<bigint, readonly string[]>()).current;
  /**
   * Stores in `limits` the account's overdraft limit at the time of each statement row. It fetches
   * the limit for the newest row, and derives the older ones by undoing the limit changes among the
   * rows. An amount filter may hide such changes, so then it fetches the limit for every row.
   */
  const readLimits = async (rows: readonly AccountTransfer[], signal: AbortSignal) => {
    let limit = 0n;
    for (const [i, row] of rows.entries()) {
      if (i === 0 || search.ifAmountMin !== undefined) {
        const lent = await lentAt(session, lender, row.bookedTimestamp, signal);
        limit = lent === undefined ? 0n : -postedOf(lent);
      }
      limits.set(row, limit);
      if (changesLimit(row) && isPosting(row.transfer!))
        limit += decodeU128(row.transfer!.amount) * (isDebit(row) ? 1n : -1n);
    }
  };
  const change = (row: AccountTransfer) => {
    const amount = sign * decodeU128(row.transfer!.amount) * (isDebit(row) ? -1n : 1n);
    const text = format.money(amount, currency, true);
    // An amount that doesn't change the balance is shown in brackets.
    if (!isPosting(row.transfer!) || changesLimit(row))
      return html`<span class="quiet">(${text})</span>`;
    return html`<span class=${isDebit(row) === sign < 0n ? 'gain' : undefined}>${text}</span>`;
  };
  const columns: Column<AccountTransfer>[] = [
    { name: 'Booked', cell: (row) => timeLabel(format, row.bookedTimestamp) },
    { name: 'Transfer', cell: ({ transfer }) => idLink('transfer', decodeU128(transfer!.id)) },
    { name: 'Outcome', cell: ({ transfer }) => outcomeOf(transfer!) },
    {
      name: 'Other side',
      cell: (row) => counterpartyLink({ session, ledger, id: otherIdOf(holder, row) }, names),
    },
    noteColumn(({ transfer }) => transfer!),
    { name: 'Amount', isNumber: true, cell: change },
    {
      name: 'Balance',
      isNumber: true,
      cell: (row) => format.money(sign * (postedOf(row.balances!) - limits.get(row)!), currency),
    },
    {
      name: 'Pending',
      isNumber: true,
      cell: ({ balances }) =>
        pendingOf(balances!) !== 0n && format.money(sign * pendingOf(balances!), currency),
    },
  ];
  return pagedTable({
    name: 'Statement',
    none,
    columns,
    format,
    read: async (page, signal) => {
      const query = { accountId: account.id, ...search, reversed: true, balances: true };
      const response = await tryWithNotes(signal, (notes, timed) =>
        consoles.call(Ledger.method.getAccountTransfers, { ...query, ...page, notes }, timed),
      );
      const rows = response.transfers.filter(
        ({ transfer }) => withControlRecords || !isControlRecord(transfer!),
      );
      await readLimits(rows, signal);
      await readNames(
        session,
        ledger,
        [holder, ...rows.map((row) => otherIdOf(holder, row))],
        names,
        signal,
      );
      dropOwnParties({ ledger, id: holder }, rows, names);
      return { ...response, rows };
    },
  });
}
