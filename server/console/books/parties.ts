import { h } from 'preact';
import { Bank } from '../../../proto/evenkeel/v1/bank_pb.ts';
import type { AccountTransfer } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { bankCodeOf, isBanksOwn, isLimitId, roleOfParty } from '../../../proto/statement.ts';
import { askBank, readsAllCodes } from '../cluster/bank.ts';
import { html, type Markup } from '../parts/html.ts';
import { useLoaded } from '../parts/loaded.ts';
import { idLink, userText } from '../parts/pieces.ts';
import type { Session } from '../parts/session.ts';
import { idText, numberOf } from '../text/u128.ts';
import { NOTES_MS_MAX } from './notes.ts';

/** So many accounts' names are asked for at a time. */
const NAMES_AT_ONCE = 100;

interface Props {
  readonly session: Session;
  readonly ledger: number;
  readonly id: bigint;
}

export function otherIdOf(holder: bigint, { transfer }: AccountTransfer): bigint {
  const debit = numberOf(transfer!.debitAccountId);
  return debit === holder ? numberOf(transfer!.creditAccountId) : debit;
}

/** Links to the other account of a statement's row. One of the bank's own has words for its id. */
export function otherSide(props: Props): Markup {
  const { id, ledger } = props;
  return isBanksOwn(id, ledger) ? h(OwnAccount, props) : idLink('account', id);
}

function OwnAccount({ session, ledger, id }: Props): Markup {
  const { value: chart } = useLoaded((signal) => session.charts.of(ledger, signal));
  const name = isLimitId(id) ? 'Overdraft limit' : chart?.get(bankCodeOf(id, ledger) ?? 0);
  return html`<a href="#/account/${idText(id)}">${userText(name || 'Account of the bank')}</a>`;
}

/** Takes a note's party from each row in which it is not the other party of the account `id`. */
export async function dropOwnParties(
  { session: { consoles, viewer }, ledger, id }: Props,
  rows: readonly AccountTransfer[],
  signal: AbortSignal,
): Promise<void> {
  const noted = rows.filter(
    ({ transfer }) => transfer!.note?.partyName || transfer!.note?.partyAccount,
  );
  const ids = [...new Set(noted.flatMap((row) => [id, otherIdOf(id, row)]))];
  const names = new Map<bigint, readonly string[]>();
  for (let at = 0; at < ids.length && readsAllCodes(viewer, ledger); at += NAMES_AT_ONCE) {
    const some = ids.slice(at, at + NAMES_AT_ONCE);
    const request = { ledger, accountIds: some.map(String) };
    // The rows are shown even if the unit with the names is down.
    const inTime = AbortSignal.any([signal, AbortSignal.timeout(NOTES_MS_MAX)]);
    const answer = await askBank(consoles, Bank.method.resolveNames, request, inTime).catch(
      () => null,
    );
    if (answer === null) break;
    for (const [i, one] of some.entries()) names.set(one, answer.names[i]!.names);
  }
  const side = (of: bigint) => ({ id: of, names: names.get(of) ?? [] });
  for (const row of noted) {
    const { note, creditAccountId } = row.transfer!;
    const partyAccount = note!.partyAccount.replace(/[\s-]/g, '').toUpperCase();
    const booking = { ledger, isCredit: numberOf(creditAccountId) === id, partyAccount };
    if (roleOfParty(booking, side(id), side(otherIdOf(id, row))) !== 'other')
      Object.assign(note!, { partyName: '', partyAccount: '' });
  }
}
