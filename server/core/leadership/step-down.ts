import { invariant } from '../../../consensus/invariant.ts';
import { votes } from '../../../consensus/membership.ts';
import type { ServerId } from '../../../consensus/types.ts';
import { CAUGHT_UP_ENTRIES, STEP_DOWN_GIVE_UP_MS, UNHEALTHY_LEADERLESS_MS_MAX } from '../limits.ts';
import type { Group } from '../replication/group.ts';
import type { LeadershipTransfers, LedUnit } from './leadership-transfers.ts';

/**
 * Gives away all that a sick server leads: to a peer that is well and has nearly all entries, or
 * else by resigning, so that the others elect among themselves. The sick server does not campaign
 * meanwhile. If no peer is well everything stays as it is, since nobody would do better.
 */
export class StepDown {
  readonly #transfers: LeadershipTransfers;
  readonly #units: readonly LedUnit[];
  /**
   * This server resigns at these times from the units that it still leads; the map is keyed by
   * unit.
   */
  readonly #giveUpMs = new Map<number, number>();
  /** No leader of these units has been heard since these times; the map is keyed by unit. */
  readonly #leaderlessSinceMs = new Map<number, number>();

  constructor(transfers: LeadershipTransfers, units: readonly LedUnit[]) {
    this.#transfers = transfers;
    this.#units = units;
  }

  /**
   * Call this every step while this server is sick. `better` lists the peers that may lead, the best
   * first.
   */
  step(nowMs: number, better: readonly ServerId[]): void {
    for (const unit of this.#units) {
      const { raft } = unit.group;
      // A server without a vote in the unit can't take it over, however well it is.
      const next = better.filter((server) => votes(raft.membership, server));
      // Any server is better than one whose replica is halted.
      const mustGo = next.length > 0 || unit.group.isHalted;
      if (raft.role === 'leader' && mustGo) this.#leave(unit, next, nowMs);
      else this.#stay(unit);
      const leaderlessMs = this.#leaderlessMs(unit.group, nowMs);
      raft.setEligible(!mustGo || leaderlessMs >= UNHEALTHY_LEADERLESS_MS_MAX);
    }
  }

  /** Call this when this server is well again. */
  end(): void {
    this.#leaderlessSinceMs.clear();
    for (const unit of this.#units) {
      this.#stay(unit);
      unit.group.raft.setEligible(true);
    }
  }

  #leaderlessMs({ unit, raft }: Group, nowMs: number): number {
    // Consensus still names a leader that has gone silent, so its silence must be measured here.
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
    // The chosen server may have become sick too.
    if (next.includes(this.#transfers.targetOf(unit))) return;
    // A leader that has just won, because nobody else had all entries, doesn't know yet what its
    // peers hold.
    const able = closeTo(unit.group, next);
    if (able !== undefined) this.#transfers.begin(unit, able, true);
  }

  #stay(unit: LedUnit): void {
    if (this.#giveUpMs.delete(unit.unit)) this.#transfers.cancel(unit);
    invariant(this.#transfers.targetOf(unit) === 0, 'a sick server has a transfer without an end');
  }
}

/**
 * The first of these servers that has nearly all entries, since a transfer must not wait for one
 * that is far behind.
 */
function closeTo(group: Group, servers: readonly ServerId[]): ServerId | undefined {
  const { peers, lastIndex } = group.raft.status();
  return servers.find((server) => {
    const peer = peers.find(({ id }) => id === server);
    return peer?.voter === true && lastIndex - peer.match <= CAUGHT_UP_ENTRIES;
  });
}
