// The codes of the bank's accounts and transfers. The files that the comments name are in bank/.

/** A borrower has these accounts under one party, hence in one unit. */
export const BorrowerCode = {
  current: 2010,
  principal: 1110,
  interestDue: 1120,
  feesDue: 1130,
  undrawn: 9010,
} as const;

/** A loan gets each of these memo accounts when it first needs it. */
export const LaterBorrowerCode = {
  /** This much is drawn beyond the limit. */
  overLimit: 9011,
  /** This much of an instalment loan can be collected. */
  overdue: 9030,
  /** This much was written off, and is not recovered. */
  writtenOff: 9040,
  /** This much of an instalment loan's interest and penalty is no income until it is paid. It is no memo. */
  suspense: 1129,
  /** An instalment loan whose contract no longer gives its rate or its due days owes this much. */
  ownTerms: 9031,
} as const;

/** A current account gets the first two with its first overdraft. Only reports have the third. */
export const OverdraftCode = {
  overdraftLimit: 9050,
  overdraftInterest: 1140,
  overdrawn: 1141,
} as const;

/** The institution's own accounts are spread. Each has a code of its own, so a cut has its balance. */
export const OwnCode = {
  cash: 1010,
  accrued: 1190,
  /** All corrections pass through this account, so that a day's total needs only its statement. */
  corrections: 1900,
  interestIncome: 4010,
  feeIncome: 4020,
  losses: 5020,
  granted: 9020,
  diary: 9901,
  diaryContra: 9902,
} as const;

/** An institution gets these with its first write-off, or its first loan with a number. */
export const LaterOwnCode = { recoveries: 4030, arrearsContra: 9090 } as const;

/**
 * The file of an institution names the codes of these accounts. Their ids end with these numbers in
 * place of a code, and so within a range that archiving keeps. The first two are a customer's.
 */
export const IdEnd = {
  deposit: 9100,
  interest: 9101,
  accrued: 9110,
  expense: 9111,
  tax: 9112,
  /** The end of a year takes a code's result from this account to the next. */
  result: 9113,
  retained: 9114,
  /** Imported loans are booked against this account. */
  migration: 9115,
} as const;

/** The claims of names are booked between these spread accounts, in any ledger that has a name. */
export const NameCode = { names: 9903, namesContra: 9904 } as const;

/** The units' clearing accounts have this code. They hold what is between units, and no query lists them. */
export const CLEARING = 0;

