import { voterSetsOf } from '../../../consensus/membership.ts';
import type { Membership } from '../../../consensus/types.ts';
import { EvenkeelError } from '../error.ts';
import type { MajorityClock } from '../peers/majority-clock.ts';
import type { LedgerUnit } from '../unit/unit.ts';

/** The cluster's time as one server knows it. Business days, archiving and approvals go by it. */
export interface ClusterTime {
  /**
   * A time that the cluster has reached, in ms since 1970. It is never 0, because clients take 0
   * for a server that reports no time, and then use their own clock.
   */
  readonly reachedMs: number;
  /** Whether `reachedMs` is current. It may be far in the past while no majority is heard. */
  readonly isKnown: boolean;
}

/**
 * Returns the time that a majority of the registry's voters has reached. If the latest timestamp of
 * every local replica is later than that, it returns the earliest of those timestamps.
 */
export function clusterTimeOf(
  clock: MajorityClock,
  registry: Membership,
  units: readonly LedgerUnit[],
): ClusterTime {
  const voters = voterSetsOf(registry);
  const majorityMs = Number(clock.reachedNs(voters) / 1_000_000n);
  const bookedMs = units.map(({ machine }) => Number(machine.lastTimestamp / 1_000_000n));
  const allBookedMs = bookedMs.length === 0 ? 0 : Math.min(...bookedMs);
  return { reachedMs: Math.max(majorityMs, allBookedMs, 1), isKnown: clock.isKnown(voters) };
}

/** Returns the current time in ms since 1970. Throws `unavailable` if it is not known. */
export function currentTimeMs({ reachedMs, isKnown }: ClusterTime): number {
  if (isKnown) return reachedMs;
  throw new EvenkeelError(
    'unavailable',
    'unavailable: this server cannot reach a majority of the servers, so it does not know the time; ask another server',
  );
}
