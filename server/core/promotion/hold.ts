import type { ServerId } from '../../../consensus/types.ts';
import { brokenChannels } from '../../../ledger/promotion/halves.ts';
import type { ArbiterView } from '../arbiter/arbiter.ts';
import {
  DIRTY_BYTES_SLOW,
  HOLD_IDLE_ROUND_MS,
  HOLD_ROUND_MS_PER_UNIT,
  HOLD_STALL_MS,
  HOLD_STILL_ROUND_MS,
} from '../limits.ts';
import type { Group } from '../replication/group.ts';
import { holdersOf, isRemote, type SiteOf, type Topology } from '../topology.ts';
import type { WriteBackGate } from '../unit/applied-state.ts';
import type { LedgerUnit } from '../unit/unit.ts';
import { hasEveryCommit } from './two-cities.ts';

/** Whether this server could be promoted if all others were lost now. */
export type Promotability =
  /**
   * About the last `lossMs` of acknowledged writes would be lost. It is null if this process has not
   * heard from the leaders of all units yet.
   */
  | { readonly state: 'promotable'; readonly lossMs: number | null }
  /** `near`: the server's city leads units, so its books are not held back. */
  | { readonly state: 'near' | 'not_all_units' | 'catching_up' | 'log_damaged' };

export interface HoldOptions {
  readonly self: ServerId;
  /** Both lists change in place. The groups are the registry's and those of the units. */
  readonly units: readonly LedgerUnit[];
  readonly groups: readonly Group[];
  readonly topology: () => Topology;
  readonly siteOf: SiteOf;
  readonly arbiter: () => ArbiterView | null;
  readonly nowMs: () => number;
  /** Gives the time up to which no peer has written to its log since then (PeerViews). */
  readonly stillUntilMs: (sinceMs: number) => number;
  /** A fold of so many bytes goes on once no round has ended for this long. */
  readonly limits?: { readonly bytes: number; readonly stallMs: number } | undefined;
}

const LIMITS = { bytes: DIRTY_BYTES_SLOW, stallMs: HOLD_STALL_MS };

interface Round {
  readonly number: number;
  readonly beganMs: number;
  /** Each group's leader has committed up to here; null until it has said so. */
  readonly commits: Map<Group, number | null>;
  /** Each unit had applied this much when the round began. */
  readonly applied: readonly number[];
  hasFailed: boolean;
}

interface HeldWriteBatch {
  /** The first round that begins after the fold was taken has this number. */
  readonly round: number;
  readonly commit: () => void;
}

/**
 * Keeps the books of a far server behind a cut, so that it can be promoted at any moment.
 *
 * A fold is taken as on any server, and then waits for a round that begins later. In a round the
 * server asks the leader of every group how far it has committed, and waits until its own log holds
 * that much. Whatever an entry rests on was committed before the entry was proposed, so by then the
 * logs have all that the fold rests on. Clients never wait for the far books.
 *
 * While no round ends, as without a quorum, folds go on whenever the machines fit together as they
 * are. Time alone never lets a fold go. Memory does, and so does a copy of books that is installed;
 * the server is then not promotable until the next whole round. formal/cut.pml models the hold.
 */
