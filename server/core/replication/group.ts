/**
 * Connects the pure Raft of consensus/ to the log, the network and a state machine. README.md in
 * this folder explains the design.
 */
import { invariant } from '../../../consensus/invariant.ts';
import { decodeMembership, votersOnly } from '../../../consensus/membership.ts';
import { Raft, type RaftOutput, type RaftRefusal } from '../../../consensus/raft.ts';
import {
  type Entry,
  EntryKind,
  type HardState,
  type Membership,
  type Message,
  type ServerId,
  type SnapshotMeta,
} from '../../../consensus/types.ts';
import type { Log, UnitLog } from '../log/log.ts';

/** The replicated state machine to which a Raft group applies its committed entries. */
export interface StateMachine {
  /** Index of the last applied entry. */
  readonly index: number;
  /**
   * The Raft membership at `index`, or null if it is not stored with the state. It is read only at
   * startup.
   */
  readonly membership: Membership | null;
  /**
   * Whether the machine can take more entries. It is false as backpressure, while too many applied
   * changes are not yet written to its database.
   */
  readonly ready: boolean;
  /**
   * Whether the machine has stopped because its database is corrupt, and waits for a repair. The
   * entry that halts it is not applied.
   */
  readonly isHalted?: boolean;
  apply(entry: Entry): void;
  /**
   * Replaces the state with the Raft snapshot that the first argument describes, which was received
   * beforehand. `done` is called asynchronously, once the snapshot is durable and in use.
   */
  install(meta: SnapshotMeta, done: () => void): void;
}

export interface GroupOptions {
  readonly unit: number;
  readonly self: ServerId;
  /**
   * The initial voters, used until the log has a membership. Empty on a server that was added
   * later.
   */
  readonly founders: readonly ServerId[];
  /** Returns a number that identifies the server's zone. */
  readonly zoneOf: (server: ServerId) => number;
  readonly cityOf: (server: ServerId) => number;
  readonly candidacyTicksMin: number;
  readonly candidacyTicksMax: number;
  readonly heartbeatTicks: number;
  readonly voteRefusalTicks: number;
  /**
   * The server's tick count when the group is created, so that its heartbeats fall on the same
   * ticks as the other groups'.
   */
  readonly ticks: number;
  readonly delaysCommits: boolean;
  readonly random: () => number;
}

/** How soon a group's writes must be flushed: not at all, by the next heartbeat, or at once. */
export const FlushNeed = { none: 0, later: 1, now: 2 } as const;

/**
 * Largest append whose flush may be put off until the next heartbeat. A larger one is flushed at
 * once, because the leader's send window waits for its ack.
 */
const LATER_BYTES_MAX = 32 << 10;

export interface GroupEvents {
  send(message: Message): void;
  /**
   * Called when this server has become leader and applied all earlier entries, so that it may serve
   * requests.
   */
  onLeading(): void;
  /**
   * Called when a snapshot has been installed, so that the group has more Raft output to process.
   */
  onInstalled(): void;
  /** Called when this server stops serving as the unit's leader. */
  onDeposed(): void;
  /** Called when the ReadIndex read with this context may be served. */
  onRead(context: number): void;
  onReadDropped(context: number): void;
}

interface PendingRepair {
  readonly index: number;
  readonly done: () => void;
}

/**
 * A group's deferred actions, such as sending votes and acks, which may run only after the next
 * flush of the log.
 */
export interface AfterFlush {
  readonly group: RaftGroup;
  readonly durable: { readonly term: number; readonly index: number } | null;
  readonly messages: readonly Message[];
  /**
   * A Raft output whose snapshot is to be installed after the flush, or null. The installation
   * waits because the log must first durably record that it has begun.
   */
  readonly install: RaftOutput | null;
}

/**
 * One Raft replica on this server: binds the unit's Raft to the shared log and to its state
 * machine. The server drives it, and runs its deferred actions after each flush.
 */
export class RaftGroup {
  readonly unit: number;
  readonly raft: Raft;
  readonly #self: ServerId;
  readonly #cityOf: GroupOptions['cityOf'];
  readonly #log: Log;
  readonly #machine: StateMachine;
  readonly #events: GroupEvents;
  readonly #configured: Membership;
  /** The Raft membership at the applied index, which is stored with the state machine's data. */
  #membership: Membership;
  /** Committed entries that are not yet applied. */
  #committed: Entry[] = [];
  #reads: { context: number; index: number }[] = [];
  #lastContext = 0;
  /** The callbacks that wait for the leader's commit index, by ReadIndex context. */
  readonly #commitWaiters = new Map<number, (index: number | null) => void>();
  #serving = false;
  /**
   * The progress of installing a received snapshot. 'no': none is being installed. 'yes': the log
   * is recording the start, or the database is being replaced. A RaftOutput: the database has that
   * output's snapshot, and the log has yet to be reset to it.
   */
  #installing: 'no' | 'yes' | RaftOutput = 'no';
  /**
   * Number of deferred actions that wait for a flush. While there are any, later messages wait too,
   * to keep their order.
   */
  #unflushed = 0;
  /**
   * A pending replacement of a corrupt database by a snapshot: the entries up to its index are
   * skipped instead of applied. Null if there is none.
   */
  #repair: PendingRepair | null = null;

