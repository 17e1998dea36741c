import type { NewTransfer, Note, Transfer } from '../../client/index.ts';
import { pack, unpack } from '../basics/bits.ts';
import { OwnCode, siblingId, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { DAY_COUNTS } from '../interest/day-count.ts';
import { partsOfRules } from '../interest/deposit-rules.ts';
import { DEBTS, EARLY, type LateRules, ROUNDINGS, type Terms } from '../interest/terms.ts';

/**
 * The diary's entries are transfers of 0 between its two accounts. `userData64` names the ledger and
 * the page, so that the books' index finds a page. Each closed day has a page; the set-up has page 0.
 */
export const SET_UP_PAGE = 0;

export interface Entry {
  readonly code: number;
  readonly page: Day;
  readonly userData32: number;
  readonly userData128: bigint;
  readonly note?: Note;
}

/** A unit was cut at this time, which belongs to the closed day. */
export interface Cut {
  readonly unit: number;
  readonly timestamp: bigint;
}

/** The accounts of one code had this many more posted debits than credits at the cut. */
export interface ClosingBalance {
  readonly code: number;
  readonly balance: bigint;
}

/** No file can name this product. */
export const GUARD_PRODUCT = 0;

const TEXT_BYTES = 16;
/** The parts of a notice to earlier releases have this place, which no part of a zone's name has. */
const NOTICE = 0xffff_ffff;
/** A rate's sign is this bit of the day count's byte, so that earlier releases fail on it. */
const NEGATIVE = 0x80;
/** The rounding `even` sets this bit there, for the same reason. */
const EVEN = 0x40;

/**
 * Version 1 has loans with numbers, and version 2 the revised rules of schedules (schedule/amortization.ts),
 * deposits, closed years and all that services a loan. Version 3 has the amended rules of late charges
 * and new terms, overdrafts, and deposits that renew or were imported. An institution without an entry
 * has version 0.
 */
export const BOOKS_VERSION = 3;

export function pageKey(ledger: number, page: Day): bigint {
  return (BigInt(ledger) << 32n) | BigInt(page);
}

export function transferOf(
  ledger: number,
  controlRecords: bigint,
  { page, ...entry }: Entry,
  id: bigint,
): NewTransfer {
  return {
    ...entry,
    id,
    debitAccountId: controlRecords,
    creditAccountId: siblingId(controlRecords, OwnCode.diaryContra),
    amount: 0n,
    ledger,
    userData64: pageKey(ledger, page),
  };
}

/** The newest of these holds. Once one is fixed, the first day can't be corrected any more. */
export function openingEntry(firstDay: Day, isFixed: boolean): Entry {
  const userData128 = isFixed ? 1n : 0n;
  return { code: TransferCode.opening, page: SET_UP_PAGE, userData32: firstDay, userData128 };
}

export function timeZoneEntries(timeZone: string): Entry[] {
  const bytes = Buffer.from(timeZone);
  return Array.from({ length: Math.ceil(bytes.length / TEXT_BYTES) }, (_, i) => {
    const part = Buffer.alloc(TEXT_BYTES);
    bytes.copy(part, 0, i * TEXT_BYTES);
    return {
      code: TransferCode.timeZone,
      page: SET_UP_PAGE,
      userData32: i,
      userData128: BigInt(`0x${part.toString('hex')}`),
    };
  });
}

/** `page` is the set-up page, in the order of booking. The newest name holds. */
export function timeZoneOf(
  page: readonly Pick<Transfer, 'code' | 'userData32' | 'userData128'>[],
): string {
  const all = page.filter(
    ({ code, userData32 }) => code === TransferCode.timeZone && userData32 !== NOTICE,
  );
  const parts = all.slice(all.findLastIndex(({ userData32 }) => userData32 === 0));
  const hex = parts.map(({ userData128 }) =>
    userData128.toString(16).padStart(2 * TEXT_BYTES, '0'),
  );
  return Buffer.from(hex.join(''), 'hex').toString().replace(/\0+$/, '');
}

/**
 * From the lowest bit on: 32 bits each for rate and product, a byte for each other choice, and 16 bits
 * for the days of grace plus 1.
 */
export function termsEntry(terms: Terms): Entry {
  const {
    product,
    from,
    rate,
    dayCount,
    rounding,
    repayment,
    early = 'next',
    graceDays = -1,
  } = terms;
  const bytes = [
    DAY_COUNTS.indexOf(dayCount) | (rate < 0 ? NEGATIVE : 0) | (rounding === 'even' ? EVEN : 0),
    ROUNDINGS.indexOf(rounding),
    ...repayment.map((debt) => DEBTS.indexOf(debt)),
    EARLY.indexOf(early),
    graceDays + 1,
  ];
  const choices = bytes.reduceRight((all, byte) => (all << 8n) | BigInt(byte), 0n);
  const userData128 = (choices << 64n) | (BigInt(product) << 32n) | BigInt(Math.abs(rate));
  return { code: TransferCode.terms, page: SET_UP_PAGE, userData32: from, userData128 };
}

/** The late fee stands above these in `userData128`. */
const LATE_FIELDS = { penaltyRate: 24, feeDays: 14, nonAccrualDays: 14 } as const;
const LATE_FEE_SHIFT = 52n;

/** The rules of a deposit product, or those for arrears, follow the terms. */
export function termsEntries(terms: Terms): Entry[] {
  const { deposit, late } = terms;
  const parts = deposit === undefined ? [] : partsOfRules(deposit);
  const rules = parts.map((part) => ({ ...part, code: TransferCode.depositRules as number }));
  if (late !== undefined) {
    const userData128 = (late.fee << LATE_FEE_SHIFT) | pack(LATE_FIELDS, late);
    rules.push({ code: TransferCode.lateRules, userData32: 0, userData128 });
  }
  return [termsEntry(terms), ...rules.map((one) => ({ ...one, page: SET_UP_PAGE }))];
}

export function lateRulesOf({ userData128 }: Pick<Entry, 'userData128'>): LateRules {
  return { ...unpack(LATE_FIELDS, userData128), fee: userData128 >> LATE_FEE_SHIFT };
}

/** Says that the rate of the terms before it counts from their day, although a later one was open. */
export function backdatedEntry(today: Day): Entry {
  return { code: TransferCode.backdated, page: SET_UP_PAGE, userData32: today, userData128: 0n };
}

export function termsOf({
  userData32: from,
  userData128,
}: Pick<Entry, 'userData32' | 'userData128'>): Terms {
  const bits = (at: number, count: number) =>
    Number(BigInt.asUintN(count, userData128 >> BigInt(at)));
  return {
    product: bits(32, 32),
    from,
    rate: bits(64, 8) & NEGATIVE ? -bits(0, 32) : bits(0, 32),
    dayCount: DAY_COUNTS[bits(64, 8) & ~(NEGATIVE | EVEN)]!,
    rounding: ROUNDINGS[bits(72, 8)]!,
    repayment: DEBTS.map((_, i) => DEBTS[bits(80 + 8 * i, 8)]!),
    ...(bits(104, 8) !== 0 && { early: EARLY[bits(104, 8)]! }),
    ...(bits(112, 16) !== 0 && { graceDays: bits(112, 16) - 1 }),
  };
}

/** Terms of `GUARD_PRODUCT` in which no choice is valid: an earlier release can't compute with them. */
export function guardEntry(from: Day): Entry {
  const userData128 = 0xff_ffff_ffffn << 64n;
  return { code: TransferCode.terms, page: SET_UP_PAGE, userData32: from, userData128 };
}

/** Release 0.2.0 reads this as the end of the zone's name, so it refuses to close a day and prints it. */
export function noticeEntries(): Entry[] {
  const text =
    ' (this release would overlook the numbered loans of this institution; upgrade evenkeel, and close the day again)';
  return timeZoneEntries(text).map((entry) => ({ ...entry, userData32: NOTICE }));
}

/** From version 2 on, `day` was open when the entry was made. */
export function versionEntry(version: number, day: Day = 0): Entry {
  const code = TransferCode.version;
  return { code, page: SET_UP_PAGE, userData32: version, userData128: BigInt(day) };
}

/** Says that a day is closed by the cut of this epoch, which stands on the page of `cutDay`. */
export function closedEntry(day: Day, cutDay: Day, epoch: number): Entry {
  return {
    code: TransferCode.closed,
    page: day,
    userData32: day,
    userData128: (BigInt(cutDay) << 32n) | BigInt(epoch),
  };
}

export function closingOf({ userData128 }: Transfer): { cutDay: Day; epoch: number } {
  return { cutDay: Number(userData128 >> 32n), epoch: Number(BigInt.asUintN(32, userData128)) };
}

export function cutEntry(page: Day, { unit, timestamp }: Cut): Entry {
  return { code: TransferCode.cut, page, userData32: unit, userData128: timestamp };
}

export function cutsOf(page: readonly Transfer[]): Cut[] {
  const entries = page.filter(({ code }) => code === TransferCode.cut);
  return entries.map(({ userData32: unit, userData128: timestamp }) => ({ unit, timestamp }));
}

/** The balance is written in two's complement. */
export function balanceEntry(page: Day, { code, balance }: ClosingBalance): Entry {
  return {
    code: TransferCode.closingBalance,
    page,
    userData32: code,
    userData128: BigInt.asUintN(128, balance),
  };
}

export function balancesOf(page: readonly Transfer[]): ClosingBalance[] {
  const entries = page.filter(({ code }) => code === TransferCode.closingBalance);
  return entries.map(({ userData32: code, userData128 }) => ({
    code,
    balance: BigInt.asIntN(128, userData128),
  }));
}

/** Says that the day's totals and charges are all booked. */
export function workedEntry(day: Day): Entry {
  return { code: TransferCode.worked, page: day, userData32: day, userData128: 0n };
}
