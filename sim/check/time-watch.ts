import { decodeMembership, voterSetsOf } from '../../consensus/membership.ts';
import { type Entry, EntryKind, type Membership, type ServerId } from '../../consensus/types.ts';
import type { World } from '../world/world.ts';
import { addProblem } from './problems.ts';

/**
 * How far the manual lets a timestamp be ahead of a majority's clocks: 0.1 s, plus a round trip of
 * at most 5 s.
 */
const AHEAD_MS_MAX = 5_100;

/**
 * Checks, by the machines' true clocks, that no unit's time gets ahead of what a majority of its
 * voters' clocks has shown. That covers the expiry of holds, which takes a timestamp like any other
 * event. run-history.ts checks that this timestamp is not before the hold's deadline.
 */
export class TimeWatch {
  readonly wrong: string[] = [];
  made = 0;
  /** By unit: the membership under which the next entry was proposed. */
  readonly #memberships = new Map<number, Membership>();
  /** By unit: the latest time, in ms since 1970, that a majority of its voters has ever shown. */
  readonly #reachedMs = new Map<number, number>();

  /** Judges an entry. Call it when the first replica, that of `server`, has applied it. */
  committed(world: World, server: ServerId, unit: number, entry: Entry): void {
    const replica = world.host(server).server?.unit(unit);
    const membership = this.#memberships.get(unit) ?? replica?.group.raft.membership;
    if (membership === undefined) return;
    const isChange = entry.kind === EntryKind.membership;
    this.#memberships.set(unit, isChange ? decodeMembership(entry.payload) : membership);
    const setsMs = voterSetsOf(membership).map((voters) => majorityMs(world, voters));
    const reachedMs = Math.max(this.#reachedMs.get(unit) ?? 0, Math.min(...setsMs));
    this.#reachedMs.set(unit, reachedMs);
    if (replica === undefined) return;
    this.made += 1;
    const aheadMs = Number(replica.machine.lastTimestamp / 1_000_000n) - reachedMs;
    if (aheadMs <= AHEAD_MS_MAX) return;
    const text = `its timestamp is ${aheadMs} ms ahead of a majority's clocks`;
    addProblem(this.wrong, `unit ${unit}, entry ${entry.index}: ${text}`);
  }
}

/** Returns the latest time, in ms since 1970, that a majority of these machines has shown. */
function majorityMs(world: World, voters: readonly ServerId[]): number {
  const latestFirst = voters.map((id) => world.host(id).latestWallMs).sort((a, b) => b - a);
  return latestFirst[voters.length >> 1]!;
}
