import type { ServerId } from '../../../consensus/types.ts';
import { CLOCK_OFF_MS_MAX, CLOCK_RTT_MS_MAX, PEER_FRESH_MS } from '../limits.ts';
import type { EnvelopeMessage } from '../peers/messages.ts';

/** What this server knows of a peer from its server-to-server heartbeats. */
export interface PeerView {
  readonly server: ServerId;
  /**
   * Identifies the peer's process, and changes when it restarts. 0 until the peer is first heard.
   */
  epoch: number;
  /**
   * Send time of this server's newest heartbeat that the peer has echoed. The peer was alive and
   * reachable then or later.
   */
  heardMs: number;
  /** Arrival time of the peer's last heartbeat echo, however slow it was. */
  answeredMs: number;
  /** Whether the peer reports a health problem, such as a stalled disk or a wrong clock. */
  isUnhealthy: boolean;
  /** The peer's longest recent stall of its disk or event loop. */
  stallMs: number;
  /**
   * The position up to which the peer's write-ahead log is durable, as a number that never
   * decreases.
   */
  logEnd: number;
  /** The newest cluster version that the peer supports. */
  ruleVersion: number;
  /**
   * Whether the peer last reported that it has no memory for more accounts. It stays set while the
   * peer is silent.
   */
  isMemoryFull: boolean;
  /**
   * A server whose memory is full still creates the accounts that existing loans need, from a small
   * reserve. Whether the peer last reported that this reserve is used up too.
   */
  isReserveSpent: boolean;
  /** The latest round-trip time, or null until one was measured. */
  rttMs: number | null;
  /** The peer's wall clock minus this server's, or null until it was measured. */
  clockOffsetMs: number | null;
}

/**
 * Tracks the peers' health, clocks and log positions from their heartbeats. A peer counts as
 * unreachable once it has echoed none of this server's heartbeats for PEER_FRESH_MS.
 */
export class PeerViews {
  /** All peers that were ever heard, sorted by server id. */
  readonly all: PeerView[] = [];
  #sinceMs = Number.NEGATIVE_INFINITY;
  /** The last time at which a peer reported that its log had changed. */
  #grownMs = Number.NEGATIVE_INFINITY;
  readonly #offsets: number[] = [];

