import { blockedSidesOf, sidesText } from '../../../proto/block.ts';
import {
  type Account,
  AccountFlag,
  Ledger,
  type Transfer,
} from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { html, type Markup } from '../parts/html.ts';
import type { Session } from '../parts/session.ts';
import type { Column } from '../parts/table.ts';
import { idLink, section, timeLabel } from '../parts/widgets.ts';
import { decodeU128 } from '../text/u128.ts';
import { briefNote, tryWithNotes } from './notes.ts';
import { pagedTable } from './paged-table.ts';

/** Lists the blocks (freezes) in force on an account. Returns null if its flags show none. */
export function AccountBlocks({
  session,
  account,
}: {
  session: Session;
  account: Account;
}): Markup {
  const { consoles, ledgers, format } = session;
  const sides = [
    account.flags & AccountFlag.DEBITS_BLOCKED && 'debits',
    account.flags & AccountFlag.CREDITS_BLOCKED && 'credits',
    account.flags & AccountFlag.AMOUNT_BLOCKED && 'an amount',
  ].filter(Boolean);
  if (sides.length === 0) return null;
  const columns: Column<Transfer>[] = [
    { name: 'Block', cell: ({ id }) => idLink('transfer', decodeU128(id)) },
    {
      name: 'Stops',
      cell: ({ flags, amount }) =>
        blockedSidesOf(flags) === 'amount'
          ? format.money(decodeU128(amount), ledgers.of(account.ledger))
          : sidesText(blockedSidesOf(flags)!),
    },
    { name: 'Reason', cell: briefNote },
    { name: 'Since', cell: ({ timestamp }) => timeLabel(format, timestamp) },
    {
      name: 'Ends',
      cell: ({ expiresTimestamp: end }) =>
        end === 0n ? 'when it is lifted' : timeLabel(format, end),
    },
  ];
  return section(
    'Blocks',
    html`<p class="note warn">The account is blocked for ${sides.join(' and ')}.</p>`,
    pagedTable({
      name: 'Blocks',
      none: 'The last block has just ended.',
      columns,
      format,
      read: async (page, leaving) => {
        const query = { accountId: account.id, blocks: true, reversed: true, ...page };
        const response = await tryWithNotes(leaving, (notes, signal) =>
          consoles.call(Ledger.method.getAccountTransfers, { ...query, notes }, signal),
        );
        return { ...response, rows: response.transfers.map(({ transfer }) => transfer!) };
      },
    }),
  );
}