  constructor(options: GroupOptions, log: Log, machine: StateMachine, events: GroupEvents) {
    this.unit = options.unit;
    this.#self = options.self;
    this.#cityOf = options.cityOf;
    this.#log = log;
    this.#machine = machine;
    this.#events = events;
    const stored = log.unit(options.unit);
    const configured = votersOnly(options.founders);
    this.#configured = configured;
    this.#membership = machine.membership ?? stored.startMembership() ?? configured;
    this.raft = new Raft(
      {
        self: options.self,
        membership: configured,
        zoneOf: options.zoneOf,
        cityOf: options.cityOf,
        heartbeatTicks: options.heartbeatTicks,
        voteRefusalTicks: options.voteRefusalTicks,
        candidacyTicksMin: options.candidacyTicksMin,
        candidacyTicksMax: options.candidacyTicksMax,
        preVoteRetryTicks: 8,
        maxAppendBytes: 256 << 10,
        maxInflightAppends: 64,
        maxInflightBytes: 16 << 20,
        maxCatchUpBytes: 1 << 20,
        maxUncommittedBytes: 64 << 20,
        // An output is applied without yielding, and packed entries unpack to 6 times their size.
        maxCommittedBytesPerOutput: 2 << 20,
        delaysCommits: options.delaysCommits,
        ticks: options.ticks,
        random: options.random,
      },
      stored,
      hardStateToStartFrom(stored, machine.index),
      machine.index,
      stored.mayLack ? { held: stored.held, isUnconfirmed: !stored.recovering } : null,
    );
  }

  /**
   * Whether this server may serve proposals and reads: it leads, has committed an entry in its own
   * term, and has applied all earlier entries.
   */
  get serving(): boolean {
    return this.#serving;
  }

  /**
   * Whether the replica has halted because its database is corrupt. It then keeps its log and
   * votes, but applies and answers nothing.
   */
  get isHalted(): boolean {
    return this.#machine.isHalted === true;
  }

  /** The Raft membership at the applied index. */
  get membership(): Membership {
    return this.#membership;
  }

  /** Returns the Raft membership at `index`, which must be in the log or just before its start. */
  membershipAt(index: number): Membership {
    return this.#log.unit(this.unit).membershipAt(index) ?? this.#configured;
  }

