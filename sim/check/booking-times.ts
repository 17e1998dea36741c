import type { ServerId } from '../../consensus/types.ts';
import type { RunPlan } from '../plan/plan.ts';
import type { World } from '../world/world.ts';

/**
 * Relates the ledger's timestamps to the clients' clock, which counts ms from the start of the
 * load.
 */
export interface RunTiming {
  /** Whether no server's clock was made to jump or drift. */
  readonly doClocksAgree: boolean;
  /**
   * Estimates when the unit booked the transfer or expiry with this ledger timestamp, in ms from
   * the start of the load. Null if it is older than the load.
   */
  bookedMs(unit: number, rowTimestamp: bigint): number | null;
}

/**
 * Maps one unit's ledger timestamps to simulated time: bookings up to `timestamps[i]` were first
 * applied at `timesUs[i]`. Both arrays ascend.
 */
interface Timeline {
  readonly timestamps: bigint[];
  readonly timesUs: number[];
}

/**
 * Records when transfers were booked by the simulator's true clock, which faults of the servers'
 * clocks don't affect.
 */
export class BookingTimes {
  readonly #byUnit = new Map<number, Timeline>();

  applied(world: World, server: ServerId, unit: number): void {
    const machine = world.host(server).server?.unit(unit)?.machine;
    if (machine === undefined) return;
    const { nowUs } = world.scheduler;
    if (!this.#byUnit.has(unit)) this.#byUnit.set(unit, { timestamps: [], timesUs: [] });
    const { timestamps, timesUs } = this.#byUnit.get(unit)!;
    const { lastRowTimestamp } = machine;
    if (lastRowTimestamp <= (timestamps.at(-1) ?? 0n)) return;
    timestamps.push(lastRowTimestamp);
    timesUs.push(nowUs);
  }

  /**
   * Forgets the bookings after `lastRowTimestamp`, which were lost when a surviving server was
   * promoted to a new cluster. Later timestamps then belong to that cluster.
   */
  truncate(unit: number, lastRowTimestamp: bigint, nowUs: number): void {
    const { timestamps = [], timesUs = [] } = this.#byUnit.get(unit) ?? {};
    const end = timestamps.findLastIndex((timestamp) => timestamp < lastRowTimestamp) + 1;
    this.#byUnit.set(unit, {
      timestamps: [...timestamps.slice(0, end), lastRowTimestamp],
      timesUs: [...timesUs.slice(0, end), timesUs[end] ?? nowUs],
    });
  }

  timing({ faults }: Pick<RunPlan, 'faults'>, startUs: number): RunTiming {
    const sinceStart = (us: number) => (us - startUs) / 1_000;
    return {
      doClocksAgree: faults.every(
        ({ what }) => what.kind !== 'clock jump' && what.kind !== 'clock drift',
      ),
      bookedMs: (unit, rowTimestamp) => sinceStart(this.#bookedUs(unit, rowTimestamp)),
    };
  }

  #bookedUs(unit: number, rowTimestamp: bigint): number {
    const { timestamps = [], timesUs = [] } = this.#byUnit.get(unit) ?? {};
    let [low, high] = [0, timestamps.length - 1];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (timestamps[middle]! < rowTimestamp) low = middle + 1;
      else high = middle;
    }
    return timesUs[low] ?? 0;
  }
}
