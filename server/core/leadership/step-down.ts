import { invariant } from '../../../consensus/invariant.ts';
import { votes } from '../../../consensus/membership.ts';
import type { ServerId } from '../../../consensus/types.ts';
import { CAUGHT_UP_ENTRIES, STEP_DOWN_GIVE_UP_MS, UNHEALTHY_LEADERLESS_MS_MAX } from '../limits.ts';
import type { RaftGroup } from '../replication/group.ts';
import type { LeadershipTransfers, LedUnit } from './leadership-transfers.ts';

/**
 * Gives away all leadership of an unhealthy server: by transfer to a healthy, caught-up peer, or
 * else by resigning. The server doesn't campaign meanwhile. If no peer is healthier, it keeps its
 * units.
 */
export class StepDown {
  readonly #transfers: LeadershipTransfers;
  readonly #units: readonly LedUnit[];
  /** By unit: the deadline at which this server resigns if it still leads. */
  readonly #giveUpMs = new Map<number, number>();
  /** By unit: since when no leader has been heard. */
  readonly #leaderlessSinceMs = new Map<number, number>();

  constructor(transfers: LeadershipTransfers, units: readonly LedUnit[]) {
    this.#transfers = transfers;
    this.#units = units;
  }

  /**
   * Transfers or resigns leadership. Call it in every maintenance step while this server is
   * unhealthy. `better` lists the peers that may lead, best first.
   */
  step(nowMs: number, better: readonly ServerId[]): void {
    for (const unit of this.#units) {
      const { raft } = unit.group;
      // Only a voter of the unit can take over.
      const next = better.filter((server) => votes(raft.membership, server));
      // A halted replica answers nothing, so any other leader is better.
      const mustGo = next.length > 0 || unit.group.isHalted;
      if (raft.role === 'leader' && mustGo) this.#leave(unit, next, nowMs);
      else this.#stay(unit);
      const leaderlessMs = this.#leaderlessMs(unit.group, nowMs);
      raft.setEligible(!mustGo || leaderlessMs >= UNHEALTHY_LEADERLESS_MS_MAX);
    }
  }

  /**
   * Cancels the transfers and allows campaigns again. Call it when this server is healthy again.
   */
  end(): void {
    this.#leaderlessSinceMs.clear();
    for (const unit of this.#units) {
      this.#stay(unit);
      unit.group.raft.setEligible(true);
    }
  }

  #leaderlessMs({ unit, raft }: RaftGroup, nowMs: number): number {
    // Raft still names a leader that has gone silent, so the silence is measured here.
    if (raft.hearsLeader) this.#leaderlessSinceMs.delete(unit);
    else if (!this.#leaderlessSinceMs.has(unit)) this.#leaderlessSinceMs.set(unit, nowMs);
    return nowMs - (this.#leaderlessSinceMs.get(unit) ?? nowMs);
  }

  #leave(unit: LedUnit, next: readonly ServerId[], nowMs: number): void {
    const giveUpMs = this.#giveUpMs.get(unit.unit);
    if (giveUpMs === undefined) this.#giveUpMs.set(unit.unit, nowMs + STEP_DOWN_GIVE_UP_MS);
    else if (nowMs >= giveUpMs) {
      this.#giveUpMs.delete(unit.unit);
      this.#transfers.resign(unit);
      return;
    }
    // Keep the current target, unless it has become unhealthy too.
    if (next.includes(this.#transfers.targetOf(unit))) return;
    // There may be none yet: a leader that has just won doesn't know how far its peers' logs go.
    const able = firstCaughtUp(unit.group, next);
    if (able !== undefined) this.#transfers.begin(unit, able, true);
  }

  #stay(unit: LedUnit): void {
    if (this.#giveUpMs.delete(unit.unit)) this.#transfers.cancel(unit);
    invariant(this.#transfers.targetOf(unit) === 0, 'a leadership transfer outlives its step-down');
  }
}

/**
 * Returns the first of `servers` that is a caught-up voter. A leadership transfer must not wait for
 * a server that is far behind.
 */
function firstCaughtUp(group: RaftGroup, servers: readonly ServerId[]): ServerId | undefined {
  const { peers, lastIndex } = group.raft.status();
  return servers.find((server) => {
    const peer = peers.find(({ id }) => id === server);
    return peer?.voter === true && lastIndex - peer.match <= CAUGHT_UP_ENTRIES;
  });
}