  /**
   * Records a peer's server-to-server heartbeat. Returns true if the peer has restarted since its
   * previous one.
   */
  heard(from: ServerId, message: EnvelopeMessage, nowMs: number, wallMs: number): boolean {
    const view = this.#view(from) ?? this.#add(from);
    const isRestart = view.epoch !== 0 && view.epoch !== message.epoch;
    view.epoch = message.epoch;
    view.isUnhealthy = message.isUnhealthy;
    view.stallMs = message.stoodMs;
    view.ruleVersion = message.ruleVersion;
    view.isMemoryFull = message.isMemoryFull ?? view.isMemoryFull;
    view.isReserveSpent = message.isReserveSpent === true;
    // A peer with a corrupt log reports 0, but may still be writing.
    if (message.logEnd !== view.logEnd || message.logEnd === 0) this.#grownMs = nowMs;
    view.logEnd = isRestart ? message.logEnd : Math.max(view.logEnd, message.logEnd);
    const sentMs = message.echoUs / 1_000;
    if (message.echoUs !== 0) view.answeredMs = nowMs;
    if (message.echoUs === 0 || sentMs < this.#sinceMs) return isRestart;
    view.heardMs = Math.max(view.heardMs, Math.min(sentMs, nowMs));
    const rttMs = nowMs - sentMs;
    if (rttMs < 0) return isRestart;
    view.rttMs = rttMs;
    // The offset's error is up to half the round trip, so slow responses are not used.
    if (rttMs <= CLOCK_RTT_MS_MAX) view.clockOffsetMs = message.wallMs + rttMs / 2 - wallMs;
    return isRestart;
  }

  /**
   * Returns the latest time up to which heartbeats show that none of `peers` has written to its log
   * since `sinceMs`. Nothing new was committed in that period, so commit indexes polled at
   * `sinceMs` were still current. Returns `sinceMs` if a log has grown, or nothing later is known.
   */
  stillUntilMs(peers: readonly ServerId[], sinceMs: number): number {
    if (this.#grownMs >= sinceMs || peers.length === 0) return sinceMs;
    const heardMs = peers.map((peer) => this.#view(peer)?.heardMs ?? sinceMs);
    return Math.max(sinceMs, Math.min(...heardMs));
  }

  /**
   * Marks all peers' reports as stale. Call it after this server has stalled, because messages
   * received meanwhile may be long out of date.
   */
  expireAll(nowMs: number): void {
    this.#sinceMs = nowMs;
    for (const view of this.all) view.heardMs = Number.NEGATIVE_INFINITY;
  }

  /** Marks a peer as unreachable because its process has ended. */
  processEnded(peer: ServerId): void {
    const view = this.#view(peer);
    if (view === undefined) return;
    view.heardMs = Number.NEGATIVE_INFINITY;
    view.answeredMs = Number.NEGATIVE_INFINITY;
  }

  /**
   * Returns this server's clock minus the median of all servers' clocks, its own included. With an
   * even number of clocks, the middle value nearer to the local clock is used, so one peer alone
   * can't make this server look wrong.
   */
  clockErrorMs(nowMs: number): number {
    return -this.#medianOffsetMs(nowMs);
  }

  /**
   * Returns this server's clock minus the median, for operators. With an even number of clocks, the
   * median is halfway between the middle two. Two servers that disagree then both report it,
   * although neither can tell which is wrong.
   */
  reportedClockErrorMs(nowMs: number): number {
    const offsets = this.#sortedOffsets(nowMs);
    return -(offsets[(offsets.length - 1) >> 1]! + offsets[offsets.length >> 1]!) / 2;
  }

  /**
   * Whether the peer has echoed a heartbeat lately, however slowly, so that the link works in both
   * directions.
   */
  isInTouch(peer: ServerId, nowMs: number): boolean {
    const view = this.#view(peer);
    return view !== undefined && nowMs - view.answeredMs <= PEER_FRESH_MS;
  }

  /** Whether the peer may lead: it is reachable and healthy, and its clock is near the median. */
  isFit(peer: ServerId, nowMs: number): boolean {
    const view = this.#view(peer);
    if (view === undefined || view.isUnhealthy || !isFresh(view, nowMs)) return false;
    if (view.clockOffsetMs === null) return true;
    return Math.abs(view.clockOffsetMs - this.#medianOffsetMs(nowMs)) <= CLOCK_OFF_MS_MAX;
  }

  /**
   * Returns the newest cluster version that the peer supports, or 0 if it was not heard lately,
   * because a silent peer may come back as an older release.
   */
  ruleVersionOf(peer: ServerId, nowMs: number): number {
    const view = this.#view(peer);
    return view !== undefined && isFresh(view, nowMs) ? view.ruleVersion : 0;
  }

  isMemoryFull(peer: ServerId): boolean {
    return this.#view(peer)?.isMemoryFull ?? false;
  }

  /**
   * A server whose memory is full still creates the accounts that existing loans need, from a small
   * reserve. Returns whether the peer is reachable and has used up that reserve too. A silent peer
   * doesn't count: it must not block end-of-day processing, and needs more memory to come back
   * anyway.
   */
  isReserveSpent(peer: ServerId, nowMs: number): boolean {
    return this.isInTouch(peer, nowMs) && this.#view(peer)!.isReserveSpent;
  }

  #view(peer: ServerId): PeerView | undefined {
    return this.all.find(({ server }) => server === peer);
  }

  #add(server: ServerId): PeerView {
    const view: PeerView = {
      server,
      epoch: 0,
      heardMs: Number.NEGATIVE_INFINITY,
      answeredMs: Number.NEGATIVE_INFINITY,
      isUnhealthy: false,
      stallMs: 0,
      logEnd: 0,
      ruleVersion: 0,
      isMemoryFull: false,
      isReserveSpent: false,
      rttMs: null,
      clockOffsetMs: null,
    };
    this.all.push(view);
    this.all.sort((a, b) => a.server - b.server);
    return view;
  }

  #medianOffsetMs(nowMs: number): number {
    const offsets = this.#sortedOffsets(nowMs);
    const low = offsets[(offsets.length - 1) >> 1]!;
    const high = offsets[offsets.length >> 1]!;
    return Math.abs(low) <= Math.abs(high) ? low : high;
  }

  /**
   * Returns the clock offsets of this server (0) and its reachable peers, ascending. It runs in
   * every tick, so it reuses its array.
   */
  #sortedOffsets(nowMs: number): readonly number[] {
    const offsets = this.#offsets;
    offsets.length = 0;
    insert(offsets, 0);
    for (const view of this.all) {
      if (isFresh(view, nowMs) && view.clockOffsetMs !== null) insert(offsets, view.clockOffsetMs);
    }
    return offsets;
  }
}

function isFresh(view: PeerView, nowMs: number): boolean {
  return nowMs - view.heardMs <= PEER_FRESH_MS;
}

/** Inserts `value` into an ascending array, keeping it sorted. */
function insert(sorted: number[], value: number): void {
  let at = sorted.length;
  sorted.push(value);
  for (; at > 0 && sorted[at - 1]! > value; at -= 1) sorted[at] = sorted[at - 1]!;
  sorted[at] = value;
}
