import type { Denominated } from '../../../proto/currency.ts';
import { html, type Markup } from '../parts/html.ts';
import { parseAmount } from '../text/amount.ts';
import { parseDayEnd, parseDayStart } from '../text/time.ts';
import { bytesOf } from '../text/u128.ts';

/** The fields of a search for payments, as the address has them. Each may be empty. */
export interface SearchTexts {
  readonly amount: string;
  readonly from: string;
  readonly to: string;
}

/** Queries of one account and of all take these conditions. */
export interface Search {
  readonly fromTimestamp: bigint;
  readonly toTimestamp: bigint;
  readonly ifAmountMin: { readonly case: 'amountMin'; readonly value: Uint8Array };
  readonly ifAmountMax: { readonly case: 'amountMax'; readonly value: Uint8Array };
}

/** Days are those of the browser's zone. An amount needs its `currency`. Throws RangeError. */
export function searchOf(
  { amount, from, to }: SearchTexts,
  currency: Denominated | undefined,
): Partial<Search> {
  const times = {
    fromTimestamp: from === '' ? 0n : parseDayStart(from),
    toTimestamp: to === '' ? 0n : parseDayEnd(to),
  };
  if (to !== '' && times.fromTimestamp > times.toTimestamp)
    throw new RangeError('The first day is after the last.');
  if (amount.trim() === '') return times;
  if (currency === undefined)
    throw new RangeError('An amount needs a customer or a ledger, which has its decimal places.');
  const value = bytesOf(parseAmount(amount, currency.scale));
  return {
    ...times,
    ifAmountMin: { case: 'amountMin', value },
    ifAmountMax: { case: 'amountMax', value },
  };
}

export function searchFields({ amount, from, to }: SearchTexts): Markup {
  return html`
    <label>Amount <input name="amount" inputmode="decimal" size="10" defaultValue=${amount} autocomplete="off" /></label>
    <label>First day <input type="date" name="from" defaultValue=${from} /></label>
    <label>Last day <input type="date" name="to" defaultValue=${to} /></label>`;
}

export function controlRecordsField(isChecked: boolean, text: string): Markup {
  return html`<label class="check"><input type="checkbox" name="all" value="1" defaultChecked=${isChecked} /> ${text}</label>`;
}
