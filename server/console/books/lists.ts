import type { MessageInitShape } from '@bufbuild/protobuf';
import {
  type Account,
  Ledger,
  type QueryAccountsRequestSchema,
  type QueryTransfersRequestSchema,
  type Transfer,
} from '../../../proto/evenkeel/v1/ledger_pb.ts';
import type { Markup } from '../parts/html.ts';
import { idLink, moment } from '../parts/pieces.ts';
import type { Session } from '../parts/session.ts';
import type { Column } from '../parts/table.ts';
import { numberOf } from '../text/u128.ts';
import { namedCode } from './codes.ts';
import { noteColumn, withNotes } from './notes.ts';
import { type PagedRead, pages } from './pages.ts';
import { outcomeOf, postedOf } from './records.ts';

/** The conditions that queries for accounts and for transfers share. */
export type Conditions = Pick<
  MessageInitShape<typeof QueryAccountsRequestSchema>,
  'ifLedger' | 'ifUserData128' | 'ifUserData64' | 'ifUserData32'
>;

// Both queries walk back from the newest row and stop when the page is full, so their cost does not
// grow with the books. Where few rows match, a unit stops after READ_SCAN_ACCOUNTS_MAX accounts or
// READ_SCAN_ROWS_MAX transfers, and the next call goes on from there.

export function accountPages(
  session: Session,
  conditions: Conditions,
  more: Pick<PagedRead<Account>, 'none' | 'finish'>,
): Markup {
  const { consoles, ledgers, format } = session;
  return pages({
    name: 'Accounts',
    columns: accountColumns(session),
    format,
    ...more,
    read: async (page, signal) => {
      const request = { ...conditions, ...page, reversed: true };
      const answer = await consoles.call(Ledger.method.queryAccounts, request, signal);
      await ledgers.learn(answer.accounts, signal);
      return { ...answer, rows: answer.accounts };
    },
  });
}

export function transferPages(
  session: Session,
  conditions: Conditions &
    Pick<MessageInitShape<typeof QueryTransfersRequestSchema>, 'ifReference'>,
  none: string,
): Markup {
  const { consoles, ledgers, format } = session;
  return pages({
    name: 'Transfers',
    none,
    columns: transferColumns(session),
    format,
    read: async (page, signal) => {
      const request = { ...conditions, ...page, reversed: true };
      const answer = await withNotes(signal, (notes, inTime) =>
        consoles.call(Ledger.method.queryTransfers, { ...request, notes }, inTime),
      );
      // The rows are in the order of booking, which for a crossing is after its own timestamp.
      const rows = answer.transfers.map((row) => ({
        ...row.transfer!,
        timestamp: row.bookedTimestamp,
      }));
      await ledgers.learn(rows, signal);
      return { ...answer, rows };
    },
  });
}

export function accountColumns(session: Session): Column<Account>[] {
  const { format, ledgers } = session;
  return [
    { name: 'Account', cell: ({ id }) => idLink('account', numberOf(id)) },
    { name: 'Opened', cell: ({ timestamp }) => moment(format, timestamp) },
    { name: 'Ledger', isNumber: true, cell: ({ ledger }) => ledger },
    { name: 'Code', cell: ({ ledger, code }) => namedCode(session, ledger, code) },
    {
      name: 'Balance',
      isNumber: true,
      cell: (row) => format.money(postedOf(row), ledgers.of(row.ledger)),
    },
  ];
}

export function transferColumns({ format, ledgers }: Session): Column<Transfer>[] {
  return [
    { name: 'Transfer', cell: ({ id }) => idLink('transfer', numberOf(id)) },
    { name: 'Booked', cell: ({ timestamp }) => moment(format, timestamp) },
    { name: 'Outcome', cell: outcomeOf },
    { name: 'Debit account', cell: (row) => idLink('account', numberOf(row.debitAccountId)) },
    { name: 'Credit account', cell: (row) => idLink('account', numberOf(row.creditAccountId)) },
    noteColumn((row) => row),
    {
      name: 'Amount',
      isNumber: true,
      cell: (row) => format.money(numberOf(row.amount), ledgers.of(row.ledger)),
    },
  ];
}
