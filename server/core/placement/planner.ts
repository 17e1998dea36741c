import type { ServerId } from '../../../consensus/types.ts';
import {
  type FailureDomain,
  type Placement,
  placementOf,
  preferredLeader,
  REPLICAS_BY_DEFAULT,
  type SiteOf,
  type Topology,
} from '../topology.ts';
import { best } from './best.ts';
import { LeaderQuotas } from './leader-quotas.ts';
import { isSameSet, swapped, withFirst, without } from './lists.ts';
import { countOf, riskOf } from './risk.ts';

/** The ordered list of servers for each unit, with the preferred leader first. */
export type ServerLists = Map<number, readonly ServerId[]>;

type Cost = (list: readonly ServerId[]) => number;

/**
 * The weight of failure risk in the cost of a unit's server list. It exceeds the highest secondary
 * cost (3, for poor use of cities), so that lower risk always wins.
 */
const RISK = 4;

/**
 * Chooses the servers for each unit's replicas, by greedy local search from the current placement.
 * No replica moves without a gain. Only the leader of the cluster's metadata group plans, and it
 * logs the results, so the algorithm may differ between releases.
 */
export class Planner {
  readonly #topology: Topology;
  readonly #siteOf: SiteOf;
  readonly #isAvailable: (server: ServerId) => boolean;
  readonly #survives: FailureDomain;
  /** The number of replicas on each server in the plan so far. */
  readonly #load = new Map<ServerId, number>();
  /**
   * Cache of the server list with the lowest failure risk, keyed by the comma-joined zones to which
   * a unit is limited.
   */
  readonly #safest = new Map<string, readonly ServerId[]>();

  /** Among equally good servers, those that pass `isAvailable` get new replicas. */
  constructor(topology: Topology, siteOf: SiteOf, isAvailable: (server: ServerId) => boolean) {
    this.#topology = topology;
    this.#siteOf = siteOf;
    this.#isAvailable = isAvailable;
    this.#survives = topology.layout?.survives ?? 'zone';
    for (const placement of topology.layout?.placements ?? []) this.#count(targetOf(placement), 1);
  }

