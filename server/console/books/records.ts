import { isBanksTransfer } from '../../../proto/bank/transfers.ts';
import { blockedSidesOf, sidesText } from '../../../proto/block.ts';
import {
  type Account,
  type Balances,
  PendingState,
  type Transfer,
  TransferFlag,
} from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { ownBalanceOf } from '../../../proto/statement.ts';
import { ApiError } from '../cluster/console-client.ts';
import { html, type Markup } from '../parts/html.ts';
import { roleNotice, type Session } from '../parts/session.ts';
import { badge, type Tone, timeLabel } from '../parts/widgets.ts';
import type { Formatter } from '../text/format.ts';
import { decodeU128, idText } from '../text/u128.ts';

type Sums = Omit<Balances, '$typeName'>;

const OUTCOMES: Readonly<Record<number, readonly [Tone, string]>> = {
  [PendingState.PENDING]: ['warn', 'pending'],
  [PendingState.POSTED]: ['good', 'pending, posted'],
  [PendingState.VOIDED]: ['quiet', 'pending, voided'],
  [PendingState.EXPIRED]: ['quiet', 'pending, expired'],
};

/**
 * If `error` says that a read reached archived transfers, returns the timestamp up to which they
 * are archived. Rethrows any other error.
 */
export function horizonIn(error: unknown): bigint {
  const time = error instanceof ApiError && /^archived: .*timestamp (\d+)/.exec(error.message);
  if (!time) throw error;
  return BigInt(time[1]!);
}

export function archivedHint(format: Formatter, horizon: bigint, more = ''): Markup {
  return html`<p class="note">Transfers up to ${timeLabel(format, horizon)} are archived. ${more}</p>`;
}

/** Renders a badge with a transfer's kind and state, such as "booked" or "pending, voided". */
export function outcomeOf({ flags, pendingState }: Transfer): Markup {
  const sides = blockedSidesOf(flags);
  if (sides !== null) {
    if (flags & TransferFlag.VOID_PENDING_TRANSFER) return badge('quiet', 'lifts a block');
    if (pendingState === PendingState.PENDING)
      return badge('warn', sides === 'both' ? 'blocks both sides' : `blocks ${sidesText(sides)}`);
    return badge(
      'quiet',
      pendingState === PendingState.EXPIRED ? 'block, expired' : 'block, lifted',
    );
  }
  if (flags & TransferFlag.POST_PENDING_TRANSFER) return badge('good', 'post');
  if (flags & TransferFlag.VOID_PENDING_TRANSFER) return badge('quiet', 'void');
  return badge(...(OUTCOMES[pendingState] ?? ['good', 'booked']));
}

/**
 * Whether a transfer is a control record: a transfer of 0 in which the bank stores its own state.
 */
export function isControlRecord(transfer: Transfer): boolean {
  const fields = {
    ...transfer,
    debitAccountId: decodeU128(transfer.debitAccountId),
    creditAccountId: decodeU128(transfer.creditAccountId),
    amount: decodeU128(transfer.amount),
    userData128: decodeU128(transfer.userData128),
  };
  return fields.amount === 0n && blockedSidesOf(fields.flags) === null && isBanksTransfer(fields);
}

/** Whether a transfer changes posted balances, which pending transfers and voids do not. */
export function isPosting({ flags }: Transfer): boolean {
  return (flags & (TransferFlag.PENDING | TransferFlag.VOID_PENDING_TRANSFER)) === 0;
}

/** Returns the posted balance: credits less debits, as the command line shows it. */
export function postedOf(sums: Sums): bigint {
  return decodeU128(sums.creditsPosted) - decodeU128(sums.debitsPosted);
}

/** Returns the customer's own balance and the overdraft limit. `lent` is the account that lends it. */
export function ownOf(sums: Sums, lent: Sums | undefined): { balance: bigint; limit: bigint } {
  const decoded = ({ debitsPosted, creditsPosted, creditsPending }: Sums) => ({
    debitsPosted: decodeU128(debitsPosted),
    creditsPosted: decodeU128(creditsPosted),
    creditsPending: decodeU128(creditsPending),
  });
  return ownBalanceOf(decoded(sums), lent && decoded(lent));
}

export function pendingOf(sums: Sums): bigint {
  return decodeU128(sums.creditsPending) - decodeU128(sums.debitsPending);
}

export function flagsText(flags: number, bits: Readonly<Record<string, number>>): string {
  const set = Object.entries(bits).filter(([, bit]) => (flags & bit) !== 0);
  return set.map(([name]) => name.toLowerCase().replaceAll('_', ' ')).join(', ') || 'none';
}

/**
 * Returns label-value rows for the nonzero user data fields, each linked to a search for its value.
 */
export function userDataFacts(record: Account | Transfer): [string, Markup][] {
  const { userData128, userData64, userData32 } = record;
  const values = { 128: decodeU128(userData128), 64: userData64, 32: BigInt(userData32) };
  return ([128, 64, 32] as const).map((bits) => {
    const text = idText(values[bits]);
    const link = html`<a class="id" href="#/find?by=${bits}&value=${text}">${text}</a>`;
    return [`User data ${bits}`, values[bits] === 0n ? null : link];
  });
}

/** Returns a notice if the viewer has no role that may see accounts and transfers, or else null. */
export function booksHidden(session: Session): Markup {
  return roleNotice(session, 'Accounts and transfers are', 'reader');
}

/**
 * Returns a notice that lists what the viewer's grants cover, because other accounts appear not to
 * exist. Returns null if the viewer may read everything.
 */
export function scopeNote({ viewer }: Session): Markup {
  const { name, reads } = viewer;
  if (reads.some(({ ledger, codes }) => ledger === 0 && codes.length === 0)) return null;
  const parts = reads.map(({ ledger, codes }) => {
    const ranges = codes.map(({ first, last }) => (first === last ? first : `${first}–${last}`));
    const where = ledger === 0 ? 'any ledger' : `ledger ${ledger}`;
    return ranges.length === 0 ? where : `${where} with code ${ranges.join(', ')}`;
  });
  const text = `${name} sees only accounts in ${parts.join(', and in ')}. Others are hidden, as if they were not there.`;
  return html`<p class="note">${text}</p>`;
}
