import type { Day } from '../basics/dates.ts';
import type { Change } from './change.ts';
import type { Instalment } from './rows.ts';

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
export interface Beginning {
  /** The course goes on from this. It can tell and pay what is due, but must not be paid ahead or finished. */
  readonly checkpoint?: Checkpoint | undefined;
  /**
   * Before this day the rules are those of release 0.3.0, by which the loan may have been charged:
   * instalments never rise, and money stays with the instalment that it has filled.
   */
  readonly revisedOn?: Day;
  /**
   * Before this day, and on it until `amend` is called, the rules are those of release 0.4.0: late charges
   * are paid like other fees, and new terms and rates take no heed of what was paid or due before.
   */
  readonly amendedOn?: Day;
  /** These changes were agreed ahead. They ascend by day, and each is made when its day has begun. */
  readonly coming?: readonly Change[];
  readonly takenOver?: TakenOver | undefined;
}