  /**
   * The known leader, or 0. A learner reports a leader only while it hears from it, because it
   * never campaigns, and so might believe in a dead leader for ever.
   */
  get leader(): ServerId {
    const { hearsLeader, leader, membership } = this.raft;
    return hearsLeader || !membership.learners.includes(this.#self) ? leader : 0;
  }

  propose(payload: Uint8Array): { index: number; term: number } | RaftRefusal {
    return this.raft.propose(payload);
  }

  /**
   * Starts a ReadIndex read. Returns the context that `onRead` or `onReadDropped` will report, or
   * null if there is no leader.
   */
  requestRead(): number | null {
    this.#lastContext += 1;
    return this.raft.requestRead(this.#lastContext) === undefined ? this.#lastContext : null;
  }

  /**
   * Asks the leader, by ReadIndex, for an index that covers everything committed so far. Unlike a
   * read, it doesn't wait for that index to be applied. The result is null if no leader is reached.
   */
  askCommit(answered: (index: number | null) => void): void {
    const context = this.requestRead();
    if (context === null) answered(null);
    else this.#commitWaiters.set(context, answered);
  }

  /** Whether Raft has accepted a snapshot that is not yet durably installed. */
  get isInstalling(): boolean {
    return this.#installing !== 'no' || this.raft.restoring;
  }

  /**
   * The index up to which committed entries are durable on this server's disk. 0 while a snapshot
   * is being installed.
   */
  get loggedCommit(): number {
    return this.isInstalling ? 0 : this.raft.durableCommit;
  }

  /**
   * Whether the group is idle: no flush or snapshot installation is pending, and Raft has no output
   * to process.
   */
  get isAtRest(): boolean {
    return this.#unflushed === 0 && this.#installing === 'no' && !this.raft.hasOutput();
  }

  /**
   * Whether Raft has output that can be processed now. None can while a snapshot is being
   * installed.
   */
  get hasOutput(): boolean {
    return this.#installing === 'no' ? this.raft.hasOutput() : this.#installing !== 'yes';
  }

  /**
   * Processes Raft's output: appends to the log, sends messages, and queues committed entries.
   * Actions that must wait for a flush are passed to `defer`. Returns how soon the log must be
   * flushed (a FlushNeed).
   */
  collect(defer: (deferred: AfterFlush) => void): number {
    let need: number = FlushNeed.none;
    // A leader may have stepped down without any output.
    this.#roleChange();
    while (this.hasOutput) {
      const output = this.#nextOutput(defer);
      if (output === null) return FlushNeed.now;
      invariant(output.mustSync || output.entries.length === 0, 'new entries would not be flushed');
      if (output.entries.length > 0) this.#log.append(this.unit, output.entries);
      if (output.hardState !== null) this.#log.setHardState(this.unit, output.hardState);
      // The end of a recovery is durable with the next flush. A restart before that just recovers
      // again.
      if (output.recovered) this.#log.finishRecovery(this.unit);
      if (output.mustSync)
        need = Math.max(need, this.#isUnawaited(output) ? FlushNeed.later : FlushNeed.now);
      this.#runOrDefer(output.mustSync, output.durable, output.sendAfterDurable, defer);
      for (const entry of output.committed) this.#committed.push(entry);
      for (const context of output.readsDropped) {
        if (!this.#reportCommit(context, null)) this.#events.onReadDropped(context);
      }
      for (const read of output.reads) {
        if (!this.#reportCommit(read.context, read.index)) this.#reads.push(read);
      }
      this.#roleChange();
      // Nobody waits for a follower to apply, so it does that only after its flush has started
      // (rounds.ts).
      if (this.raft.role === 'leader' || this.#reads.length > 0) this.advance();
    }
    return need;
  }

  /**
   * Whether a follower may delay the fsync of these entries, because commits evidently don't wait
   * for it. That is so if it is in another city than the leader, all earlier entries are committed,
   * and the last of them is of the current term and was committed before this follower had it on
   * disk. The append must also be small.
   */
  #isUnawaited({ entries }: RaftOutput): boolean {
    const { commit, durableCommit, leader, term } = this.raft;
    const before = (entries[0]?.index ?? Number.POSITIVE_INFINITY) - 1;
    if (commit < before || commit === durableCommit || leader === 0) return false;
    return (
      this.#cityOf(leader) !== this.#cityOf(this.#self) &&
      this.#log.unit(this.unit).term(before) === term &&
      entries.reduce((sum, { payload }) => sum + payload.length, 0) <= LATER_BYTES_MAX
    );
  }

  /**
   * Returns Raft's next output to write, or null if it has a snapshot to install. The intent to
   * install is first made durable in the log. After a crash, a database that is ahead of its log
   * could otherwise not be told from a log restored from an older copy. The log may be reset only
   * once the new database is durable, so all later outputs wait.
   */
  #nextOutput(defer: (deferred: AfterFlush) => void): RaftOutput | null {
    if (this.#installing !== 'no' && this.#installing !== 'yes') {
      const restored = this.#installing;
      this.#installing = 'no';
      const meta = restored.snapshot!;
      this.#log.reset(this.unit, meta);
      this.#membership = meta.membership;
      return restored;
    }
    const output = this.raft.takeOutput();
    for (const message of output.sendNow) this.#events.send(message);
    if (output.snapshot === null) return output;
    this.#installing = 'yes';
    this.#committed = [];
    this.#log.setInstalling(this.unit, output.snapshot);
    this.#unflushed += 1;
    defer({ group: this, durable: null, messages: [], install: output });
    return null;
  }

  /**
   * Passes a ReadIndex result to the callback that asked only for the leader's commit index.
   * Returns false if the context belongs to an ordinary read.
   */
  #reportCommit(context: number, index: number | null): boolean {
    this.#commitWaiters.get(context)?.(index);
    return this.#commitWaiters.delete(context);
  }

  #install(output: RaftOutput): void {
    this.#machine.install(output.snapshot!, () => {
      this.#installing = output;
      this.#events.onInstalled();
    });
  }

  /**
   * Repairs a corrupt database: makes the state machine install a received snapshot at a committed
   * index, instead of applying the entries up to there. The log must hold those entries durably,
   * and is not changed.
   */
  replaceState(index: number, done: () => void): void {
    this.#repair = { index, done };
    this.advance();
  }

