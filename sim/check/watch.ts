import type { Entry, ServerId } from '../../consensus/types.ts';
import type { EntryResults } from '../../ledger/machine/machine.ts';
import type { ArbiterRecord } from '../../server/core/arbiter/records.ts';
import type { PeerMessage } from '../../server/core/peers/messages.ts';
import type { Survivor } from '../../server/core/promotion/survivor.ts';
import type { Host } from '../world/host.ts';
import type { World, WorldWatcher } from '../world/world.ts';
import { AppendAcks } from './acks.ts';
import { BookingTimes } from './booking-times.ts';
import { CommittedLog } from './committed-log.ts';
import { DeletionWatch } from './deletion-watch.ts';
import { MoveWatch } from './move-watch.ts';
import { addProblem } from './problems.ts';
import { PromiseWatch } from './promise-watch.ts';
import { QuorumWatch } from './quorum-watch.ts';
import { RollbackWatch } from './rollback-watch.ts';
import { TimeWatch } from './time-watch.ts';

/**
 * Observes every Raft message and applied entry of a simulated cluster from its start. Invariants
 * that the final state could not show, such as one leader per term, are checked as events happen.
 */
export class SafetyWatch implements WorldWatcher {
  /** The reference log of committed entries, by unit. */
  readonly logs = new Map<number, CommittedLog>();
  readonly wrongLeaders: string[] = [];
  readonly wrongTerms: string[] = [];
  readonly wrongEntries: string[] = [];
  readonly persistence = new PromiseWatch();
  readonly #acks = new AppendAcks();
  readonly quorums = new QuorumWatch(this.#acks);
  readonly deletions = new DeletionWatch(this.#acks);
  readonly moves = new MoveWatch();
  readonly times = new BookingTimes();
  readonly ledgerTime = new TimeWatch();
  readonly rollbacks = new RollbackWatch();
  leadersSeen = 0;
  termsSeen = 0;
  entriesSeen = 0;
  /** Callback for every vote or pre-vote request that a candidate sends. */
  onCampaign: (unit: number, term: number, server: ServerId) => void = () => {};
  readonly #leaders = new Map<number, Map<number, ServerId>>();
  /** The observed cluster. Null until its first entry is applied. */
  #world: World | null = null;
  readonly #replicas = new Map<string, RaftProgress>();
  /**
   * The surviving server that has founded a new cluster after a disaster, or null. Its entries are
   * recorded separately, because they reuse the log indexes of the old cluster.
   */
  #successor: ServerId | null = null;
  readonly #successorLogs = new Map<number, CommittedLog>();

  /**
   * All violations so far that concern leaders, terms, Raft's persistence rules or applied entries.
   */
  get wrong(): string[] {
    const { wrongLeaders, wrongTerms, wrongEntries, persistence } = this;
    return [...wrongLeaders, ...wrongTerms, ...persistence.wrong, ...wrongEntries];
  }

  /**
   * Inspects a frame of messages that a server sends. Only a leader sends appends, so an append
   * identifies the leader of its term.
   */
  sent(from: ServerId, frame: readonly PeerMessage[]): void {
    for (const message of frame) {
      if (message.type !== 'raft') continue;
      const { unit, message: raft } = message;
      if (raft.type === 'append') this.leads(unit, raft.term, from);
      if (raft.type === 'append' && this.#world !== null)
        this.quorums.appended(this.#world, unit, raft);
      if (raft.type === 'appendReply' && !raft.rejected)
        this.#acks.add(from, unit, raft.term, raft.index);
      this.persistence.sent(from, unit, raft);
      this.deletions.sent(from, unit, raft);
      if (raft.type === 'preVote' || raft.type === 'vote') this.onCampaign(unit, raft.term, from);
    }
  }

  leads(unit: number, term: number, server: ServerId): void {
    let ofUnit = this.#leaders.get(unit);
    if (ofUnit === undefined) {
      ofUnit = new Map();
      this.#leaders.set(unit, ofUnit);
    }
    const leader = ofUnit.get(term);
    if (leader === server) return;
    this.leadersSeen += 1;
    if (leader === undefined) ofUnit.set(term, server);
    else
      addProblem(
        this.wrongLeaders,
        `unit ${unit}: servers ${leader} and ${server} lead in term ${term}`,
      );
  }

  applied(
    world: World,
    server: ServerId,
    unit: number,
    entry: Entry,
    results: EntryResults | null,
  ): void {
    const host = world.host(server);
    const raft = host.server?.unit(unit)?.group.raft;
    // A starting server applies the entries from its log before it is reachable through its host.
    if (raft !== undefined) {
      // Identify the process by its Raft object, because a unit that returns to a server starts
      // empty in the same process.
      this.checkMonotonic(server, unit, { process: raft, term: raft.term, commit: raft.commit });
    }
    this.#world = world;
    if (this.#successor === null || server === this.#successor)
      this.times.applied(world, server, unit);
    if (server !== this.#successor && this.logs.get(unit)?.at(entry.index) === undefined) {
      const hasLed = (id: ServerId) => this.#hasLed(id, unit, entry.term);
      this.quorums.committed(world, server, unit, entry, hasLed);
      this.ledgerTime.committed(world, server, unit, entry);
    }
    this.entry(server, unit, entry, results, world.scheduler.nowUs);
  }

  recorded(world: World, record: ArbiterRecord): void {
    this.quorums.recorded(world, record);
  }

  promoted({ self, units }: Survivor, nowUs: number): void {
    this.#successor = self;
    for (const { unit, machine } of units)
      this.times.truncate(unit, machine.lastRowTimestamp, nowUs);
  }

  #hasLed(server: ServerId, unit: number, fromTerm: number): boolean {
    for (const [term, leader] of this.#leaders.get(unit) ?? [])
      if (leader === server && term >= fromTerm) return true;
    return false;
  }

  deleted(host: Host, unit: number): void {
    this.deletions.deleted(host, unit, this.logs.get(unit));
  }

  /**
   * Checks that a server which has just restarted and read its disk still has all that its Raft
   * messages promised.
   */
  started(host: Host): void {
    const { id, disk, server, isRestored } = host;
    if (isRestored && this.#world !== null) this.rollbacks.restored(this.#world, host, this.logs);
    const { lies, lostWrites, damagedReads } = disk.counts;
    // A disk that fakes syncs, misplaces writes or corrupts data breaks promises through no fault
    // of the server.
    if (server === null || id === this.#successor || lies + lostWrites + damagedReads > 0) return;
    if (isRestored) return;
    for (const { group } of [server.registry, ...server.units]) this.persistence.started(id, group);
  }

  /**
   * Checks that a replica's term and commit index never decrease within one process. After a crash,
   * a term that was seen but not yet stored may be gone.
   */
  checkMonotonic(server: ServerId, unit: number, now: RaftProgress): void {
    const key = `${server} ${unit}`;
    const seen = this.#replicas.get(key);
    this.#replicas.set(key, now);
    if (seen === undefined) return;
    this.termsSeen += 1;
    if (now.process !== seen.process) return;
    const text = `unit ${unit}, server ${server}`;
    if (now.term < seen.term) {
      addProblem(this.wrongTerms, `${text}: its term went back from ${seen.term} to ${now.term}`);
    }
    if (now.commit < seen.commit) {
      addProblem(
        this.wrongTerms,
        `${text}: its commit went back from ${seen.commit} to ${now.commit}`,
      );
    }
  }

  entry(
    server: ServerId,
    unit: number,
    entry: Entry,
    results: EntryResults | null,
    nowUs: number,
  ): void {
    const logs = server === this.#successor ? this.#successorLogs : this.logs;
    let log = logs.get(unit);
    if (log === undefined) {
      log = new CommittedLog();
      logs.set(unit, log);
    }
    this.entriesSeen += 1;
    const wrong = log.add(entry, results, nowUs);
    if (wrong !== null) {
      this.rollbacks.recordConflict(unit, entry.index);
      addProblem(
        this.wrongEntries,
        `unit ${unit}, server ${server}, entry ${entry.index}: ${wrong}`,
      );
    }
  }
}

interface RaftProgress {
  readonly process: unknown;
  readonly term: number;
  readonly commit: number;
}