  /**
   * Returns a server list for every unit, such that replicas and leaders are spread evenly. Spare
   * units, which are nearly empty and kept for growth, are placed last and one by one, so that they
   * never cause another unit to move.
   */
  balanced(): ServerLists {
    const { units: count, spareUnits = 0 } = this.#topology;
    const all = Array.from({ length: count }, (_, i) => i + 1);
    // A single regular unit among spare ones has no equal to be balanced against.
    const units =
      spareUnits > 0 && count - spareUnits === 1 ? [] : all.slice(0, count - spareUnits);
    const unequal = all.slice(units.length);
    for (const unit of unequal) this.#count(this.#target(unit), -1);
    const leaders = this.#leaders(units, (unit) => this.#allowed(unit), units.length);
    const cost: Cost = (list) => RISK * this.#riskOf(list) + this.#penaltyOf(list);
    const lists: ServerLists = new Map();
    for (const unit of units) {
      const start = withFirst(this.#kept(unit), leaders.get(unit)!);
      lists.set(unit, this.#replan(unit, start, cost, 1));
    }
    while (this.#evenOut(lists, cost));
    for (const unit of unequal) lists.set(unit, this.#placeOnEmptiest(unit, cost));
    return lists;
  }

  /**
   * Chooses the servers for a unit that is placed after the others, such as a spare one. It prefers
   * those with the fewest replicas, unless that makes the list worse by `cost`. The unit must not
   * be counted in `#load` yet.
   */
  #placeOnEmptiest(unit: number, cost: Cost): readonly ServerId[] {
    const quotas = new LeaderQuotas(this.#topology);
    const kept = this.#kept(unit);
    const leader = best(this.#allowed(unit), (id) => [
      Number(!quotas.mayLead(id)),
      this.#loadOf(id),
      Number(id !== this.#leaderOf(unit)),
      Number(!kept.includes(id)),
      Number(!this.#isAvailable(id)),
      Number(this.#siteOf(id)?.zone !== this.#siteOf(this.#leaderOf(unit))?.zone),
    ])!;
    this.#count(this.#target(unit), 1);
    const own: ServerLists = new Map([
      [unit, this.#replan(unit, withFirst(kept, leader), cost, 1)],
    ]);
    while (this.#evenOut(own, cost));
    return own.get(unit)!;
  }

  /**
   * Returns the servers that a unit should have after a server was removed, or its allowed zones,
   * number of replicas or commit rule changed. If nothing is wrong, that is the list already
   * planned for it.
   */
  repaired(unit: number): readonly ServerId[] {
    const placement = placementOf(this.#topology, unit);
    const target = placement && targetOf(placement);
    const kept = this.#kept(unit);
    const isComplete = kept.length === target?.length && kept.length === this.#sizeOf(unit);
    if (isComplete && this.#riskOf(kept) <= this.#riskOf(this.safest(unit))) return target;
    const list = this.#replan(unit, kept, (some) => this.#riskOf(some), 0);
    if (target !== undefined && isSameSet(list, target)) return target;
    const quotas = new LeaderQuotas(this.#topology);
    if (list[0] === target?.[0] && quotas.mayLead(list[0]!)) return list;
    for (const other of this.#topology.layout?.placements ?? [])
      if (other !== placement) quotas.take(targetOf(other)[0]!);
    return withFirst(list, quotas.takeAmong(list));
  }

  /**
   * Reorders each unit's server list so that the preferred leaders follow the zones' weights. No
   * replica moves.
   */
  reordered(): ServerLists {
    const units = (this.#topology.layout?.placements ?? []).map(({ unit }) => unit);
    const leaders = this.#leaders(units, (unit) => this.#target(unit));
    return new Map(units.map((unit) => [unit, withFirst(this.#target(unit), leaders.get(unit)!)]));
  }

  /** Returns a server list with the lowest risk that the unit's zone limit allows. */
  safest(unit: number): readonly ServerId[] {
    const limit = placementOf(this.#topology, unit)?.zones?.join() ?? '';
    const cost: Cost = (list) => this.#riskOf(list);
    const list =
      this.#safest.get(limit) ?? this.#improved(this.#filled([], unit, cost), unit, cost, 0);
    this.#safest.set(limit, list);
    return list;
  }

  /**
   * Chooses a leader for each unit. The current one stays if its quota allows; otherwise a server
   * that has a replica takes over, or else any other.
   */
  #leaders(
    units: readonly number[],
    among: (unit: number) => readonly ServerId[],
    shared = this.#topology.units,
  ) {
    const quotas = new LeaderQuotas({ ...this.#topology, units: shared });
    const leaders = new Map<number, ServerId>();
    const current = (unit: number) => this.#leaderOf(unit);
    const hasQuota = (id: ServerId) => quotas.hasQuota(id);
    const choices = [
      (unit: number) => among(unit).filter((id) => id === current(unit) && hasQuota(id)),
      (unit: number) => this.#kept(unit).filter(hasQuota),
      (unit: number) => among(unit).filter(hasQuota),
      (unit: number) => among(unit).filter((id) => id === current(unit) && quotas.mayLead(id)),
      among,
    ];
    // Units with few candidate servers choose first, or they could find all quotas used up.
    const sizes = [...new Set(units.map((unit) => among(unit).length))].sort((a, b) => a - b);
    for (const size of sizes) {
      for (const choice of choices) {
        for (const unit of units) {
          const servers = leaders.has(unit) || among(unit).length !== size ? [] : choice(unit);
          if (servers.length > 0) leaders.set(unit, quotas.takeAmong(servers));
        }
      }
    }
    return leaders;
  }

  /**
   * Returns a new server list for the unit: shrinks or fills `start` to its number of replicas,
   * lowers the cost by swaps, and updates the servers' loads. The first `fixed` servers stay.
   */
  #replan(unit: number, start: readonly ServerId[], cost: Cost, fixed: number) {
    this.#count(this.#target(unit), -1);
    let list = start;
    while (list.length > this.#sizeOf(unit)) {
      const all = list;
      const rank = (id: ServerId) => [
        cost(without(all, [id])),
        Number(id === all[0]),
        -this.#loadOf(id),
      ];
      list = without(all, [best(all.slice(fixed), rank)!]);
    }
    list = this.#improved(this.#filled(list, unit, cost), unit, cost, fixed);
    this.#count(list, 1);
    return list;
  }

  #filled(start: readonly ServerId[], unit: number, cost: Cost): readonly ServerId[] {
    const list = [...start];
    while (list.length < this.#sizeOf(unit)) {
      const free = without(this.#allowed(unit), list);
      list.push(best(free, (id) => this.#rankOf(id, [...list, id], cost))!);
    }
    return list;
  }

  #improved(start: readonly ServerId[], unit: number, cost: Cost, fixed: number) {
    for (let list = start; ;) {
      const swap = best(this.#swaps(list, unit, fixed), ({ removed, added, next }) => [
        ...this.#rankOf(added, next, cost),
        Number(removed === start[0]),
      ]);
      if (swap === undefined || cost(swap.next) >= cost(list)) return list;
      list = swap.next;
    }
  }

  /**
   * Moves at most one replica per unit from a fuller server to an emptier one, if that doesn't
   * raise the cost. Returns whether any moved.
   */
  #evenOut(lists: ServerLists, cost: Cost): boolean {
    let hasMoved = false;
    for (const [unit, list] of lists) {
      const gainOf = (swap: Swap) => this.#loadOf(swap.removed) - this.#loadOf(swap.added);
      const useful = this.#swaps(list, unit, 1).filter(
        (swap) => gainOf(swap) > 1 && cost(swap.next) <= cost(list),
      );
      const swap = best(useful, (one) => [cost(one.next), -gainOf(one)]);
      if (swap === undefined) continue;
      this.#count(list, -1);
      this.#count(swap.next, 1);
      lists.set(unit, swap.next);
      hasMoved = true;
    }
    return hasMoved;
  }

  #swaps(list: readonly ServerId[], unit: number, fixed: number): Swap[] {
    return without(this.#allowed(unit), list).flatMap((added) =>
      list.slice(fixed).map((removed) => ({ removed, added, next: swapped(list, removed, added) })),
    );
  }

  #rankOf(added: ServerId, list: readonly ServerId[], cost: Cost): number[] {
    return [
      cost(list),
      Number(!this.#isAvailable(added)),
      this.#penaltyOf(list),
      this.#loadOf(added),
    ];
  }

  /**
   * Returns a server list's secondary cost: 2 if all replicas are in one city, plus 1 if commits
   * need only zones but the leader's city has no majority, which slows them.
   */
  #penaltyOf(list: readonly ServerId[]): number {
    const city = this.#siteOf(list[0]!)?.city;
    const near = list.filter((id) => this.#siteOf(id)?.city === city).length;
    const isSlow = this.#survives === 'zone' && 2 * near <= list.length;
    return 2 * Number(countOf('city', list, this.#siteOf) < 2) + Number(isSlow);
  }

  #riskOf(list: readonly ServerId[]): number {
    return riskOf(list, this.#siteOf, this.#survives);
  }

  #allowed(unit: number): ServerId[] {
    const limit = placementOf(this.#topology, unit)?.zones;
    return this.#topology.servers
      .filter(({ zone }) => limit?.includes(zone) !== false)
      .map(({ id }) => id);
  }

  /**
   * Returns the unit's number of replicas. With too few allowed servers it has fewer than
   * configured, but never 4, which would tolerate no more failures than 3.
   */
  #sizeOf(unit: number): number {
    const size = Math.min(this.#topology.copies ?? REPLICAS_BY_DEFAULT, this.#allowed(unit).length);
    return size === 4 ? 3 : size;
  }

  /**
   * Returns the unit's target servers. Empty for a unit that is on all servers, where any can be
   * chosen without a move.
   */
  #target(unit: number): readonly ServerId[] {
    const placement = placementOf(this.#topology, unit);
    return placement === undefined ? [] : targetOf(placement);
  }

  #leaderOf(unit: number): ServerId {
    return this.#target(unit)[0] ?? preferredLeader(this.#topology, unit);
  }

  #kept(unit: number): ServerId[] {
    const allowed = this.#allowed(unit);
    return this.#target(unit).filter((id) => allowed.includes(id));
  }

  #loadOf(server: ServerId): number {
    return this.#load.get(server) ?? 0;
  }

  #count(list: readonly ServerId[], by: number): void {
    for (const id of list) this.#load.set(id, this.#loadOf(id) + by);
  }
}

interface Swap {
  readonly removed: ServerId;
  readonly added: ServerId;
  readonly next: readonly ServerId[];
}

/** Returns the servers that a unit will have once all its planned moves are done. */
export function targetOf({ servers, goal }: Placement): readonly ServerId[] {
  return goal ?? servers;
}
