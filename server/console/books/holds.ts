import { blockedSidesOf } from '../../../proto/block.ts';
import {
  type Account,
  type AccountTransfer,
  Ledger,
  PendingState,
} from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { html, type Markup } from '../parts/html.ts';
import { showLoaded, useLoaded } from '../parts/loaded.ts';
import type { Session } from '../parts/session.ts';
import { type Column, longTable } from '../parts/table.ts';
import { idLink, section, timeLabel } from '../parts/widgets.ts';
import { decodeU128 } from '../text/u128.ts';
import { counterpartyLink, otherIdOf, readNames } from './counterparties.ts';
import { noteColumn, tryWithNotes } from './notes.ts';
import { horizonIn } from './records.ts';

/**
 * Transfers per call when scanning for an account's holds. No index lists them, so the newest
 * transfers are read until the holds add up to the account's pending balances.
 */
const PAGE_ROWS = 500;
const PAGES_MAX = 10;

interface Props {
  readonly session: Session;
  readonly account: Account;
}

/**
 * Lists an account's holds: the pending transfers that reserve an amount on it, except blocks
 * (freezes).
 */
export function AccountHolds({ session, account }: Props): Markup {
  const { ledgers, format } = session;
  const holder = decodeU128(account.id);
  const money = (minor: bigint) => format.money(minor, ledgers.of(account.ledger), true);
  const loaded = useLoaded((signal) => readHolds(session, account, signal));
  return showLoaded(loaded, ({ holds, isComplete, names }) => {
    const columns: Column<AccountTransfer>[] = [
      { name: 'Hold', cell: ({ transfer }) => idLink('transfer', decodeU128(transfer!.id)) },
      { name: 'Since', cell: (row) => timeLabel(format, row.bookedTimestamp) },
      {
        name: 'Expires',
        cell: ({ transfer }) =>
          transfer!.expiresTimestamp === 0n
            ? 'never'
            : timeLabel(format, transfer!.expiresTimestamp),
      },
      {
        name: 'Other side',
        cell: (row) =>
          counterpartyLink({ session, ledger: account.ledger, id: otherIdOf(holder, row) }, names),
      },
      noteColumn(({ transfer }) => transfer!),
      {
        name: 'Amount',
        isNumber: true,
        cell: ({ transfer }) =>
          money(
            decodeU128(transfer!.amount) *
              (decodeU128(transfer!.debitAccountId) === holder ? -1n : 1n),
          ),
      },
    ];
    if (holds.length === 0 && isComplete) return null;
    return section(
      'Open holds',
      holds.length > 0 && longTable({ name: 'Open holds', columns, rows: holds }, format),
      !isComplete &&
        html`<p class="note">More is reserved by older transfers than these, or by transfers to other units that are under way.</p>`,
    );
  });
}

async function readHolds(session: Session, account: Account, signal: AbortSignal) {
  const pending: AccountTransfer[] = [];
  let left: bigint | undefined;
  let pageToken: Uint8Array = new Uint8Array(0);
  for (let pages = 0; pages < PAGES_MAX && left !== 0n; pages += 1) {
    const query = { accountId: account.id, reversed: true, limit: PAGE_ROWS, pageToken };
    const page = await tryWithNotes(signal, (notes, timed) =>
      session.consoles.call(Ledger.method.getAccountTransfers, { ...query, notes }, timed),
    ).catch(horizonIn);
    if (typeof page === 'bigint') break;
    const found = page.transfers.filter(
      ({ transfer }) => transfer!.pendingState === PendingState.PENDING,
    );
    left ??= decodeU128(page.account!.debitsPending) + decodeU128(page.account!.creditsPending);
    for (const { transfer } of found) left -= decodeU128(transfer!.amount);
    pending.push(...found);
    pageToken = page.nextPageToken;
    if (pageToken.length === 0) left = 0n;
  }
  const holds = pending.filter(
    ({ transfer }) => blockedSidesOf(transfer!.flags) === null && decodeU128(transfer!.amount) > 0n,
  );
  const names = new Map<bigint, readonly string[]>();
  await readNames(
    session,
    account.ledger,
    holds.map((row) => otherIdOf(decodeU128(account.id), row)),
    names,
    signal,
  );
  return { holds, isComplete: left === 0n, names };
}
