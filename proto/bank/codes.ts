// The codes of the bank's accounts and transfers. File names in the comments are relative to bank/.

/**
 * Account codes of a borrower's current account and loan. These accounts share one party (id
 * prefix), and so one unit.
 */
export const BorrowerCode = {
  current: 2010,
  principal: 1110,
  interestDue: 1120,
  feesDue: 1130,
  undrawn: 9010,
} as const;

/** Codes of a loan's auxiliary accounts, each of which is created when first needed. */
export const LaterBorrowerCode = {
  /** Memo account: the principal drawn beyond the credit limit. */
  overLimit: 9011,
  /** Memo account: the amount of an instalment loan that is due and can be collected. */
  overdue: 9030,
  /** Memo account: the amount written off and not yet recovered. */
  writtenOff: 9040,
  /**
   * Interest in suspense (non-accrual): an instalment loan's interest and penalties that become
   * income only when paid. Not a memo account.
   */
  suspense: 1129,
  /**
   * Memo account: the pay-off amount of an instalment loan whose rate or due dates differ from its
   * original contract. End-of-day processing finds such loans by this balance.
   */
  ownTerms: 9031,
} as const;

/**
 * Account codes for overdrafts. The accounts for the limit and for interest due are created with a
 * current account's first overdraft. `overdrawn` exists only as a line in reports.
 */
export const OverdraftCode = {
  overdraftLimit: 9050,
  overdraftInterest: 1140,
  overdrawn: 1141,
} as const;

/**
 * Codes of the institution's general-ledger accounts, which are spread (sharded) over all units.
 * Each has its own code, so a trial balance shows its balance. `diary` and `diaryContra` hold the
 * control records.
 */
export const OwnCode = {
  cash: 1010,
  accrued: 1190,
  /**
   * Transit account for all backdated corrections, so that a day's interest total can find them in
   * a single statement.
   */
  corrections: 1900,
  interestIncome: 4010,
  feeIncome: 4020,
  losses: 5020,
  granted: 9020,
  diary: 9901,
  diaryContra: 9902,
} as const;

/**
 * Codes of the general-ledger accounts that are created with an institution's first write-off or
 * first numbered loan.
 */
export const LaterOwnCode = { recoveries: 4030, arrearsContra: 9090 } as const;

/**
 * Id suffixes (lowest 16 bits) of the accounts whose codes the institution configures itself. The
 * fixed suffix stands in for the code, and keeps the ids in a range that is never archived.
 * `deposit` and `interest` are a customer's accounts.
 */
export const IdEnd = {
  deposit: 9100,
  interest: 9101,
  accrued: 9110,
  expense: 9111,
  tax: 9112,
  /**
   * Year-end closing moves an income or expense code's result from this account to `retained`
   * (retained earnings).
   */
  result: 9113,
  retained: 9114,
  /** The contra account against which imported loans are booked. */
  migration: 9115,
} as const;

/**
 * Codes of the 2 accounts between which account names (IBANs or account numbers) are registered, as
 * transfers of 0. Any ledger with such names has them.
 */
export const NameCode = { names: 9903, namesContra: 9904 } as const;

/**
 * Account code of the units' clearing accounts, which hold the amounts moved between units. Account
 * queries don't list them.
 */
export const CLEARING = 0;

/**
 * The codes of the bank's transfers. They are stored permanently, so a number is never reused for
 * something else.
 */
