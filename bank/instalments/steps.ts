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
import type { Loan } from '../loans/loan.ts';
import type { Checkpoint } from '../schedule/course.ts';

/** Marks keep the place in this list, so new ones go to its end. */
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
] as const;

export interface NewStep {
  readonly kind: Exclude<(typeof KINDS)[number], 'checkpoint'>;
  /** The step counts from this day. */
  readonly day: Day;
  /** A reversal has the version of the step that it takes back. A write-off takes all, whatever this is. */
  readonly amount: bigint;
}

export interface Step extends NewStep {
  /** This is the caller's id of a draw or repayment. Other steps have that of their mark. */
  readonly id: bigint;
  readonly version: number;
  /** The step took the books to the start of this business day, which was open. */
  readonly bookedOn: Day;
  /** A collection that has left the loan on plan lets the next one skip all earlier steps. */
  readonly checkpoint?: Checkpoint & { readonly principalCheck: number };
}

/** The amount is above these in `userData128`, and `userData64` is the day of booking. */
const FIELDS = { kind: 4, day: 22 } as const;
const AMOUNT_SHIFT = 26n;
/** No order has more, but a debt may grow beyond it. */
export const STEP_AMOUNT_MAX = 2n ** (128n - AMOUNT_SHIFT) - 1n;
/** `userData64` has the parts that are carried. */
const CHECKPOINT_FIELDS = { ...FIELDS, amount: 40, size: 40, principalCheck: 22 } as const;
const CHECK_PRIME = 4_194_301n;

/** A checkpoint has no room for the principal. This tells whether the account's balance is still it. */
export function principalCheckOf(principal: bigint): number {
  return Number(principal % CHECK_PRIME);
}

/** A checkpoint that does not fit is left out, which only costs time. */
export function userDataOfStep(
  step: Omit<Step, 'id' | 'version'>,
): Pick<NewTransfer, 'userData64' | 'userData128'> {
  const { day, amount, bookedOn, checkpoint } = step;
  if (checkpoint && (amount | checkpoint.size) >> 40n === 0n && checkpoint.carried >> 64n === 0n) {
    const userData128 = pack(CHECKPOINT_FIELDS, { ...checkpoint, kind: 0, day, amount });
    return { userData128, userData64: checkpoint.carried };
  }
  const kind = KINDS.indexOf(step.kind);
  const userData128 = (amount << AMOUNT_SHIFT) | pack(FIELDS, { kind, day });
  return { userData128, userData64: BigInt(bookedOn) };
}

/** `rows` are those of the account for undrawn credit, the oldest first. */
export function stepsIn(loan: Loan, rows: readonly AccountTransfer[]): Step[] {
  const steps: Step[] = [];
  for (const [i, row] of rows.entries()) {
    // Another program may use the same code.
    if (row.code !== TransferCode.turn || !isDerivedFrom(row.id, loan.openedOn)) continue;
    const head = rows[i - 1];
    steps.push(stepOf(row, head?.timestamp === row.timestamp - 1n ? head : undefined));
  }
  return steps;
}

function stepOf(mark: AccountTransfer, head: AccountTransfer | undefined): Step {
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
  return {
    kind,
    id: kind === 'collection' ? id : (head?.id ?? id),
    version,
    day: unpack(FIELDS, userData128).day,
    amount: userData128 >> AMOUNT_SHIFT,
    bookedOn: Number(userData64),
  };
}

export function isPayment({ kind }: NewStep): boolean {
  return kind === 'repayment' || kind === 'paid-in repayment' || kind === 'collection';
}
