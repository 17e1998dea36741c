import { BorrowerCode, lowestWordsOf, NUMBERED_CODES, OwnCode, TransferCode } from './chart.ts';

// The bank works a loan out from its rows, however old, so archiving leaves these on the servers.
// Ordinary payments on current accounts and on cash are not among them.

/** Keeps the transfers with these codes on accounts whose ids end in these 32 bits. Both ends count. */
export interface KeptRows {
  readonly accountFrom: number;
  readonly accountTo: number;
  readonly codeFrom: number;
  readonly codeTo: number;
}

type Range = readonly [from: number, to: number];

const ALL_CODES: Range = [0, 0xffff];
const { repayment, backdatedDraw, backdatedRepayment, reversal, opening } = TransferCode;
/** Orders on a credit line begin on the current account with these codes. */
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

/** Every horizon has these rules. None can be dropped later, so the ranges have room for new codes. */
export const KEPT_HISTORY: readonly KeptRows[] = [
  // Principal, interest and fees due, accrued interest, and corrections.
  ...rulesFor([1100, 1999], ALL_CODES),
  // Memo accounts: credit, arrears, claims, the diary and the names. Deposits too (`IdEnd`).
  ...rulesFor([9000, 9999], ALL_CODES),
  ...rulesFor([OwnCode.interestIncome, OwnCode.interestIncome], ALL_CODES),
  ...ORDER_CODES.flatMap((codes) => rulesFor([BorrowerCode.current, BorrowerCode.current], codes)),
  // Control records are searched by their user data, without naming an account.
  { accountFrom: 0, accountTo: 0xffff_ffff, codeFrom: opening, codeTo: opening + 19 },
];