export const TransferCode = {
  limit: 1,
  /** Disburses a loan. If it carries a transfer note, `userData128` is the loan order's id. */
  draw: 2,
  fee: 3,
  /** First transfer of a repayment on a credit line. `userData128` is the amount offered. */
  repayment: 4,
  /**
   * Pays one of a loan's debts. `userData128` is the repayment's id, or 0 if the payment follows an
   * interest refund.
   */
  payment: 5,
  /**
   * Charges accrued interest for a period. `userData32` is the last day charged, `userData64` the
   * fraction of a minor unit carried forward, and `userData128` is `fraction dropped by rounding <<
   * 32 | first day`. Days count from 1970-01-01.
   */
  charge: 6,
  refund: 7,
  /**
   * Accrues one day's interest for a whole product. `userData32` is the product, `userData64` the
   * fraction of a minor unit carried forward, and `userData128` is `ledger << 32 | day`.
   */
  total: 8,
  /**
   * First transfer of a backdated draw on a credit line. `userData128` is the amount, and
   * `userData32` the value day.
   */
  backdatedDraw: 9,
  /**
   * First transfer of a backdated repayment on a credit line. `userData128` is the amount, and
   * `userData32` the value day.
   */
  backdatedRepayment: 10,
  /** Adjusts a loan's balance retroactively, with the value day in `userData32`. */
  correction: 11,
  /**
   * Charges the extra interest that a backdated correction causes, with the correction's id in
   * `userData128`. A second transfer with this code, of 0 on the principal account, has the amount
   * in `userData128`.
   */
  backdatedCharge: 12,
  /**
   * A loan's version record, for optimistic concurrency: a transfer of 0 that each loan order
   * books, with the version number in `userData32`.
   */
  turn: 13,
  /** Transfer of 0 that begins a change of a credit limit. `userData128` is the new limit. */
  newLimit: 14,
  /**
   * Transfer of 0 that begins the reversal of a credit line's repayment. `userData128` is the
   * repayment's id.
   */
  reversal: 15,
  /**
   * Returns the money of a reversed repayment to where it came from. `userData128` is the
   * reversal's id.
   */
  returned: 16,
  /** Transfer of 0 that begins a repayment of an instalment loan (instalments/orders.ts). */
  instalmentRepayment: 17,
  /** Transfer of 0 that begins the reversal of an instalment loan's repayment. */
  instalmentReversal: 18,
  /**
   * Pays cash into the current account for a repayment of an instalment loan. `userData128` is the
   * repayment's id.
   */
  paidIn: 19,
  /**
   * Books the difference between an instalment loan's scheduled interest and what the daily
   * interest totals have accrued for it.
   */
  adjustment: 20,
  /** Transfer of 0 that begins a write-off. */
  writeOff: 21,
  /** Moves one of a loan's debts (principal, interest or fees) to the losses in a write-off. */
  loss: 22,
  /** A payment on a written-off debt. `userData128` is the repayment's id. */
  recovery: 23,
  /** Updates one of a loan's memo accounts, such as the overdue amount or the written-off claim. */
  memo: 24,
  /**
   * Credits a deposit's interest after tax, with the value day in `userData32`. It follows the
   * `charge` transfer that begins the interest posting.
   */
  interest: 25,
  tax: 26,
  /**
   * Transfer of 0 that begins the opening of a deposit. `userData128` is the amount paid in, or an
   * imported deposit's principal.
   */
  depositOpened: 27,
  deposited: 28,
  /**
   * A pending transfer that keeps a term deposit's account closed during its term, so that no money
   * moves.
   */
  lock: 29,
  penalty: 30,
  paidOut: 31,
  /**
   * A pending transfer of 0 that closes a deposit for good. `userData128` is the early-withdrawal
   * penalty.
   */
  depositClosed: 32,
  /**
   * Transfer of 0 that begins a change of an instalment loan's terms. `repriced` begins a
   * backdated rate, `imported` an import and `cancelled` a cancellation (instalments/events.ts).
   */
  change: 33,
  repriced: 34,
  imported: 35,
  cancelled: 36,
  /**
   * Transfer of 0 that begins a waiver. `userData128` is the amount, or 0 for all, and `userData32`
   * the kind of debt.
   */
  waiver: 37,
  waived: 38,
  /**
   * Begins the undoing of the loan order whose id is in `userData128`, or of the write-off if that
   * is 0.
   */
  undo: 39,
  /** Capitalises overdue interest: adds it to the principal. */
  capitalised: 40,
  /** Charges late fees and penalty interest. */
  lateCharge: 41,
  suspended: 42,
  /**
   * Transfer of 0 that sets the rate at which the daily interest totals accrue a loan from this day
   * on. `userData64` is the rate + 1, or 0 for the contract's rate.
   */
  accrual: 43,
  /** Books a debt of a loan that is imported from another system. */
  takenOver: 44,
  /**
   * Stores one of an imported loan's opening amounts. These transfers follow the import's version
   * record.
   */
  importDetail: 45,
  /** Transfer of 0 that begins a fee refund. `userData128` is the amount, or 0 for all. */
  feeRefund: 46,
  /** Returns a paid fee to the current account. `userData128` is the refund's id. */
  feeRefunded: 47,
  /**
   * Records how an amount is allocated, directly after a loan's version record. For a waiver or
   * refund: the amount for the fee whose key is in `userData32`. For a repayment: the amount that
   * counts from the due date in `userData32`.
   */
  feeShare: 48,
  /**
   * Reallocates money that had paid late charges, or prepaid the last instalments, to an overdue
   * instalment, through the fee income account.
   */
  shifted: 49,
  /** Transfer of 0 that begins a change of an overdraft. `userData128` is the new limit. */
  overdraftOrder: 50,
  overdraftLimit: 51,
  /**
   * Records the amount by which an account was overdrawn at the end of a day. overdrafts/use.ts has
   * the layout.
   */
  overdraftUse: 52,
  /** Collects overdraft interest from the current account. */
  overdraftInterest: 53,
  /**
   * Reserves the cut of an overdraft limit while the account is blocked for debits.
   * overdrafts/limit-cut.ts has its 2 pending transfers.
   */
  limitCut: 54,
  /**
   * Transfer of 0 that stores a part of a correction of value dates. interest/value-shifts.ts has the
   * layout.
   */
  valueShift: 55,
  /** Pays money into a current or savings account as of the value day in its note. */
  datedCredit: 56,
  /**
   * Transfer of 0 that marks a credit's value date as corrected, under an id derived from the
   * credit's. `userData32` is the value day, `userData128` the interest and `userData64` its tax.
   */
  valueDated: 57,
  /**
   * Pays out the balance of a current account that is being closed. `userData128` is that account's
   * id.
   */
  accountPaidOut: 60,
  /**
   * A pending transfer of 0 that closes a current account: with a timeout while the closing is
   * prepared, then without. `userData64` is the customer, and `userData128` the final overdraft
   * interest.
   */
  accountClosed: 61,
  /**
   * At a term deposit's renewal, this transfer and `interestPaidOut` move the interest from the
   * deposit to the current account. `userData32` is the value day.
   */
  interestTaken: 65,
  interestPaidOut: 66,
  /**
   * Books a deposit and its accrued interest that are imported from another system. `userData32` is
   * the value day.
   */
  depositImported: 67,
  /**
   * Books the balance of a current account that is imported from another system. `userData128` is a
   * hash of its row, and `userData32` the day as of which it counts.
   */
  accountImported: 68,
  // The rest are control records. control-records/entries.ts has the layout of each.
  opening: 9001,
  timeZone: 9002,
  terms: 9003,
  closed: 9004,
  cut: 9005,
  closingBalance: 9006,
  worked: 9007,
  /** Registers a name (IBAN or account number) for an account. names/claims.ts has the layout. */
  name: 9008,
  /**
   * Control record for the chart of accounts: `userData32` is an account code, `userData128` its
   * class, and the transfer note its name.
   */
  chart: 9009,
  /**
   * Control record with the version of the institution's stored data in `userData32`. A release
   * that doesn't know that version refuses the institution.
   */
  version: 9010,
  /**
   * Control record with a deposit product's rules, after its terms record.
   * interest/deposit-rules.ts has the layout.
   */
  depositRules: 9011,
  /** Closes a year's result into retained earnings. reports/year-end.ts has the layout. */
  yearEnd: 9012,
  /** Control record with a loan product's late-payment rules, after its terms record. */
  lateRules: 9013,
  /** Control record that marks the preceding product terms as backdated. */
  backdated: 9014,
  /**
   * Control record with a checkpoint from which end-of-day processing can resume. days/progress.ts
   * has the layout.
   */
  progress: 9015,
  /**
   * Control record: a backdated rate could not be applied to a loan, and must be retried.
   * days/repricing.ts has the layout.
   */
  rateRefused: 9016,
  /**
   * Control record: a backdated rate that had failed (`rateRefused`) has now been applied to the
   * loan.
   */
  rateTaken: 9017,
  /**
   * Control record of a loan import: `userData128` is the hash that identifies the file, and
   * `userData32` the day as of which it counts.
   */
  importBegun: 9018,
  /**
   * Control record: end-of-day processing could not book on the loan, deposit or overdraft whose
   * account is in `userData128`. The note has the reason.
   */
  bookingRefused: 9019,
  /** Control record: the credit whose id is in `userData128` has an earlier value day in its note. */
  valueDayIgnored: 9020,
} as const;

/**
 * Offset added to the code of the first transfer of a repayment, correction or reversal on a
 * numbered credit line, whose number is in `userData64`. That transfer is on the current account,
 * which all the borrower's loans share, so earlier releases would otherwise count it for credit
 * line 0.
 */
export const NUMBERED_CODES = 100;

/** The highest number of a customer's loan or deposit. */
export const LOAN_NUMBER_MAX = 999;
