import type { Day } from '../basics/dates.ts';
import type { Change } from './change.ts';
import type { Instalment } from './rows.ts';
import type { RuleDates } from './rule-versions.ts';

/**
 * On a due day on which nothing is unpaid or paid ahead, this and the principal are all that later
 * instalments rest on.
 */
export interface Checkpoint {
  /** The coming instalments have this size, apart from the last and those of interest alone. */
  readonly size: bigint;
  /** The rounding `carry` has left these parts. */
  readonly carried: bigint;
}

/** A loan had this state in another system, beside its principal. */
export interface TakenOver {
  /** The days before this one cost no penalty. */
  readonly day: Day;
  /** These instalments are unpaid, the oldest first. Their principal is part of the loan's. */
  readonly arrears: readonly Omit<Instalment, 'paid'>[];
  readonly fees: bigint;
  /** The next instalment has this size, if `keptSizesOf` allows it. 0 means none. */
  readonly size: bigint;
}

/** A course needs this beside the agreement, unless it begins with a payout under today's rules. */
export interface Beginning extends Partial<RuleDates> {
  /** The course goes on from this. It can tell and pay what is due, but must not be paid ahead or finished. */
  readonly checkpoint?: Checkpoint | undefined;
  /** These changes were agreed ahead. They ascend by day, and each is made when its day has begun. */
  readonly coming?: readonly Change[];
  readonly takenOver?: TakenOver | undefined;
}
