/**
 * The time that a majority of the servers' wall clocks has reached. Timestamps never go back, so a
 * single clock that is ahead would expire holds and end business days for good.
 *
 * Each heartbeat carries its sender's wall clock (the reading), and echoes the time at which this
 * server sent an earlier one. The peer read its clock between then and now:
 *
 *   this server   ──●──────────────────●─────────●──
 *                   echoed ╲          ╱          now
 *   peer          ──────────●────────●──────────────
 *                                    reading
 *
 *   reading  ≤  the peer's clock now  ≤  reading + (now − echoed)
 *
 * If this server's clock lies in that interval, the two clocks agree as far as can be measured, and
 * the peer counts as showing the same time. Otherwise it counts with its reading. With synchronised
 * clocks the majority time is therefore exactly this server's clock, however slow the network is.
 */
import { isQuorum, quorumReached, type VoterSets } from '../../../consensus/quorum.ts';
import type { ServerId } from '../../../consensus/types.ts';
import type { Clock } from '../clock.ts';
import { CLOCK_AGREE_MS, CLOCK_READING_AGE_MS_MAX } from '../limits.ts';
import type { EnvelopeMessage } from './messages.ts';

const NS_PER_MS = 1_000_000n;

interface ClockReading {
  /** The peer's wall clock, in ms since 1970. */
  readonly wallMs: number;
  /** This server's monotonic time, in ms, before which the peer can't have read its clock. */
  readonly echoedMs: number;
}

/** Tracks the peers' wall clocks, and computes the time that a majority of voters has reached. */
export class MajorityClock {
  readonly #self: ServerId;
  readonly #clock: Clock;
  readonly #ageMsMax: number;
  readonly #readings = new Map<ServerId, ClockReading>();

  constructor(self: ServerId, clock: Clock, heartbeatMs: number) {
    this.#self = self;
    this.#clock = clock;
    // A heartbeat may wait one interval for its echo, and the next comes another interval later.
    this.#ageMsMax = Math.max(CLOCK_READING_AGE_MS_MAX, 3 * heartbeatMs);
  }

  /**
   * Records the clock in a peer's heartbeat. A heartbeat has no known age, and is ignored, if it
   * echoes nothing or a time in the future, which an earlier process of this server has sent.
   */
  heard(from: ServerId, { wallMs, echoUs }: Pick<EnvelopeMessage, 'wallMs' | 'echoUs'>): void {
    const echoedMs = echoUs / 1_000;
    if (echoUs === 0 || echoedMs > this.#clock.monotonicMs() + CLOCK_AGREE_MS) return;
    this.#readings.set(from, { wallMs, echoedMs });
  }

  /** Whether a majority's clocks were read lately. If not, `reachedNs` may be far in the past. */
  isKnown(voters: VoterSets): boolean {
    const oldestMs = this.#clock.monotonicMs() - this.#ageMsMax;
    const isRecent = (id: ServerId): boolean =>
      id === this.#self || (this.#readings.get(id)?.echoedMs ?? -Infinity) >= oldestMs;
    return hasVoters(voters) && isQuorum(voters, isRecent);
  }

  /**
   * Returns the latest time, in ns since 1970, that a majority of each set of voters is known to
   * have reached. It is 0 if no majority was ever heard, and may decrease between calls.
   */
  reachedNs(voters: VoterSets): bigint {
    if (!hasVoters(voters)) return 0n;
    const ownNs = this.#clock.wallNs();
    const ownMs = Number(ownNs / NS_PER_MS);
    const nowMs = this.#clock.monotonicMs();
    const reachedMs = quorumReached(voters, (id) =>
      id === this.#self ? ownMs : this.#peerClockMs(id, ownMs, nowMs),
    );
    return reachedMs === ownMs ? ownNs : BigInt(reachedMs) * NS_PER_MS;
  }

  /**
   * Returns the time with which a peer counts: `ownMs` if the clocks agree, otherwise its last
   * reading. A silent peer's time stands still, because only this machine could advance it.
   */
  #peerClockMs(peer: ServerId, ownMs: number, nowMs: number): number {
    const reading = this.#readings.get(peer);
    if (reading === undefined) return 0;
    const ageMs = Math.min(nowMs - reading.echoedMs, this.#ageMsMax);
    const aheadMs = ownMs - reading.wallMs;
    const agrees = aheadMs >= -CLOCK_AGREE_MS && aheadMs <= ageMs + CLOCK_AGREE_MS;
    return agrees ? ownMs : reading.wallMs;
  }
}

/** False for a server that is joining, and has not yet learned the group's membership. */
function hasVoters(voters: VoterSets): boolean {
  return voters.some((set) => set.length > 0);
}
