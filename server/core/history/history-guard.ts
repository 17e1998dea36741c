import type { Append, ServerId } from '../../../consensus/types.ts';
import { EvenkeelError } from '../error.ts';
import { INCARNATIONS_MAX, LOG_TIPS_MAX, SIGHTED_EPOCHS_MAX } from '../limits.ts';
import type { Log } from '../log/log.ts';
import type { EnvelopeMessage } from '../peers/messages.ts';
import type { RaftGroup } from '../replication/group.ts';
import type { LedgerUnit } from '../unit/unit.ts';
import {
  branchesOff,
  type Incarnation,
  isRolledBack,
  type ServerHistory,
  type Sighting,
} from './incarnations.ts';
import {
  type ComparedReplica,
  contradictsCommit,
  contradictsTail,
  type LogTip,
  overwritesCommit,
  tipOf,
} from './log-tips.ts';

/** What each end of a peer stream tells the other about its past, before any message is sent. */
export interface HistorySummary extends ServerHistory {
  readonly tips: readonly LogTip[];
  /** What the sender has seen of the other servers. */
  readonly sightings: readonly Sighting[];
}

/** What one server has found in a peer's summary. */
export interface HistoryFindings {
  /** Whether the peer lacks state that this server, or one that it trusts, has seen it in. */
  readonly isRolledBack: boolean;
  /** Whether another process with the peer's id is connected, and still answers. */
  readonly isDuplicate: boolean;
  /** A unit in which the two servers' histories conflict, or null. */
  readonly divergedUnit: number | null;
  /** A unit in which this server's history contradicts the peer's uncommitted entries, or null. */
  readonly tailConflictUnit: number | null;
}

/**
 * The outcome of a handshake, for the server that has dialled. Only 'accepted' opens the stream.
 * - 'diverged': the two have different histories;
 * - 'selfRolledBack': this server runs on a restored or cloned data folder, and must exit;
 * - 'peerRolledBack': the peer does;
 * - 'duplicate': another process with this server's id is still connected to the peer.
 */
export type HistoryVerdict =
  'accepted' | 'diverged' | 'selfRolledBack' | 'peerRolledBack' | 'duplicate';

/** The host's durable storage for the histories of this server and of its peers, by server id. */
export interface HistoryStore {
  readonly stored: ReadonlyMap<ServerId, ServerHistory>;
  /** Whether an operator has declared this data folder the real one since the last start. */
  readonly isReadmitted: boolean;
  /** The unit because of which an earlier process went into quarantine, or null. */
  readonly quarantinedUnit: number | null;
  /** Stores the histories synchronously, unless the disk is full. */
  save(histories: ReadonlyMap<ServerId, ServerHistory>): void;
  saveQuarantine(unit: number): void;
}

export interface HistoryGuardOptions {
  readonly self: ServerId;
  readonly epoch: number;
  readonly log: Log;
  readonly replicas: {
    readonly groups: readonly RaftGroup[];
    group(unit: number): RaftGroup | undefined;
    unit(unit: number): LedgerUnit | undefined;
  };
  readonly store: HistoryStore | undefined;
  readonly peers: () => readonly ServerId[];
  /** Whether the peer has answered a heartbeat lately. */
  readonly isInTouch: (peer: ServerId) => boolean;
  /** Whether all servers accept a handshake that is large enough for the tips of all units. */
  readonly allowsAllTips: () => boolean;
}

/**
 * Detects servers that were rolled back or cloned, and replicas whose histories have diverged
 * because that went unnoticed. The host calls it in each handshake. See README.md.
 */
export class HistoryGuard {
  readonly #options: HistoryGuardOptions;
  readonly #incarnations: readonly Incarnation[];
  readonly #histories: Map<ServerId, ServerHistory>;
  /** Each peer's last accepted summary. It counts as seen only from that process's heartbeats on. */
  readonly #summaries = new Map<ServerId, ServerHistory>();
  readonly #diverged = new Map<ServerId, number>();
  /** The sightings from each peer whose history agrees with this server's. */
  readonly #sightings = new Map<ServerId, readonly Sighting[]>();
  #quarantinedUnit: number | null;

  /** Begins a new incarnation. Call it before the Raft groups are created. */
  constructor(options: HistoryGuardOptions) {
    const { self, epoch, log, store } = options;
    this.#options = options;
    this.#histories = new Map(store?.stored);
    this.#quarantinedUnit = store?.quarantinedUnit ?? null;
    const earlier = this.#histories.get(self)?.incarnations ?? [];
    const readmission = store?.isReadmitted === true && { isReadmitted: true as const };
    const running = { epoch, startPosition: log.endAtOpen, ...readmission };
    this.#incarnations = [...earlier, running].slice(-INCARNATIONS_MAX);
    this.#histories.set(self, { epoch, incarnations: this.#incarnations, logEnd: 0 });
    if (readmission) log.markAllUnconfirmed();
  }

