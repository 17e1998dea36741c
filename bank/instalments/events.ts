/**
 * The events of an instalment loan, and their stored format. Each event is packed into its "version
 * record": a transfer of 0 on the loan's account for undrawn credit, whose id derives from the
 * loan's next version number (optimistic lock). So that account's statement is the loan's whole
 * history.
 */
import type { AccountTransfer, NewTransfer } from '../../client/index.ts';
import { checkedLayout, pack, unpack } from '../basics/bits.ts';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { isDerivedFrom } from '../basics/derived-id.ts';
import { RATE_MAX } from '../interest/terms.ts';
import type { Loan } from '../loans/loan.ts';
import { dataRecord } from '../loans/order.ts';
import { ARREARS_RULES, type Change } from '../schedule/change.ts';
import type { FeeShare } from '../schedule/fees.ts';
import type { LoanCheckpoint } from '../schedule/start-options.ts';

/**
 * The kinds of events in an instalment loan's history. The index is stored in 4 bits, so never
 * reorder them, and all 16 values are in use.
 */
const KINDS = [
  'checkpoint',
  'draw',
  'fee',
  'repayment',
  'paid-in repayment',
  'collection',
  'reversal',
  'write-off',
  'recovery',
  'change',
  'waiver of fees',
  'waiver of interest',
  'repricing',
  'import',
  'cancellation',
  'refund',
] as const;

/**
 * An event of an event-sourced instalment loan, such as a repayment or a change of terms, before it
 * is booked.
 */
export interface NewLoanEvent {
  readonly kind: Exclude<(typeof KINDS)[number], 'checkpoint'>;
  /** Value date: the day from which the event applies. */
  readonly day: Day;
  /**
   * The event's amount in minor units, with 3 exceptions. A reversal has the sequence number
   * (version) of the event that it reverses. A repricing has the count of retroactively entered
   * product rates that now apply. A write-off takes all debts, whatever its amount.
   */
  readonly amount: bigint;
  /**
   * The loan's new terms, for an event of the kind `change` or a repayment that lowers the
   * instalments.
   */
  readonly change?: Change;
  /**
   * For a loan imported from another system: its instalment, arrears and fees. Its principal is in
   * `amount`.
   */
  readonly imported?: ImportDetails;
  /**
   * A breakdown of `amount`. For a fee refund or waiver: the amount for each fee (missing in
   * waivers booked before version 3 of the loan rules). For a repayment: the part that had reached
   * the current account by an earlier due day (`key`), and counts as paid then.
   */
  readonly shares?: readonly FeeShare[];
}

/**
 * The values, besides the principal, with which a loan is imported from another system. Each is
 * stored in a transfer under its index, so never reorder them.
 */
const IMPORT_DETAILS = [
  'instalment',
  'arrears',
  'arrearsInterest',
  'arrearsSince',
  'fees',
  'accrualOffset',
] as const;
export type ImportDetails = Readonly<Record<(typeof IMPORT_DETAILS)[number], bigint>>;

/** A booked event of an instalment loan. */
export interface LoanEvent extends NewLoanEvent {
  /**
   * Id that the caller gave the command that booked the event. An automatic collection has the id
   * of the transfer that stores the event.
   */
  readonly id: bigint;
  readonly version: number;
  /**
   * The business day that was open when the event was booked. The booking also posted the loan's
   * interest up to that day's start.
   */
  readonly bookedOn: Day;
  /**
   * True if the event was booked under version 3 of the bank's loan rules, by which a replay must
   * then compute it. Undefined for a collection that stores a snapshot (`checkpoint`), which is the
   * same in all versions.
   */
  readonly isV3?: boolean;
  /**
   * A snapshot of the loan, saved by a collection that left nothing unpaid or prepaid. The next
   * collection can resume from it instead of replaying all earlier events.
   */
  readonly checkpoint?: LoanCheckpoint & { readonly principalCheck: number };
}

/**
 * Bit widths of a loan event's kind and value date, in the low bits of `userData128` of the
 * transfer that stores the event. The amount is in the bits above, and the booking day in
 * `userData64`.
 */
const FIELDS = checkedLayout(26, { kind: 4, day: 22 });
const AMOUNT_SHIFT = 26n;
/**
 * Flag in a stored loan event's `userData64`, above the booking day: the event was booked under
 * version 3 of the bank's loan rules.
 */
const V3_FLAG = 1n << 32n;
/**
 * Largest amount, in minor units, that fits into a stored loan event. No caller's amount exceeds
 * it, but a debt can grow beyond it.
 */
