import { votersOf } from '../../../consensus/membership.ts';
import type { Authority } from '../../api/access/authority.ts';
import type { Server } from '../../core/server/server.ts';
import { placementOf, REGISTRY_UNIT, votersOfList } from '../../core/topology.ts';
import type { LedgerUnit } from '../../core/unit/unit.ts';

/**
 * A replica counts as caught up if it has applied everything that its unit had committed this long
 * ago.
 */
export const CAUGHT_UP_MS_MAX = 5_000;
/** Interval at which a replica confirms with its leader (ReadIndex) that it is caught up. */
export const CONFIRM_MS = 1_000;
/**
 * Longest time by which a replica may postpone asking its leader whether it is caught up. It
 * postpones that while no peer's log has grown, because nothing new was committed then.
 */
export const IDLE_DEFER_MS = 2_500;

const QUARANTINED = 'history_diverged: this server holds entries that the cluster has lost';

export type ReadinessCore = Pick<
  Server,
  | 'registry'
  | 'history'
  | 'units'
  | 'isDiskSpent'
  | 'isCutOff'
  | 'recovering'
  | 'standbysOf'
  | 'stillUntilMs'
>;

/**
 * Decides a server's health status: whether it can take requests, and whether it is ready, so that
 * the next server may be restarted.
 * Only units in which this server is a permanent voter count. A replica that is arriving, leaving
 * or non-voting delays no request, so it shouldn't take the server out of a load balancer. But
 * while an arriving or leaving replica has a vote, its unit relies on it, so it must be caught up
 * and intact.
 */
export class Readiness {
  readonly #self: number;
  readonly #core: ReadinessCore;
  readonly #authority: Pick<Authority, 'isKnown'>;
  /**
   * For each replica, the latest time as of which it is confirmed to have applied everything
   * committed.
   */
  readonly #caughtUpMs = new WeakMap<object, number>();
  readonly #confirming = new WeakSet<object>();

  constructor(self: number, core: ReadinessCore, authority: Pick<Authority, 'isKnown'>) {
    this.#self = self;
    this.#core = core;
    this.#authority = authority;
  }

  /**
   * Returns why this server can't take requests yet, or null once the registry and each of its
   * units have a leader and are initialized. It drives the gRPC health service.
   */
  whyNotServing(): string | null {
    const { registry, history, isDiskSpent } = this.#core;
    if (history.isQuarantined) return QUARANTINED;
    // Confirming access rights takes a log entry, which a full disk can't store. Such a server
    // grants no roles, but must finish starting, so that `status` can report the disk.
    if (registry.topology === null || !(this.#authority.isKnown || isDiskSpent)) {
      return 'the registry has no leader yet';
    }
    const { servers, units: count } = registry.topology;
    if (!registry.isRemoved && !servers.some(({ id }) => id === this.#self))
      return 'the registry does not name this server yet';
    const units = this.#core.units.filter(({ unit }) => this.#isVoter(unit));
    const held = new Set(units.map(({ unit }) => unit));
    const missing = Array.from({ length: count }, (_, i) => i + 1).find(
      (unit) => this.#isVoter(unit) && !held.has(unit),
    );
    if (missing !== undefined && !isDiskSpent && !registry.isRemoved)
      return `unit ${missing} has no replica here yet`;
    const first = units.find((unit) => !isLed(unit));
    if (first === undefined) return null;
    return `unit ${first.unit} has no leader yet, ${units.filter(isLed).length} of ${units.length} have`;
  }

  /**
   * Returns why `/readyz` should fail, or null if this server takes requests, and its voting
   * replicas are intact and caught up.
   */
  whyNotReady(nowMs: number): string | null {
    const { registry, history, isCutOff, isDiskSpent, recovering } = this.#core;
    if (history.isQuarantined) return QUARANTINED;
    if (registry.isRemoved) return 'this server was removed from the cluster';
    if (isDiskSpent) return 'the disk is full, so this server accepts no log entries';
    if (isCutOff) return 'this server reaches no other zone';
    const corrupt = recovering.find(({ unit }) => this.#isReliedOn(unit));
    if (corrupt !== undefined)
      return `${nameOf(corrupt.unit)} lacks entries, because the log is corrupt`;
    const halted = this.#replicas.find(({ group }) => group.isHalted);
    if (halted !== undefined) return `the books of unit ${halted.unit} are corrupt`;
    return this.whyNotServing() ?? this.#whyBehind(nowMs) ?? this.#whyNoVote();
  }

  /**
   * Confirms with each unit's leader (ReadIndex) that the local replica is caught up. Call it
   * regularly. Heartbeats can't show that, because they carry no commit index beyond what the
   * follower has.
   */
  pollLeaders(nowMs: number): void {
    for (const replica of [this.#core.registry, ...this.#core.units]) {
      const lastMs = this.#caughtUpMs.get(replica) ?? Number.NEGATIVE_INFINITY;
      const knownMs = Math.min(this.#core.stillUntilMs(lastMs), lastMs + IDLE_DEFER_MS);
      if (this.#confirming.has(replica) || nowMs - knownMs < CONFIRM_MS) continue;
      this.#confirming.add(replica);
      replica.confirmCurrent((isCurrent) => {
        this.#confirming.delete(replica);
        if (isCurrent) this.#caughtUpMs.set(replica, nowMs);
      });
    }
  }

  get #replicas() {
    return [this.#core.registry, ...this.#core.units].filter(({ unit }) => this.#isReliedOn(unit));
  }

  #isReliedOn(unit: number): boolean {
    if (this.#isVoter(unit)) return true;
    // A replica that has been moved away may never learn that it has lost its vote.
    if (placementOf(this.#core.registry.topology ?? {}, unit)?.before === undefined) return false;
    const replica = this.#core.units.find((one) => one.unit === unit);
    return replica !== undefined && votersOf(replica.group.raft.membership).includes(this.#self);
  }

  #isVoter(unit: number): boolean {
    const placement = placementOf(this.#core.registry.topology ?? {}, unit);
    if (placement === undefined) return true;
    const { servers, before = servers } = placement;
    return votersOfList(servers).includes(this.#self) && votersOfList(before).includes(this.#self);
  }

  #ageMs(replica: object, nowMs: number): number {
    return nowMs - (this.#caughtUpMs.get(replica) ?? Number.NEGATIVE_INFINITY);
  }

  #whyBehind(nowMs: number): string | null {
    const behind = this.#replicas.find((replica) => this.#ageMs(replica, nowMs) > CAUGHT_UP_MS_MAX);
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

/**
 * Whether this server knows the unit's leader, and its replica is initialized. A replica halted by
 * corruption need not be initialized.
 */
function isLed(unit: LedgerUnit): boolean {
  return unit.group.leader !== 0 && (unit.machine.initialised || unit.group.isHalted);
}

function nameOf(unit: number): string {
  return unit === REGISTRY_UNIT ? 'the registry' : `unit ${unit}`;
}
