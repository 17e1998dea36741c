import { BorrowerCode, lowestWordsOf, NUMBERED_CODES, OwnCode, TransferCode } from './chart.ts';

// The transfers that archiving must leave on the servers, because the bank recomputes a loan from
// its whole history. Ordinary payments on current accounts and on cash are not among them.

/**
 * A rule that exempts transfers from archiving: those with a code in the code range, on accounts
 * whose id's lowest 32 bits are in the account range. Both ranges are inclusive.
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
 * Ranges of the transfer codes with which a credit line's repayments, backdated corrections and
 * reversals begin, on the borrower's current account.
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
 * The transfers that the bank needs at any age, and that archiving therefore always keeps. A rule
 * can't be dropped later, so the ranges leave space for new codes.
 */
export const KEPT_HISTORY: readonly KeptRows[] = [
  // Principal, interest and fees due, accrued interest, and corrections.
  ...rulesFor([1100, 1999], ALL_CODES),
  // Memo accounts: credit, arrears, written-off claims, control records and names. Deposits too
  // (`IdEnd`).
  ...rulesFor([9000, 9999], ALL_CODES),
  ...rulesFor([OwnCode.interestIncome, OwnCode.interestIncome], ALL_CODES),
  ...ORDER_CODES.flatMap((codes) => rulesFor([BorrowerCode.current, BorrowerCode.current], codes)),
  // Control records are searched by their user data, without naming an account.
  { accountFrom: 0, accountTo: 0xffff_ffff, codeFrom: opening, codeTo: opening + 19 },
];
