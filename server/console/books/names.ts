import { Bank, BankStatus } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { callBank, isRefused, readsAllCodes } from '../cluster/bank.ts';
import { html, type Markup } from '../parts/html.ts';
import { useLoaded } from '../parts/loaded.ts';
import type { Session } from '../parts/session.ts';
import { idLink } from '../parts/widgets.ts';
import { parseNumber } from '../text/u128.ts';

/**
 * Parses `text` as an id of up to `bits` bits. Returns null if it is not written as one, and so may
 * be an IBAN or account number. Throws RangeError for a malformed or oversized id.
 */
export function idOrNull(text: string, bits = 128): bigint | null {
  const isLongNumber = couldBeName(text) && BigInt(text) >= 2n ** BigInt(bits);
  return /^\s*(\d+\s*$|0x)/i.test(text) && !isLongNumber ? parseNumber(text, bits) : null;
}

/** Whether `text` could be an account number as well as a decimal id: it has 5 to 34 digits. */
export function couldBeName(text: string): boolean {
  return /^\s*\d{5,34}\s*$/.test(text);
}

/**
 * Returns the ids of the accounts with this IBAN or account number, in `ledger`, or in all ledgers
 * if that is 0. Throws RangeError if `text` is malformed.
 */
export async function accountsNamed(
  { consoles }: Session,
  text: string,
  signal: AbortSignal,
  ledger = 0,
): Promise<bigint[]> {
  try {
    const request = { ledger, names: [text] };
    const { accounts } = await callBank(consoles, Bank.method.resolveNames, request, signal);
    return accounts.flatMap(({ accountId }) => (accountId === '' ? [] : BigInt(accountId)));
  } catch (error) {
    if (!isRefused(error, BankStatus.UNSPECIFIED)) throw error;
    const why = (error as Error).message.replace(/^.*?names\[0\]: /, '');
    throw new RangeError(`“${text}” is neither an id nor a name: ${why}.`);
  }
}

interface NamesProps {
  readonly session: Session;
  readonly ledger: number;
  readonly accountId: bigint;
}

/**
 * Renders an account's IBANs and account numbers, loaded without holding up the rest of the page.
 */
export function AccountNames({ session, ledger, accountId }: NamesProps): Markup {
  const { value = [], error } = useLoaded(async (signal) => {
    const { consoles, viewer } = session;
    if (!readsAllCodes(viewer, ledger) && !viewer.roles.includes('lender')) return [];
    const request = { ledger, accountIds: [`${accountId}`] };
    return (await callBank(consoles, Bank.method.resolveNames, request, signal)).names[0]!.names;
  });
  if (error !== null)
    return html`<p class="quiet">The account's names could not be read: ${error.message}</p>`;
  if (value.length === 0) return null;
  return html`<dl class="facts names"><div>
    <dt>IBAN or account number</dt>${value.map((name) => html`<dd class="id">${name}</dd>`)}
  </div></dl>`;
}

interface AmbiguityProps {
  readonly session: Session;
  readonly text: string;
  /** The ledger to search. The default is all ledgers. */
  readonly ledger?: number;
  /** Whether the page already shows this account, so that it needs no warning. */
  readonly isShown: (accountId: bigint) => boolean;
}

/**
 * Warns if the typed digits, which are read as an id first, are also another account's account
 * number.
 */
export function AmbiguityWarning({ session, text, ledger, isShown }: AmbiguityProps): Markup {
  const { value = [] } = useLoaded(async (signal) =>
    couldBeName(text) ? accountsNamed(session, text, signal, ledger) : [],
  );
  return value
    .filter((id) => !isShown(id))
    .map(
      (id) =>
        html`<p class="note warn">${text} is also the number of account ${idLink('account', id)}.</p>`,
    );
}
