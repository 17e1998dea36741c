/**
 * The events of an instalment loan, and their stored format. Each event is packed into a version
 * record: a transfer of 0 on the loan's account for undrawn credit. So that account's statement is
 * the loan's whole history.
 */
import type { AccountTransfer, NewTransfer } from '../../client/index.ts';
import { pack, unpack } from '../basics/bits.ts';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { isDerivedFrom } from '../basics/derived-id.ts';
import { RATE_MAX } from '../interest/terms.ts';
import type { Loan } from '../loans/loan.ts';
import { recordOf } from '../loans/order.ts';
import { ARREARS_RULES, type Change } from '../schedule/change.ts';
import type { FeeShare } from '../schedule/fees.ts';
import type { LoanCheckpoint } from '../schedule/start-options.ts';

/**
 * The kinds of loan events. A version record stores the index in 4 bits, and all 16 values are in
 * use.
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
 * Something that happens to an instalment loan, such as a repayment or new terms, before it is
 * booked.
 */
export interface NewLoanEvent {
  readonly kind: Exclude<(typeof KINDS)[number], 'checkpoint'>;
  /** Value date: the day from which the event applies. */
  readonly day: Day;
  /**
   * The event's amount in minor units, with exceptions. A reversal has the version number of the
   * event that it reverses. A repricing has the number of the institution's backdated rates that
   * now apply. A write-off takes all debts, whatever its amount.
   */
  readonly amount: bigint;
  /**
   * The new terms of a `change`, or of a repayment that lowers the instalments. Stored in the
   * order's first transfer.
   */
  readonly change?: Change;
  /**
   * An import's amounts besides the principal, which is `amount`. Stored in transfers right after
   * the version record.
   */
  readonly imported?: ImportDetails;
  /**
   * For a refund, and a fee waiver under rules version 3: the amount for each fee. For a repayment:
   * the part that had arrived by the due day in `key`, and counts from then. Stored in transfers
   * right after the version record.
   */
  readonly shares?: readonly FeeShare[];
}

/**
 * The details of an imported loan. Each is stored in a transfer with its index as key, so never
 * reorder them.
 */
const IMPORT_DETAILS = [
  'instalment',
  'arrears',
  'arrearsInterest',
  'arrearsSince',
  'fees',
] as const;
export type ImportDetails = Readonly<Record<(typeof IMPORT_DETAILS)[number], bigint>>;

/** A booked event of an instalment loan. */
export interface LoanEvent extends NewLoanEvent {
  /**
   * Id of the loan order that booked the event. A collection has no order, and has the id of its
   * version record.
   */
  readonly id: bigint;
  readonly version: number;
  /**
   * The business day that was open when the event was booked. Its transfers brought the accounts up
   * to that day's start.
   */
  readonly bookedOn: Day;
  /**
   * True if the event was booked under loan rules version 3. Not stored with a checkpoint, which is
   * the same in all versions.
   */
  readonly isV3?: boolean;
  /**
   * State saved by a collection that left nothing unpaid or prepaid. The next collection can then
   * skip all earlier events.
   */
  readonly checkpoint?: LoanCheckpoint & { readonly principalCheck: number };
}

/**
 * Layout of the low bits of a version record's `userData128`. The event's amount is above them, and
 * `userData64` has the booking day.
 */
const FIELDS = { kind: 4, day: 22 } as const;
const AMOUNT_SHIFT = 26n;
/**
 * Set in a version record's `userData64`, above the booking day, if the event was booked under loan
 * rules version 3.
 */
const V3_FLAG = 1n << 32n;
/**
 * Largest amount that a loan event can store. No order exceeds it, but a debt can grow beyond it.
 */
export const EVENT_AMOUNT_MAX = 2n ** (128n - AMOUNT_SHIFT) - 1n;
/**
 * Layout of `userData128` in a version record with a checkpoint. Its `userData64` has the carried
 * fractions of interest.
 */
const CHECKPOINT_FIELDS = { ...FIELDS, amount: 40, size: 40, principalCheck: 22 } as const;
const CHECK_PRIME = 4_194_301n;

/**
 * Layout of new terms in `userData128` of their order's first transfer. `rate` is the rate + 1, or
 * the margin + RATE_MAX + 1. 0 means unchanged.
 */
const CHANGE_FIELDS = {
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
} as const;
/** Flags in `userData64` of the first transfer of an instalment loan's repayment. */
export const RepaymentFlag = { paysIn: 1n, lowersInstalment: 2n } as const;

/**
 * Packs new terms into a transfer's `userData128`. `day` is 0 if the order names none, so that a
 * retry on a later day is identical.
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
 * Returns transfers of 0 that each store one key and amount of a loan event. They must directly
 * follow its version record. Amounts of 0 are skipped.
 */
export function detailTransfers(
  loan: Loan,
  code: number,
  details: readonly FeeShare[],
): NewTransfer[] {
  return details
    .filter(({ amount }) => amount > 0n)
    .map(({ key, amount }) => ({
      ...recordOf(loan, code, loan.institution.clock.newId(), amount),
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
 * Returns a 22-bit checksum of the principal. A checkpoint stores it, for lack of space, to verify
 * the account's balance later.
 */
export function principalCheckOf(principal: bigint): number {
  return Number(principal % CHECK_PRIME);
}

/**
 * Packs a loan event into its version record's user data. A checkpoint that does not fit is
 * omitted, which only slows the next read.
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
 * Decodes a loan's events from `rows`, the transfers of its account for undrawn credit, oldest
 * first.
 */
export function eventsIn(loan: Loan, rows: readonly AccountTransfer[]): LoanEvent[] {
  const events: LoanEvent[] = [];
  for (const [i, row] of rows.entries()) {
    // Another program may use the same code, so check the derived id too.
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
