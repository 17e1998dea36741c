import { decodeMembership, isJoint, votersOf } from '../membership.ts';
import { type Entry, EntryKind, type Membership, type Message, type TraceEvent } from '../types.ts';
import { SafetyError } from './checker.ts';
import { Cluster } from './cluster.ts';
import { seeded } from './config.ts';
import { drawTarget } from './draw-target.ts';
import { type ExplorerReport, noCounts } from './explorer-counts.ts';
import { isRecovering, mayLose, mayLoseMost } from './losses.ts';
import { encode, type SimNode } from './node.ts';
import { checkRecovered } from './recovered.ts';

export interface WalkOptions {
  readonly seed: number;
  /** The number of initial voters, 3 or 5. Two more servers wait to be added. */
  readonly size: number;
  readonly steps: number;
  /** Plants a bug: writes are reported as durable without a sync. */
  readonly skipDurability?: boolean;
}

const SPARES = 2;
/** The zone of each server by group size: the voters 1-1-1 or 2-2-1, and then the spare servers. */
const ZONES: Readonly<Record<number, readonly number[]>> = {
  3: [1, 2, 3, 1, 2],
  5: [1, 1, 2, 2, 3, 1, 2],
};
/** The number of rounds of CALM_TICKS within which the group must recover after the walk. */
const CALM_ROUNDS = 4;
const CALM_TICKS = 200;

export class Walk {
  readonly cluster: Cluster;
  readonly #random: () => number;
  readonly #counts: ExplorerReport = noCounts();
  readonly #configured: Membership;
  #proposals = 0;
  #contexts = 0;
  /** The highest index that was declared committed. */
  #commit = 0;
  /** The latest committed membership. */
  #membership: Membership;
  /** The target of the latest leadership transfer, and the term in which it began. */
  #transferee = { id: 0, term: 0 };
  /** Actions that are scheduled for a later step. */
  #plans: { readonly step: number; readonly act: () => void }[] = [];
  /** The lowest index with which each read may be answered, by server and context. */
  readonly #readFloor = new Map<string, number>();

  constructor(options: WalkOptions) {
    this.#random = seeded(options.seed);
    const zones = ZONES[options.size];
    if (zones === undefined) throw new Error(`no zones for ${options.size} servers`);
    const inZones = this.#chance(2);
    this.cluster = new Cluster({
      size: options.size + SPARES,
      voters: Array.from({ length: options.size }, (_, i) => i + 1),
      config: (id) => ({
        random: seeded(options.seed * 31 + id),
        zoneOf: (server) => (inZones ? (zones[server - 1] as number) : server),
        cityOf: (server) => Number(inZones && server % 3 === 0),
        // With small limits, windows, pages and quotas are met.
        maxInflightAppends: 1 + this.#below(4),
        maxAppendBytes: 1 + this.#below(24),
        maxInflightBytes: 64,
        maxCatchUpBytes: 32,
        maxCommittedBytesPerOutput: 1 + this.#below(16),
        maxUncommittedBytes: 256,
        delaysCommits: options.seed % 2 === 1,
      }),
      nodes: () => ({ showEarly: this.#chance(2) }),
    });
    this.#configured = this.cluster.node(1).config.membership;
    this.#membership = this.#configured;
    for (const node of this.cluster.nodes) this.#watch(node, options.skipDurability ?? false);
    this.cluster.checker.onCommitted = (entry) => this.#onCommitted(entry);
  }

  #watch(node: SimNode, skipDurability: boolean): void {
    const { checker } = this.cluster;
    node.skipDurability = skipDurability;
    node.onWrite = (entries) => checker.onWrite(node, entries);
    const stateOf = node.stateOf;
    node.stateOf = (mark) => {
      this.#counts.snapshots++;
      checker.checkSnapshot(mark, this.#configured);
      return stateOf(mark);
    };
    const check = node.onEvent;
    node.onEvent = (event) => {
      check(event);
      this.#onEvent(node, event);
    };
  }

  #onEvent(node: SimNode, event: TraceEvent): void {
    const counts = this.#counts;
    if (event.kind === 'commit') {
      this.#commit = Math.max(this.#commit, event.index);
      if (node.raft.role === 'leader' && !node.skipDurability)
        this.cluster.checker.checkQuorumHolds(node, this.cluster.nodes, event.index);
    } else if (event.kind === 'role' && event.role === 'leader') {
      counts.elections++;
      if (this.#transferee.id === node.id && this.#transferee.term + 1 === event.term)
        counts.transfers++;
      // The leader must refuse this before it has committed in its term.
      if (this.#chance(4)) this.#plan(6, () => this.#change(node));
    } else if (event.kind === 'truncate') {
      const lost = node.accepted.memberships().filter(({ index }) => index >= event.index).length;
      counts.truncations++;
      counts.membershipsTakenBack += lost;
      // A second change begins only once the first is committed, which can't be taken back.
      if (lost > 1) throw new SafetyError(`server ${node.id} takes back ${lost} memberships`);
    } else if (event.kind === 'recovered') counts.recoveries++;
  }

  #onCommitted(entry: Entry): void {
    const counts = this.#counts;
    counts.commits++;
    if (entry.kind !== EntryKind.membership) return;
    const before = this.#membership;
    const now = decodeMembership(entry.payload);
    this.#membership = now;
    if (isJoint(before)) counts.jointChanges++;
    else if (!isJoint(now)) counts.simpleChanges++;
    if (before.learners.some((id) => now.voters.includes(id))) counts.learnersPromoted++;
  }

  #below(limit: number): number {
    return this.#random() % limit;
  }

  #chance(oneIn: number): boolean {
    return this.#below(oneIn) === 0;
  }

