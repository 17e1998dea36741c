import type { ServerId } from '../../../consensus/types.ts';
import { type Clock, wallMs } from '../clock.ts';
import { BETTER_STALL_SHARE } from '../limits.ts';
import type { EnvelopeMessage } from '../peers/messages.ts';
import { PeerViews } from './peer-views.ts';
import { type HealthProblem, type HealthSignals, isStall, Watchdog } from './watchdog.ts';

export interface HealthOptions {
  readonly stallMs: number;
  readonly clock: Clock;
  /**
   * Whether the server is in a remote city, which is configured to lead no units. Such a server
   * leads only if no other can.
   */
  isRemote(server: ServerId): boolean;
}

/** A server's view of its own health and its peers', for status and metrics. */
export interface HealthView {
  /**
   * This server's recent health problem, because of which it avoids leading. Null if it is healthy.
   */
  readonly problem: HealthProblem | null;
  /** The longest recent stall of the disk or event loop. */
  readonly stallMs: number;
  /** This server's clock minus the median clock of all reachable servers. */
  readonly clockErrorMs: number;
  readonly peers: readonly {
    readonly server: ServerId;
    readonly heardMsAgo: number;
    /** Whether the peer may lead: it is reachable and healthy, and its clock is near the median. */
    readonly isFit: boolean;
    readonly rttMs: number | null;
    readonly clockOffsetMs: number | null;
  }[];
}

/** Tracks whether this server and its peers are healthy enough to lead. */
export class Health {
  readonly #options: HealthOptions;
  readonly #peers = new PeerViews();
  readonly #watchdog: Watchdog;
  #hadProblem = false;

  constructor(options: HealthOptions) {
    this.#options = options;
    this.#watchdog = new Watchdog(options.stallMs);
  }

  /** This server's recent health problem, or null if it is healthy and may lead. */
  get problem(): HealthProblem | null {
    return this.#watchdog.problem(this.#nowMs());
  }

  /** The longest recent stall of the disk or event loop. */
  get stallMs(): number {
    return this.#watchdog.stallMs(this.#nowMs());
  }

  isFit(peer: ServerId): boolean {
    return this.#peers.isFit(peer, this.#nowMs());
  }

  isInTouch(peer: ServerId): boolean {
    return this.#peers.isInTouch(peer, this.#nowMs());
  }

  isMemoryFull(peer: ServerId): boolean {
    return this.#peers.isMemoryFull(peer);
  }

  isReserveSpent(peer: ServerId): boolean {
    return this.#peers.isReserveSpent(peer, this.#nowMs());
  }

  /**
   * Returns the newest cluster version that the peer supports according to its heartbeats, or 0 if
   * it was not heard lately.
   */
  ruleVersionOf(peer: ServerId): number {
    return this.#peers.ruleVersionOf(peer, this.#nowMs());
  }

  /**
   * Updates this server's health. Call it first in each maintenance step, so that a stall is
   * noticed before anything else runs. Returns whether the peers should get a heartbeat at once,
   * because the server has stalled or its health has changed.
   */
  tick(signals: HealthSignals): boolean {
    const nowMs = this.#nowMs();
    const stalled = this.#watchdog.tick(nowMs, this.#peers.clockErrorMs(nowMs), signals);
    if (stalled) this.#peers.expireAll(nowMs);
    const hasProblem = this.problem !== null;
    const hasChanged = stalled || this.#hadProblem !== hasProblem;
    this.#hadProblem = hasProblem;
    return hasChanged;
  }

  flushStarted(): void {
    this.#watchdog.flushStarted(this.#nowMs());
  }

  flushEnded(): void {
    this.#watchdog.flushEnded();
  }

  /**
   * Records a peer's server-to-server heartbeat. Returns true if the peer has restarted since its
   * previous one.
   */
  heard(from: ServerId, message: EnvelopeMessage): boolean {
    return this.#peers.heard(from, message, this.#nowMs(), wallMs(this.#options.clock));
  }

  stillUntilMs(peers: readonly ServerId[], sinceMs: number): number {
    return this.#peers.stillUntilMs(peers, sinceMs);
  }

  /** Marks a peer as unreachable because its process has ended. */
  processEnded(peer: ServerId): void {
    this.#peers.processEnded(peer);
  }

  get view(): HealthView {
    const nowMs = this.#nowMs();
    return {
      problem: this.problem,
      stallMs: this.stallMs,
      clockErrorMs: this.#peers.reportedClockErrorMs(nowMs),
      peers: this.#peers.all.map(({ server, heardMs, rttMs, clockOffsetMs }) => ({
        server,
        heardMsAgo: nowMs - heardMs,
        isFit: this.#peers.isFit(server, nowMs),
        rttMs,
        clockOffsetMs,
      })),
    };
  }

  /**
   * Returns the peers to which this unhealthy server may transfer leadership, remote ones last.
   * They are healthy and, if the problem is a stall, stall clearly less.
   */
  betterPeers(): readonly ServerId[] {
    const stall = isStall(this.problem);
    const stallMsMax = stall ? this.stallMs * BETTER_STALL_SHARE : Number.POSITIVE_INFINITY;
    const far = (server: ServerId) => Number(this.#options.isRemote(server));
    return this.#peers.all
      .filter(({ server, stallMs }) => this.isFit(server) && stallMs <= stallMsMax)
      .map(({ server }) => server)
      .sort((a, b) => far(a) - far(b) || a - b);
  }

  #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }
}
