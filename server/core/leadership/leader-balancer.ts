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
  /** True if the peer is well, so that it may lead. */
  readonly isFit: (peer: ServerId) => boolean;
}

/**
 * Moves the leadership of units from a healthy server to where it belongs, one unit at a time: to
 * the unit's preferred server, once that one has kept up for a while and its books agree.
 * Leadership leaves a drained
 * zone at once, and goes to any server that keeps up if the preferred one doesn't. The same happens
 * before a server stops, and before it gives up its copy of a unit.
 */
export class LeaderBalancer {
  readonly #options: LeaderBalancerOptions;
  #current: { readonly unit: LedUnit; readonly giveUpMs: number } | null = null;
  #nextMs = 0;
  /** Since when a unit waits for the best of its next leaders. */
  #waitingSinceMs: number | null = null;
  /** This many transfers in a row were given up. */
  #failures = 0;
  #nextScanMs = 0;
  /**
   * These lists are indexed by unit. They tell since when the unit's preferred
   * server has kept up, and when it last did.
   */
  #steadySinceMs: number[] = [];
  #keptUpMs: number[] = [];

  constructor(options: LeaderBalancerOptions) {
    this.#options = options;
  }

  get isMoving(): boolean {
    return this.#current !== null;
  }

  /** `isStopping` says that this server is about to stop. */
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
   * Gives up the transfer under way. This server has become sick, so others must decide who leads.
   */
  stop(): void {
    if (this.#current !== null) this.#options.transfers.cancel(this.#current.unit);
    this.#current = null;
  }

  /** True if this server's vote in a placed unit is passing to another, or soon will. */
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
    // Consensus checks at intervals which peers answer, and has heard none right after each check.
    // A short gap must not count as silence.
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
    // A sick server would not campaign, and the unit would book nothing until the transfer is given
    // up.
    const ready = next.filter((id) => isFit(id) && keepsUp(unit, id));
    const able = ready.find((id) => unit.trusts?.(id) !== false) ?? ready[0];
    if (able === undefined) return;
    // Consensus checks at intervals which peers answer, so the best server may seem silent for a
    // moment. The second best leads only if the best stays silent.
    this.#waitingSinceMs ??= nowMs;
    if (able !== next[0] && nowMs - this.#waitingSinceMs < LEADER_BALANCE_SILENCE_MS) return;
    this.#waitingSinceMs = null;
    this.#begin(unit, able, nowMs);
  }

  #mayBegin(nowMs: number): boolean {
    return this.#current === null && nowMs >= this.#nextMs;
  }

  #begin(unit: LedUnit, to: ServerId, nowMs: number): void {
    invariant(this.#current === null, 'the balancer loses track of a transfer');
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
      transfers.askWhenQuiet(unit);
      return;
    }
    transfers.cancel(unit);
    this.#current = null;
    this.#failures = isDone ? 0 : this.#failures + 1;
    this.#nextMs = nowMs + (isDone && leaves ? DRAIN_PAUSE_MS : this.#pauseMs());
  }

  /**
   * A disk or network that is too slow for a transfer stays so for a while, and the unit books
   * nothing during each try. So the pause grows with each failure.
   */
  #pauseMs(): number {
    return Math.min(LEADER_BALANCE_PAUSE_MS * 2 ** this.#failures, LEADER_BALANCE_PAUSE_MS_MAX);
  }
}

/**
 * Servers that may take the unit over, the best first: its preferred server, then those of its
 * city, then the remote ones.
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

/** Nobody waits for a learner, which can't lead, or for a voter that is on its way out. */
function mayLead({ group }: LedUnit, server: ServerId): boolean {
  return group.raft.membership.voters.includes(server);
}

/**
 * True if the server answers and is at most one round of entries behind, so that it can take over
 * without a wait.
 */
function keepsUp(unit: LedUnit, server: ServerId): boolean {
  const status = unit.group.raft.status();
  const peer = status.peers.find((candidate) => candidate.id === server);
  if (peer?.voter === false) return false;
  return peer?.recentlyActive === true && status.lastIndex - peer.match <= CAUGHT_UP_ENTRIES;
}
