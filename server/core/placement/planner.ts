import type { ServerId } from '../../../consensus/types.ts';
import {
  type Placement,
  placementOf,
  preferredLeader,
  REPLICAS_BY_DEFAULT,
  type SiteOf,
  type Survives,
  type Topology,
} from '../topology.ts';
import { best } from './best.ts';
import { LeadShares } from './lead-shares.ts';
import { isSameSet, swapped, withFirst, without } from './lists.ts';
import { countOf, riskOf } from './risk.ts';

/** Maps units to their ordered lists of servers. */
export type Lists = Map<number, readonly ServerId[]>;

type Cost = (list: readonly ServerId[]) => number;

/** Any risk outweighs all that `#discomfortOf` can add up to. */
const RISK = 4;

/**
 * Chooses the servers of units. Only the registry's leader plans, and its log holds the results, so
 * another release may choose otherwise. No copy moves without a gain.
 */
export class Planner {
  readonly #topology: Topology;
  readonly #siteOf: SiteOf;
  readonly #isAvailable: (server: ServerId) => boolean;
  readonly #survives: Survives;
  /** Counts the copies that each server has in the plan so far. */
  readonly #load = new Map<ServerId, number>();
  /** Each limit to zones has its safest list here, once that was asked for. */
  readonly #safest = new Map<string, readonly ServerId[]>();

  /** Among servers that would do equally well, the available ones get new copies. */
  constructor(topology: Topology, siteOf: SiteOf, isAvailable: (server: ServerId) => boolean) {
    this.#topology = topology;
    this.#siteOf = siteOf;
    this.#isAvailable = isAvailable;
    this.#survives = topology.layout?.survives ?? 'zone';
    for (const placement of topology.layout?.placements ?? []) this.#count(aimOf(placement), 1);
  }

