import type { ServerId } from '../../../consensus/types.ts';
import { INCARNATIONS_MAX, LOG_TIPS_MAX } from '../limits.ts';
import type { Log } from '../log/log.ts';
import type { EnvelopeMessage } from '../peers/messages.ts';
import type { RaftGroup } from '../replication/group.ts';
import type { LedgerUnit } from '../unit/unit.ts';
import { type Incarnation, isRolledBack, type ServerHistory } from './incarnations.ts';
import {
  type ComparedReplica,
  contradictsCommit,
  contradictsTail,
  type LogTip,
  tipOf,
} from './log-tips.ts';

/** What each end of a peer stream tells the other about its past, before any message is sent. */
export interface HistoryClaim extends ServerHistory {
  readonly tips: readonly LogTip[];
}

/** What one server has found in a peer's claim. */
export interface HistoryFindings {
  /** Whether the peer lacks state that this server has seen it in. */
  readonly isRolledBack: boolean;
  /** Whether another process with the peer's id is connected, and still answers. */
  readonly isDuplicate: boolean;
  /** A unit in which the two have committed different entries, or null. */
  readonly divergedUnit: number | null;
  /** A unit in which this server's history contradicts the peer's uncommitted entries, or null. */
  readonly truncatedUnit: number | null;
}

/**
 * The outcome of a handshake, for the server that has dialled. Only 'accepted' opens the stream.
 * - 'diverged': the two have different histories;
 * - 'selfRolledBack': this server runs on a restored or cloned data folder, and must exit;
 * - 'peerRolledBack': the peer does;
 * - 'duplicate': another process with this server's id is still connected to the peer.
 */
export type HistoryVerdict =
  | 'accepted'
  | 'diverged'
  | 'selfRolledBack'
  | 'peerRolledBack'
  | 'duplicate';

/** The host's durable storage for the histories of this server and of its peers, by server id. */
export interface HistoryStore {
  readonly stored: ReadonlyMap<ServerId, ServerHistory>;
  /** Whether an operator has declared this data folder the real one since the last start. */
  readonly isReadmitted: boolean;
  /** Stores the histories durably before it returns. */
  save(histories: ReadonlyMap<ServerId, ServerHistory>): void;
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
}

/**
 * Detects servers that were rolled back or cloned, and replicas whose histories have diverged
 * because that went unnoticed. The host calls it in each handshake. See README.md.
 */
export class HistoryGuard {
  readonly #options: HistoryGuardOptions;
  readonly #incarnations: readonly Incarnation[];
  readonly #histories: Map<ServerId, ServerHistory>;
  /** Each peer's last accepted claim. It counts as seen only from that process's heartbeats on. */
  readonly #claims = new Map<ServerId, ServerHistory>();
  readonly #diverged = new Map<ServerId, number>();
  #quarantinedUnit: number | null = null;

  /** Begins a new incarnation. Call it before the Raft groups are created. */
  constructor(options: HistoryGuardOptions) {
    const { self, epoch, log, store } = options;
    this.#options = options;
    this.#histories = new Map(store?.stored);
    const earlier = this.#histories.get(self)?.incarnations ?? [];
    const readmission = store?.isReadmitted === true && { isReadmitted: true as const };
    const running = { epoch, logStart: log.endAtOpen, ...readmission };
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
   * no message in or out, so that nothing overwrites them. It lasts until the process ends.
   */
  get isQuarantined(): boolean {
    return this.#quarantinedUnit !== null;
  }

  /**
   * Returns this server's claim. `logEnd` must be 0 if heartbeats could overtake the claim, because
   * it would then look like a rollback.
   */
  claim(logEnd: number): HistoryClaim {
    const { epoch, replicas } = this.#options;
    const lastRowOf = ({ unit }: ComparedReplica): bigint => unit?.machine.lastRowTimestamp ?? 0n;
    const tips = replicas.groups
      .flatMap(({ unit }) => this.#replica(unit) ?? [])
      .sort((a, b) => Number(lastRowOf(b) - lastRowOf(a)))
      .slice(0, LOG_TIPS_MAX)
      .map(tipOf);
    return { epoch, incarnations: this.#incarnations, logEnd, tips };
  }

  /**
   * Examines the claim of a peer that has dialled this server. The host may deliver that stream's
   * messages only if `isClean` holds for the result.
   */
  answer(peer: ServerId, claim: HistoryClaim, isDuplicate: boolean): HistoryFindings {
    const findings = { ...this.#examine(peer, claim), isDuplicate };
    if (isClean(findings)) this.#claims.set(peer, claim);
    return findings;
  }

  /** Concludes a handshake that this server began, from the peer's claim and findings. */
  conclude(peer: ServerId, claim: HistoryClaim, theirs: HistoryFindings): HistoryVerdict {
    const own = this.#examine(peer, claim);
    const unit =
      own.divergedUnit ??
      theirs.divergedUnit ??
      (own.isRolledBack ? theirs.truncatedUnit : null) ??
      (theirs.isRolledBack ? own.truncatedUnit : null);
    if (unit !== null) {
      this.#diverged.set(peer, unit);
      // The history that has a leader has a majority, and clients have been using it.
      const hasPeerLeader = claim.tips.some((tip) => tip.unit === unit && tip.hearsLeader);
      if (hasPeerLeader && this.#replica(unit)?.group.raft.hearsLeader === false)
        this.#quarantinedUnit = unit;
      return 'diverged';
    }
    this.#diverged.delete(peer);
    if (theirs.isRolledBack) return 'selfRolledBack';
    if (theirs.isDuplicate) return 'duplicate';
    return own.isRolledBack ? 'peerRolledBack' : 'accepted';
  }

  /**
   * Records the log position in a peer's heartbeat. A new process counts only once it has answered
   * this server, which a clone at another address never does.
   */
  heard(peer: ServerId, { epoch, logEnd, echoUs }: EnvelopeMessage): void {
    const claim = this.#claims.get(peer);
    if (claim?.epoch !== epoch || (echoUs === 0 && this.#histories.get(peer)?.epoch !== epoch))
      return;
    this.#histories.set(peer, { epoch, incarnations: claim.incarnations, logEnd });
  }

  #examine(peer: ServerId, claim: HistoryClaim): Omit<HistoryFindings, 'isDuplicate'> {
    const seen = this.#histories.get(peer);
    const firstUnit = (contradicts: typeof contradictsCommit): number | null =>
      claim.tips.find((tip) => {
        const replica = this.#replica(tip.unit);
        return replica !== undefined && contradicts(replica, tip);
      })?.unit ?? null;
    return {
      isRolledBack: seen !== undefined && isRolledBack(claim, seen),
      divergedUnit: this.#quarantinedUnit ?? firstUnit(contradictsCommit),
      truncatedUnit: firstUnit(contradictsTail),
    };
  }

  #replica(unit: number): ComparedReplica | undefined {
    const { replicas, log } = this.#options;
    const group = replicas.group(unit);
    return group && { group, log: log.unit(unit), unit: replicas.unit(unit) };
  }
}

/** Whether a server that has these findings about a peer may accept its messages. */
export function isClean({ isRolledBack, isDuplicate, divergedUnit }: HistoryFindings): boolean {
  return !isRolledBack && !isDuplicate && divergedUnit === null;
}
