import type { MessageInitShape } from '@bufbuild/protobuf';
import { h } from 'preact';
import { currencyOf } from '../../../proto/currency.ts';
import {
  type Account,
  Ledger,
  type QueryAccountsRequestSchema,
  type QueryTransfersRequestSchema,
  type Transfer,
} from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { limitAccountId } from '../../../proto/statement.ts';
import { html, type Markup } from '../parts/html.ts';
import { useLoaded } from '../parts/loaded.ts';
import type { Session } from '../parts/session.ts';
import type { Column } from '../parts/table.ts';
import { idLink, timeLabel } from '../parts/widgets.ts';
import { decodeU128, u128Bytes } from '../text/u128.ts';
import { namedCode } from './codes.ts';
import { counterpartyLink, type NamesById, readNames } from './counterparties.ts';
import { noteColumn, tryWithNotes } from './notes.ts';
import { type PagedRead, pagedTable } from './paged-table.ts';
import { outcomeOf, ownOf } from './records.ts';
import type { PaymentFilters } from './search.ts';

/** The filters that account queries and transfer queries have in common. */
export type QueryFilters = Pick<
  MessageInitShape<typeof QueryAccountsRequestSchema>,
  'ifLedger' | 'ifCode' | 'ifUserData128' | 'ifUserData64' | 'ifUserData32'
>;

// Both queries scan back from the newest row and stop when the page is full, so their cost does not
// grow with the data. If few rows match, a unit stops after READ_SCAN_ACCOUNTS_MAX accounts or
// READ_SCAN_ROWS_MAX transfers, and the next call continues from there.

/** An account in a list, with the account that lends it an overdraft limit, if there is one. */
export type ListedAccount = Account & { readonly lender?: Account | undefined };

export async function withLenders(
  { consoles }: Session,
  accounts: readonly Account[],
  signal: AbortSignal,
): Promise<ListedAccount[]> {
  const ids = accounts.map(({ id }) => limitAccountId(decodeU128(id)));
  const found =
    ids.length === 0
      ? []
      : (await consoles.call(Ledger.method.lookupAccounts, { ids: ids.map(u128Bytes) }, signal))
          .accounts;
  return accounts.map((account, i) => ({
    ...account,
    lender: found.find(({ id, ledger }) => decodeU128(id) === ids[i] && ledger === account.ledger),
  }));
}

/** Formats the customer's own balance, with any overdraft limit beside it. */
export function balanceText(
  { format, ledgers }: Session,
  account: ListedAccount,
  sign = 1n,
): string {
  const { balance, limit } = ownOf(account, account.lender);
  const money = (minor: bigint) => format.money(minor, ledgers.of(account.ledger));
  return `${money(sign * balance)}${limit > 0n ? ` (overdraft limit ${money(limit)})` : ''}`;
}

export function accountPages(
  session: Session,
  conditions: QueryFilters,
  more: Pick<PagedRead<ListedAccount>, 'none' | 'finish'>,
): Markup {
  const { consoles, ledgers, format } = session;
  const signs = new Map<string, bigint>();
  return pagedTable({
    name: 'Accounts',
    columns: accountColumns(session, signs),
    format,
    ...more,
    read: async (page, signal) => {
      const request = { ...conditions, ...page, reversed: true };
      const response = await consoles.call(Ledger.method.queryAccounts, request, signal);
      await ledgers.ensureLoaded(response.accounts, signal);
      for (const one of response.accounts)
        signs.set(`${one.ledger} ${one.code}`, await session.charts.signOf(one, signal));
      return { ...response, rows: await withLenders(session, response.accounts, signal) };
    },
  });
}

export function transferPages(
  session: Session,
  conditions: QueryFilters &
    Partial<PaymentFilters> &
    Pick<MessageInitShape<typeof QueryTransfersRequestSchema>, 'ifReference'>,
  none: string,
): Markup {
  const { consoles, ledgers, format } = session;
  const names = new Map<bigint, readonly string[]>();
  return pagedTable({
    name: 'Transfers',
    none,
    columns: transferColumns(session, names),
    format,
    read: async (page, signal) => {
      const request = { ...conditions, ...page, reversed: true };
      const response = await tryWithNotes(signal, (notes, timed) =>
        consoles.call(Ledger.method.queryTransfers, { ...request, notes }, timed),
      );
      // Rows are sorted by booking time, which for a cross-unit transfer is later than its own
      // timestamp.
      const rows = response.transfers.map((row) => ({
        ...row.transfer!,
        timestamp: row.bookedTimestamp,
      }));
      await ledgers.ensureLoaded(rows, signal);
      for (const [ledger, own] of Map.groupBy(rows, (row) => row.ledger)) {
        const ids = own.flatMap((row) => [row.debitAccountId, row.creditAccountId].map(decodeU128));
        await readNames(session, ledger, ids, names, signal);
      }
      return { ...response, rows };
    },
  });
}

/**
 * Returns the columns of a table of accounts. `signs` maps "<ledger> <code>" to -1 where debit
 * balances are shown as positive. The default is 1.
 */
export function accountColumns(
  session: Session,
  signs?: ReadonlyMap<string, bigint>,
): Column<ListedAccount>[] {
  const { format } = session;
  return [
    { name: 'Account', cell: ({ id }) => idLink('account', decodeU128(id)) },
    { name: 'Opened', cell: ({ timestamp }) => timeLabel(format, timestamp) },
    { name: 'Ledger', isNumber: true, cell: ({ ledger }) => ledger },
    { name: 'Code', cell: ({ ledger, code }) => namedCode(session, ledger, code) },
    {
      name: 'Balance',
      isNumber: true,
      cell: (row) => balanceText(session, row, signs?.get(`${row.ledger} ${row.code}`)),
    },
  ];
}

export function transferColumns(
  session: Session,
  names: NamesById = new Map(),
): Column<Transfer>[] {
  const { format, ledgers } = session;
  const side = (ledger: number, id: Uint8Array) =>
    counterpartyLink({ session, ledger, id: decodeU128(id) }, names);
  return [
    { name: 'Transfer', cell: ({ id }) => idLink('transfer', decodeU128(id)) },
    { name: 'Booked', cell: ({ timestamp }) => timeLabel(format, timestamp) },
    { name: 'Outcome', cell: outcomeOf },
    { name: 'Debit account', cell: (row) => side(row.ledger, row.debitAccountId) },
    { name: 'Credit account', cell: (row) => side(row.ledger, row.creditAccountId) },
    noteColumn((row) => row),
    {
      name: 'Amount',
      isNumber: true,
      cell: (row) => format.money(decodeU128(row.amount), ledgers.of(row.ledger)),
    },
  ];
}

/** Renders a drop-down of the ledgers that the viewer may read, with `ledger` selected. */
export function ledgerField(session: Session, ledger: string): Markup {
  return h(LedgerField, { session, ledger });
}

function LedgerField({
  session,
  ledger,
}: {
  readonly session: Session;
  readonly ledger: string;
}): Markup {
  const { value: ledgers = [] } = useLoaded((signal) => session.ledgers.list(signal));
  const readable = ledgers.filter(({ number }) =>
    session.viewer.reads.some((grant) => grant.ledger === 0 || grant.ledger === number),
  );
  return html`<label>Ledger <select name="ledger">
      <option value="">all</option>
      ${readable.map(
        ({ number, ...named }) =>
          html`<option key=${number} value=${number} defaultSelected=${`${number}` === ledger}>${`${number} (${[...new Set([named.currency, currencyOf(named)])].join(', ')})`}</option>`,
      )}
    </select></label>`;
}
