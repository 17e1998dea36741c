import type { ServerId } from '../../../consensus/types.ts';
import { brokenChannels } from '../../../ledger/promotion/broken-channels.ts';
import type { ArbiterView } from '../arbiter/arbiter.ts';
import {
  DIRTY_BYTES_SLOW,
  HOLD_IDLE_ROUND_MS,
  HOLD_ROUND_MS_PER_UNIT,
  HOLD_STALL_MS,
  HOLD_STILL_ROUND_MS,
} from '../limits.ts';
import type { RaftGroup } from '../replication/group.ts';
import { holdersOf, isRemote, type SiteOf, type Topology } from '../topology.ts';
import type { WriteBackGate } from '../unit/applied-state.ts';
import type { LedgerUnit } from '../unit/unit.ts';
import { hasEveryCommit } from './two-cities.ts';

/**
 * Whether this server could found a new cluster from its own data (be promoted) if all other
 * servers were lost now.
 */
export type Promotability =
  /**
   * `lossMs` estimates the span of the latest acknowledged writes that would be lost. It is null if
   * this process has not yet heard from the leaders of all units.
   */
  | { readonly state: 'promotable'; readonly lossMs: number | null }
  /**
   * The server couldn't found a new cluster after a disaster, because:
   * - `near`: it is not in a remote standby city, and only servers there prepare for that;
   * - `not_all_units`: it lacks a replica of some unit;
   * - `catching_up`: its units' databases may be mutually inconsistent, or one is corrupt;
   * - `log_damaged`: it is still recovering log entries that it lost.
   */
  | { readonly state: 'near' | 'not_all_units' | 'catching_up' | 'log_damaged' };

export interface HoldOptions {
  readonly self: ServerId;
  /** This server's units. The list is mutated in place. */
  readonly units: readonly LedgerUnit[];
  /** The Raft groups of the cluster's metadata and of the units. The list is mutated in place. */
  readonly groups: readonly RaftGroup[];
  readonly topology: () => Topology;
  readonly siteOf: SiteOf;
  readonly arbiter: () => ArbiterView | null;
  readonly nowMs: () => number;
  /**
   * Returns a time up to which the cluster is known to have been idle: no peer's log grew between
   * `sinceMs` and then. It returns `sinceMs` if one did grow. While the cluster is idle, this
   * server can't fall behind.
   */
  readonly stillUntilMs: (sinceMs: number) => number;
  /**
   * A standby server delays its writes to SQLite for disaster recovery, and this overrides when it
   * gives that up to save memory. A unit with `bytes` of unwritten changes writes them if it leads,
   * or if the server has been unable to catch up with all leaders for `stallMs`.
   */
  readonly limits?: { readonly bytes: number; readonly stallMs: number } | undefined;
}

const LIMITS = { bytes: DIRTY_BYTES_SLOW, stallMs: HOLD_STALL_MS };

/**
 * One round of asking every Raft group's leader for its commit index, and waiting until the local
 * log reaches it.
 */
interface Round {
  readonly number: number;
  readonly beganMs: number;
  /**
   * The commit index that each group's leader reported, or null until it has. A group is removed
   * once the local log has reached that index.
   */
  readonly commits: Map<RaftGroup, number | null>;
  /** Each unit's applied index when this poll of the leaders' commit indexes began. */
  readonly applied: readonly number[];
  hasFailed: boolean;
}

interface HeldWriteBatch {
  /**
   * The number of the first poll of all leaders' commit indexes to begin after these changes were
   * collected. They are written to SQLite at the latest when that poll or a later one completes.
   */
  readonly round: number;
  readonly commit: () => void;
}

/**
 * Delays writes to SQLite on a server in the remote city, so that its databases are never ahead of
 * a state that is consistent across all units' logs. It can then found a new cluster (be promoted)
 * at any moment, although a database can't be rewound.
 * A batch of applied changes waits for a *round* that begins later. In a round the server asks
 * every Raft group's leader for its commit index, and waits until its own log reaches that.
 * Whatever an entry depends on was committed before the entry was proposed, so by then the logs
 * have all that the batch depends on. Clients never wait for this.
 * While no round completes, as without a quorum, batches are released whenever the state machines
 * are consistent with each other. Time alone never releases one. Memory pressure does, and so does
 * installing a snapshot; the server is then not promotable until the next complete round.
 * formal/cut.pml models this.
 */