/** These numbers stand in the books for ever, so none is ever used for something else. */
export const TransferCode = {
  limit: 1,
  /** With a note, `userData128` is the order's id. */
  draw: 2,
  fee: 3,
  /** A repayment begins with this, whose `userData128` is the amount offered. */
  repayment: 4,
  /** Pays one debt. `userData128` is the repayment's id, or 0 after a refund. */
  payment: 5,
  /**
   * `userData32` is the last day charged, `userData64` the parts of a minor unit that are carried,
   * and `userData128` is `parts dropped << 32 | first day`. Days count from 1970-01-01.
   */
  charge: 6,
  refund: 7,
  /** `userData32` is the product, `userData64` the parts carried, `userData128` `ledger << 32 | day`. */
  total: 8,
  /** A correction begins with one of these: `userData128` is the amount, `userData32` its day. */
  backdatedDraw: 9,
  backdatedRepayment: 10,
  /** The transfer counts from the day in `userData32`. */
  correction: 11,
  /**
   * A correction charges the interest that it adds, with its own id in `userData128`. A second
   * transfer, of 0 on the principal, has the amount there.
   */
  backdatedCharge: 12,
  /** An order has booked the loan's version with the number in `userData32`. */
  turn: 13,
  /** A change of the limit begins with this transfer of 0, whose `userData128` is the new limit. */
  newLimit: 14,
  /** A reversal begins with this transfer of 0, whose `userData128` is the repayment's id. */
  reversal: 15,
  /** What a reversed repayment paid in goes back to cash. `userData128` is the reversal's id. */
  returned: 16,
  /** An order on an instalment loan begins with one of these transfers of 0 (instalments/orders.ts). */
  instalmentRepayment: 17,
  instalmentReversal: 18,
  /** A repayment of an instalment loan is paid in. `userData128` is its id. */
  paidIn: 19,
  /** The interest of an instalment loan differs by this from what the daily totals have accrued. */
  adjustment: 20,
  /** A write-off begins with this transfer of 0. */
  writeOff: 21,
  /** Takes one debt to the losses. */
  loss: 22,
  /** Pays a claim that was written off. `userData128` is the repayment's id. */
  recovery: 23,
  /** Changes what is overdue, or the claim. */
  memo: 24,
  /** A deposit's interest after tax. It counts from the day in `userData32`. A posting begins with a `charge`. */
  interest: 25,
  tax: 26,
  /** The opening of a deposit begins with this transfer of 0, whose `userData128` is the amount paid in, or an import's principal. */
  depositOpened: 27,
  deposited: 28,
  /** This hold closes the account of a term deposit while it runs. */
  lock: 29,
  penalty: 30,
  paidOut: 31,
  /** This hold of 0 closes a deposit for good. `userData128` is the penalty. */
  depositClosed: 32,
  /** New terms, a backdated rate, an import and a cancellation begin with these transfers of 0 (instalments/steps.ts). */
  change: 33,
  repriced: 34,
  imported: 35,
  cancelled: 36,
  /** A waiver begins with this transfer of 0. `userData128` is the amount, or 0 for all, and `userData32` the debt. */
  waiver: 37,
  waived: 38,
  /** Takes back the order in `userData128`, or with 0 the write-off. */
  undo: 39,
  /** Overdue interest becomes principal. */
  capitalised: 40,
  /** Late fees and penalty interest. */
  lateCharge: 41,
  suspended: 42,
  /** From its day on, the totals accrue a loan at the rate in `userData64` less 1, or with 0 by its contract. */
  accrual: 43,
  /** Brings a debt from another system. */
  takenOver: 44,
  /** Follows the mark of an import, with one of its figures. */
  importDetail: 45,
  /** The refund of a fee begins with this transfer of 0. `userData128` is the amount, or 0 for all. */
  feeRefund: 46,
  /** Gives a fee that was paid back to the current account. `userData128` is the refund's id. */
  feeRefunded: 47,
  /**
   * Follows the mark of a waiver or refund, with its amount for the fee whose key is in `userData32`, and
   * that of a repayment, with its amount that counts from the due day there.
   */
  feeShare: 48,
  /** Takes what has paid late charges to an instalment, by way of the fee income. */
  shifted: 49,
  /** An order for an overdraft begins with this transfer of 0, whose `userData128` is the new limit. */
  overdraftOrder: 50,
  overdraftLimit: 51,
  /** Notes what an overdraft has used. overdrafts/use.ts has the layout. */
  overdraftUse: 52,
  /** Takes an overdraft's interest from the current account. */
  overdraftInterest: 53,
  /** Pays out a current account that is being closed. `userData128` is that account. */
  accountPaidOut: 60,
  /**
   * This hold of 0 closes a current account, with a timeout while the closing is prepared. `userData64` is
   * the customer, and `userData128` the last interest.
   */
  accountClosed: 61,
  /** At a renewal these two take the interest from a deposit to the current account, as of the day in `userData32`. */
  interestTaken: 65,
  interestPaidOut: 66,
  /** Brings a deposit and its accrued interest from another system, as of the day in `userData32`. */
  depositImported: 67,
  // The rest are control records. control-records/entries.ts has the layout of each.
  opening: 9001,
  timeZone: 9002,
  terms: 9003,
  closed: 9004,
  cut: 9005,
  closingBalance: 9006,
  worked: 9007,
  /** Claims a name for an account. names/claims.ts has the layout. */
  name: 9008,
  /** Gives the code in `userData32` the class in `userData128`, and the name in its note. */
  chart: 9009,
  /** Only a release that knows the version in `userData32` may use the institution. */
  version: 9010,
  /** Follows the terms of a deposit product. interest/deposit-rules.ts has the layout. */
  depositRules: 9011,
  /** Closes a year into retained earnings. reports/year-end.ts has the layout. */
  yearEnd: 9012,
  /** These two follow the terms of a product that has rules for arrears, or that were backdated. */
  lateRules: 9013,
  backdated: 9014,
  /** A day's work has come this far. days/progress.ts has the layout. */
  progress: 9015,
  /** A loan has refused a backdated rate, and has got it since. days/repricing.ts has the layout. */
  rateRefused: 9016,
  rateTaken: 9017,
  /** The import of the file whose hash is in `userData128` counts from the day in `userData32`. */
  importBegun: 9018,
} as const;

/**
 * Orders on a credit line with a number begin on the current account that all the borrower's loans
 * share. Their codes are higher by this, so that earlier releases don't count them for credit line 0,
 * and their `userData64` is the number.
 */
export const NUMBERED_CODES = 100;

/** A customer's loans, and deposits too, have numbers up to this. */
export const LOAN_NUMBER_MAX = 999;
