import { BorrowerCode, lowestWordsOf, NUMBERED_CODES, OwnCode, TransferCode } from './chart.ts';

// The transfers that archiving must leave on the servers, because the bank recomputes a loan from
// its whole history. Ordinary payments on current accounts and on cash are not among them.

/**
 * A rule that exempts transfers from being archived and deleted. It matches a transfer whose code
 * is from `codeFrom` to `codeTo`, and that touches an account whose id's lowest 32 bits (which
 * encode the kind of account) are from `accountFrom` to `accountTo`. Bounds are inclusive.
 */
export interface KeptRows {
  readonly accountFrom: number;
  readonly accountTo: number;
  readonly codeFrom: number;
  readonly codeTo: number;
}

type Range = readonly [from: number, to: number];

const ALL_CODES: Range = [0, 0xffff];
const { repayment, backdatedDraw, backdatedRepayment, reversal, opening } = TransferCode;
/**
 * Ranges of transfer codes on a current account that archiving must keep, because a credit line is
 * recomputed from them: repayments, backdated draws and repayments, and reversals.
 */
const ORDER_CODES: readonly Range[] = [0, NUMBERED_CODES].flatMap((offset): Range[] => [
  [repayment + offset, repayment + offset],
  [backdatedDraw + offset, backdatedRepayment + offset],
  [reversal + offset, reversal + offset],
]);

function rulesFor([first, last]: Range, [codeFrom, codeTo]: Range): KeptRows[] {
  const lasts = lowestWordsOf(last);
  return lowestWordsOf(first).map((accountFrom, i) => {
    return { accountFrom, accountTo: lasts[i]!, codeFrom, codeTo };
  });
}

/**
 * Rules for the transfers that must never be archived and deleted, because the bank recomputes
 * loans and deposits from their whole history. A rule can't be dropped later, so the ranges leave
 * space for new codes.
 */
export const KEPT_HISTORY: readonly KeptRows[] = [
  // Principal, interest and fees due, accrued interest, and corrections.
  ...rulesFor([1100, 1999], ALL_CODES),
  // Off-balance-sheet accounts (undrawn credit, arrears, written-off claims, settings and IBANs),
  // and deposits, whose ids end in this range too.
  ...rulesFor([9000, 9999], ALL_CODES),
  ...rulesFor([OwnCode.interestIncome, OwnCode.interestIncome], ALL_CODES),
  ...ORDER_CODES.flatMap((codes) => rulesFor([BorrowerCode.current, BorrowerCode.current], codes)),
  // The transfers that store the bank's settings and closed days are searched by user data, without
  // naming an account.
  { accountFrom: 0, accountTo: 0xffff_ffff, codeFrom: opening, codeTo: opening + 19 },
];