  /**
   * Continues the replacement of a corrupt database by a peer's snapshot. It reports the committed
   * entries up to the snapshot's index to Raft as applied, without applying them, and installs the
   * snapshot once it has reached that index. In the other order, the log could drop entries that
   * Raft still wants applied.
   */
  #skipForRepair({ index, done }: PendingRepair): void {
    const skipped = this.#committed.filter((entry) => entry.index <= index);
    this.#committed.splice(0, skipped.length);
    const last = skipped.at(-1)?.index ?? this.#machine.index;
    if (skipped.length > 0) this.raft.appliedTo(last);
    if (last < index) return;
    this.#repair = null;
    this.#membership = this.membershipAt(index);
    const term = this.#log.unit(this.unit).term(index);
    this.#machine.install({ index, term, membership: this.#membership }, done);
  }

  /**
   * Applies committed entries as long as the state machine is ready, then serves the reads that
   * this allows.
   */
  advance(): void {
    if (this.#repair !== null) this.#skipForRepair(this.#repair);
    let applied = 0;
    for (const entry of this.#committed) {
      if (!this.#machine.ready) break;
      if (entry.index !== this.#machine.index + 1) {
        throw new Error(
          `unit ${this.unit}: entry ${entry.index} committed, but the machine stands at ${this.#machine.index}`,
        );
      }
      this.#machine.apply(entry);
      if (this.isHalted) break;
      if (entry.kind === EntryKind.membership) this.#membership = decodeMembership(entry.payload);
      applied += 1;
    }
    if (applied > 0) {
      this.#committed.splice(0, applied);
      this.raft.appliedTo(this.#machine.index);
    }
    this.#roleChange();
    if (this.#reads.length > 0) this.#serveReads();
  }

  /**
   * Whether finishing the flush for this deferred action can't commit anything yet. That is so if
   * the action is only the leader's acknowledgement of its own entries, and no follower has
   * acknowledged them.
   */
  awaitsPeer({ messages: [first, second] }: AfterFlush): boolean {
    const isOwnAck = first?.type === 'appendReply' && first.to === this.#self;
    return isOwnAck && second === undefined && this.raft.awaitsPeer(first.index);
  }

  /** Runs a deferred action. Call it once the flush that covers it is durable. */
  flushed(deferred: AfterFlush): void {
    this.#unflushed -= 1;
    this.#deliver(deferred.durable, deferred.messages);
    if (deferred.install !== null) this.#install(deferred.install);
  }

  #runOrDefer(
    mustSync: boolean,
    durable: AfterFlush['durable'],
    messages: readonly Message[],
    defer: (deferred: AfterFlush) => void,
  ): void {
    if (!mustSync && durable === null && messages.length === 0) return;
    // An output with only `mustSync` is deferred too, because a new term must be durable before any
    // later message is sent.
    if (!mustSync && this.#unflushed === 0) {
      this.#deliver(durable, messages);
      return;
    }
    this.#unflushed += 1;
    defer({ group: this, durable, messages, install: null });
  }

  #deliver(durable: AfterFlush['durable'], messages: readonly Message[]): void {
    if (durable !== null) this.raft.durable(durable.term, durable.index);
    for (const message of messages) {
      if (message.to === this.#self) this.raft.step(message);
      else this.#events.send(message);
    }
  }

  #roleChange(): void {
    const { raft } = this;
    const leading = raft.ownTermCommitted && this.#machine.index >= raft.commit && !this.isHalted;
    if (leading && !this.#serving) {
      this.#serving = true;
      this.#events.onLeading();
    } else if (this.#serving && (raft.role !== 'leader' || this.isHalted)) {
      this.#serving = false;
      this.#events.onDeposed();
    }
  }

  #serveReads(): void {
    const waiting: { context: number; index: number }[] = [];
    for (const read of this.#reads) {
      if (this.isHalted) this.#events.onReadDropped(read.context);
      else if (read.index <= this.#machine.index) this.#events.onRead(read.context);
      else waiting.push(read);
    }
    this.#reads = waiting;
  }
}

/**
 * Returns the stored hard state, raised to what the log and the applied index prove. A crash may
 * keep entries but lose the hard state written after them, and a new commit index alone is never
 * synced.
 */
function hardStateToStartFrom(log: UnitLog, applied: number): HardState {
  const { term, vote, commit } = log.hardState();
  const lastTerm = log.term(log.lastIndex());
  return {
    term: Math.max(term, lastTerm),
    vote: lastTerm > term ? 0 : vote,
    commit: Math.max(commit, applied),
  };
}
