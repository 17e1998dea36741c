/**
 * consensus/ is a step machine that leaves all effects to its caller. This folder is that caller,
 * for ledger units and for the registry alike. A `Group` writes its Raft's entries and hard state
 * to the server's shared log, sends its messages, and feeds committed entries to a `StateMachine`.
 *
 * It keeps the order that consensus/types.ts demands without blocking. What must wait for the disk
 * is handed to the server as an `AfterFlush`, and the server gives these back in order once the log
 * is flushed. So many groups share one sync. Entries are applied in order and without a gap, as far
 * as the machine is ready. A leader is `serving` only once it has committed an entry of its own
 * term and applied all that is committed, for until then its state may be stale.
 *
 * There are no snapshot files: the books are the snapshot. compaction.ts drops only entries that
 * the books hold durably, and within a limit keeps those that a peer in touch still lacks. A
 * replica that lags further copies the books (catch-up/).
 *
 * Members change by reconciliation. The registry says what shall be, and each group's leader takes
 * the next step towards it (membership-reconciler.ts): a new server joins as a learner and gets a
 * vote once it has caught up. No plan is stored, so none is lost with a leader. A change names the
 * registry's entry that it follows, which keeps a leader with an older registry from undoing it.
 * placed-members.ts gives the steps for a unit with a placement. next-members.ts gives those for a
 * group on all servers, whose voters are chosen so that any one zone may be lost, if that can be.
 */
import { decodeMembership, votersOnly } from '../../../consensus/membership.ts';
import { type Output, Raft, type Refusal } from '../../../consensus/raft.ts';
import {
  type Entry,
  EntryKind,
  type HardState,
  type Membership,
  type Message,
  type ServerId,
  type SnapshotMark,
} from '../../../consensus/types.ts';
import type { Log, UnitLog } from '../log/log.ts';

/** A group replicates the log entries that this machine applies. */
export interface StateMachine {
  /** The machine has applied the log up to this index. */
  readonly index: number;
  /** The membership at `index`, if the books know it. It is read only at start. */
  readonly membership: Membership | null;
  /** False while the machine must not take more entries, because its books lag too far. */
  readonly ready: boolean;
  /** True while the machine waits for sound books. An entry that halts it is not applied. */
  readonly isHalted?: boolean;
  apply(entry: Entry): void;
  /**
   * Replaces the state by the one at `mark`, which was prepared before the snapshot was stepped.
   * `done` is called later, once the new state is durable and this machine has adopted it.
   */
  install(mark: SnapshotMark, done: () => void): void;
}

export interface GroupOptions {
  readonly unit: number;
  readonly self: ServerId;
  /**
   * The voters while the log has no membership. The list is empty on a server that was added later.
   */
  readonly founders: readonly ServerId[];
  /** Any number will do, as long as each zone has its own. */
  readonly zoneOf: (server: ServerId) => number;
  readonly cityOf: (server: ServerId) => number;
  readonly candidacyTicksMin: number;
  readonly candidacyTicksMax: number;
  readonly heartbeatTicks: number;
  readonly voteRefusalTicks: number;
  /** The server has counted so many ticks. */
  readonly ticks: number;
  readonly delaysCommits: boolean;
  readonly random: () => number;
}

/** What was written needs no flush, one by the next heartbeat, or one at once. */
export const FlushNeed = { none: 0, later: 1, now: 2 } as const;

/** An append of more bytes is flushed at once, because the leader's window waits for its ack. */
const LATER_BYTES_MAX = 32 << 10;

export interface GroupEvents {
  send(message: Message): void;
  /** This server began to lead and has applied all earlier entries, so it may serve. */
  onLeading(): void;
  /** A state was installed, so `collect` has more to do. */
  onInstalled(): void;
  /** This server led the unit, and no longer does. */
  onDeposed(): void;
  /** The read of this context may be served now. */
  onRead(context: number): void;
  onReadDropped(context: number): void;
}

interface Passing {
  readonly index: number;
  readonly done: () => void;
}

/** A group must take these steps after the next flush of the log, and not before. */
export interface AfterFlush {
  readonly group: Group;
  readonly durable: { readonly term: number; readonly index: number } | null;
  readonly messages: readonly Message[];
  /**
   * If this is not null, the flush announces a state in the log, which may come into force after
   * it.
   */
  readonly install: Output | null;
}