export const EVENT_AMOUNT_MAX = 2n ** (128n - AMOUNT_SHIFT) - 1n;
/**
 * Bit layout of `userData128` for a stored collection that includes a snapshot of the loan
 * (checkpoint). The snapshot's rounding remainder of interest is in `userData64`.
 */
const CHECKPOINT_FIELDS = checkedLayout(128, {
  ...FIELDS,
  amount: 40,
  size: 40,
  principalCheck: 22,
});
const CHECK_PRIME = 4_194_301n;

/**
 * Bit layout in which a change of a loan's terms is packed into a transfer's `userData128`. `rate`
 * holds the rate + 1, or with `isMargin` the margin + RATE_MAX + 1. A field of 0 means unchanged.
 */
const CHANGE_FIELDS = checkedLayout(128, {
  day: 22,
  rate: 25,
  isMargin: 1,
  count: 10,
  nextDue: 22,
  holiday: 7,
  withoutInterest: 1,
  pauseUntil: 22,
  arrears: 2,
  lowersInstalment: 1,
});
/**
 * Options of an instalment loan's repayment, stored as flags in its first transfer's `userData64`:
 * the money is paid in from cash, and a prepayment lowers the future instalments.
 */
export const RepaymentFlag = { paysIn: 1n, lowersInstalment: 2n } as const;

/**
 * Packs a change of a loan's terms into a transfer's `userData128`. Pass 0 as `day` if the caller
 * named no first day, so that a retry on a later day is identical.
 */
export function userDataOfChange(change: Omit<Change, 'day'>, day: Day): bigint {
  const { rate, margin, count = 0, nextDue = 0, holiday = 0, pauseUntil = 0 } = change;
  const { withoutInterest = false, lowersInstalment = false } = change;
  return pack(CHANGE_FIELDS, {
    ...{ day, count, nextDue, holiday, withoutInterest, pauseUntil, lowersInstalment },
    rate: 1 + (margin === undefined ? (rate ?? -1) : margin + RATE_MAX),
    isMargin: margin !== undefined,
    arrears: change.arrears === undefined ? 0 : 1 + ARREARS_RULES.indexOf(change.arrears),
  });
}

function changeIn({ code, userData64, userData128 }: AccountTransfer, day: Day): Change | null {
  const lowers =
    code === TransferCode.instalmentRepayment &&
    (userData64 & RepaymentFlag.lowersInstalment) !== 0n;
  if (code !== TransferCode.change) return lowers ? { day, lowersInstalment: true } : null;
  const { rate, isMargin, count, nextDue, holiday, pauseUntil, arrears, ...flags } = unpack(
    CHANGE_FIELDS,
    userData128,
  );
  return {
    day,
    ...(rate > 0 && (isMargin ? { margin: rate - 1 - RATE_MAX } : { rate: rate - 1 })),
    ...(count > 0 && { count }),
    ...(nextDue > 0 && { nextDue }),
    ...(holiday > 0 && { holiday }),
    ...(flags.withoutInterest > 0 && { withoutInterest: true }),
    ...(pauseUntil > 0 && { pauseUntil }),
    ...(arrears > 0 && { arrears: ARREARS_RULES[arrears - 1]! }),
    ...(flags.lowersInstalment > 0 && { lowersInstalment: true }),
  };
}

/**
 * Returns transfers of 0 that store a loan event's extra values, one key and amount each. They must
 * directly follow the transfer that stores the event. Amounts of 0 are skipped.
 */
export function detailTransfers(
  loan: Loan,
  code: number,
  details: readonly FeeShare[],
): NewTransfer[] {
  return details
    .filter(({ amount }) => amount > 0n)
    .map(({ key, amount }) => ({
      ...dataRecord(loan, code, loan.institution.clock.newId(), amount),
      userData32: key,
    }));
}

function detailsAfter(rows: readonly AccountTransfer[], record: number, code: number): FeeShare[] {
  const follows = (i: number) =>
    rows[i]?.code === code && rows[i].timestamp === rows[i - 1]!.timestamp + 1n;
  const details: FeeShare[] = [];
  for (let i = record + 1; follows(i); i += 1)
    details.push({ key: rows[i]!.userData32, amount: rows[i]!.userData128 });
  return details;
}

export function rowsOfImport(loan: Loan, imported: ImportDetails): NewTransfer[] {
  const details = IMPORT_DETAILS.map((name, key) => ({ key, amount: imported[name] }));
  return detailTransfers(loan, TransferCode.importDetail, details);
}

