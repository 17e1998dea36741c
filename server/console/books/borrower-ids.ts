import { html, type Markup } from '../parts/html.ts';
import { idText } from '../text/u128.ts';

/** Every borrower has one account with this code. */
export const CURRENT_CODE = 2010;
/** An id of the bank is `party << 64 | 32 bits | mark << 16 | code` (bank/basics/chart.ts). */
const MARKS = [0xba4bn, 0xba4cn];
/** The institution's own accounts are spread, and so have a greater party than this. */
const PARTY_MAX = 2n ** 64n - 3n;

/** Gives the borrower for whom the bank has made an account, or null for any other account. */
export function borrowerOf(accountId: bigint): bigint | null {
  const party = accountId >> 64n;
  const isMarked = MARKS.includes(BigInt.asUintN(16, accountId >> 16n));
  return isMarked && party > 0n && party <= PARTY_MAX ? party : null;
}

export function borrowerLink(ledger: number, borrower: bigint): Markup {
  return html`<a class="id" href="#/borrower/${ledger}/${idText(borrower)}">${idText(borrower)}</a>`;
}