/**
 * One unit's replica on this server: the consensus core, bound to the shared log and to the unit's
 * state machine. The server drives it, and runs what must wait for the disk.
 */
export class Group {
  readonly unit: number;
  readonly raft: Raft;
  readonly #self: ServerId;
  readonly #cityOf: GroupOptions['cityOf'];
  readonly #log: Log;
  readonly #machine: StateMachine;
  readonly #events: GroupEvents;
  readonly #configured: Membership;
  /** The membership at the machine's index; the books keep it with their content. */
  #membership: Membership;
  /** Committed entries for which the machine was not ready. */
  #committed: Entry[] = [];
  #reads: { context: number; index: number }[] = [];
  #lastContext = 0;
  /** Who waits for `askCommit`, by the context of its read. */
  readonly #commitAskers = new Map<number, (index: number | null) => void>();
  #serving = false;
  /**
   * 'yes' while a state is being announced in the log or installed. An Output here brought a state
   * that is in force by now, but not yet in the log.
   */
  #installing: 'no' | 'yes' | Output = 'no';
  /** While earlier outputs wait for a flush, later messages must wait too. */
  #unflushed = 0;
  /** The machine waits for a state at this index, so the entries up to there are not applied. */
  #passing: Passing | null = null;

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
        // An output is applied without a break, and packed entries unpack to six times their bytes.
        maxCommittedBytesPerOutput: 2 << 20,
        delaysCommits: options.delaysCommits,
        ticks: options.ticks,
        random: options.random,
      },
      stored,
      hardStateToStartFrom(stored, machine.index),
      machine.index,
      stored.mayLack ? { held: stored.held, isInDoubt: !stored.recovering } : null,
    );
  }

  /**
   * True once this server leads, has committed an entry in its own term, and has applied all
   * entries before it. Only then are proposals and reads served.
   */
  get serving(): boolean {
    return this.#serving;
  }

  /** A halted replica keeps its log and votes, but applies and answers nothing. */
  get isHalted(): boolean {
    return this.#machine.isHalted === true;
  }

  /** The membership at the index that the machine has applied. */
  get membership(): Membership {
    return this.#membership;
  }

  /** The membership at `index`, which the log must hold or start after. */
  membershipAt(index: number): Membership {
    return this.#log.unit(this.unit).membershipAt(index) ?? this.#configured;
  }

  /**
   * The leader is 0 if none is known. A learner never campaigns, so its own belief in a leader
   * could outlive that leader for ever.
   */
  get leader(): ServerId {
    const { hearsLeader, leader, membership } = this.raft;
    return hearsLeader || !membership.learners.includes(this.#self) ? leader : 0;
  }

  propose(payload: Uint8Array): { index: number; term: number } | Refusal {
    return this.raft.propose(payload);
  }

  /** Begins a read. The result is the context that `GroupEvents` will name; null without a leader. */
  requestRead(): number | null {
    this.#lastContext += 1;
    return this.raft.requestRead(this.#lastContext) === undefined ? this.#lastContext : null;
  }

  /**
   * Asks the leader for an index that covers all that is committed by now. Unlike a read this does
   * not wait for the machine. The answer is null if no leader is reached.
   */
  askCommit(answered: (index: number | null) => void): void {
    const context = this.requestRead();
    if (context === null) answered(null);
    else this.#commitAskers.set(context, answered);
  }

  /** True from the moment that consensus takes another replica's state until that is durable. */
  get isInstalling(): boolean {
    return this.#installing !== 'no' || this.raft.restoring;
  }

  /** A process that started now would find the committed entries up to here on this server's disk. */
  get loggedCommit(): number {
    return this.isInstalling ? 0 : this.raft.durableCommit;
  }

  /** True if nothing waits for the disk, for the machine or for `collect`. */
  get isAtRest(): boolean {
    return this.#unflushed === 0 && this.#installing === 'no' && !this.raft.hasOutput();
  }

  /** True if `collect` has something to do. */
  get hasOutput(): boolean {
    return this.#installing === 'no' ? this.raft.hasOutput() : this.#installing !== 'yes';
  }

  /** Carries out what the consensus core has decided. The result is a FlushNeed. */
  collect(defer: (promised: AfterFlush) => void): number {
    let need: number = FlushNeed.none;
    // A leader may have stepped down without any output.
    this.#roleChange();
    while (this.hasOutput) {
      const output = this.#nextOutput(defer);
      if (output === null) return FlushNeed.now;
      if (output.entries.length > 0) this.#log.append(this.unit, output.entries);
      if (output.hardState !== null) this.#log.setHardState(this.unit, output.hardState);
      // The end of a recovery is durable with the next flush. A start before that recovers once
      // more.
      if (output.recovered) this.#log.finishRecovery(this.unit);
      if (output.mustSync)
        need = Math.max(need, this.#isUnawaited(output) ? FlushNeed.later : FlushNeed.now);
      this.#runOrDefer(output.mustSync, output.durable, output.sendAfterDurable, defer);
      for (const entry of output.committed) this.#committed.push(entry);
      for (const context of output.readsDropped) {
        if (!this.#tellCommit(context, null)) this.#events.onReadDropped(context);
      }
      for (const read of output.reads) {
        if (!this.#tellCommit(read.context, read.index)) this.#reads.push(read);
      }
      this.#roleChange();
      // Nobody waits for a follower's machine, so it applies once its flush has begun (rounds.ts).
      if (this.raft.role === 'leader' || this.#reads.length > 0) this.advance();
    }
    return need;
  }

  /**
   * True if nobody waits for this replica's disk: it is in another city than the leader, which has
   * committed all earlier entries of its term, the last ones without this replica.
   */
  #isUnawaited({ entries }: Output): boolean {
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
   * The next output to be written, or null if it brings a state to be installed. Such a state is
   * first announced in the log, durably: after a crash, books ahead of their log could otherwise be
   * those of a log that was put back from an older copy (start-log.ts). The log may only be reset
   * once the new books are durable, so all later outputs wait.
   */
  #nextOutput(defer: (promised: AfterFlush) => void): Output | null {
    if (this.#installing !== 'no' && this.#installing !== 'yes') {
      const restored = this.#installing;
      this.#installing = 'no';
      const mark = restored.snapshot!;
      this.#log.reset(this.unit, mark);
      this.#membership = mark.membership;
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

  /** The result is false if the read is not one of `askCommit`. */
  #tellCommit(context: number, index: number | null): boolean {
    this.#commitAskers.get(context)?.(index);
    return this.#commitAskers.delete(context);
  }

  #install(output: Output): void {
    this.#machine.install(output.snapshot!, () => {
      this.#installing = output;
      this.#events.onInstalled();
    });
  }

  /**
   * Has the machine install the state at a committed index, which was prepared for it, in place of
   * the entries up to there. The log must hold these durably, and it stays as it is.
   */
  replaceState(index: number, done: () => void): void {
    this.#passing = { index, done };
    this.advance();
  }

  /** Consensus must count the entries as applied before the new books let the log drop them. */
  #passOver({ index, done }: Passing): void {
    const passed = this.#committed.filter((entry) => entry.index <= index);
    this.#committed.splice(0, passed.length);
    const last = passed.at(-1)?.index ?? this.#machine.index;
    if (passed.length > 0) this.raft.appliedTo(last);
    if (last < index) return;
    this.#passing = null;
    this.#membership = this.membershipAt(index);
    const term = this.#log.unit(this.unit).term(index);
    this.#machine.install({ index, term, membership: this.#membership }, done);
  }

  /**
   * Hands committed entries to the machine as far as it is ready, then serves the reads that this
   * allows.
   */
  advance(): void {
    if (this.#passing !== null) this.#passOver(this.#passing);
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

  /** True if the step only tells this leader of its own entries, which no peer has acknowledged yet. */
  awaitsPeer({ messages: [first, second] }: AfterFlush): boolean {
    const isOwnAck = first?.type === 'appendReply' && first.to === this.#self;
    return isOwnAck && second === undefined && this.raft.awaitsPeer(first.index);
  }

  /** Call this once the flush that covers `promised` is durable. */
  flushed(promised: AfterFlush): void {
    this.#unflushed -= 1;
    this.#deliver(promised.durable, promised.messages);
    if (promised.install !== null) this.#install(promised.install);
  }

  #runOrDefer(
    mustSync: boolean,
    durable: AfterFlush['durable'],
    messages: readonly Message[],
    defer: (promised: AfterFlush) => void,
  ): void {
    if (!mustSync && durable === null && messages.length === 0) return;
    // An output with `mustSync` alone waits as well: a new term must be durable before any later
    // message is sent.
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
 * The stored hard state, raised to what the log and the books prove. A crash may keep entries and
 * lose the hard state written after them, and a commit alone is never synced.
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