function importedAfter(rows: readonly AccountTransfer[], record: number): ImportDetails {
  const own = detailsAfter(rows, record, TransferCode.importDetail);
  const details = IMPORT_DETAILS.map((name, i) => [
    name,
    own.find(({ key }) => key === i)?.amount ?? 0n,
  ]);
  return Object.fromEntries(details) as ImportDetails;
}

/**
 * Returns a 22-bit checksum of the principal. A loan's stored snapshot has no space for the
 * principal itself, so a reader takes it from the account's balance and verifies it with this.
 */
export function principalCheckOf(principal: bigint): number {
  return Number(principal % CHECK_PRIME);
}

/**
 * Packs a loan event into the user data of the transfer that stores it. A snapshot (checkpoint)
 * that does not fit is omitted, which only slows the next read.
 */
export function userDataOfEvent(
  event: Omit<LoanEvent, 'id' | 'version'>,
): Pick<NewTransfer, 'userData64' | 'userData128'> {
  const { day, amount, bookedOn, checkpoint } = event;
  if (checkpoint && (amount | checkpoint.size) >> 40n === 0n && checkpoint.carried >> 64n === 0n) {
    const userData128 = pack(CHECKPOINT_FIELDS, { ...checkpoint, kind: 0, day, amount });
    return { userData128, userData64: checkpoint.carried };
  }
  const kind = KINDS.indexOf(event.kind);
  const userData128 = (amount << AMOUNT_SHIFT) | pack(FIELDS, { kind, day });
  return { userData128, userData64: BigInt(bookedOn) | (event.isV3 ? V3_FLAG : 0n) };
}

/**
 * Decodes an instalment loan's events, which are stored as transfers of 0 among `rows`: the
 * statement of its account for undrawn credit, oldest first.
 */
export function eventsIn(loan: Loan, rows: readonly AccountTransfer[]): LoanEvent[] {
  const events: LoanEvent[] = [];
  for (const [i, row] of rows.entries()) {
    // Another program may use the same transfer code, so also check that the id has the bank's
    // form.
    if (row.code !== TransferCode.turn || !isDerivedFrom(row.id, loan.openedOn)) continue;
    const head = rows[i - 1];
    const event = eventOf(row, head?.timestamp === row.timestamp - 1n ? head : undefined);
    const shares = detailsAfter(rows, i, TransferCode.feeShare);
    if (event.kind === 'import') events.push({ ...event, imported: importedAfter(rows, i) });
    else events.push(shares.length > 0 ? { ...event, shares } : event);
  }
  return events;
}

function eventOf(record: AccountTransfer, head: AccountTransfer | undefined): LoanEvent {
  const { id, userData32: version, userData64, userData128 } = record;
  const kind = KINDS[Number(userData128 & 0xfn)]!;
  if (kind === 'checkpoint') {
    const { day, amount, size, principalCheck } = unpack(CHECKPOINT_FIELDS, userData128);
    const checkpoint = { size: BigInt(size), carried: userData64, principalCheck };
    return {
      kind: 'collection',
      id,
      version,
      day,
      amount: BigInt(amount),
      bookedOn: day,
      checkpoint,
    };
  }
  const { day } = unpack(FIELDS, userData128);
  const change = head !== undefined && kind !== 'collection' && changeIn(head, day);
  return {
    kind,
    id: kind === 'collection' ? id : (head?.id ?? id),
    version,
    day,
    ...(change && { change }),
    amount: userData128 >> AMOUNT_SHIFT,
    bookedOn: Number(userData64 % V3_FLAG),
    isV3: userData64 >= V3_FLAG,
  };
}

export function isPayment({ kind }: NewLoanEvent): boolean {
  return kind === 'repayment' || kind === 'paid-in repayment' || kind === 'collection';
}

/** Returns the loan's draw or import, or undefined if it is not paid out. */
export function payoutIn(events: readonly LoanEvent[]): LoanEvent | undefined {
  return events.find(({ kind }) => kind === 'draw' || kind === 'import');
}

/** Returns the events that have not been reversed. The reversals themselves stay. */
export function eventsInForce(events: readonly LoanEvent[]): LoanEvent[] {
  const reversals = events.filter(({ kind }) => kind === 'reversal');
  const reversed = new Set(reversals.map(({ amount }) => Number(amount)));
  return events.filter(({ version }) => !reversed.has(version));
}
