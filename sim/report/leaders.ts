import type { ServerId } from '../../consensus/types.ts';
import type { LeaderChange, RunRecord } from '../run/record.ts';

/** Answers which server led each unit at any time of a recorded run. */
export class LeaderHistory {
  readonly #changes: readonly LeaderChange[][];
  readonly #zones: ReadonlyMap<ServerId, string>;

  constructor({ plan, leaders, servers }: RunRecord) {
    this.#changes = Array.from({ length: plan.units + 1 }, () => []);
    for (const change of leaders) this.#changes[change.unit]?.push(change);
    this.#zones = new Map(servers.map(({ id, zone }) => [id, zone]));
  }

  /** Returns a unit's leader changes in chronological order. */
  of(unit: number): readonly LeaderChange[] {
    return this.#changes[unit] ?? [];
  }

  /** Returns the server that led the unit at `atMs`, or 0 if it had no leader. */
  at(unit: number, atMs: number): ServerId {
    return this.of(unit).findLast((change) => change.atMs <= atMs)?.server ?? 0;
  }

  zoneAt(unit: number, atMs: number): string | null {
    return this.zoneOf(this.at(unit, atMs));
  }

  zoneOf(server: ServerId): string | null {
    return this.#zones.get(server) ?? null;
  }

  /** Returns a unit's leader changes strictly between `fromMs` and `toMs`. */
  changes(unit: number, fromMs: number, toMs: number): LeaderChange[] {
    return this.of(unit).filter(({ atMs }) => atMs > fromMs && atMs < toMs);
  }
}
