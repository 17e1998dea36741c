import { type DayExceptions, formatDay, type Institution } from '../../bank/index.ts';
import { formatId } from '../../tools/terminal/parse.ts';
import { plural } from './institutions.ts';

/** Maximum number of exceptions of one kind that are printed as text. JSON has them all. */
const LISTED_MAX = 100;

/** Returns a heading with up to `LISTED_MAX` of its `items`, or nothing if there are none. */
function listed(heading: string, items: readonly string[]): string[] {
  const more = items.length > LISTED_MAX ? [`and ${items.length - LISTED_MAX} more`] : [];
  return items.length === 0 ? [] : [[heading, ...items.slice(0, LISTED_MAX), ...more].join('\n  ')];
}

export function refusedText({ ledger }: Institution, { refused }: DayExceptions): string[] {
  return listed(
    `${ledger.currency}: ${plural(refused.length, 'booking')} refused; end-of-day processing tries again each day`,
    refused,
  );
}

export function uncorrectedText({ ledger }: Institution, { uncorrected }: DayExceptions): string[] {
  return listed(
    `${ledger.currency}: ${plural(uncorrected.length, 'credit')} with an earlier value day; correct the interest with 'evenkeel account credit --transfer ID'`,
    uncorrected.map(
      ({ transferId, bookedOn }) =>
        `transfer ${formatId(transferId)}, booked on ${formatDay(bookedOn)}`,
    ),
  );
}
