/**
 * This folder books instalment loans. All that happens to one is a step, which books the loan's next version
 * (loans/version.ts) and is written into the version's mark. So the statement of one account is the loan's
 * whole history, and schedule/ works out the rest. A step's chain takes the books from the course
 * before it to the course after it (settle.ts).
 */
import type { AccountTransfer, NewTransfer } from '../../client/index.ts';
import { pack, unpack } from '../basics/bits.ts';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { isDerivedFrom } from '../basics/derived-id.ts';
import { RATE_MAX } from '../interest/terms.ts';
import type { Loan } from '../loans/loan.ts';
import { recordOf } from '../loans/order.ts';
import type { Checkpoint } from '../schedule/beginning.ts';
import { ARREARS_RULES, type Change } from '../schedule/change.ts';
import type { Share } from '../schedule/fees.ts';

/** Marks keep the place in this list, which has filled their four bits. */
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

export interface NewLoanEvent {
  readonly kind: Exclude<(typeof KINDS)[number], 'checkpoint'>;
  /** The step counts from this day. */
  readonly day: Day;
  /**
   * A reversal has the version of the step that it takes back, and a repricing the number of the
   * institution's backdated rates that the loan now has. A write-off takes all, whatever this is.
   */
  readonly amount: bigint;
  /** New terms have this in their head, and so may a repayment, which it follows. */
  readonly change?: Change;
  /** An import has this in the rows that follow its mark. Its amount is all principal. */
  readonly imported?: Imported;
  /**
   * A refund has these in the rows that follow its mark, and so has a waiver of fees from version 3 on.
   * A repayment may have one, whose key is a due day: so much of it was there by then, and counts from then.
   */
  readonly shares?: readonly Share[];
}

/** The rows of an import keep the place in this list. */
const IMPORT_DETAILS = [
  'instalment',
  'arrears',
  'arrearsInterest',
  'arrearsSince',
  'fees',
] as const;
export type Imported = Readonly<Record<(typeof IMPORT_DETAILS)[number], bigint>>;

export interface LoanEvent extends NewLoanEvent {
  /** This is the caller's id of a draw or repayment. Other steps have that of their mark. */
  readonly id: bigint;
  readonly version: number;
  /** The step took the books to the start of this business day, which was open. */
  readonly bookedOn: Day;
  /** The books had version 3 by then. A checkpoint does not say so, and is the same in all versions. */
  readonly isV3?: boolean;
  /** A collection that has left the loan on plan lets the next one skip all earlier steps. */
  readonly checkpoint?: Checkpoint & { readonly principalCheck: number };
}

/** The amount is above these in `userData128`, and `userData64` is the day of booking. */
const FIELDS = { kind: 4, day: 22 } as const;
const AMOUNT_SHIFT = 26n;
/** This bit stands beside the day of booking. */
const V3_FLAG = 1n << 32n;
/** No order has more, but a debt may grow beyond it. */
export const STEP_AMOUNT_MAX = 2n ** (128n - AMOUNT_SHIFT) - 1n;
/** `userData64` has the parts that are carried. */
const CHECKPOINT_FIELDS = { ...FIELDS, amount: 40, size: 40, principalCheck: 22 } as const;
const CHECK_PRIME = 4_194_301n;

/** The head of new terms has these in `userData128`. A rate is one higher, a margin above 0, and 0 means none. */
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
/** The head of a repayment has these in `userData64`. */
export const RepaymentFlag = { paysIn: 1n, lowersInstalment: 2n } as const;

/** The day is 0 if the order has named none, so that a retry on a later day is the same. */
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

/** These must follow the mark at once. A figure of 0 has none. */
export function rowsOfFigures(loan: Loan, code: number, figures: readonly Share[]): NewTransfer[] {
  return figures
    .filter(({ amount }) => amount > 0n)
    .map(({ key, amount }) => ({
      ...recordOf(loan, code, loan.institution.clock.newId(), amount),
      userData32: key,
    }));
}

function figuresAfter(rows: readonly AccountTransfer[], mark: number, code: number): Share[] {
  const follows = (i: number) =>
    rows[i]?.code === code && rows[i].timestamp === rows[i - 1]!.timestamp + 1n;
  const figures: Share[] = [];
  for (let i = mark + 1; follows(i); i += 1)
    figures.push({ key: rows[i]!.userData32, amount: rows[i]!.userData128 });
  return figures;
}

export function rowsOfImport(loan: Loan, imported: Imported): NewTransfer[] {
  const figures = IMPORT_DETAILS.map((name, key) => ({ key, amount: imported[name] }));
  return rowsOfFigures(loan, TransferCode.importDetail, figures);
}

function importedAfter(rows: readonly AccountTransfer[], mark: number): Imported {
  const own = figuresAfter(rows, mark, TransferCode.importDetail);
  const figures = IMPORT_DETAILS.map((name, i) => [
    name,
    own.find(({ key }) => key === i)?.amount ?? 0n,
  ]);
  return Object.fromEntries(figures) as Imported;
}

/** A checkpoint has no room for the principal. This tells whether the account's balance is still it. */
export function principalCheckOf(principal: bigint): number {
  return Number(principal % CHECK_PRIME);
}

/** A checkpoint that does not fit is left out, which only costs time. */
export function userDataOfStep(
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

/** `rows` are those of the account for undrawn credit, the oldest first. */
export function eventsIn(loan: Loan, rows: readonly AccountTransfer[]): LoanEvent[] {
  const events: LoanEvent[] = [];
  for (const [i, row] of rows.entries()) {
    // Another program may use the same code.
    if (row.code !== TransferCode.turn || !isDerivedFrom(row.id, loan.openedOn)) continue;
    const head = rows[i - 1];
    const event = eventOf(row, head?.timestamp === row.timestamp - 1n ? head : undefined);
    const shares = figuresAfter(rows, i, TransferCode.feeShare);
    if (event.kind === 'import') events.push({ ...event, imported: importedAfter(rows, i) });
    else events.push(shares.length > 0 ? { ...event, shares } : event);
  }
  return events;
}

function eventOf(mark: AccountTransfer, head: AccountTransfer | undefined): LoanEvent {
  const { id, userData32: version, userData64, userData128 } = mark;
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

/** Gives the step that has paid the loan out, here or in another system. */
export function payoutIn(events: readonly LoanEvent[]): LoanEvent | undefined {
  return events.find(({ kind }) => kind === 'draw' || kind === 'import');
}

/** Leaves out the steps that were taken back. */
export function eventsInForce(events: readonly LoanEvent[]): LoanEvent[] {
  const reversals = events.filter(({ kind }) => kind === 'reversal');
  const reversed = new Set(reversals.map(({ amount }) => Number(amount)));
  return events.filter(({ version }) => !reversed.has(version));
}
