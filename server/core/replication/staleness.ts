/**
 * Decides when a replica is too stale to serve change feeds. A feed reads only the local replica, so
 * if that stops while its unit goes on, the feed looks like that of a quiet ledger.
 *
 * The causes are many: a cut link, a stuck stream of appends, a stalled or full disk, a repair, a
 * removal from the group. All show in one test: the replica asks the leader for the unit's commit
 * index (ReadIndex), and must have applied that index within REPLICA_STALE_MS. Heartbeats can't
 * show it, because they carry no commit index beyond what the follower has.
 *
 * A replica that gets no commit index fails the test too. Its unit may have no majority, or one
 * that this server doesn't reach, and the replica can't tell which.
 */
import type { Clock } from '../clock.ts';
import { EvenkeelError } from '../error.ts';
import { REPLICA_CONFIRM_MS, REPLICA_STALE_MS } from '../limits.ts';

/**
 * A ReadIndex barrier. `confirmed` gets true once the replica has applied everything that was
 * committed at the time of the call, and false if it reaches no leader.
 */
type ConfirmCurrent = (confirmed: (isCurrent: boolean) => void) => void;

/**
 * Maximum number of barriers in flight. It covers the tolerated lag, and bounds the memory of a
 * replica that applies nothing.
 */
const PENDING_MAX = REPLICA_STALE_MS / REPLICA_CONFIRM_MS + 1;

/**
 * Tracks whether one replica keeps up with its unit's commit index. It sends messages only while
 * someone polls `isStale`, or until a replica that has fallen behind is current again.
 */
export class StalenessMonitor {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #confirmCurrent: ConfirmCurrent;
  /**
   * Monotonic time since which the replica has yet to show that it is current, or null if no
   * confirmation is due.
   */
  #unconfirmedSinceMs: number | null = null;
  /** Earliest monotonic time of the next barrier. */
  #dueMs = Number.NEGATIVE_INFINITY;
  /** Number of barriers in flight. */
  #pending = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>, confirmCurrent: ConfirmCurrent) {
    this.#clock = clock;
    this.#confirmCurrent = confirmCurrent;
  }

  /**
   * Whether the replica may lack entries that were committed more than REPLICA_STALE_MS ago. Poll
   * it: the first call starts the monitoring, and returns false.
   */
  isStale(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#dueMs) this.#unconfirmedSinceMs ??= nowMs;
    return nowMs - (this.#unconfirmedSinceMs ?? nowMs) > REPLICA_STALE_MS;
  }

  /** Starts a barrier if one is due. Call it periodically. */
  tick(nowMs: number): void {
    if (this.#unconfirmedSinceMs === null || nowMs < this.#dueMs) return;
    if (this.#pending >= PENDING_MAX) return;
    const nextMs = nowMs + REPLICA_CONFIRM_MS;
    this.#dueMs = nextMs;
    this.#pending += 1;
    this.#confirmCurrent((isCurrent) => {
      this.#pending -= 1;
      // A late confirmation says nothing about the entries that were committed while it waited.
      if (isCurrent) this.#unconfirmedSinceMs = this.#clock.monotonicMs() < nextMs ? null : nextMs;
    });
  }
}

/**
 * Returns the error that ends a feed once it has read all that its replica has, or null if the feed
 * may wait there for more events. Clients of every release respond to `unavailable` by resuming at
 * their next server.
 */
export function staleFeedError(
  server: { readonly isCutOff: boolean },
  replica: { readonly unit: number; readonly staleness: StalenessMonitor },
): EvenkeelError | null {
  if (!replica.staleness.isStale() && !server.isCutOff) return null;
  const why = server.isCutOff
    ? 'this server reaches no other zone'
    : `this server's replica of unit ${replica.unit} is behind its leader, or cannot reach a leader`;
  return new EvenkeelError('unavailable', `${why}; resume on another server after the last event`);
}
