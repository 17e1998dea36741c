import type { Account } from '../../client/index.ts';
import { pack, unpack } from '../basics/bits.ts';
import { LOAN_NUMBER_MAX } from '../basics/chart.ts';
import { type Day, partsOf } from '../basics/dates.ts';
import { GUARD_PRODUCT } from '../control-records/entries.ts';
import { DUE_DATE_MAX, type Pricing } from '../interest/accrual.ts';
import { DAY_COUNTS } from '../interest/day-count.ts';
import { STEPS } from '../interest/periods.ts';
import { RATE_MAX } from '../interest/terms.ts';
import { LAST_DAY } from '../schedule/agreement.ts';

/**
 * What a loan was opened with is stored in the user data of its account for the principal: the
 * product in `userData32`, the margin in `userData64`, and the rest in `userData128`.
 *
 * A loan with a number, a negative margin or a due day above 28 has `GUARD_PRODUCT` as its product, and
 * `product << 32 | margin` in `userData64`, with the margin in 32 bits of two's complement. Release
 * 0.2.0 fails on the terms of that product, and so cannot misread the loan.
 */
export interface Contract extends Pricing {
  /** The loan was opened on this business day. */
  readonly firstDay: Day;
  /** A borrower's further loans have a number from 1 on. Without one this is the credit line 0. */
  readonly number?: number;
  /** The current account of a loan with a number has its spare id. */
  readonly hasSpareCurrent?: boolean;
  /** The loan was paid out by another system. */
  readonly isImported?: boolean;
}

export type UserData = Pick<Account, 'userData32' | 'userData64' | 'userData128'>;

/** `isOnFormerFirstDay` says that the loan was opened on a former first day when that day came. */
const FIRST_FIELDS = { firstDay: 32, dueDate: 8, isOnFormerFirstDay: 1 } as const;
const LATER_SHIFT = 41n;
/** A credit line has the count 0. */
const LATER_FIELDS = {
  number: 10,
  hasSpareCurrent: 1,
  count: 10,
  start: 22,
  every: 12,
  step: 1,
  dayCount: 4,
  isFixed: 1,
  firstDue: 22,
  /** The day of the month is this much later than the date of `firstDue`. */
  lateDates: 2,
  isImported: 1,
} as const;
const NO_INSTALMENTS = {
  count: 0,
  start: 0,
  every: 0,
  step: 0,
  dayCount: 0,
  isFixed: 0,
  firstDue: 0,
  lateDates: 0,
};

/** Earlier releases would misread such a contract. */
export function needsGuard({ margin, dueDate, number = 0 }: Omit<Contract, 'firstDay'>): boolean {
  return margin < 0 || dueDate > 28 || number > 0;
}

/** False for user data that no release has written. */
export function isContract({
  margin,
  dueDate,
  firstDay,
  number = 0,
  instalments,
}: Contract): boolean {
  if (Math.abs(margin) > RATE_MAX || firstDay < 1 || firstDay > LAST_DAY) return false;
  if (number > LOAN_NUMBER_MAX) return false;
  if (instalments === undefined) return dueDate >= 1 && dueDate <= DUE_DATE_MAX;
  return dueDate === 0 && number > 0 && instalments.every > 0 && instalments.dayCount !== undefined;
}

export function userDataOfContract(contract: Contract, isOnFormerFirstDay: boolean): UserData {
  const {
    product,
    margin,
    number = 0,
    hasSpareCurrent = false,
    isImported = false,
    instalments,
  } = contract;
  const isGuarded = needsGuard(contract);
  const timing =
    instalments === undefined
      ? NO_INSTALMENTS
      : {
          ...instalments,
          step: STEPS.indexOf(instalments.step),
          dayCount: DAY_COUNTS.indexOf(instalments.dayCount),
          firstDue: instalments.firstDue ?? 0,
          lateDates: instalments.dayOfMonth
            ? instalments.dayOfMonth - partsOf(instalments.firstDue!).date
            : 0,
        };
  return {
    userData32: isGuarded ? GUARD_PRODUCT : product,
    userData64: (BigInt(isGuarded ? product : 0) << 32n) | BigInt.asUintN(32, BigInt(margin)),
    userData128:
      (pack(LATER_FIELDS, { number, hasSpareCurrent, isImported, ...timing }) << LATER_SHIFT) |
      pack(FIRST_FIELDS, { ...contract, isOnFormerFirstDay }),
  };
}

export function contractIn({ userData32, userData64, userData128 }: UserData): {
  contract: Contract;
  isOnFormerFirstDay: boolean;
} {
  const { firstDay, dueDate, isOnFormerFirstDay } = unpack(FIRST_FIELDS, userData128);
  const later = userData128 >> LATER_SHIFT;
  const contract = {
    product: userData32 === GUARD_PRODUCT ? Number(userData64 >> 32n) : userData32,
    margin: Number(BigInt.asIntN(32, userData64)),
    firstDay,
    dueDate,
    ...(later !== 0n && laterFieldsIn(later)),
  };
  return { contract, isOnFormerFirstDay: isOnFormerFirstDay !== 0 };
}

function laterFieldsIn(packed: bigint): Partial<Contract> {
  const fields = unpack(LATER_FIELDS, packed);
  const { number, count, start, every, firstDue, lateDates } = fields;
  const hasSpareCurrent = fields.hasSpareCurrent !== 0;
  if (count === 0) return { number, hasSpareCurrent };
  const [step, dayCount] = [STEPS[fields.step]!, DAY_COUNTS[fields.dayCount]!];
  const instalments = {
    count,
    start,
    every,
    step,
    dayCount,
    isFixed: fields.isFixed !== 0,
    ...(firstDue > 0 && { firstDue }),
    ...(lateDates > 0 && { dayOfMonth: partsOf(firstDue).date + lateDates }),
  };
  return {
    number,
    hasSpareCurrent,
    instalments,
    ...(fields.isImported !== 0 && { isImported: true }),
  };
}
