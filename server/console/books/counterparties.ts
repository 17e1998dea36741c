import { h } from 'preact';
import { IdEnd } from '../../../proto/bank/codes.ts';
import { bankCodeOf, isDepositId } from '../../../proto/bank/ids.ts';
import { BLOCK_ACCOUNT_MARK } from '../../../proto/block.ts';
import { Bank } from '../../../proto/evenkeel/v1/bank_pb.ts';
import type { AccountTransfer } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { isBankOwned, isLimitId, roleOfParty } from '../../../proto/statement.ts';
import { callBank, readsAllCodes } from '../cluster/bank.ts';
import { html, type Markup } from '../parts/html.ts';
import { useLoaded } from '../parts/loaded.ts';
import type { Session } from '../parts/session.ts';
import { idLink, userText } from '../parts/widgets.ts';
import { decodeU128, idText } from '../text/u128.ts';

/** Maximum accounts whose IBANs and numbers are resolved in one call. */
const NAMES_AT_ONCE = 100;
const NAMES_MS_MAX = 3_000;
/**
 * Labels of the bank's internal accounts whose ids end in a marker instead of an account code, by
 * that marker.
 */
const LABELS_BY_ID_END: Readonly<Record<number, string>> = {
  [IdEnd.interest]: 'Interest on a deposit',
  [IdEnd.accrued]: 'Accrued interest payable',
  [IdEnd.expense]: 'Interest expense',
  [IdEnd.tax]: 'Withholding tax',
  [IdEnd.result]: 'Result of a year',
  [IdEnd.retained]: 'Retained earnings',
};

/** The IBANs and account numbers of accounts, by account id. */
export type NamesById = ReadonlyMap<bigint, readonly string[]>;

interface Props {
  readonly session: Session;
  readonly ledger: number;
  readonly id: bigint;
}

export function otherIdOf(holder: bigint, { transfer }: AccountTransfer): bigint {
  const debit = decodeU128(transfer!.debitAccountId);
  return debit === holder ? decodeU128(transfer!.creditAccountId) : debit;
}

/**
 * Renders a link to a transfer's counterparty account. Its label is the IBAN or account number, the
 * customer, the name in the chart of accounts, or failing those the id.
 */
export function counterpartyLink(props: Props, names: NamesById): Markup {
  const { id, ledger } = props;
  if (isBankOwned(id, ledger)) return h(InternalAccountLink, props);
  const own = names.get(id) ?? [];
  const name = own.find((one) => /^[A-Z]{2}\d\d/.test(one)) ?? own[0];
  const party = bankCodeOf(id, ledger) === null ? null : idText(id >> 64n);
  const words = party && `${isDepositId(id) ? 'Deposit of customer' : 'Customer'} ${party}`;
  if (name === undefined && words === null) return idLink('account', id);
  return html`<a class=${name && 'id'} href="#/account/${idText(id)}" title=${idText(id)}>${name ?? words}</a>`;
}

function InternalAccountLink({ session, ledger, id }: Props): Markup {
  const { value: chart } = useLoaded((signal) => session.charts.of(ledger, signal));
  const code = bankCodeOf(id, ledger) ?? 0;
  const name = isLimitId(id)
    ? 'Overdraft limit'
    : (LABELS_BY_ID_END[code] ?? chart?.get(code)?.name);
  const other =
    BigInt.asUintN(32, id >> 32n) === BigInt(BLOCK_ACCOUNT_MARK) ? 'Blocks' : 'Account of the bank';
  return html`<a href="#/account/${idText(id)}">${userText(name || other)}</a>`;
}

/**
 * Loads into `names` the IBANs and account numbers of those accounts in `all` that it doesn't have
 * yet. Best effort: it stops at the first error or timeout.
 */
export async function readNames(
  { consoles, viewer }: Session,
  ledger: number,
  all: readonly bigint[],
  names: Map<bigint, readonly string[]>,
  signal: AbortSignal,
): Promise<void> {
  const ids = [...new Set(all)].filter((id) => !names.has(id) && !isBankOwned(id, ledger));
  // The timeout lets the rows be shown even if the unit that stores the names is down.
  const timed = AbortSignal.any([signal, AbortSignal.timeout(NAMES_MS_MAX)]);
  for (let at = 0; at < ids.length && readsAllCodes(viewer, ledger); at += NAMES_AT_ONCE) {
    const some = ids.slice(at, at + NAMES_AT_ONCE);
    const request = { ledger, accountIds: some.map(String) };
    const response = await callBank(consoles, Bank.method.resolveNames, request, timed).catch(
      () => null,
    );
    if (response === null) break;
    for (const [i, one] of some.entries()) names.set(one, response.names[i]!.names);
  }
}

/**
 * A transfer's remittance information (note) can name one party, and payer and payee see the same
 * note. The statement of account `id` should show only the counterparty, so this clears, in place,
 * the party's name and account wherever they are not the counterparty's.
 */
export function dropOwnParties(
  { ledger, id }: Omit<Props, 'session'>,
  rows: readonly AccountTransfer[],
  names: NamesById,
): void {
  const side = (of: bigint) => ({ id: of, names: names.get(of) ?? [] });
  for (const row of rows) {
    const { note, creditAccountId } = row.transfer!;
    if (!note?.partyName && !note?.partyAccount) continue;
    const partyAccount = note.partyAccount.replace(/[\s-]/g, '').toUpperCase();
    const booking = { ledger, isCredit: decodeU128(creditAccountId) === id, partyAccount };
    if (roleOfParty(booking, side(id), side(otherIdOf(id, row))) !== 'other')
      Object.assign(note, { partyName: '', partyAccount: '' });
  }
}
