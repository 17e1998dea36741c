import type { ServerId } from '../../../consensus/types.ts';
import { CLOCK_OFF_MS_MAX, CLOCK_RTT_MS_MAX, PEER_FRESH_MS } from '../limits.ts';
import type { EnvelopeMessage } from '../peers/messages.ts';

/** What this server knows of a peer from its envelopes. */
export interface PeerView {
  readonly server: ServerId;
  /** The epoch changes with each process of the peer; 0 until one was heard. */
  epoch: number;
  /**
   * The peer's last answer was to a message that we sent at this time, so it lived then or later,
   * and could reach us.
   */
  heardMs: number;
  /** The peer's last answer came at this time, however long it took. */
  answeredMs: number;
  /** The peer itself says that its disk, event loop or clock can't be relied on. */
  isUnhealthy: boolean;
  /** The peer's longest recent stall of disk or event loop. */
  stallMs: number;
  /** How far the peer's log is durable. */
  logEnd: number;
  /** The newest rules that the peer can apply. */
  ruleVersion: number;
  /** The peer has last said that it has no memory for more accounts. This outlasts its silence. */
  isMemoryFull: boolean;
  isReserveSpent: boolean;
  /** The round trip is null until the peer has answered. */
  rttMs: number | null;
  /** The peer's wall clock minus ours. */
  clockOffsetMs: number | null;
}

/** What this server knows of its peers. A peer that was silent for a while counts for nothing. */
export class PeerViews {
  /** All peers that were ever heard, ascending by server. */
  readonly all: PeerView[] = [];
  #sinceMs = Number.NEGATIVE_INFINITY;
  /** A peer has last told of a longer log at this time. */
  #grownMs = Number.NEGATIVE_INFINITY;
  readonly #offsets: number[] = [];

  /**
   * The result is true if the peer runs another process than the one that was heard before, which
   * has ended then.
   */
  heard(from: ServerId, message: EnvelopeMessage, nowMs: number, wallMs: number): boolean {
    const view = this.#view(from) ?? this.#add(from);
    const isAnother = view.epoch !== 0 && view.epoch !== message.epoch;
    view.epoch = message.epoch;
    view.isUnhealthy = message.isUnhealthy;
    view.stallMs = message.stoodMs;
    view.ruleVersion = message.ruleVersion;
    view.isMemoryFull = message.isMemoryFull ?? view.isMemoryFull;
    view.isReserveSpent = message.isReserveSpent === true;
    // A peer whose log is corrupt tells no end, and may write all the same.
    if (message.logEnd !== view.logEnd || message.logEnd === 0) this.#grownMs = nowMs;
    view.logEnd = isAnother ? message.logEnd : Math.max(view.logEnd, message.logEnd);
    const sentMs = message.echoUs / 1_000;
    if (message.echoUs !== 0) view.answeredMs = nowMs;
    if (message.echoUs === 0 || sentMs < this.#sinceMs) return isAnother;
    view.heardMs = Math.max(view.heardMs, Math.min(sentMs, nowMs));
    const rttMs = nowMs - sentMs;
    // The offset is wrong by at most half of the round trip, so a slow answer says nothing of
    // clocks.
    if (rttMs >= 0 && rttMs <= CLOCK_RTT_MS_MAX) {
      view.rttMs = rttMs;
      view.clockOffsetMs = message.wallMs + rttMs / 2 - wallMs;
    }
    return isAnother;
  }

  /**
   * True if a new process of the peer has less in its log than the one before had told. Its disk
   * was put back from an older copy, and the votes and entries since are gone. A `logEnd` of 0
   * means that the peer knows of its loss.
   */
  hasOlderLog(peer: ServerId, epoch: number, logEnd: number): boolean {
    const view = this.#view(peer);
    return view !== undefined && view.epoch !== epoch && logEnd !== 0 && logEnd < view.logEnd;
  }

  /**
   * None of these peers has written to its log between `sinceMs` and the result, so nothing new was
   * committed. The result is `sinceMs` if that is not known of any later time.
   */
  stillUntilMs(peers: readonly ServerId[], sinceMs: number): number {
    if (this.#grownMs >= sinceMs || peers.length === 0) return sinceMs;
    const heardMs = peers.map((peer) => this.#view(peer)?.heardMs ?? sinceMs);
    return Math.max(sinceMs, Math.min(...heardMs));
  }

  /** After this server stood still, whatever its peers said before may be long out of date. */
  expireAll(nowMs: number): void {
    this.#sinceMs = nowMs;
    for (const view of this.all) view.heardMs = Number.NEGATIVE_INFINITY;
  }

  /** Call this when the peer's process has ended. */
  processEnded(peer: ServerId): void {
    const view = this.#view(peer);
    if (view === undefined) return;
    view.heardMs = Number.NEGATIVE_INFINITY;
    view.answeredMs = Number.NEGATIVE_INFINITY;
  }

  /**
   * Our clock minus the median of all servers' clocks, ours among them. If one of two peers is
   * wrong, the median still leaves us right. Of the two middle values of an even number the one
   * nearer to ours counts, so a single peer proves nothing.
   */
  clockErrorMs(nowMs: number): number {
    return -this.#medianOffsetMs(nowMs);
  }

  /** True if the peer answers, even slowly, so that messages get there and back. */
  isInTouch(peer: ServerId, nowMs: number): boolean {
    const view = this.#view(peer);
    return view !== undefined && nowMs - view.answeredMs <= PEER_FRESH_MS;
  }

  /** True if the peer is in touch, well, and has a clock near the median, so that it may lead. */
  isFit(peer: ServerId, nowMs: number): boolean {
    const view = this.#view(peer);
    if (view === undefined || view.isUnhealthy || !isFresh(view, nowMs)) return false;
    if (view.clockOffsetMs === null) return true;
    return Math.abs(view.clockOffsetMs - this.#medianOffsetMs(nowMs)) <= CLOCK_OFF_MS_MAX;
  }

  /**
   * The newest rules that the peer can apply. The result is 0 if nothing tells, since a silent peer
   * may come back as an older release.
   */
  ruleVersionOf(peer: ServerId, nowMs: number): number {
    const view = this.#view(peer);
    return view !== undefined && isFresh(view, nowMs) ? view.ruleVersion : 0;
  }

  isMemoryFull(peer: ServerId): boolean {
    return this.#view(peer)?.isMemoryFull ?? false;
  }

  /** A silent peer must not hold up the day's work. It needs more memory to come back anyway. */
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

  /** Each tick asks for the median, so the list of offsets is reused. */
  #medianOffsetMs(nowMs: number): number {
    const offsets = this.#offsets;
    offsets.length = 0;
    insert(offsets, 0);
    for (const view of this.all) {
      if (isFresh(view, nowMs) && view.clockOffsetMs !== null) insert(offsets, view.clockOffsetMs);
    }
    const low = offsets[(offsets.length - 1) >> 1]!;
    const high = offsets[offsets.length >> 1]!;
    return Math.abs(low) <= Math.abs(high) ? low : high;
  }
}

function isFresh(view: PeerView, nowMs: number): boolean {
  return nowMs - view.heardMs <= PEER_FRESH_MS;
}

/** `sorted` is ascending and stays so. */
function insert(sorted: number[], value: number): void {
  let at = sorted.length;
  sorted.push(value);
  for (; at > 0 && sorted[at - 1]! > value; at -= 1) sorted[at] = sorted[at - 1]!;
  sorted[at] = value;
}