  #node(): SimNode {
    return this.cluster.nodes[this.#below(this.cluster.nodes.length)] as SimNode;
  }

  #leader(): SimNode | undefined {
    return this.cluster.nodes.find(({ alive, raft }) => alive && raft.role === 'leader');
  }

  #anyOrLeader(): SimNode {
    return (this.#chance(4) ? undefined : this.#leader()) ?? this.#node();
  }

  /** Schedules an action at a random one of the next `steps` steps. */
  #plan(steps: number, act: () => void): void {
    this.#plans.push({ step: this.#counts.steps + 1 + this.#below(steps), act });
  }

  #actOnPlans(): void {
    if (this.#plans.length === 0) return;
    const due = this.#plans.filter(({ step }) => step <= this.#counts.steps);
    this.#plans = this.#plans.filter(({ step }) => step > this.#counts.steps);
    for (const { act } of due) act();
  }

  step(): void {
    this.#counts.steps++;
    this.#actOnPlans();
    const dice = this.#below(1000);
    if (dice < 330)
      for (let i = this.#below(3 * this.cluster.nodes.length); i >= 0; i--) this.#deliver();
    else if (dice < 680) for (const node of this.cluster.nodes) this.#process(node);
    else if (dice < 860) this.#tick();
    else if (dice < 915) this.#propose(this.#anyOrLeader());
    else if (dice < 945) this.#read(this.#anyOrLeader());
    else if (dice < 962) this.#compact(this.#node());
    else if (dice < 985) this.#change(this.#leader());
    else this.#injectFault();
  }

  #deliver(): void {
    const { cluster } = this;
    cluster.collect();
    const { network } = cluster;
    if (network.length === 0) return;
    // Messages mostly come in order.
    const at = this.#chance(4) ? this.#below(network.length) : 0;
    const message = network[at];
    if (message === undefined) return;
    // A message that stays will come again.
    if (!this.#chance(30)) network.splice(at, 1);
    // The message is lost.
    if (this.#chance(30)) return;
    if (this.#chance(15)) {
      // The message is late.
      this.#plan(80, () => cluster.network.push(message));
      return;
    }
    if (network.length > 200) network.splice(this.#below(100), 100);
    cluster.deliver(message.type === 'snapshot' ? this.#fetched(message) : message);
  }

  /**
   * Returns the snapshot message as the receiver steps it: the fetched state may be newer than the
   * offer.
   */
  #fetched(offer: Extract<Message, { type: 'snapshot' }>): Message {
    const mark = this.cluster.node(offer.from).accepted.snapshot();
    if (mark === null || mark.index <= offer.index || this.#chance(2)) return offer;
    return { ...offer, index: mark.index, logTerm: mark.term, membership: mark.membership };
  }

  /** Makes a server process its output and complete some writes. Sometimes it crashes instead. */
  #process(node: SimNode): void {
    if (!node.alive || this.#chance(4)) return;
    node.pump();
    this.cluster.checker.onCommitMoved(node);
    // What may leave at once has left, and nothing else has happened yet.
    const { hard } = node.disk;
    const votes = node.pending.some(({ hardState }) => hardState && hardState.vote !== hard.vote);
    if (this.#chance(votes ? 8 : 60) && node.pending.some(({ mustSync }) => mustSync)) {
      this.cluster.collect();
      this.#bounce(node);
      return;
    }
    node.sync(this.#below(node.pending.length + 1));
    if (this.#chance(4) && !installing(node)) node.booksIndex = node.applied.length;
    this.#checkReads(node);
  }

  #checkReads(node: SimNode): void {
    for (const { context, index } of node.reads.splice(0)) {
      const floor = this.#readFloor.get(`${node.id} ${context}`);
      if (floor === undefined)
        throw new SafetyError(`read ${context} of ${node.id} answered, not asked`);
      if (index < floor)
        throw new SafetyError(`stale read at ${index}, ${floor} was committed before`);
      this.#counts.reads++;
    }
  }

  /** Advances all clocks, or sometimes only one. */
  #tick(): void {
    const ticks = 1 + this.#below(this.#chance(30) ? 80 : 4);
    const only = this.#chance(8) ? this.#node() : undefined;
    for (const node of this.cluster.nodes) {
      if (!node.alive || (only !== undefined && only !== node)) continue;
      const { raft } = node;
      const { role } = raft;
      const quietTicks = raft.hasOutput() ? 0 : raft.ticksToSleep - 1;
      for (let i = 0; i < ticks; i++) {
        raft.tick();
        if (i < quietTicks && (raft.hasOutput() || raft.role !== role))
          throw new Error(`server ${node.id} would have slept through a tick that has work`);
      }
    }
  }

  #propose(node: SimNode): void {
    if (node.alive) node.raft.propose(encode(`p${this.#proposals++}`));
  }

  #read(node: SimNode): void {
    if (!node.alive) return;
    const context = ++this.#contexts;
    this.#readFloor.set(`${node.id} ${context}`, this.#commit);
    node.raft.requestRead(context);
  }

  #compact(node: SimNode): void {
    if (!node.alive || node.skipDurability || installing(node)) return;
    const { base } = node.accepted;
    const index = base + 1 + this.#below(12);
    if (index > node.applied.length) return;
    // A server that the log has added doesn't know who were members before.
    const start = node.accepted.start ?? node.config.membership;
    const [first] = node.accepted.memberships();
    if (start.voters.length === 0 && (first === undefined || first.index > index)) return;
    node.compact(index);
    this.#counts.compactions++;
  }

  #change(leader: SimNode | undefined): void {
    if (leader?.alive !== true) return;
    const servers = this.cluster.nodes.map(({ id }) => id);
    const target = drawTarget(leader.status().membership, servers, (limit) => this.#below(limit));
    const { voters } = target;
    const ill = voters.filter((id) => this.cluster.node(id).recovering).length;
    // Servers that can't vote must stay a minority, or nobody will ever lead again. While members
    // change, even two could be too many.
    if (2 * ill >= voters.length || this.cluster.nodes.filter(isRecovering).length > 1) return;
    leader.raft.changeMembership(target);
    if (this.#chance(4)) this.#plan(20, () => this.#isolateLeader(leader));
  }

  #injectFault(): void {
    const node = this.#node();
    const { cluster } = this;
    switch (this.#below(19)) {
      case 0:
      case 1:
        if (node.alive) this.#crash(node);
        else cluster.restart(node.id);
        return;
      case 2:
      case 3:
      case 15:
        this.#heal();
        return;
      case 4: {
        const side = cluster.nodes.filter(() => this.#chance(2)).map(({ id }) => id);
        const rest = cluster.nodes.map(({ id }) => id).filter((id) => !side.includes(id));
        cluster.partition(side, rest);
        return;
      }
      case 5: {
        const other = this.#node();
        if (other !== node) cluster.cutOneWay(node.id, other.id);
        return;
      }
      case 6:
      case 7:
        this.#transfer();
        return;
      case 8:
        if (node.alive) node.raft.campaign();
        return;
      case 9:
      case 10:
      case 11:
        this.#forceElection();
        return;
      case 12:
        if (this.#chance(2)) this.#lose(node, this.#chance(2));
        return;
      case 14:
        // Several disks lose entries at once, perhaps all but one.
        if (this.#chance(3)) for (const one of cluster.nodes) this.#lose(one, true);
        else if (this.#chance(2)) this.#strand(this.#leader());
        return;
      case 13:
        if (!node.alive) return;
        if (node.raft.role === 'leader') this.#counts.resignations++;
        node.raft.resign();
        node.raft.setEligible(!this.#chance(3));
        return;
      case 16:
      case 17:
      case 18:
        this.#isolateLeader(this.#leader());
        return;
      default:
        this.#report(node);
    }
  }

  #crash(node: SimNode): void {
    this.#counts.crashes++;
    this.cluster.crash(node.id, this.#below(node.pending.length + 1));
  }

  #heal(): void {
    this.cluster.heal();
    for (const node of this.cluster.nodes) {
      if (!node.alive) this.cluster.restart(node.id);
      node.raft.setEligible(true);
    }
  }

  #transfer(): void {
    const leader = this.#leader();
    if (leader === undefined) return;
    const transferee = this.#node().id;
    this.#transferee = { id: transferee, term: leader.raft.term };
    leader.raft.transferLeadership(transferee);
  }

  /**
   * Makes a server lose entries and restart in recovery. With `knows` it knows how far its log
   * went.
   */
  #lose(node: SimNode, knows: boolean): void {
    if (node.recovering || node.skipDurability) return;
    const { nodes } = this.cluster;
    if (!mayLose(nodes, node)) {
      if (!knows || !mayLoseMost(nodes, node)) return;
      this.#counts.lossesOfMost++;
    }
    // The books go as far as they were synced, which may be long ago.
    const { base } = node.disk.log;
    node.booksIndex -= this.#below(node.booksIndex - base + 1);
    this.#crash(node);
    this.#counts.losses++;
    node.loseEntries(Math.max(0, node.disk.log.lastIndex() - this.#below(8)), knows);
    this.cluster.restart(node.id);
    // The others need this server's vote before it has recovered.
    if (this.#chance(2)) this.#isolateLeader(this.#leader());
  }

  /**
   * Lets a bare majority commit, then corrupts its followers' disks and partitions its leader. The
   * rest must not get the votes of servers that have lost entries which the rest never had.
   */
  #strand(leader: SimNode | undefined): void {
    if (leader?.alive !== true) return;
    const { nodes } = this.cluster;
    const { voters } = leader.status().membership;
    const others = voters.filter((id) => id !== leader.id);
    const first = this.#below(others.length + 1);
    const rotated = [...others.slice(first), ...others.slice(0, first)];
    const holding = rotated.slice(0, Math.floor(voters.length / 2));
    const side = [leader.id, ...holding];
    const rest = nodes.filter(({ id }) => !side.includes(id)).map(({ id }) => id);
    this.cluster.partition(side, rest);
    for (let i = this.#below(4); i >= 0; i--) this.#propose(leader);
    this.#plan(60, () => {
      for (const id of holding) this.#lose(this.cluster.node(id), !this.#chance(4));
      this.cluster.heal();
      this.#isolateLeader(leader);
    });
  }

  /** Reports an unreachable peer, the end of a snapshot or a dead leader, whether true or not. */
  #report(node: SimNode): void {
    if (!node.alive) return;
    const peer = this.#node().id;
    const dice = this.#below(4);
    if (dice === 0) node.raft.reportUnreachable(peer);
    else if (dice < 3) node.raft.reportSnapshot(peer, dice === 1);
    else node.raft.forgetLeader(node.raft.leader);
  }

  /**
   * Sends TimeoutNow to one or two servers, whoever leads, because an election at any time must be
   * safe. Often the leader also crashes.
   */
  #forceElection(): void {
    const { cluster } = this;
    const leader = cluster.leader();
    for (let i = this.#below(2); i >= 0; i--) {
      const node = this.#node();
      const { term, membership } = node.status();
      const from = votersOf(membership).find((id) => id !== node.id) ?? 0;
      if (node.alive) node.raft.step({ type: 'timeoutNow', from, to: node.id, term });
    }
    // Voters must not forget for whom they have voted.
    for (let i = this.#below(3); i > 0; i--) this.#plan(12, () => this.#bounce(this.#node()));
    if (leader === 0 || this.#chance(2)) return;
    this.#crash(cluster.node(leader));
    if (this.#chance(2)) cluster.restart(leader);
  }

  #bounce(node: SimNode): void {
    if (!node.alive) return;
    this.#crash(node);
    this.cluster.restart(node.id);
  }

  /**
   * Partitions a leader with a minority, while the others elect another. Logs then diverge, reads
   * could be stale, and membership changes of two leaders compete.
   */
  #isolateLeader(leader: SimNode | undefined): void {
    if (leader?.alive !== true || leader.raft.role !== 'leader') return;
    const { nodes } = this.cluster;
    const voters = votersOf(leader.status().membership).filter((id) => id !== leader.id);
    const friends = voters.filter(() => this.#chance(3)).slice(0, Math.floor(voters.length / 2));
    const side = [leader.id, ...friends];
    if (this.#chance(3)) leader.raft.transferLeadership(this.#node().id);
    const rest = nodes.filter(({ id }) => !side.includes(id));
    this.cluster.partition(
      side,
      rest.map(({ id }) => id),
    );
    for (let i = this.#below(4); i > 0; i--) this.#propose(leader);
    if (this.#chance(3)) this.#change(leader);
    const ticks = 60 + this.#below(60);
    for (const { alive, raft } of rest) if (alive) for (let i = 0; i < ticks; i++) raft.tick();
    for (let i = this.#below(3); i > 0; i--) this.#plan(100, () => this.#read(leader));
    this.#plan(200, () => this.#heal());
  }

  recover(): void {
    const { cluster } = this;
    this.#heal();
    cluster.settle();
    const { highestTerm } = cluster.checker;
    for (let round = 0; round < CALM_ROUNDS; round++) {
      cluster.tick(CALM_TICKS);
      // A snapshot older than its receiver's membership is of no use, so that there must always be
      // a newer one.
      const books = this.#leader();
      if (books === undefined) continue;
      cluster.checker.onCommitMoved(books);
      if (books.applied.length > books.accepted.base) books.compact(books.applied.length);
    }
    for (const node of cluster.nodes) {
      cluster.checker.onCommitMoved(node);
      this.#checkReads(node);
    }
    checkRecovered(cluster, highestTerm);
  }

  report(): ExplorerReport {
    return { ...this.#counts, highestTerm: this.cluster.checker.highestTerm };
  }
}

/** Whether a snapshot is being written. */
function installing(node: SimNode): boolean {
  return node.pending.some(({ snapshot }) => snapshot !== null);
}