export class WriteBackHold implements WriteBackGate {
  readonly #options: HoldOptions;
  /**
   * The batches of applied changes whose write to SQLite is delayed, by unit. A unit has at most
   * one.
   */
  readonly #held = new Map<number, HeldWriteBatch>();
  #role: {
    readonly topology: Topology;
    readonly isFar: boolean;
    readonly isFull: boolean;
  } | null = null;
  #round: Round | null = null;
  #rounds = 0;
  #beganMs = Number.NEGATIVE_INFINITY;
  #completed: (Round & { readonly tookMs: number }) | null = null;
  /**
   * The time at which the last poll of all leaders' commit indexes completed, or at which this
   * server began to delay its writes to SQLite. Detects stalled polls.
   */
  #progressMs: number;
  /**
   * The number of the next round of catching up with all Raft leaders that must complete before
   * this server is fit for disaster recovery, or 0 if none must. It is set at the start, and when a
   * write to SQLite can't be delayed and so may leave the units' databases mutually inconsistent.
   */
  #neededRound = 1;
  #checkDueMs = 0;

  constructor(options: HoldOptions) {
    this.#options = options;
    this.#progressMs = options.nowMs();
  }

  get view(): Promotability {
    const { groups, self, topology, siteOf, nowMs } = this.#options;
    if (!this.#ownRole.isFar) return { state: 'near' };
    if (!this.#isHolding) return { state: 'not_all_units' };
    if (groups.some(({ raft }) => raft.recovering)) return { state: 'log_damaged' };
    const isRepairing = this.#options.units.some(({ books }) => books.corruption !== null);
    if (this.#neededRound > 0 || isRepairing) return { state: 'catching_up' };
    const memberships = groups.flatMap((group) => [group.membership, group.raft.membership]);
    const { newest, problem } = this.#options.arbiter() ?? {};
    const isConfirmed = problem === null && newest?.says === 'both' && newest.far === self;
    if (isConfirmed || hasEveryCommit(self, memberships, topology(), siteOf)) {
      return { state: 'promotable', lossMs: 0 };
    }
    if (this.#completed === null) return { state: 'promotable', lossMs: null };
    // While rounds run back to back, the duration of one bounds how far the logs lag.
    const { beganMs, tookMs } = this.#completed;
    const ageMs = nowMs() - this.#options.stillUntilMs(beganMs);
    // A process that was paused has begun no round that could stall.
    const overdueMs = tookMs + HOLD_ROUND_MS_PER_UNIT * groups.length + 2 * HOLD_IDLE_ROUND_MS;
    const lossMs = this.#isStalled(nowMs()) || ageMs >= overdueMs ? ageMs : tookMs;
    return { state: 'promotable', lossMs: Math.ceil(lossMs) };
  }

  /**
   * Whether `step` should be called soon, without waiting for a heartbeat: a poll of the leaders'
   * commit indexes is in flight, or a write to SQLite waits for one.
   */
  get needsSteps(): boolean {
    return this.#round !== null || this.#held.size > 0;
  }

  /** Whether the unit's write of applied changes to SQLite is being delayed. */
  holds(unit: number): boolean {
    return this.#held.has(unit);
  }

  admit(unit: number, commit: () => void): void {
    this.#held.set(unit, { round: this.#rounds + 1, commit });
    if (!this.#isHolding) this.bypass(unit);
  }

  bypass(unit: number): void {
    this.#neededRound = this.#rounds + 1;
    this.#release(unit);
  }

  /**
   * Polls the leaders' commit indexes, and releases the delayed writes to SQLite once the local
   * logs have reached them. Call it in every event-loop iteration, before the Raft groups tick.
   */
  step(nowMs: number): void {
    if (!this.#isHolding) {
      this.#round = null;
      this.#completed = null;
      this.#neededRound = this.#rounds + 1;
      this.#progressMs = nowMs;
      for (const unit of this.#held.keys()) this.#release(unit);
      return;
    }
    if (this.#round !== null) this.#follow(this.#round, nowMs);
    if (this.#round === null && nowMs >= this.#roundDueMs) this.#begin(nowMs);
    if (this.#isStalled(nowMs) && nowMs >= this.#checkDueMs) {
      this.#checkDueMs = nowMs + HOLD_IDLE_ROUND_MS;
      this.releaseIfConsistent();
    }
    const { bytes, stallMs } = this.#options.limits ?? LIMITS;
    const hasWaitedEnough = nowMs - this.#progressMs >= stallMs;
    for (const unit of this.#held.keys()) {
      const { machine, leads } = this.#options.units[unit - 1]!;
      // A follower that stops applying for a while delays no client, but a leader would.
      if (machine.dirtyBytes >= bytes && (leads || hasWaitedEnough)) {
        this.bypass(unit);
      }
    }
  }

  /**
   * Releases all delayed writes to SQLite if the units' state machines are already consistent with
   * each other, which needs no other server. Returns whether any was released.
   */
  releaseIfConsistent(): boolean {
    if (!this.#isHolding || (this.#held.size === 0 && this.#neededRound === 0)) return false;
    const { units, groups } = this.#options;
    if (groups.some(({ isInstalling }) => isInstalling)) return false;
    const machines = units.map(({ machine }) => machine);
    const applied = this.#completed?.applied;
    const isTraced = machines.every(
      ({ initialised, untracedIndex }, i) => initialised && untracedIndex <= (applied?.[i] ?? 0),
    );
    if (!isTraced || brokenChannels(machines).length > 0) return false;
    const hadWriteBatches = this.#held.size > 0;
    this.#neededRound = 0;
    for (const unit of this.#held.keys()) this.#release(unit);
    return hadWriteBatches;
  }

  get #ownRole(): { readonly isFar: boolean; readonly isFull: boolean } {
    const { self } = this.#options;
    const topology = this.#options.topology();
    if (this.#role?.topology !== topology) {
      const units = Array.from({ length: topology.units }, (_, i) => i + 1);
      const isFull = units.every((unit) => holdersOf(topology, unit).includes(self));
      this.#role = { topology, isFar: isRemote(topology, self), isFull };
    }
    return this.#role;
  }

  get #isHolding(): boolean {
    const { isFar, isFull } = this.#ownRole;
    return isFar && isFull && this.#options.units.length === this.#role!.topology.units;
  }

  get #roundDueMs(): number {
    const isComplete = this.#completed?.number === this.#rounds;
    const pauseMs = HOLD_ROUND_MS_PER_UNIT * this.#options.units.length;
    if (isComplete && this.#held.size > 0) return this.#beganMs + pauseMs;
    // The leaders would report the same indexes again as long as no log grows.
    const isAnswered = isComplete && this.#neededRound === 0;
    const knownMs = isAnswered ? this.#options.stillUntilMs(this.#beganMs) : this.#beganMs;
    const lastMs = Math.min(knownMs, this.#beganMs + HOLD_STILL_ROUND_MS);
    return lastMs + Math.max(pauseMs, HOLD_IDLE_ROUND_MS);
  }

  #isStalled(nowMs: number): boolean {
    const ended = this.#round === null ? this.#rounds : this.#rounds - 1;
    if (ended > (this.#completed?.number ?? 0)) return true;
    return this.#round !== null && nowMs - this.#round.beganMs >= HOLD_IDLE_ROUND_MS;
  }

  #begin(nowMs: number): void {
    const { units, groups } = this.#options;
    this.#rounds += 1;
    this.#beganMs = nowMs;
    const round: Round = {
      number: this.#rounds,
      beganMs: nowMs,
      commits: new Map(groups.map((group) => [group, null])),
      applied: units.map(({ machine }) => machine.index),
      hasFailed: false,
    };
    this.#round = round;
    for (const group of groups) {
      group.askCommit((index) => {
        round.commits.set(group, index);
        round.hasFailed ||= index === null;
      });
    }
  }

  #follow(round: Round, nowMs: number): void {
    for (const [group, index] of round.commits) {
      if (index !== null && group.loggedCommit >= index) round.commits.delete(group);
    }
    if (round.hasFailed) this.#round = null;
    if (round.commits.size > 0) return;
    this.#round = null;
    this.#completed = { ...round, tookMs: nowMs - round.beganMs };
    this.#progressMs = nowMs;
    if (round.number >= this.#neededRound) this.#neededRound = 0;
    for (const [unit, held] of this.#held) if (held.round <= round.number) this.#release(unit);
  }

  #release(unit: number): void {
    const held = this.#held.get(unit);
    this.#held.delete(unit);
    held?.commit();
  }
}