  /**
   * Stores the new incarnation. Call it before the log's first flush, but after all checks of the
   * data folder, because a refused start must change nothing.
   */
  recordStart(): void {
    this.#options.store?.save(this.#histories);
  }

  /** This server's history, and the latest state in which it has seen each peer, by server id. */
  get histories(): ReadonlyMap<ServerId, ServerHistory> {
    return this.#histories;
  }

  /** The peers whose history contradicts this server's, each with a unit in which it does. */
  get diverged(): ReadonlyMap<ServerId, number> {
    return this.#diverged;
  }

  /**
   * Whether the cluster has gone on without entries that this server holds. The host must then pass
   * no message in or out, so that nothing overwrites them. It outlasts a restart.
   */
  get isQuarantined(): boolean {
    return this.#quarantinedUnit !== null;
  }

  /**
   * Returns this server's summary. `logEnd` must be 0 if heartbeats could overtake the summary, because
   * it would then look like a rollback.
   */
  summary(logEnd: number): HistorySummary {
    const { epoch, replicas, peers, isInTouch } = this.#options;
    const [registry, ...units] = replicas.groups.map(({ unit }) => this.#replica(unit)!);
    const lastRowOf = ({ unit }: ComparedReplica): bigint => unit!.machine.lastRowTimestamp;
    units.sort((a, b) => Number(lastRowOf(b) - lastRowOf(a)));
    // A process that resumes from a pause still believes in its leader, but is in touch with nobody.
    const isCurrent = peers().some(isInTouch) && !this.isQuarantined;
    const tips = (registry === undefined ? [] : [registry, ...units])
      .slice(0, this.#options.allowsAllTips() ? undefined : LOG_TIPS_MAX)
      .map(tipOf)
      .map((tip) => ({ ...tip, hearsLeader: tip.hearsLeader && isCurrent }));
    const sightings = peers().flatMap((server) => {
      const seen = this.#histories.get(server);
      if (seen === undefined) return [];
      const epochs = seen.incarnations.slice(-SIGHTED_EPOCHS_MAX).map((one) => one.epoch);
      return { server, epochs, logEnd: seen.logEnd };
    });
    return { epoch, incarnations: this.#incarnations, logEnd, tips, sightings };
  }

  /**
   * Examines the summary of a peer that has dialled this server. The host may deliver that stream's
   * messages only if `isAcceptable` holds for the result. `hasOtherProcess` says whether another
   * process with the peer's id is connected.
   */
  checkCaller(peer: ServerId, summary: HistorySummary, hasOtherProcess: boolean): HistoryFindings {
    const isAnotherProcessKnown = this.#histories.get(peer)?.epoch !== summary.epoch;
    const isDuplicate = hasOtherProcess && isAnotherProcessKnown && this.#options.isInTouch(peer);
    const findings = { ...this.#examine(peer, summary), isDuplicate };
    if (isAcceptable(findings)) this.#summaries.set(peer, summary);
    return findings;
  }

  /**
   * Decides a handshake that this server began, from the peer's summary and findings. The host must
   * then call `takeRevoked`.
   */
  checkCallee(peer: ServerId, summary: HistorySummary, theirs: HistoryFindings): HistoryVerdict {
    const own = this.#examine(peer, summary);
    const unit =
      own.divergedUnit ??
      theirs.divergedUnit ??
      (own.isRolledBack ? theirs.tailConflictUnit : null) ??
      (theirs.isRolledBack ? own.tailConflictUnit : null);
    if (unit !== null) {
      this.#diverged.set(peer, unit);
      // The history that has a leader has a majority, and clients have been using it.
      const hasPeerLeader = summary.tips.some((tip) => tip.unit === unit && tip.hearsLeader);
      const isLeaderless = this.#replica(unit)?.group.raft.hearsLeader === false;
      if (hasPeerLeader && isLeaderless) this.#quarantine(unit);
      return 'diverged';
    }
    this.#diverged.delete(peer);
    if (theirs.isRolledBack) return 'selfRolledBack';
    if (theirs.isDuplicate) return 'duplicate';
    if (own.isRolledBack) return 'peerRolledBack';
    this.#withholdVotesBelow(peer, summary.tips);
    this.#sightings.set(peer, summary.sightings);
    return 'accepted';
  }

  /**
   * Keeps this server from electing a leader that lacks the peer's entries, because a snapshot
   * taken after a voter's last heartbeat can't be detected. Uncommitted entries count only at the
   * first contact, since waiting for them can delay a failover.
   */
  #withholdVotesBelow(peer: ServerId, tips: readonly LogTip[]): void {
    const isFirstContact = !this.#sightings.has(peer);
    for (const { unit, end, commit } of tips)
      this.#options.replicas.group(unit)?.raft.suspectLoss(isFirstContact ? end : commit);
  }

  /**
   * Goes into quarantine, and returns true, if a leader's append contradicts entries that this
   * replica knows to be committed. Raft would skip those entries without comparing them.
   */
  quarantineIfConflicting(group: RaftGroup, append: Append): boolean {
    if (!overwritesCommit(group, this.#options.log.unit(group.unit), append)) return false;
    this.#diverged.set(append.from, group.unit);
    this.#quarantine(group.unit);
    return true;
  }

  #quarantine(unit: number): void {
    if (this.isQuarantined) return;
    this.#quarantinedUnit = unit;
    this.#options.store?.saveQuarantine(unit);
  }

  /**
   * Returns the accepted peers that another peer's sighting has since shown to be rolled back. The
   * host must close their streams at once, and they are refused when they dial again.
   */
  takeRevoked(): ServerId[] {
    const revoked = [...this.#summaries].filter(([peer, one]) => this.#isSightedLater(peer, one));
    for (const [peer] of revoked) this.#summaries.delete(peer);
    return revoked.map(([peer]) => peer);
  }

  /**
   * Records the log position in a peer's heartbeat. A new process counts only once it has answered
   * this server, which a clone at another address never does.
   */
  heard(peer: ServerId, { epoch, logEnd, echoUs }: EnvelopeMessage): void {
    const summary = this.#summaries.get(peer);
    if (summary?.epoch !== epoch || (echoUs === 0 && this.#histories.get(peer)?.epoch !== epoch))
      return;
    // A peer reports 0 while it repairs its log, which takes back nothing that it has reported.
    const position = logEnd || (this.#histories.get(peer)?.logEnd ?? 0);
    this.#histories.set(peer, { epoch, incarnations: summary.incarnations, logEnd: position });
  }

  #examine(peer: ServerId, summary: HistorySummary): Omit<HistoryFindings, 'isDuplicate'> {
    const seen = this.#histories.get(peer);
    const firstUnit = (contradicts: typeof contradictsCommit): number | null =>
      summary.tips.find((tip) => {
        const replica = this.#replica(tip.unit);
        return replica !== undefined && contradicts(replica, tip);
      })?.unit ?? null;
    const tailConflictUnit = firstUnit(contradictsTail);
    const conflictUnit =
      firstUnit(contradictsCommit) ??
      (this.#hasWorkedWithRolledBackPeer(summary) ? tailConflictUnit : null);
    const isOlder = seen !== undefined && isRolledBack(summary, seen);
    return {
      isRolledBack: isOlder || this.#isSightedLater(peer, summary),
      divergedUnit: this.#quarantinedUnit ?? conflictUnit,
      tailConflictUnit,
    };
  }

  #isSightedLater(peer: ServerId, history: ServerHistory): boolean {
    const sightings = [...this.#sightings.values()].flat();
    return sightings.some((one) => one.server === peer && branchesOff(history, one));
  }

  /** Whether this server has worked with a member that the peer's sightings show to be rolled back. */
  #hasWorkedWithRolledBackPeer({ sightings }: HistorySummary): boolean {
    const peers = this.#options.peers();
    return sightings.some((one) => {
      const trusted = peers.includes(one.server) ? this.#histories.get(one.server) : undefined;
      return trusted !== undefined && branchesOff(trusted, one);
    });
  }

  #replica(unit: number): ComparedReplica | undefined {
    const { replicas, log } = this.#options;
    const group = replicas.group(unit);
    return group && { group, log: log.unit(unit), unit: replicas.unit(unit) };
  }
}

/** Whether a server that has these findings about a peer may accept its messages. */
export function isAcceptable({
  isRolledBack,
  isDuplicate,
  divergedUnit,
}: HistoryFindings): boolean {
  return !isRolledBack && !isDuplicate && divergedUnit === null;
}

/** Returns the error by which a server in quarantine refuses reads of its own replicas. */
export function quarantinedError(): EvenkeelError {
  return new EvenkeelError(
    'unavailable',
    'history_diverged: this server holds entries that the cluster has lost; ask another server',
  );
}
