import type { CurrencyFields } from '../../../proto/currency.ts';
import { html, type Markup } from '../parts/html.ts';
import { parseAmount } from '../text/amount.ts';
import { parseDayEnd, parseDayStart } from '../text/time.ts';
import { u128Bytes } from '../text/u128.ts';

/** The unparsed fields of a payment search, as in the URL. Each may be empty. */
export interface SearchTexts {
  readonly amount: string;
  readonly from: string;
  readonly to: string;
}

/**
 * The time and amount filters of a payment search, as fields of a transfer query, either of one
 * account or of all.
 */
export interface PaymentFilters {
  readonly fromTimestamp: bigint;
  readonly toTimestamp: bigint;
  readonly ifAmountMin: { readonly case: 'amountMin'; readonly value: Uint8Array };
  readonly ifAmountMax: { readonly case: 'amountMax'; readonly value: Uint8Array };
}

/**
 * Parses the search fields into query filters. Days are in the browser's time zone. Throws
 * RangeError for bad input, or for an amount without a `currency`.
 */
export function searchOf(
  { amount, from, to }: SearchTexts,
  currency: CurrencyFields | undefined,
): Partial<PaymentFilters> {
  const times = {
    fromTimestamp: from === '' ? 0n : parseDayStart(from),
    toTimestamp: to === '' ? 0n : parseDayEnd(to),
  };
  if (to !== '' && times.fromTimestamp > times.toTimestamp)
    throw new RangeError('The first day is after the last.');
  if (amount.trim() === '') return times;
  if (currency === undefined)
    throw new RangeError('An amount needs a customer or a ledger, which has its decimal places.');
  const value = u128Bytes(parseAmount(amount, currency.scale));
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