export class WriteBackHold implements WriteBackGate {
  readonly #options: HoldOptions;
  /** The map is by unit, and a unit has one fold at a time. */
  readonly #held = new Map<number, HeldWriteBatch>();
  #place: {
    readonly topology: Topology;
    readonly isFar: boolean;
    readonly isFull: boolean;
  } | null = null;
  #round: Round | null = null;
  #rounds = 0;
  #beganMs = Number.NEGATIVE_INFINITY;
  #whole: (Round & { readonly tookMs: number }) | null = null;
  /** The last round ended at this time, or the hold began. */
  #progressMs: number;
  /** Books have gone on unheld, and a round of this number makes up for it; 0 if none is needed. */
  #neededRound = 1;
  #fitDueMs = 0;

  constructor(options: HoldOptions) {
    this.#options = options;
    this.#progressMs = options.nowMs();
  }

  get view(): Promotability {
    const { groups, self, topology, siteOf, nowMs } = this.#options;
    if (!this.#ownPlace.isFar) return { state: 'near' };
    if (!this.#isHolding) return { state: 'not_all_units' };
    if (groups.some(({ raft }) => raft.recovering)) return { state: 'log_damaged' };
    const isRepairing = this.#options.units.some(({ books }) => books.corruption !== null);
    if (this.#neededRound > 0 || isRepairing) return { state: 'catching_up' };
    const memberships = groups.flatMap((group) => [group.membership, group.raft.membership]);
    const { newest, problem } = this.#options.arbiter() ?? {};
    const isVouchedFor = problem === null && newest?.says === 'both' && newest.far === self;
    if (isVouchedFor || hasEveryCommit(self, memberships, topology(), siteOf)) {
      return { state: 'promotable', lossMs: 0 };
    }
    if (this.#whole === null) return { state: 'promotable', lossMs: null };
    // While rounds follow each other, the length of one bounds how far the logs lag.
    const { beganMs, tookMs } = this.#whole;
    const ageMs = nowMs() - this.#options.stillUntilMs(beganMs);
    // A process that stood still has begun no round that could stall.
    const overdueMs = tookMs + HOLD_ROUND_MS_PER_UNIT * groups.length + 2 * HOLD_IDLE_ROUND_MS;
    const lossMs = this.#isStalled(nowMs()) || ageMs >= overdueMs ? ageMs : tookMs;
    return { state: 'promotable', lossMs: Math.ceil(lossMs) };
  }

  /** True while a round is under way or wanted, which must not wait for a heartbeat. */
  get needsSteps(): boolean {
    return this.#round !== null || this.#held.size > 0;
  }

  /** True if a fold of the unit waits here. */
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

  /** Call this every step, before the groups' ticks. */
  step(nowMs: number): void {
    if (!this.#isHolding) {
      this.#round = null;
      this.#whole = null;
      this.#neededRound = this.#rounds + 1;
      this.#progressMs = nowMs;
      for (const unit of this.#held.keys()) this.#release(unit);
      return;
    }
    if (this.#round !== null) this.#follow(this.#round, nowMs);
    if (this.#round === null && nowMs >= this.#roundDueMs) this.#begin(nowMs);
    if (this.#isStalled(nowMs) && nowMs >= this.#fitDueMs) {
      this.#fitDueMs = nowMs + HOLD_IDLE_ROUND_MS;
      this.releaseIfFitting();
    }
    const { bytes, stallMs } = this.#options.limits ?? LIMITS;
    const hasWaitedEnough = nowMs - this.#progressMs >= stallMs;
    for (const unit of this.#held.keys()) {
      const { machine, leads } = this.#options.units[unit - 1]!;
      // A follower that stops applying for a while holds up no client, but a leader would.
      if (machine.dirtyBytes >= bytes && (leads || hasWaitedEnough)) {
        this.bypass(unit);
      }
    }
  }

  /**
   * Lets all folds go if the machines are a cut themselves, which needs no other server. The result
   * is true if any went.
   */
  releaseIfFitting(): boolean {
    if (!this.#isHolding || (this.#held.size === 0 && this.#neededRound === 0)) return false;
    const { units, groups } = this.#options;
    if (groups.some(({ isInstalling }) => isInstalling)) return false;
    const machines = units.map(({ machine }) => machine);
    const applied = this.#whole?.applied;
    const isTraced = machines.every(
      ({ initialised, untracedIndex }, i) => initialised && untracedIndex <= (applied?.[i] ?? 0),
    );
    if (!isTraced || brokenChannels(machines).length > 0) return false;
    const hadWriteBatches = this.#held.size > 0;
    this.#neededRound = 0;
    for (const unit of this.#held.keys()) this.#release(unit);
    return hadWriteBatches;
  }

  get #ownPlace(): { readonly isFar: boolean; readonly isFull: boolean } {
    const { self } = this.#options;
    const topology = this.#options.topology();
    if (this.#place?.topology !== topology) {
      const units = Array.from({ length: topology.units }, (_, i) => i + 1);
      const isFull = units.every((unit) => holdersOf(topology, unit).includes(self));
      this.#place = { topology, isFar: isRemote(topology, self), isFull };
    }
    return this.#place;
  }

  get #isHolding(): boolean {
    const { isFar, isFull } = this.#ownPlace;
    return isFar && isFull && this.#options.units.length === this.#place!.topology.units;
  }

  get #roundDueMs(): number {
    const isWhole = this.#whole?.number === this.#rounds;
    const pauseMs = HOLD_ROUND_MS_PER_UNIT * this.#options.units.length;
    if (isWhole && this.#held.size > 0) return this.#beganMs + pauseMs;
    // The leaders would give the same answers again as long as no log grows.
    const isAnswered = isWhole && this.#neededRound === 0;
    const knownMs = isAnswered ? this.#options.stillUntilMs(this.#beganMs) : this.#beganMs;
    const lastMs = Math.min(knownMs, this.#beganMs + HOLD_STILL_ROUND_MS);
    return lastMs + Math.max(pauseMs, HOLD_IDLE_ROUND_MS);
  }

  #isStalled(nowMs: number): boolean {
    const ended = this.#round === null ? this.#rounds : this.#rounds - 1;
    if (ended > (this.#whole?.number ?? 0)) return true;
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
    this.#whole = { ...round, tookMs: nowMs - round.beganMs };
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
