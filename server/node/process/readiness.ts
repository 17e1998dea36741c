import { votersOf } from '../../../consensus/membership.ts';
import type { Authority } from '../../api/access/authority.ts';
import type { Server } from '../../core/server/server.ts';
import { placementOf, REGISTRY_UNIT, votersOfList } from '../../core/topology.ts';
import type { LedgerUnit } from '../../core/unit/unit.ts';

/** A replica is level while it has applied all that its unit had committed this long ago. */
export const LEVEL_MS_MAX = 5_000;
/** A replica that is level asks its leader again after this long. */
export const LEVEL_ASK_MS = 1_000;
/** While no server writes to its log, the question is put off for at most this long. */
export const LEVEL_STILL_MS = 2_500;

export type ReadinessCore = Pick<
  Server,
  'registry' | 'units' | 'isDiskSpent' | 'isCutOff' | 'recovering' | 'standbysOf' | 'stillUntilMs'
>;

/**
 * Says whether a server takes requests, and whether the others could do without one more.
 *
 * Only the units count in which the registry has this server vote for good. A copy that comes, goes
 * or is kept without a vote holds up no request, so it takes no server from a load balancer.
 * But while one that comes or goes has a vote, its unit relies on it, so it must be level and sound.
 */
export class Readiness {
  readonly #self: number;
  readonly #core: ReadinessCore;
  readonly #authority: Pick<Authority, 'isKnown'>;
  /** Each unit's replica has applied all that was committed at this time. */
  readonly #levelAtMs = new WeakMap<object, number>();
  readonly #asking = new WeakSet<object>();

  constructor(self: number, core: ReadinessCore, authority: Pick<Authority, 'isKnown'>) {
    this.#self = self;
    this.#core = core;
    this.#authority = authority;
  }

  /** Gives null once this server knows a leader and the slots of its units. gRPC's health says so. */
  whyNotServing(): string | null {
    const { registry, isDiskSpent } = this.#core;
    // Rights are confirmed by an entry, for which a spent disk has no room. Such a server gives no
    // role to anybody, but its start must end, so that `status` is asked and names the disk.
    if (registry.topology === null || !(this.#authority.isKnown || isDiskSpent)) {
      return 'the registry has no leader yet';
    }
    const { servers, units: count } = registry.topology;
    if (!registry.isRemoved && !servers.some(({ id }) => id === this.#self))
      return 'the registry does not name this server yet';
    const units = this.#core.units.filter(({ unit }) => this.#counts(unit));
    const held = new Set(units.map(({ unit }) => unit));
    const missing = Array.from({ length: count }, (_, i) => i + 1).find(
      (unit) => this.#counts(unit) && !held.has(unit),
    );
    if (missing !== undefined && !isDiskSpent && !registry.isRemoved)
      return `unit ${missing} has no replica here yet`;
    const first = units.find((unit) => !isLed(unit));
    if (first === undefined) return null;
    return `unit ${first.unit} has no leader yet, ${units.filter(isLed).length} of ${units.length} have`;
  }

  /** Gives null if this server serves, and does its whole part in its units. */
  whyNotReady(nowMs: number): string | null {
    const { registry, isCutOff, isDiskSpent, recovering } = this.#core;
    if (registry.isRemoved) return 'this server was removed from the cluster';
    if (isDiskSpent) return 'the disk is full, so this server accepts no log entries';
    if (isCutOff) return 'this server reaches no other zone';
    const damaged = recovering.find(({ unit }) => this.#isReliedOn(unit));
    if (damaged !== undefined)
      return `${nameOf(damaged.unit)} lacks entries, because the log is corrupt`;
    const halted = this.#replicas.find(({ group }) => group.isHalted);
    if (halted !== undefined) return `the books of unit ${halted.unit} are corrupt`;
    return this.whyNotServing() ?? this.#whyNotLevel(nowMs) ?? this.#whyNoVote();
  }

  /**
   * Call this regularly. Heartbeats name no more than a follower holds, so it learns only by asking
   * how far its unit has come.
   */
  askLeaders(nowMs: number): void {
    for (const replica of [this.#core.registry, ...this.#core.units]) {
      const levelMs = this.#levelAtMs.get(replica) ?? Number.NEGATIVE_INFINITY;
      const knownMs = Math.min(this.#core.stillUntilMs(levelMs), levelMs + LEVEL_STILL_MS);
      if (this.#asking.has(replica) || nowMs - knownMs < LEVEL_ASK_MS) continue;
      this.#asking.add(replica);
      replica.confirmCurrent((isCurrent) => {
        this.#asking.delete(replica);
        if (isCurrent) this.#levelAtMs.set(replica, nowMs);
      });
    }
  }

  get #replicas() {
    return [this.#core.registry, ...this.#core.units].filter(({ unit }) => this.#isReliedOn(unit));
  }

  #isReliedOn(unit: number): boolean {
    if (this.#counts(unit)) return true;
    // A replica that has left may never hear that it has lost its vote.
    if (placementOf(this.#core.registry.topology ?? {}, unit)?.before === undefined) return false;
    const replica = this.#core.units.find((one) => one.unit === unit);
    return replica !== undefined && votersOf(replica.group.raft.membership).includes(this.#self);
  }

  #counts(unit: number): boolean {
    const placement = placementOf(this.#core.registry.topology ?? {}, unit);
    if (placement === undefined) return true;
    const { servers, before = servers } = placement;
    return votersOfList(servers).includes(this.#self) && votersOfList(before).includes(this.#self);
  }

  #ageMs(replica: object, nowMs: number): number {
    return nowMs - (this.#levelAtMs.get(replica) ?? Number.NEGATIVE_INFINITY);
  }

  #whyNotLevel(nowMs: number): string | null {
    const behind = this.#replicas.find((replica) => this.#ageMs(replica, nowMs) > LEVEL_MS_MAX);
    return behind === undefined ? null : `${nameOf(behind.unit)} has not caught up with its leader`;
  }

  #whyNoVote(): string | null {
    const learning = this.#replicas.find(
      ({ group }) =>
        group.raft.membership.learners.includes(this.#self) &&
        !this.#core.standbysOf(group).includes(this.#self),
    );
    return learning === undefined
      ? null
      : `this server has no vote in ${nameOf(learning.unit)} yet`;
  }
}

/** Tells whether this server knows a leader of the unit, and its slots. Corrupt books need not have these. */
function isLed(unit: LedgerUnit): boolean {
  return unit.group.leader !== 0 && (unit.machine.initialised || unit.group.isHalted);
}

function nameOf(unit: number): string {
  return unit === REGISTRY_UNIT ? 'the registry' : `unit ${unit}`;
}
