import { h } from 'preact';
import { IdEnd } from '../../../proto/bank/codes.ts';
import { bankCodeOf, isDepositId } from '../../../proto/bank/ids.ts';
import { BLOCK_ACCOUNT_MARK } from '../../../proto/block.ts';
import { Bank } from '../../../proto/evenkeel/v1/bank_pb.ts';
import type { AccountTransfer } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { isBanksOwn, isLimitId, roleOfParty } from '../../../proto/statement.ts';
import { askBank, readsAllCodes } from '../cluster/bank.ts';
import { html, type Markup } from '../parts/html.ts';
import { useLoaded } from '../parts/loaded.ts';
import { idLink, userText } from '../parts/pieces.ts';
import type { Session } from '../parts/session.ts';
import { idText, numberOf } from '../text/u128.ts';

/** So many accounts' names are asked for at a time. */
const NAMES_AT_ONCE = 100;
const NAMES_MS_MAX = 3_000;
/** The ids of these accounts do not end with their codes. */
const WORDS_BY_ID_END: Readonly<Record<number, string>> = {
  [IdEnd.interest]: 'Interest on a deposit',
  [IdEnd.accrued]: 'Accrued interest payable',
  [IdEnd.expense]: 'Interest expense',
  [IdEnd.tax]: 'Withholding tax',
  [IdEnd.result]: 'Result of a year',
  [IdEnd.retained]: 'Retained earnings',
};

/** The IBANs and account numbers of some accounts, by their ids. */
export type Names = ReadonlyMap<bigint, readonly string[]>;

interface Props {
  readonly session: Session;
  readonly ledger: number;
  readonly id: bigint;
}

export function otherIdOf(holder: bigint, { transfer }: AccountTransfer): bigint {
  const debit = numberOf(transfer!.debitAccountId);
  return debit === holder ? numberOf(transfer!.creditAccountId) : debit;
}

/** Links to an account by what people know it by: its IBAN or number, its customer, or its name in the chart. */
export function otherSide(props: Props, names: Names): Markup {
  const { id, ledger } = props;
  if (isBanksOwn(id, ledger)) return h(OwnAccount, props);
  const own = names.get(id) ?? [];
  const name = own.find((one) => /^[A-Z]{2}\d\d/.test(one)) ?? own[0];
  const party = bankCodeOf(id, ledger) === null ? null : idText(id >> 64n);
  const words = party && `${isDepositId(id) ? 'Deposit of customer' : 'Customer'} ${party}`;
  if (name === undefined && words === null) return idLink('account', id);
  return html`<a class=${name && 'id'} href="#/account/${idText(id)}" title=${idText(id)}>${name ?? words}</a>`;
}

function OwnAccount({ session, ledger, id }: Props): Markup {
  const { value: chart } = useLoaded((signal) => session.charts.of(ledger, signal));
  const code = bankCodeOf(id, ledger) ?? 0;
  const name = isLimitId(id)
    ? 'Overdraft limit'
    : (WORDS_BY_ID_END[code] ?? chart?.get(code)?.name);
  const other =
    BigInt.asUintN(32, id >> 32n) === BigInt(BLOCK_ACCOUNT_MARK) ? 'Blocks' : 'Account of the bank';
  return html`<a href="#/account/${idText(id)}">${userText(name || other)}</a>`;
}

/** Adds the names of those accounts of a ledger that `names` lacks, as far as they can be read. */
export async function readNames(
  { consoles, viewer }: Session,
  ledger: number,
  all: readonly bigint[],
  names: Map<bigint, readonly string[]>,
  signal: AbortSignal,
): Promise<void> {
  const ids = [...new Set(all)].filter((id) => !names.has(id) && !isBanksOwn(id, ledger));
  // The rows are shown even if the unit with the names is down.
  const inTime = AbortSignal.any([signal, AbortSignal.timeout(NAMES_MS_MAX)]);
  for (let at = 0; at < ids.length && readsAllCodes(viewer, ledger); at += NAMES_AT_ONCE) {
    const some = ids.slice(at, at + NAMES_AT_ONCE);
    const request = { ledger, accountIds: some.map(String) };
    const answer = await askBank(consoles, Bank.method.resolveNames, request, inTime).catch(
      () => null,
    );
    if (answer === null) break;
    for (const [i, one] of some.entries()) names.set(one, answer.names[i]!.names);
  }
}

/** Takes a note's party from each row in which it is not the other party of the account `id`. */
export function dropOwnParties(
  { ledger, id }: Omit<Props, 'session'>,
  rows: readonly AccountTransfer[],
  names: Names,
): void {
  const side = (of: bigint) => ({ id: of, names: names.get(of) ?? [] });
  for (const row of rows) {
    const { note, creditAccountId } = row.transfer!;
    if (!note?.partyName && !note?.partyAccount) continue;
    const partyAccount = note.partyAccount.replace(/[\s-]/g, '').toUpperCase();
    const booking = { ledger, isCredit: numberOf(creditAccountId) === id, partyAccount };
    if (roleOfParty(booking, side(id), side(otherIdOf(id, row))) !== 'other')
      Object.assign(note, { partyName: '', partyAccount: '' });
  }
}
