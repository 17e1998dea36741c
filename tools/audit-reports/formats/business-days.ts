import { hasOwnId, OwnCode, TransferCode } from '../../../bank/basics/chart.ts';
import { DAY_MS, type Day, dateIn } from '../../../bank/basics/dates.ts';
import { timeZoneOf } from '../../../bank/control-records/entries.ts';
import { businessDayAt, lastMomentOf, MS_NS } from '../../../bank/institution/calendar.ts';
import type { Transfer } from '../../../client/index.ts';

export type ControlRecord = Pick<
  Transfer,
  'debitAccountId' | 'ledger' | 'code' | 'timestamp' | 'userData32' | 'userData64' | 'userData128'
>;

interface ControlRecords {
  firstDay: Day;
  lastClosed: Day | null;
  readonly timeZone: ControlRecord[];
  calendar?: { readonly timeZone: string; readonly openedOn: Day } | null;
  /**
   * For each shard (unit), the cut-off timestamp (ns) of each closed business day, in ascending
   * order. A closed day that is not listed had no transfers in that shard, and has the previous
   * day's cut-off.
   */
  readonly cuts: Map<number, { readonly day: Day; readonly timestamp: bigint }[]>;
}

/**
 * The transfer codes to pick from an audit export in order to reconstruct a bank's business days.
 * The bank stores its first day, its time zone and each day's close as zero-amount transfers. The
 * list includes the codes that are booked atomically with those.
 */
export const DAY_CODES: readonly number[] = [
  TransferCode.opening,
  TransferCode.timeZone,
  TransferCode.closed,
  TransferCode.cut,
  TransferCode.closingBalance,
];

/**
 * Maps booking times to an institution's business days, using its control records (the transfers of
 * 0 that store its calendar and day closes).
 */
export class BusinessDays {
  readonly #controlAccounts = new Map<number, ControlRecords>();

  /**
   * Adds a zero-amount transfer that stores the bank's calendar or a day's close (control record).
   * Add only those that the bank itself booked, in order of booking, and all before the first
   * query.
   */
  add(record: ControlRecord): void {
    const { debitAccountId, ledger, code, userData32, userData64, userData128 } = record;
    if (!hasOwnId(debitAccountId, ledger, OwnCode.diary)) return;
    const controlRecords: ControlRecords = this.#controlAccounts.get(ledger) ?? {
      firstDay: 0,
      lastClosed: null,
      timeZone: [],
      cuts: new Map(),
    };
    this.#controlAccounts.set(ledger, controlRecords);
    if (code === TransferCode.opening) controlRecords.firstDay = userData32;
    if (code === TransferCode.timeZone) controlRecords.timeZone.push(record);
    if (code === TransferCode.closed) controlRecords.lastClosed = userData32;
    if (code !== TransferCode.cut) return;
    const cuts = controlRecords.cuts.get(userData32) ?? [];
    controlRecords.cuts.set(userData32, cuts);
    cuts.push({ day: Number(BigInt.asUintN(32, userData64)), timestamp: userData128 });
  }

  /** Returns the institution's first business day, or 0 if its opening record was not added. */
  firstOf(ledger: number): Day {
    return this.#controlAccounts.get(ledger)?.firstDay ?? 0;
  }

  has(ledger: number): boolean {
    return this.#controlAccounts.has(ledger);
  }

  /**
   * Returns the last timestamp (ns) that belongs to a business day in a unit, or null if that is
   * unknown until the day is closed. A ledger without an institution uses UTC days.
   */
  endOf(ledger: number, unit: number, day: Day): bigint | null {
    const controlRecords = this.#controlAccounts.get(ledger);
    if (controlRecords === undefined) return BigInt((day + 1) * DAY_MS) * MS_NS - 1n;
    const { firstDay, lastClosed, cuts } = controlRecords;
    if (day <= (lastClosed ?? firstDay - 1))
      return cuts.get(unit)?.findLast((cut) => cut.day <= day)?.timestamp ?? 0n;
    const calendar = calendarOf(controlRecords);
    return calendar && lastMomentOf({ ...calendar, firstDay }, day);
  }

  /**
   * Returns the business day of a transfer that a unit booked at `booked` (ns). Null if the records
   * have neither that day's close nor the institution's calendar.
   */
  of(ledger: number, unit: number, booked: bigint): Day | null {
    const controlRecords = this.#controlAccounts.get(ledger);
    if (controlRecords === undefined) return null;
    const cuts = controlRecords.cuts.get(unit) ?? [];
    let [low, high] = [0, cuts.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (booked <= cuts[middle]!.timestamp) high = middle;
      else low = middle + 1;
    }
    return cuts[low]?.day ?? openDayOf(controlRecords, booked);
  }
}

function openDayOf(controlRecords: ControlRecords, booked: bigint): Day | null {
  const { firstDay, lastClosed } = controlRecords;
  if (controlRecords.calendar === undefined) controlRecords.calendar = calendarOf(controlRecords);
  if (controlRecords.calendar === null) return null;
  const open = lastClosed === null ? firstDay : lastClosed + 1;
  return businessDayAt({ ...controlRecords.calendar, firstDay }, open, Number(booked / MS_NS));
}

function calendarOf({
  firstDay,
  timeZone: records,
}: ControlRecords): Exclude<ControlRecords['calendar'], undefined> {
  if (firstDay === 0 || records.length === 0) return null;
  const timeZone = timeZoneOf(records);
  try {
    return { timeZone, openedOn: dateIn(timeZone, Number(records[0]!.timestamp / MS_NS)) };
  } catch (error) {
    // Any writer of the ledger can book an invalid time zone.
    if (error instanceof RangeError) return null;
    throw error;
  }
}
