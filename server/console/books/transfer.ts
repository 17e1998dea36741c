import { h } from 'preact';
import {
  Ledger,
  PendingState,
  type Transfer,
  TransferFlag,
} from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { ApiError, type ConsoleClient } from '../cluster/console-client.ts';
import { html, type Markup } from '../parts/html.ts';
import { showLoaded, useLoaded } from '../parts/loaded.ts';
import type { Session } from '../parts/session.ts';
import { facts, heading, idLink, section, tiles, timeLabel } from '../parts/widgets.ts';
import { decodeU128, parseNumber, u128Bytes } from '../text/u128.ts';
import { Author } from './author.ts';
import { noteSection, tryWithNotes } from './notes.ts';
import {
  archivedHint,
  booksHidden,
  flagsText,
  horizonIn,
  outcomeOf,
  scopeNote,
  userDataFacts,
} from './records.ts';

/**
 * Maximum transfers per account to scan for a pending transfer's post or void, which no index
 * points to.
 */
const ROWS_SEARCHED_MAX = 1_000;

interface Props {
  readonly session: Session;
  readonly id: string;
}

export function TransferView(props: Props): Markup {
  return [
    heading(html`Transfer <span class="id">${props.id}</span>`),
    booksHidden(props.session) ?? [scopeNote(props.session), h(TransferDetails, props)],
  ];
}

function TransferDetails({ session, id }: Props): Markup {
  const { consoles, ledgers, format } = session;
  const loaded = useLoaded(async (signal) => {
    const ids = [u128Bytes(parseNumber(id))];
    const found = await tryWithNotes(signal, (notes, timed) =>
      consoles.call(Ledger.method.lookupTransfers, { ids, notes }, timed),
    ).catch(horizonIn);
    if (typeof found === 'bigint') return { horizon: found };
    const { transfers } = found;
    await ledgers.ensureLoaded(transfers, signal);
    const [transfer] = transfers;
    return { transfer, end: transfer && (await findPostOrVoid(consoles, transfer, signal)) };
  });
  return showLoaded(loaded, ({ transfer, end, horizon }) => {
    if (horizon !== undefined) return archivedHint(format, horizon, 'This id is from before then.');
    if (transfer === undefined) {
      return html`<p class="note">There is no such transfer. A transfer that was refused is not stored.</p>`;
    }
    const { ledger, pendingState, expiresTimestamp } = transfer;
    const money = (amount: Uint8Array) => format.money(decodeU128(amount), ledgers.of(ledger));
    const link = (kind: 'account' | 'transfer', bytes: Uint8Array) =>
      idLink(kind, decodeU128(bytes), true);
    const isPosted = pendingState === PendingState.POSTED;
    const isTimed = pendingState === PendingState.PENDING || pendingState === PendingState.EXPIRED;
    const tooFar = `one that is not among the next ${format.count(ROWS_SEARCHED_MAX)} of its accounts`;
    return [
      section(
        'What moved',
        tiles([
          { name: 'Amount', value: money(transfer.amount), about: outcomeOf(transfer) },
          ...(end && isPosted ? [{ name: 'Posted of it', value: money(end.amount) }] : []),
        ]),
        facts([
          ['Debit account', link('account', transfer.debitAccountId)],
          ['Credit account', link('account', transfer.creditAccountId)],
          [
            'Its pending transfer',
            decodeU128(transfer.pendingId) === 0n ? null : link('transfer', transfer.pendingId),
          ],
          [
            isPosted ? 'Posted by' : 'Voided by',
            end ? link('transfer', end.id) : isEnded(transfer) ? tooFar : null,
          ],
        ]),
      ),
      noteSection(transfer),
      section(
        'Details',
        facts([
          ['Booked', timeLabel(format, transfer.timestamp)],
          [
            'Booked by',
            session.viewer.roles.includes('auditor') ? h(Author, { session, transfer }) : null,
          ],
          ['Ended', end ? timeLabel(format, end.timestamp) : null],
          [
            'Expiry',
            isTimed && expiresTimestamp !== 0n ? timeLabel(format, expiresTimestamp) : null,
          ],
          ['Ledger', `${ledger} (${ledgers.of(ledger).currency})`],
          ['Code', transfer.code],
          ['Flags', flagsText(transfer.flags, TransferFlag)],
          ...userDataFacts(transfer),
        ]),
      ),
    ];
  });
}

function isEnded({ pendingState }: Transfer): boolean {
  return pendingState === PendingState.POSTED || pendingState === PendingState.VOIDED;
}

/**
 * Finds the transfer that posted or voided `pending`, or returns undefined. It scans both accounts,
 * because one may have too many later transfers, or be hidden from the viewer.
 */
async function findPostOrVoid(
  consoles: ConsoleClient,
  pending: Transfer,
  signal: AbortSignal,
): Promise<Transfer | undefined> {
  if (!isEnded(pending)) return undefined;
  for (const accountId of [pending.debitAccountId, pending.creditAccountId]) {
    const request = { accountId, fromTimestamp: pending.timestamp, limit: ROWS_SEARCHED_MAX };
    const page = await consoles
      .call(Ledger.method.getAccountTransfers, request, signal)
      .catch((error: unknown) => {
        if (error instanceof ApiError && error.code === 'not_found') return null;
        horizonIn(error);
        return null;
      });
    const found = page?.transfers.find(
      ({ transfer }) => decodeU128(transfer!.pendingId) === decodeU128(pending.id),
    );
    if (found !== undefined) return found.transfer;
  }
  return undefined;
}
