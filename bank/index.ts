export { type Band, type LoanBook, loanBook } from './arrears/loan-book.ts';
export {
  BorrowerCode,
  LaterBorrowerCode,
  LaterOwnCode,
  OverdraftCode,
  OwnCode,
  TransferCode,
} from './basics/chart.ts';
export { type Day, formatDay, parseDay } from './basics/dates.ts';
export { BankError, type BankErrorCode, BusyError } from './basics/error.ts';
export { KEPT_HISTORY, type KeptRows } from './basics/kept.ts';
export { type AccountClosing, type ClosedAccount, closeAccount } from './closing/close.ts';
export type { ClosedDay } from './control-records/control-records.ts';
export {
  type Bill,
  estimate,
  type Footprint,
  type Measured,
  type Prices,
} from './cost/estimate.ts';
export { footprintOf } from './cost/footprint.ts';
export { measure } from './cost/measure.ts';
export { type NewCurrentAccount, type OpenedAccount, openAccount } from './customers/current.ts';
export { checkDay, type DayCheck } from './days/check.ts';
export { type Closed, closeDay, closeEndedDays } from './days/close.ts';
export { type DayExceptions, dayExceptions } from './days/exceptions.ts';
export { DEFAULT_RATES, type Rates, WorkPace } from './days/pace.ts';
export { type Repriced, repriceLoans } from './days/repricing.ts';
export type { NamedStrays } from './days/strays.ts';
export { firstUnworkedDay, type WorkedDay, workDays } from './days/work.ts';
export { type ClosingOptions, closeDeposit, previewClose } from './deposits/close.ts';
export { Deposit } from './deposits/deposit.ts';
export { type NewDeposit, openDeposit } from './deposits/open.ts';
export { type DepositPlan, type DepositPlanRequest, planDeposit } from './deposits/plan.ts';
export type { ClosingPreview, Ending, PostedInterest } from './deposits/quote.ts';
export {
  type DepositStanding,
  depositStandingOf,
} from './deposits/standing.ts';
export { type ImportedAccount, importAccounts, type RunningAccount } from './imports/accounts.ts';
export type { ImportOptions } from './imports/batch.ts';
export { type ImportedLine, importCreditLines, type RunningLine } from './imports/credit-lines.ts';
export {
  type DepositImportOptions,
  type ImportedDeposit,
  importDeposit,
  importDeposits,
  type RunningDeposit,
} from './imports/deposits.ts';
export type { AccountDetails } from './imports/details.ts';
export type { LoanChange } from './instalments/changes.ts';
export {
  IMPORT_BATCH,
  type ImportPlan,
  LoanImport,
} from './instalments/import.ts';
export { type NewInstalmentLoan, openInstalmentLoan } from './instalments/open.ts';
export type { RunningLoan } from './instalments/running-loan.ts';
export { type LoanSchedule, readSchedule } from './instalments/schedule.ts';
export type { NewTerms, Undoing } from './instalments/servicing.ts';
export { type Chart, type ChartCode, type CodeClass, chartOf } from './institution/chart.ts';
export { type Charter, parseCharter } from './institution/charter.ts';
export { Institution } from './institution/institution.ts';
export type { FieldChange } from './institution/left-out.ts';
export { openInstitution } from './institution/open.ts';
export type { AccruedInterest } from './interest/accrued.ts';
export type { DepositRules, PenaltyRule, Tier } from './interest/deposit-rules.ts';
export type { Renewal } from './interest/deposit-term.ts';
export { formatRate, parseRate } from './interest/rate.ts';
export type { LateRules, Terms } from './interest/terms.ts';
export { Loan } from './loans/loan.ts';
export { loansOf } from './loans/of-borrower.ts';
export { openLoan } from './loans/open.ts';
export type { Order, OrderNote, Receipt } from './loans/order.ts';
export { dayOfOpening, dayOfOrder } from './loans/order-day.ts';
export { payOffOfLine } from './loans/standing.ts';
export type { FeeRefund, Waiver } from './loans/waiver.ts';
export { type Claim, claimName } from './names/claim.ts';
export {
  allNames,
  type ClaimedName,
  type NamedAccount,
  namesOf,
  resolveNames,
} from './names/claims.ts';
export { isIban, parseName } from './names/name.ts';
export {
  bookCorrection,
  bookDraw,
  bookFee,
  bookRepayment,
  cancelLoan,
  changeLoan,
  chargeFee,
  correct,
  draw,
  previewChange,
  previewRepayment,
  refundFee,
  repay,
  reverseRepayment,
  type Standing,
  setLimit,
  standingOf,
  standingsOf,
  undoOrder,
  waive,
  writeOff,
} from './orders.ts';
export {
  type NewOverdraft,
  type OverdraftStanding,
  overdraftOf,
  setOverdraft,
} from './overdraft-orders.ts';
export { recoverOverdraft, writeOffOverdraft } from './overdrafts/write-off.ts';
export { type Journal, type JournalLine, journal } from './reports/journal.ts';
export type { Position } from './reports/position.ts';
export { listPositions, type PositionPage, type PositionTotal } from './reports/positions.ts';
export {
  type BalanceSheet,
  balanceSheet,
  type ProfitAndLoss,
  profitAndLoss,
  type ReportLine,
  type ReportSection,
} from './reports/reports.ts';
export { type ClosedYear, closeYear } from './reports/year-end.ts';
export type { Agreement, Schedule } from './schedule/agreement.ts';
export type { Change } from './schedule/change.ts';
export type { Fee } from './schedule/fees.ts';
export { type NewSchedule, type Plan, type PlanRequest, planLoan } from './schedule/plan.ts';
export type { Instalment } from './schedule/rows.ts';
export { formatEvery, parseDayCount, parseEvery, parseRounding } from './schedule/text.ts';
export {
  type CustomerStatement,
  readStatement,
  type StatementLine,
  type StatementRequest,
} from './statements/by-days.ts';
export {
  type CreditReceipt,
  creditAsOf,
  type DatedCredit,
  type DatedTransfer,
} from './value-dates/credit.ts';
