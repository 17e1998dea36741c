import type { ServerId } from '../../consensus/types.ts';
import type { Plan } from '../plan/plan.ts';
import type { World } from '../world/world.ts';
import type { Timing } from './checker.ts';

/** Both lists ascend: a unit first had the rows up to `timestamps[i]` at `times[i]`. */
interface Marks {
  readonly timestamps: bigint[];
  readonly timesUs: number[];
}

/** Notes by the world's own clock when rows were booked. */
export class Times {
  readonly #marks = new Map<number, Marks>();

  applied(world: World, server: ServerId, unit: number): void {
    const machine = world.host(server).server?.unit(unit)?.machine;
    if (machine === undefined) return;
    const { nowUs } = world.scheduler;
    if (!this.#marks.has(unit)) this.#marks.set(unit, { timestamps: [], timesUs: [] });
    const { timestamps, timesUs } = this.#marks.get(unit)!;
    const { lastRowTimestamp } = machine;
    if (lastRowTimestamp <= (timestamps.at(-1) ?? 0n)) return;
    timestamps.push(lastRowTimestamp);
    timesUs.push(nowUs);
  }

  /** A promotion has kept the unit's rows up to this timestamp, and later ones are the successor's. */
  cut(unit: number, lastRowTimestamp: bigint, nowUs: number): void {
    const { timestamps = [], timesUs = [] } = this.#marks.get(unit) ?? {};
    const end = timestamps.findLastIndex((timestamp) => timestamp < lastRowTimestamp) + 1;
    this.#marks.set(unit, {
      timestamps: [...timestamps.slice(0, end), lastRowTimestamp],
      timesUs: [...timesUs.slice(0, end), timesUs[end] ?? nowUs],
    });
  }

  timing({ faults }: Pick<Plan, 'faults'>, startUs: number): Timing {
    const sinceStart = (us: number) => (us - startUs) / 1_000;
    return {
      doClocksAgree: faults.every(
        ({ what }) => what.kind !== 'clock jump' && what.kind !== 'clock drift',
      ),
      bookedMs: (unit, rowTimestamp) => sinceStart(this.#bookedUs(unit, rowTimestamp)),
    };
  }

  #bookedUs(unit: number, rowTimestamp: bigint): number {
    const { timestamps = [], timesUs = [] } = this.#marks.get(unit) ?? {};
    let [low, high] = [0, timestamps.length - 1];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (timestamps[middle]! < rowTimestamp) low = middle + 1;
      else high = middle;
    }
    return timesUs[low] ?? 0;
  }
}
