import type { ServerId } from '../../../consensus/types.ts';
import { type Clock, wallMs } from '../clock.ts';
import { BETTER_STALL_SHARE } from '../limits.ts';
import type { EnvelopeMessage } from '../peers/messages.ts';
import { PeerViews } from './peer-views.ts';
import { type HealthProblem, isStall, type Symptoms, Watchdog } from './watchdog.ts';

export interface HealthOptions {
  readonly stallMs: number;
  readonly clock: Clock;
  /** A remote server leads only if no other can. */
  isRemote(server: ServerId): boolean;
}

/** What a server knows of its own health and that of its peers. */
export interface HealthView {
  /**
   * This names what was wrong lately, so that this server does not lead if it can help it; it is
   * null if nothing was.
   */
  readonly problem: HealthProblem | null;
  /** The longest recent stall of disk or event loop. */
  readonly stallMs: number;
  /** How far this server's clock is off the median of all servers in touch. */
  readonly clockErrorMs: number;
  readonly peers: readonly {
    readonly server: ServerId;
    readonly heardMsAgo: number;
    /** True if the peer is in touch, well, and has a clock near the median. */
    readonly isFit: boolean;
    readonly rttMs: number | null;
    readonly clockOffsetMs: number | null;
    /** How far the peer's log is durable, as `Log.promisedEnd` counts. */
    readonly logEnd: number;
  }[];
}

/** Watches whether this server and its peers can be relied on to lead. */
export class Health {
  readonly #options: HealthOptions;
  readonly #peers = new PeerViews();
  readonly #watchdog: Watchdog;
  #hadProblem = false;

  constructor(options: HealthOptions) {
    this.#options = options;
    this.#watchdog = new Watchdog(options.stallMs);
  }

  /** This names what was wrong with this server lately; it is null if the server may lead. */
  get problem(): HealthProblem | null {
    return this.#watchdog.problem(this.#nowMs());
  }

  /** The longest recent stall of disk or event loop. */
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

  /** The newest rules that the peer can apply, as its envelopes tell (PeerViews). */
  ruleVersionOf(peer: ServerId): number {
    return this.#peers.ruleVersionOf(peer, this.#nowMs());
  }

  /**
   * Call this first in each step, so that a server that stood still notices. The result says
   * whether peers should hear of this server now.
   */
  tick(symptoms: Symptoms): boolean {
    const nowMs = this.#nowMs();
    const stalled = this.#watchdog.tick(nowMs, this.#peers.clockErrorMs(nowMs), symptoms);
    if (stalled) this.#peers.expireAll(nowMs);
    const hasProblem = this.problem !== null;
    const isNews = stalled || this.#hadProblem !== hasProblem;
    this.#hadProblem = hasProblem;
    return isNews;
  }

  flushStarted(): void {
    this.#watchdog.flushStarted(this.#nowMs());
  }

  flushEnded(): void {
    this.#watchdog.flushEnded();
  }

  /** The result is true if the peer runs another process than the one that was heard before. */
  heard(from: ServerId, message: EnvelopeMessage): boolean {
    return this.#peers.heard(from, message, this.#nowMs(), wallMs(this.#options.clock));
  }

  stillUntilMs(peers: readonly ServerId[], sinceMs: number): number {
    return this.#peers.stillUntilMs(peers, sinceMs);
  }

  hasOlderLog(peer: ServerId, epoch: number, logEnd: number): boolean {
    return this.#peers.hasOlderLog(peer, epoch, logEnd);
  }

  /** Call this when the peer's process has ended. */
  processEnded(peer: ServerId): void {
    this.#peers.processEnded(peer);
  }

  get view(): HealthView {
    const nowMs = this.#nowMs();
    return {
      problem: this.problem,
      stallMs: this.stallMs,
      clockErrorMs: this.#peers.clockErrorMs(nowMs),
      peers: this.#peers.all.map(({ server, heardMs, rttMs, clockOffsetMs, logEnd }) => ({
        server,
        heardMsAgo: nowMs - heardMs,
        isFit: this.#peers.isFit(server, nowMs),
        rttMs,
        clockOffsetMs,
        logEnd,
      })),
    };
  }

  /**
   * Peers that may lead what a sick server gives away, because they are well and clearly better.
   * Near ones come first.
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
