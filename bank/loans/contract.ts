import type { Account } from '../../client/index.ts';
import { checkedLayout, pack, unpack } from '../basics/bits.ts';
import { LOAN_NUMBER_MAX } from '../basics/chart.ts';
import { type Day, partsOf } from '../basics/dates.ts';
import { GUARD_PRODUCT } from '../control-records/entries.ts';
import { DUE_DATE_MAX, type Pricing } from '../interest/accrual.ts';
import { DAY_COUNTS } from '../interest/day-count.ts';
import { STEPS } from '../interest/periods.ts';
import { RATE_MAX } from '../interest/terms.ts';
import { LAST_DAY } from '../schedule/agreement.ts';

/**
 * The terms with which a loan was opened. They are stored in the user data of its principal
 * account: the product in `userData32`, the margin in `userData64` (32 bits of two's complement),
 * and the rest in `userData128`.
 * Release 0.2.0 would misread a loan with a number, a negative margin or a due day above 28. Such a
 * loan stores an invalid product (`GUARD_PRODUCT`), which makes that release fail, and has `product
 * << 32 | margin` in `userData64`.
 */
export interface LoanContract extends Pricing {
  /** The business day on which the loan was opened. */
  readonly firstDay: Day;
  /**
   * The loan's number among its borrower's loans, from 1 on. Undefined for the borrower's default
   * credit line, which counts as number 0.
   */
  readonly number?: number;
  /**
   * True if the borrower's current account has its fallback id, because the usual id was taken. Set
   * only for loans with a number from 1 on.
   */
  readonly hasSpareCurrent?: boolean;
  /** True if another system paid the loan out, and it was imported. */
  readonly isImported?: boolean;
}

export type ContractData = Pick<Account, 'userData32' | 'userData64' | 'userData128'>;

/**
 * Bit layout in which a loan's contract is packed into `userData128` of its principal account, from
 * the lowest bit on. It uses 127 of the 128 bits. It is a stored format: never move or resize a
 * field. The fields from `count` to `lateDates` are 0 for a credit line.
 */
export const CONTRACT_LAYOUT = checkedLayout(128, {
  firstDay: 32,
  dueDate: 8,
  /**
   * When the bank's first business day is corrected, loans opened on the old one move to the new
   * one. 1 exempts this loan: it was opened after the correction, on a day that happens to equal
   * the old first day.
   */
  isOnFormerFirstDay: 1,
  number: 10,
  hasSpareCurrent: 1,
  count: 10,
  start: 22,
  every: 12,
  step: 1,
  dayCount: 4,
  isFixed: 1,
  firstDue: 22,
  /**
   * Days by which the monthly due date exceeds the date of the first due day, whose month is too
   * short: 3 for a loan that is due on the 31st, and first on 28 February.
   */
  lateDates: 2,
  isImported: 1,
});
const ALL_ZERO = unpack(CONTRACT_LAYOUT, 0n);

/**
 * Whether release 0.2.0 would misread this loan contract. If so, it is stored under an invalid
 * product number (the guard), so that that release fails instead.
 */
export function needsGuard({
  margin,
  dueDate,
  number = 0,
}: Omit<LoanContract, 'firstDay'>): boolean {
  return margin < 0 || dueDate > 28 || number > 0;
}

/**
 * Whether a decoded contract is valid. False for user data that no release writes, as on another
 * program's account.
 */
export function isContract(contract: LoanContract): boolean {
  const { margin, dueDate, firstDay, number = 0, instalments } = contract;
  if (Math.abs(margin) > RATE_MAX || firstDay < 1 || firstDay > LAST_DAY) return false;
  if (number > LOAN_NUMBER_MAX) return false;
  if (instalments === undefined) return dueDate >= 1 && dueDate <= DUE_DATE_MAX;
  return dueDate === 0 && number > 0 && instalments.every > 0 && instalments.dayCount !== undefined;
}

export function userDataOfContract(
  contract: LoanContract,
  isOnFormerFirstDay: boolean,
): ContractData {
  const { product, margin, firstDay, dueDate, instalments } = contract;
  const { number = 0, hasSpareCurrent = false, isImported = false } = contract;
  const isGuarded = needsGuard(contract);
  const timing = instalments && {
    ...instalments,
    step: STEPS.indexOf(instalments.step),
    dayCount: DAY_COUNTS.indexOf(instalments.dayCount),
    firstDue: instalments.firstDue ?? 0,
    lateDates: instalments.dayOfMonth
      ? instalments.dayOfMonth - partsOf(instalments.firstDue!).date
      : 0,
  };
  const common = { firstDay, dueDate, isOnFormerFirstDay, number, hasSpareCurrent, isImported };
  return {
    userData32: isGuarded ? GUARD_PRODUCT : product,
    userData64: (BigInt(isGuarded ? product : 0) << 32n) | BigInt.asUintN(32, BigInt(margin)),
    userData128: pack(CONTRACT_LAYOUT, { ...ALL_ZERO, ...common, ...timing }),
  };
}

export function contractIn({ userData32, userData64, userData128 }: ContractData): {
  contract: LoanContract;
  isOnFormerFirstDay: boolean;
} {
  const fields = unpack(CONTRACT_LAYOUT, userData128);
  const {
    firstDay,
    dueDate,
    number,
    count,
    start,
    every,
    firstDue,
    lateDates: dateShortfall,
  } = fields;
  const hasSpareCurrent = fields.hasSpareCurrent !== 0;
  const instalments = count > 0 && {
    ...{ count, start, every, step: STEPS[fields.step]!, dayCount: DAY_COUNTS[fields.dayCount]! },
    isFixed: fields.isFixed !== 0,
    ...(firstDue > 0 && { firstDue }),
    ...(dateShortfall > 0 && { dayOfMonth: partsOf(firstDue).date + dateShortfall }),
  };
  const contract = {
    product: userData32 === GUARD_PRODUCT ? Number(userData64 >> 32n) : userData32,
    margin: Number(BigInt.asIntN(32, userData64)),
    firstDay,
    dueDate,
    ...((number > 0 || hasSpareCurrent) && { number, hasSpareCurrent }),
    ...(instalments && { instalments, ...(fields.isImported !== 0 && { isImported: true }) }),
  };
  return { contract, isOnFormerFirstDay: fields.isOnFormerFirstDay !== 0 };
}
