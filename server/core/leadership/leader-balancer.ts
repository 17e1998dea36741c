import { invariant } from '../../../consensus/invariant.ts';
import type { ServerId } from '../../../consensus/types.ts';
import {
  CAUGHT_UP_ENTRIES,
  DRAIN_PAUSE_MS,
  LEADER_BALANCE_GIVE_UP_MS,
  LEADER_BALANCE_PAUSE_MS,
  LEADER_BALANCE_PAUSE_MS_MAX,
  LEADER_BALANCE_SCAN_MS,
  LEADER_BALANCE_SILENCE_MS,
  LEADER_BALANCE_STEADY_MS,
} from '../limits.ts';
import {
  isRemote,
  placementOf,
  preferredLeader,
  type Topology,
  zoneOfServer,
} from '../topology.ts';
import type { LeadershipTransfers, LedUnit } from './leadership-transfers.ts';

export interface LeaderBalancerOptions {
  readonly self: ServerId;
  readonly transfers: LeadershipTransfers;
  /** Whether the peer is reachable and healthy, so that it may lead. */
  readonly isFit: (peer: ServerId) => boolean;
}

/**
 * Moves the leadership of each Raft group (unit) from this healthy server to the group's preferred
 * server, one group at a time. It waits until that server has kept up for a while, and is not
 * suspected of having a diverged state.
 * If this server is drained, stopping or losing its replica, it transfers leadership at once, to
 * any caught-up server if the preferred one is not.
 */
export class LeaderBalancer {
  readonly #options: LeaderBalancerOptions;
  #current: { readonly unit: LedUnit; readonly giveUpMs: number } | null = null;
  #nextMs = 0;
  /**
   * When this server must give up leadership, it briefly waits for the best successor before it
   * settles for another. The time at which that wait began, or null if it is not waiting.
   */
  #waitingSinceMs: number | null = null;
  /** Number of consecutive leadership transfers that failed. Drives the backoff. */
  #failures = 0;
  #nextScanMs = 0;
  /**
   * By Raft group (unit): the time since which the server that should lead it has been continuously
   * healthy and caught up. Leadership moves there once that has lasted long enough.
   */
  #steadySinceMs: number[] = [];
  /**
   * By Raft group (unit): when the server that should lead it was last seen healthy and caught up.
   */
  #keptUpMs: number[] = [];

  constructor(options: LeaderBalancerOptions) {
    this.#options = options;
  }

  get isMoving(): boolean {
    return this.#current !== null;
  }

