export { BorrowerCode, OwnCode, TransferCode } from './basics/chart.ts';
export { type Day, formatDay, parseDay } from './basics/dates.ts';
export { BankError, type BankErrorCode, BusyError } from './basics/error.ts';
export {
  type Bill,
  estimate,
  type Footprint,
  type Measured,
  type Prices,
} from './cost/estimate.ts';
export { footprintOf } from './cost/footprint.ts';
export { measure } from './cost/measure.ts';
export { checkDay, type DayCheck } from './days/check.ts';
export { type Closed, closeDay, closeEndedDays } from './days/close.ts';
export { DEFAULT_RATES, type Rates, WorkPace } from './days/pace.ts';
export { firstUnworkedDay, type WorkedDay, workDays } from './days/work.ts';
export type { ClosedDay } from './diary/diary.ts';
export { type Chart, type ChartCode, type CodeClass, chartOf } from './institution/chart.ts';
export { type Charter, formatRate, parseCharter, parseRate } from './institution/charter.ts';
export { Institution } from './institution/institution.ts';
export { openInstitution } from './institution/open.ts';
export type { Terms } from './interest/terms.ts';
export { bookCorrection, correct } from './loans/correct.ts';
export { bookDraw, bookFee, chargeFee, draw } from './loans/draw.ts';
export { setLimit } from './loans/limit.ts';
export { Loan } from './loans/loan.ts';
export { openLoan } from './loans/open.ts';
export type { Order, OrderNote, Receipt } from './loans/order.ts';
export { dayOfOpening, dayOfOrder } from './loans/order-day.ts';
export { bookRepayment, repay } from './loans/repay.ts';
export { reverseRepayment } from './loans/reverse.ts';
export { type Standing, standingOf } from './loans/standing.ts';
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
  type BalanceSheet,
  balanceSheet,
  type ProfitAndLoss,
  profitAndLoss,
  type ReportLine,
  type ReportSection,
} from './reports/reports.ts';
