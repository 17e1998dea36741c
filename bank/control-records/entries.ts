// Encodes and decodes control records: transfers of 0 between an institution's two control
// accounts, whose user data stores its settings and closed days. `userData64` holds the ledger and
// a page number (`pageKey`), so that one index lookup finds all records of a page.

import type { NewTransfer, Note, Transfer } from '../../client/index.ts';
import { pack, unpack } from '../basics/bits.ts';
import { OwnCode, siblingId, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { DAY_COUNTS } from '../interest/day-count.ts';
import { recordsOfRules } from '../interest/deposit-rules.ts';
import { DEBTS, EARLY, type LateRules, ROUNDINGS, type Terms } from '../interest/terms.ts';

/**
 * The key (page number) under which the records of a bank's settings are stored. The records of a
 * closed day use the day's number instead, so that one index lookup finds either group.
 */
export const SET_UP_PAGE = 0;

/**
 * One record of a bank's settings or closed days, to be stored as a zero-amount transfer. `code`
 * says what the user data means. `page` groups the records that are read together: 0 for settings,
 * or a day's number.
 */
export interface ControlEntry {
  readonly code: number;
  readonly page: Day;
  readonly userData32: number;
  readonly userData128: bigint;
  readonly note?: Note;
}

/** A business day's cut-off in one unit: the last ledger timestamp that belongs to the day. */
export interface CutOff {
  readonly unit: number;
  readonly timestamp: bigint;
}

/**
 * Posted debits minus posted credits of all accounts with one code, at a business day's cut-off.
 */
export interface ClosingBalance {
  readonly code: number;
  readonly balance: bigint;
}

/**
 * A reserved product number that no bank can define. Deliberately invalid terms are stored under
 * it, so that release 0.2.0 fails on a bank that uses newer features instead of computing wrong
 * interest.
 */
export const GUARD_PRODUCT = 0;

const TEXT_BYTES = 16;
/**
 * A reserved chunk index. The time zone's name is stored in numbered 16-byte chunks, and chunks
 * with this index hold an upgrade notice instead, which release 0.2.0 prints and later releases
 * skip.
 */
const NOTICE = 0xffff_ffff;
/**
 * Flag bit for a negative interest rate in a product's stored terms. It is in the byte of the
 * day-count convention, so that a release without negative rates fails on an unknown convention.
 */
const NEGATIVE = 0x80;
/**
 * Flag bit for round-half-even in a product's stored terms. It is in the byte of the day-count
 * convention, so that a release without that rounding fails on an unknown convention instead of
 * rounding wrongly.
 */
const EVEN = 0x40;
/** Flag bit for `unarrangedOverdrafts` in a product's stored terms, in the byte of `early`. */
const UNARRANGED = 0x80;

/**
 * The highest version of a bank's stored data that this release supports. Each version adds:
 * - 1: several loans per borrower. A bank with no stored version is at 0.
 * - 2: revised amortization rules, deposits, year-end closing and loan servicing.
 * - 3: revised rules for late charges and changes of terms, overdrafts, and renewing or imported
 *   deposits.
 * - 4: overdrafts that are past due or written off, value dates, imported current accounts, and
 *   prepayments that cover an overdue instalment.
 */
export const BOOKS_VERSION = 4;

export function pageKey(ledger: number, page: Day): bigint {
  return (BigInt(ledger) << 32n) | BigInt(page);
}

export function transferOf(
  ledger: number,
  controlRecords: bigint,
  { page, ...entry }: ControlEntry,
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

/**
 * Returns the settings record that stores a bank's first business day. The newest such record
 * applies. After one with `isFixed`, the first day can't be corrected.
 */
export function openingEntry(firstDay: Day, isFixed: boolean): ControlEntry {
  const userData128 = isFixed ? 1n : 0n;
  return { code: TransferCode.opening, page: SET_UP_PAGE, userData32: firstDay, userData128 };
}

export function timeZoneEntries(timeZone: string): ControlEntry[] {
  const bytes = Buffer.from(timeZone);
  return Array.from({ length: Math.ceil(bytes.length / TEXT_BYTES) }, (_, i) => {
    const chunk = Buffer.alloc(TEXT_BYTES);
    bytes.copy(chunk, 0, i * TEXT_BYTES);
    return {
      code: TransferCode.timeZone,
      page: SET_UP_PAGE,
      userData32: i,
      userData128: BigInt(`0x${chunk.toString('hex')}`),
    };
  });
}

/**
 * Decodes a bank's time zone from the transfers that store its settings, given in booking order. A
 * name is stored in numbered 16-byte chunks, and the newest name applies.
 */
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
 * Encodes a product's terms for storage in a zero-amount transfer. `userData128` has, from the
 * lowest bit up: 32 bits each for the rate and the product, a byte for each enumerated choice, and
 * 16 bits for `graceDays` + 1.
 */
export function termsEntry(terms: Terms): ControlEntry {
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
    EARLY.indexOf(early) | (terms.unarrangedOverdrafts ? UNARRANGED : 0),
    graceDays + 1,
  ];
  const choices = bytes.reduceRight((all, byte) => (all << 8n) | BigInt(byte), 0n);
  const userData128 = (choices << 64n) | (BigInt(product) << 32n) | BigInt(Math.abs(rate));
  return { code: TransferCode.terms, page: SET_UP_PAGE, userData32: from, userData128 };
}

/**
 * Bit widths with which a loan product's late-payment rules are packed into a transfer's
 * `userData128`. The late fee is in the bits above these fields.
 */
const LATE_FIELDS = { penaltyRate: 24, feeDays: 14, nonAccrualDays: 14 } as const;
const LATE_FEE_SHIFT = 52n;

/**
 * Encodes a product's terms as records to store in the ledger: one for the terms, followed by any
 * for deposit rules and late-payment rules.
 */
export function termsEntries(terms: Terms): ControlEntry[] {
  const { deposit, late } = terms;
  const parts = deposit === undefined ? [] : recordsOfRules(deposit);
  const rules = parts.map((chunk) => ({ ...chunk, code: TransferCode.depositRules as number }));
  if (late !== undefined) {
    const userData128 = (late.fee << LATE_FEE_SHIFT) | pack(LATE_FIELDS, late);
    rules.push({ code: TransferCode.lateRules, userData32: 0, userData128 });
  }
  return [termsEntry(terms), ...rules.map((one) => ({ ...one, page: SET_UP_PAGE }))];
}

export function lateRulesOf({ userData128 }: Pick<ControlEntry, 'userData128'>): LateRules {
  return { ...unpack(LATE_FIELDS, userData128), fee: userData128 >> LATE_FEE_SHIFT };
}

/**
 * Returns the record that is stored right after a product's terms to mark them as backdated: their
 * rate applies from a day that is already closed. `today` is the business day on which they are
 * entered.
 */
export function backdatedEntry(today: Day): ControlEntry {
  return { code: TransferCode.backdated, page: SET_UP_PAGE, userData32: today, userData128: 0n };
}

export function termsOf({
  userData32: from,
  userData128,
}: Pick<ControlEntry, 'userData32' | 'userData128'>): Terms {
  const bits = (at: number, count: number) =>
    Number(BigInt.asUintN(count, userData128 >> BigInt(at)));
  return {
    product: bits(32, 32),
    from,
    rate: bits(64, 8) & NEGATIVE ? -bits(0, 32) : bits(0, 32),
    dayCount: DAY_COUNTS[bits(64, 8) & ~(NEGATIVE | EVEN)]!,
    rounding: ROUNDINGS[bits(72, 8)]!,
    repayment: DEBTS.map((_, i) => DEBTS[bits(80 + 8 * i, 8)]!),
    ...(bits(104, 7) !== 0 && { early: EARLY[bits(104, 7)]! }),
    ...((bits(104, 8) & UNARRANGED) !== 0 && { unarrangedOverdrafts: true }),
    ...(bits(112, 16) !== 0 && { graceDays: bits(112, 16) - 1 }),
  };
}

/**
 * Returns a record of deliberately invalid terms for the reserved product 0. It makes release 0.2.0
 * fail on a bank that uses newer features, instead of computing wrong interest.
 */
export function guardEntry(from: Day): ControlEntry {
  const userData128 = 0xff_ffff_ffffn << 64n;
  return { code: TransferCode.terms, page: SET_UP_PAGE, userData32: from, userData128 };
}

/**
 * Returns settings records that stop release 0.2.0 from closing a day of a bank with newer
 * features. That release reads their text as part of the time zone's name, fails on it, and so
 * prints the advice to upgrade.
 */
export function noticeEntries(): ControlEntry[] {
  const text =
    ' (this release would overlook the numbered loans of this institution; upgrade evenkeel, and close the day again)';
  return timeZoneEntries(text).map((entry) => ({ ...entry, userData32: NOTICE }));
}

/**
 * Returns the settings record that upgrades a bank's stored data to `version`. From version 2 on,
 * `day` is the business day that is open at the upgrade.
 */
export function versionEntry(version: number, day: Day = 0): ControlEntry {
  const code = TransferCode.version;
  return { code, page: SET_UP_PAGE, userData32: version, userData128: BigInt(day) };
}

/**
 * Returns the record that marks a business day as closed. `epoch` is the number of the cluster-wide
 * snapshot from which its balances were computed. `cutDay` is the day whose stored cut-off and
 * balances it uses: itself, or an earlier day that shares them.
 */
export function closedEntry(day: Day, cutDay: Day, epoch: number): ControlEntry {
  return {
    code: TransferCode.closed,
    page: day,
    userData32: day,
    userData128: (BigInt(cutDay) << 32n) | BigInt(epoch),
  };
}

export function dayCloseOf({ userData128 }: Transfer): { cutDay: Day; epoch: number } {
  return { cutDay: Number(userData128 >> 32n), epoch: Number(BigInt.asUintN(32, userData128)) };
}

export function cutEntry(page: Day, { unit, timestamp }: CutOff): ControlEntry {
  return { code: TransferCode.cut, page, userData32: unit, userData128: timestamp };
}

export function cutsOf(page: readonly Transfer[]): CutOff[] {
  const entries = page.filter(({ code }) => code === TransferCode.cut);
  return entries.map(({ userData32: unit, userData128: timestamp }) => ({ unit, timestamp }));
}

/**
 * Returns the record that stores one account code's closing balance, in two's complement. `page` is
 * the business day.
 */
export function balanceEntry(page: Day, { code, balance }: ClosingBalance): ControlEntry {
  return {
    code: TransferCode.closingBalance,
    page,
    userData32: code,
    userData128: BigInt.asUintN(128, balance),
  };
}

export function closingBalances(page: readonly Transfer[]): ClosingBalance[] {
  const entries = page.filter(({ code }) => code === TransferCode.closingBalance);
  return entries.map(({ userData32: code, userData128 }) => ({
    code,
    balance: BigInt.asIntN(128, userData128),
  }));
}

/**
 * Returns the record that marks a day's end-of-day processing as complete: all interest accruals
 * and charges are booked, except for the number that was `refused`.
 */
export function workedEntry(day: Day, refused = 0): ControlEntry {
  return { code: TransferCode.worked, page: day, userData32: day, userData128: BigInt(refused) };
}