  /**
   * Gives every unit the list with which copies and leaders are spread evenly. Spare units come into
   * use in order, so each counts as smaller than all before it, and none of those moves for its sake.
   */
  balanced(): Lists {
    const { units: count, spareUnits = 0 } = this.#topology;
    const all = Array.from({ length: count }, (_, i) => i + 1);
    // A single unit beside spare ones has no equal to be evened out with.
    const units =
      spareUnits > 0 && count - spareUnits === 1 ? [] : all.slice(0, count - spareUnits);
    const unequal = all.slice(units.length);
    for (const unit of unequal) this.#count(this.#aim(unit), -1);
    const leaders = this.#leaders(units, (unit) => this.#allowed(unit), units.length);
    const cost: Cost = (list) => RISK * this.#riskOf(list) + this.#discomfortOf(list);
    const lists: Lists = new Map();
    for (const unit of units) {
      const start = withFirst(this.#kept(unit), leaders.get(unit)!);
      lists.set(unit, this.#replan(unit, start, cost, 1));
    }
    while (this.#evenOut(lists, cost));
    for (const unit of unequal) lists.set(unit, this.#outOfTheWay(unit, cost));
    return lists;
  }

  /** Puts a unit that is not counted yet on the emptiest servers, as far as that costs nothing. */
  #outOfTheWay(unit: number, cost: Cost): readonly ServerId[] {
    const shares = new LeadShares(this.#topology);
    const kept = this.#kept(unit);
    const leader = best(this.#allowed(unit), (id) => [
      Number(!shares.mayLead(id)),
      this.#loadOf(id),
      Number(id !== this.#leaderOf(unit)),
      Number(!kept.includes(id)),
      Number(!this.#isAvailable(id)),
      Number(this.#siteOf(id)?.zone !== this.#siteOf(this.#leaderOf(unit))?.zone),
    ])!;
    this.#count(this.#aim(unit), 1);
    const own: Lists = new Map([[unit, this.#replan(unit, withFirst(kept, leader), cost, 1)]]);
    while (this.#evenOut(own, cost));
    return own.get(unit)!;
  }

  /**
   * Gives the list that the unit must get because of removed servers, its limit to zones, the number
   * of copies or the commit rule. That is the list it has, or is to get, if nothing is wrong with it.
   */
  mended(unit: number): readonly ServerId[] {
    const placement = placementOf(this.#topology, unit);
    const aim = placement && aimOf(placement);
    const kept = this.#kept(unit);
    const isWhole = kept.length === aim?.length && kept.length === this.#sizeOf(unit);
    if (isWhole && this.#riskOf(kept) <= this.#riskOf(this.safest(unit))) return aim;
    const list = this.#replan(unit, kept, (some) => this.#riskOf(some), 0);
    if (aim !== undefined && isSameSet(list, aim)) return aim;
    const shares = new LeadShares(this.#topology);
    if (list[0] === aim?.[0] && shares.mayLead(list[0]!)) return list;
    for (const other of this.#topology.layout?.placements ?? [])
      if (other !== placement) shares.take(aimOf(other)[0]!);
    return withFirst(list, shares.takeAmong(list));
  }

  /** Puts those servers first that should lead by the zones' weights. No copy moves. */
  reordered(): Lists {
    const units = (this.#topology.layout?.placements ?? []).map(({ unit }) => unit);
    const leaders = this.#leaders(units, (unit) => this.#aim(unit));
    return new Map(units.map((unit) => [unit, withFirst(this.#aim(unit), leaders.get(unit)!)]));
  }

  /** The unit's limit to zones allows no list with less risk than this one has. */
  safest(unit: number): readonly ServerId[] {
    const limit = placementOf(this.#topology, unit)?.zones?.join() ?? '';
    const cost: Cost = (list) => this.#riskOf(list);
    const list =
      this.#safest.get(limit) ?? this.#improved(this.#filled([], unit, cost), unit, cost, 0);
    this.#safest.set(limit, list);
    return list;
  }

  /** A leader stays if its share allows, else one that has a copy takes over, else any other. */
  #leaders(
    units: readonly number[],
    among: (unit: number) => readonly ServerId[],
    shared = this.#topology.units,
  ) {
    const shares = new LeadShares({ ...this.#topology, units: shared });
    const leaders = new Map<number, ServerId>();
    const present = (unit: number) => this.#leaderOf(unit);
    const hasRoom = (id: ServerId) => shares.hasRoom(id);
    const choices = [
      (unit: number) => among(unit).filter((id) => id === present(unit) && hasRoom(id)),
      (unit: number) => this.#kept(unit).filter(hasRoom),
      (unit: number) => among(unit).filter(hasRoom),
      (unit: number) => among(unit).filter((id) => id === present(unit) && shares.mayLead(id)),
      among,
    ];
    // Units with few servers to choose from must not find them all taken.
    const sizes = [...new Set(units.map((unit) => among(unit).length))].sort((a, b) => a - b);
    for (const size of sizes) {
      for (const choice of choices) {
        for (const unit of units) {
          const servers = leaders.has(unit) || among(unit).length !== size ? [] : choice(unit);
          if (servers.length > 0) leaders.set(unit, shares.takeAmong(servers));
        }
      }
    }
    return leaders;
  }

  /** The first `fixed` servers of `start` stay. */
  #replan(unit: number, start: readonly ServerId[], cost: Cost, fixed: number) {
    this.#count(this.#aim(unit), -1);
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
    for (let list = start; ; ) {
      const swap = best(this.#swaps(list, unit, fixed), ({ going, coming, next }) => [
        ...this.#rankOf(coming, next, cost),
        Number(going === start[0]),
      ]);
      if (swap === undefined || cost(swap.next) >= cost(list)) return list;
      list = swap.next;
    }
  }

  /** Moves copies from fuller servers to emptier ones where that costs nothing. */
  #evenOut(lists: Lists, cost: Cost): boolean {
    let hasMoved = false;
    for (const [unit, list] of lists) {
      const gainOf = (swap: Swap) => this.#loadOf(swap.going) - this.#loadOf(swap.coming);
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
    return without(this.#allowed(unit), list).flatMap((coming) =>
      list.slice(fixed).map((going) => ({ going, coming, next: swapped(list, going, coming) })),
    );
  }

  #rankOf(coming: ServerId, list: readonly ServerId[], cost: Cost): number[] {
    return [
      cost(list),
      Number(!this.#isAvailable(coming)),
      this.#discomfortOf(list),
      this.#loadOf(coming),
    ];
  }

  /** A copy should outlive the leader's city, and a majority be near enough for quick commits. */
  #discomfortOf(list: readonly ServerId[]): number {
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

  /** With too few servers a unit has fewer copies, but never four. */
  #sizeOf(unit: number): number {
    const size = Math.min(this.#topology.copies ?? REPLICAS_BY_DEFAULT, this.#allowed(unit).length);
    return size === 4 ? 3 : size;
  }

  /** The list is empty for a unit on all servers: any of them can be chosen without a move. */
  #aim(unit: number): readonly ServerId[] {
    const placement = placementOf(this.#topology, unit);
    return placement === undefined ? [] : aimOf(placement);
  }

  #leaderOf(unit: number): ServerId {
    return this.#aim(unit)[0] ?? preferredLeader(this.#topology, unit);
  }

  #kept(unit: number): ServerId[] {
    const allowed = this.#allowed(unit);
    return this.#aim(unit).filter((id) => allowed.includes(id));
  }

  #loadOf(server: ServerId): number {
    return this.#load.get(server) ?? 0;
  }

  #count(list: readonly ServerId[], by: number): void {
    for (const id of list) this.#load.set(id, this.#loadOf(id) + by);
  }
}

interface Swap {
  readonly going: ServerId;
  readonly coming: ServerId;
  readonly next: readonly ServerId[];
}

/** The unit has these servers once all is done that was decided for it. */
export function aimOf({ servers, goal }: Placement): readonly ServerId[] {
  return goal ?? servers;
}