  /**
   * Starts or advances a leadership transfer. With `isStopping`, all `units` are given away because
   * the server is shutting down.
   */
  step(nowMs: number, topology: Topology, units: readonly LedUnit[], isStopping = false): void {
    const leaves = isStopping || isDrained(topology, this.#options.self);
    if (this.#current !== null) {
      this.#continue(this.#current, nowMs, leaves || this.#givesUp(this.#current.unit, topology));
      return;
    }
    if (nowMs < this.#nextScanMs && !isStopping) return;
    this.#nextScanMs = nowMs + LEADER_BALANCE_SCAN_MS;
    for (const unit of units) {
      if (leaves || this.#givesUp(unit, topology)) this.#leave(unit, nowMs, topology);
      else this.#prefer(unit, nowMs, topology);
    }
  }

  /**
   * Cancels the leadership transfer in progress. Call it when this server becomes unhealthy, and so
   * gives away all its units instead of balancing them.
   */
  stop(): void {
    if (this.#current !== null) this.#options.transfers.cancel(this.#current.unit);
    this.#current = null;
  }

  /**
   * Whether this server must hand over a Raft group's leadership because it is leaving the group:
   * it is no longer a voter, or was removed from the cluster. Always false for a group that is on
   * all servers, rather than assigned to a list of them.
   */
  #givesUp({ unit, group }: LedUnit, topology: Topology): boolean {
    const { self } = this.#options;
    if (placementOf(topology, unit) === undefined) return false;
    return (
      !group.raft.membership.voters.includes(self) || topology.removed?.includes(self) === true
    );
  }

  #prefer(unit: LedUnit, nowMs: number, topology: Topology): void {
    const i = unit.unit;
    const { self, isFit } = this.#options;
    const to = unit.group.serving ? preferredLeader(topology, unit.unit) : 0;
    const isAway = to !== 0 && to !== self;
    const keptUp = isAway && isFit(to) && keepsUp(unit, to);
    if (keptUp) this.#keptUpMs[i] = nowMs;
    // Raft's periodic quorum check resets which peers count as active, so a short gap must not
    // count as silence.
    const silent = nowMs - (this.#keptUpMs[i] ?? 0) > LEADER_BALANCE_SILENCE_MS;
    if (!isAway || silent) this.#steadySinceMs[i] = nowMs;
    this.#steadySinceMs[i] ??= nowMs;
    if (!keptUp || unit.trusts?.(to) === false) return;
    const steadyMs = nowMs - this.#steadySinceMs[i];
    if (this.#mayBegin(nowMs) && steadyMs >= LEADER_BALANCE_STEADY_MS) this.#begin(unit, to, nowMs);
  }

  #leave(unit: LedUnit, nowMs: number, topology: Topology): void {
    if (!this.#mayBegin(nowMs) || !unit.group.serving) return;
    const { self, isFit } = this.#options;
    const next = nextLeaders(topology, unit.unit, self).filter((id) => mayLead(unit, id));
    // An unhealthy server would not campaign, and the unit would book nothing until the transfer
    // times out.
    const ready = next.filter((id) => isFit(id) && keepsUp(unit, id));
    const able = ready.find((id) => unit.trusts?.(id) !== false) ?? ready[0];
    if (able === undefined) return;
    // Raft's periodic quorum check resets which peers count as active, so the best server may
    // briefly seem silent. The second best gets the unit only if the best stays silent.
    this.#waitingSinceMs ??= nowMs;
    if (able !== next[0] && nowMs - this.#waitingSinceMs < LEADER_BALANCE_SILENCE_MS) return;
    this.#waitingSinceMs = null;
    this.#begin(unit, able, nowMs);
  }

  #mayBegin(nowMs: number): boolean {
    return this.#current === null && nowMs >= this.#nextMs;
  }

  #begin(unit: LedUnit, to: ServerId, nowMs: number): void {
    invariant(this.#current === null, 'the balancer starts a second transfer');
    this.#current = { unit, giveUpMs: nowMs + LEADER_BALANCE_GIVE_UP_MS };
    this.#options.transfers.begin(unit, to);
  }

  #continue(
    { unit, giveUpMs }: { unit: LedUnit; giveUpMs: number },
    nowMs: number,
    leaves: boolean,
  ): void {
    const { transfers, isFit } = this.#options;
    const to = transfers.targetOf(unit);
    const isDone = to === 0;
    if (!isDone && nowMs < giveUpMs && isFit(to)) {
      transfers.requestWhenQuiet(unit);
      return;
    }
    transfers.cancel(unit);
    this.#current = null;
    this.#failures = isDone ? 0 : this.#failures + 1;
    this.#nextMs = nowMs + (isDone && leaves ? DRAIN_PAUSE_MS : this.#pauseMs());
  }

  /**
   * Returns the pause before the next transfer, with exponential backoff. A disk or network that is
   * too slow for a transfer stays so for a while, and the unit books nothing during each try.
   */
  #pauseMs(): number {
    return Math.min(LEADER_BALANCE_PAUSE_MS * 2 ** this.#failures, LEADER_BALANCE_PAUSE_MS_MAX);
  }
}

/**
 * Returns the other servers that may take over a Raft group's leadership, best first: its preferred
 * leader, then the rest, with those in a remote (disaster-recovery) city last. Servers in drained
 * zones are left out.
 */
function nextLeaders(topology: Topology, unit: number, self: ServerId): ServerId[] {
  const rank = (id: ServerId) =>
    id === preferredLeader(topology, unit) ? 0 : isRemote(topology, id) ? 2 : 1;
  return topology.servers
    .map(({ id }) => id)
    .filter((id) => id !== self && !isDrained(topology, id))
    .sort((a, b) => rank(a) - rank(b) || a - b);
}

function isDrained(topology: Topology, server: ServerId): boolean {
  return zoneOfServer(topology, server)?.drained === true;
}

/**
 * Whether the server may take over leadership: it is a voter, and stays one after any membership
 * change in progress.
 */
function mayLead({ group }: LedUnit, server: ServerId): boolean {
  return group.raft.membership.voters.includes(server);
}

/**
 * Whether the server is responsive and at most CAUGHT_UP_ENTRIES behind, so that it can take over
 * without delay.
 */
function keepsUp(unit: LedUnit, server: ServerId): boolean {
  const status = unit.group.raft.status();
  const peer = status.peers.find((candidate) => candidate.id === server);
  if (peer?.voter === false) return false;
  return peer?.recentlyActive === true && status.lastIndex - peer.match <= CAUGHT_UP_ENTRIES;
}
