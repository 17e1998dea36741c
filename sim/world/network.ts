import type { ServerId } from '../../consensus/types.ts';
import type { Lane, PeerMessage } from '../../server/core/peers/messages.ts';
import { hashFrame } from './frame-hash.ts';
import { frameBytes } from './frame-size.ts';
import type { Random } from './random.ts';
import { fnv1a, mix } from './run-hash.ts';
import type { Scheduler } from './scheduler.ts';

/** The one-way latency and jitter of a healthy network link. */
export interface LinkModel {
  readonly delayUs: number;
  readonly jitterUs: number;
  /** Probability that a packet is lost and must be retransmitted. Defaults to 0. */
  readonly loss?: number;
}

/** The faults injected into one direction of a network link. */
export interface LinkFaults {
  /** Whether all frames are dropped, including those in flight. */
  readonly cut: boolean;
  /** Whether frames are held back, to be delivered when this is cleared. */
  readonly clogged: boolean;
  /** Extra latency, on top of the link's normal one. */
  readonly delayUs: number;
  readonly jitterUs: number;
  /** Probability that a packet is lost. It is retransmitted after a delay, as by TCP. */
  readonly loss: number;
  /** Probability that a frame arrives twice. */
  readonly duplicate: number;
  /** Probability that a frame is delayed out of order, so that later ones overtake it. */
  readonly reorder: number;
  /** Bandwidth of each of the link's peer streams (control and bulk). Infinity means unlimited. */
  readonly bytesPerMs: number;
}

const UNBOUNDED = Number.POSITIVE_INFINITY;

export const HEALTHY_LINK: LinkFaults = {
  cut: false,
  clogged: false,
  delayUs: 0,
  jitterUs: 0,
  loss: 0,
  duplicate: 0,
  reorder: 0,
  bytesPerMs: UNBOUNDED,
};

/** Counters of what faults have done to the frames on one direction of a link. */
export interface LinkCounts {
  cut: number;
  held: number;
  delayed: number;
  /** Number of frames that needed a retransmission. */
  resent: number;
  /** Number of connections that repeated packet loss has broken. */
  broken: number;
  duplicated: number;
  reordered: number;
  /** Number of frames that were queued behind another one. */
  queued: number;
  /** Number of frames dropped because the send queue was full. */
  dropped: number;
}

export interface NetworkOptions {
  readonly scheduler: Scheduler;
  readonly random: Random;
  link(from: ServerId, to: ServerId): LinkModel;
  /**
   * Delivers a frame to its receiver. Not called if the receiver is down when the frame arrives.
   */
  deliver(from: ServerId, to: ServerId, frame: readonly PeerMessage[]): void;
  isUp(server: ServerId): boolean;
  /** Called when repeated packet loss has broken a connection, so that both ends reconnect. */
  broken(from: ServerId, to: ServerId): void;
}

/** Tag in the run hash for the arrival of a reordered frame. */
const REORDERED = 1;
/** Tag in the run hash for the arrival of a duplicate frame. */
const DUPLICATED = 2;
/** Tag in the run hash for the end of a frame's transmission over a link of limited bandwidth. */
const CARRIED = 3;
/** Usual maximum delay of a duplicate frame after the original. */
const DUPLICATE_LATER_US_MAX = 50_000;
/** Maximum delay of a very late duplicate, which arrives when its request is long forgotten. */
const DUPLICATE_LONG_LATER_US_MAX = 2_000_000;
/** Probability that a duplicate frame is a very late one. */
const LONG_LATER = 0.1;
/** Maximum extra delay of a reordered frame. */
const REORDER_LATER_US_MAX = 20_000;
const PACKET_BYTES = 1_400;
/**
 * Initial retransmission timeout. A packet's first loss is detected after 2 round trips, and each
 * further loss after this timeout, with exponential backoff.
 */
const RTO_US_MIN = 200_000;
/** Number of lost retransmissions of one packet that breaks the connection. */
const RESENDS_MAX = 6;
/**
 * Size limit of the send queue of each peer stream. Beyond it the oldest frames are dropped, as in
 * a real server.
 */
const QUEUE_BYTES_MAX: Readonly<Record<Lane, number>> = { control: 1 << 20, bulk: 32 << 20 };

/**
 * A simulated connection. It ends when the process at either end does, or after too many packet
 * losses.
 */
interface Connection {
  /** Frames that would arrive after this time are lost. Infinity while the connection is open. */
  arrivesUntilUs: number;
}

interface QueuedFrame {
  readonly frame: readonly PeerMessage[];
  readonly bytes: number;
}

interface StreamState {
  /**
   * A hash of sender, receiver and traffic class, which identifies this stream's events in the run
   * hash.
   */
  readonly label: number;
  connection: Connection;
  /**
   * Arrival time of the last frame sent in order. The next one arrives later, which keeps the
   * stream FIFO.
   */
  lastArrivalUs: number;
  /**
   * Frames queued on a clogged or bandwidth-limited link, oldest first. The first is being
   * transmitted.
   */
  waiting: QueuedFrame[];
  waitingBytes: number;
  /**
   * Generation of the transmission in progress. Incrementing it cancels the scheduled completion.
   */
  generation: number;
}

/** The state of one direction of the link between two servers. */
interface LinkState {
  readonly from: ServerId;
  readonly to: ServerId;
  readonly model: LinkModel;
  readonly lanes: Readonly<Record<Lane, StreamState>>;
  faults: LinkFaults;
  readonly counts: LinkCounts;
}

/**
 * The simulated network between servers. It carries frames: the messages that one iteration of a
 * server produces for one peer and traffic class. Each class has its own FIFO stream, like a TCP
 * connection. When a sender's process ends, a prefix of its frames in flight still arrives.
 */
export class Network {
  readonly #options: NetworkOptions;
  /** The directed links in order of first use, keyed by `from * 65,536 + to`. */
  readonly #links = new Map<number, LinkState>();

  #inFlight = 0;

  constructor(options: NetworkOptions) {
    this.#options = options;
  }

  /** Number of frames in flight. */
  get inFlight(): number {
    return this.#inFlight;
  }

  send(from: ServerId, to: ServerId, lane: Lane, frame: readonly PeerMessage[]): void {
    this.#send(this.#link(from, to), lane, frame);
  }

  /**
   * Replaces the faults of one direction of a link. Frames that a clog held back are sent once it
   * is lifted.
   */
  setFaults(from: ServerId, to: ServerId, faults: LinkFaults): void {
    const link = this.#link(from, to);
    link.faults = faults;
    this.#drain(link, 'control');
    this.#drain(link, 'bulk');
  }

  faults(from: ServerId, to: ServerId): LinkFaults {
    return this.#link(from, to).faults;
  }

  counts(from: ServerId, to: ServerId): Readonly<LinkCounts> {
    return this.#link(from, to).counts;
  }

  /**
   * Drops all frames from `from` to `to`, including those in flight. The other direction is not
   * affected.
   */
  cut(from: ServerId, to: ServerId): void {
    this.setFaults(from, to, { ...this.faults(from, to), cut: true });
  }

  /** Sets the extra latency of one direction of a link. 0 restores the normal latency. */
  delay(from: ServerId, to: ServerId, extraUs: number): void {
    this.setFaults(from, to, { ...this.faults(from, to), delayUs: extraUs });
  }

  heal(): void {
    for (const { from, to } of this.#links.values()) this.setFaults(from, to, HEALTHY_LINK);
  }

  /**
   * Closes the connections of a process that has ended. All frames in flight to it are lost, and so
   * may be the last ones that it sent.
   */
  processEnded(server: ServerId): void {
    const { scheduler, random } = this.#options;
    for (const link of this.#links.values()) {
      if (link.from !== server && link.to !== server) continue;
      for (const lane of [link.lanes.control, link.lanes.bulk]) {
        const inFlightUs =
          Math.min(lane.lastArrivalUs, scheduler.nowUs + link.model.delayUs) - scheduler.nowUs;
        const partUs = link.from === server ? random.below(Math.max(0, inFlightUs) + 1) : -1;
        this.#disconnect(lane, scheduler.nowUs + partUs);
      }
    }
  }

  #send(link: LinkState, lane: Lane, frame: readonly PeerMessage[]): void {
    const { faults, counts } = link;
    if (faults.cut) counts.cut += 1;
    else if (faults.clogged || faults.bytesPerMs < UNBOUNDED) this.#wait(link, lane, frame);
    else this.#transmit(link, lane, frame);
  }

  #wait(link: LinkState, lane: Lane, frame: readonly PeerMessage[]): void {
    const state = link.lanes[lane];
    const bytes = frameBytes(frame);
    link.counts.held += link.faults.clogged ? 1 : 0;
    link.counts.queued += state.waiting.length > 0 ? 1 : 0;
    state.waiting.push({ frame, bytes });
    state.waitingBytes += bytes;
    while (state.waitingBytes > QUEUE_BYTES_MAX[lane] && state.waiting.length > 2) {
      // Never drop the first frame, which is partly transmitted.
      state.waitingBytes -= state.waiting.splice(1, 1)[0]!.bytes;
      link.counts.dropped += 1;
    }
    if (state.waiting.length === 1) this.#drain(link, lane);
  }

  /**
   * Starts or restarts the transmission of a stream's queued frames under the link's current
   * faults.
   */
  #drain(link: LinkState, lane: Lane): void {
    const { scheduler } = this.#options;
    const state = link.lanes[lane];
    state.generation += 1;
    if (link.faults.clogged) return;
    if (link.faults.bytesPerMs === UNBOUNDED) {
      for (const { frame } of this.#empty(state)) this.#send(link, lane, frame);
      return;
    }
    const first = state.waiting[0];
    if (first === undefined) return;
    const { generation } = state;
    const tookUs = (first.bytes / link.faults.bytesPerMs) * 1_000;
    scheduler.after(tookUs, mix(state.label, CARRIED), () => {
      if (generation !== state.generation) return;
      state.waiting.shift();
      state.waitingBytes -= first.bytes;
      if (link.faults.cut) link.counts.cut += 1;
      else this.#transmit(link, lane, first.frame);
      this.#drain(link, lane);
    });
  }

  #empty(state: StreamState): QueuedFrame[] {
    state.generation += 1;
    state.waitingBytes = 0;
    return state.waiting.splice(0);
  }

  #transmit(link: LinkState, lane: Lane, frame: readonly PeerMessage[]): void {
    const { scheduler, random } = this.#options;
    const { faults, counts, model } = link;
    const state = link.lanes[lane];
    const jitterUs = random.below(model.jitterUs + faults.jitterUs + 1);
    const loss = Math.max(faults.loss, model.loss ?? 0);
    const resendUs = loss === 0 ? 0 : this.#resendUs(link, frame, loss);
    if (resendUs === null) {
      this.#break(link, state);
      return;
    }
    if (faults.delayUs + faults.jitterUs > 0) counts.delayed += 1;
    const earliestUs = scheduler.nowUs + model.delayUs + faults.delayUs + jitterUs + resendUs;
    const { connection } = state;
    const label = hashFrame(state.label, frame);
    const arrive = () => {
      this.#inFlight -= 1;
      if (scheduler.nowUs > connection.arrivesUntilUs) return;
      if (link.faults.cut) counts.cut += 1;
      else if (this.#options.isUp(link.to)) this.#options.deliver(link.from, link.to, frame);
    };
    if (faults.reorder > 0 && random.chance(faults.reorder)) {
      counts.reordered += 1;
      const laterUs = earliestUs + random.below(REORDER_LATER_US_MAX);
      this.#inFlight += 1;
      scheduler.after(laterUs - scheduler.nowUs, mix(label, REORDERED), arrive);
      return;
    }
    // Two frames never arrive at the same time, because simultaneous events run in random order.
    const arrivalUs = Math.max(earliestUs, state.lastArrivalUs + 1);
    state.lastArrivalUs = arrivalUs;
    this.#inFlight += 1;
    scheduler.after(arrivalUs - scheduler.nowUs, label, arrive);
    if (faults.duplicate > 0 && random.chance(faults.duplicate)) {
      counts.duplicated += 1;
      const isLong = random.chance(LONG_LATER);
      const latestUs = isLong ? DUPLICATE_LONG_LATER_US_MAX : DUPLICATE_LATER_US_MAX;
      const againUs = arrivalUs + random.below(latestUs);
      this.#inFlight += 1;
      scheduler.after(againUs - scheduler.nowUs, mix(label, DUPLICATED), arrive);
    }
  }

  /**
   * Returns the delay that packet loss and retransmission add to a frame, or null if the connection
   * breaks.
   */
  #resendUs(link: LinkState, frame: readonly PeerMessage[], loss: number): number | null {
    const { random } = this.#options;
    const packets = Math.ceil(frameBytes(frame) / PACKET_BYTES);
    if (!random.chance(1 - (1 - loss) ** packets)) return 0;
    link.counts.resent += 1;
    let waitUs = 4 * (link.model.delayUs + link.faults.delayUs);
    for (let resends = 1; random.chance(loss); resends += 1) {
      if (resends === RESENDS_MAX) return null;
      waitUs += RTO_US_MIN * 2 ** (resends - 1);
    }
    return waitUs;
  }

  #break(link: LinkState, lane: StreamState): void {
    link.counts.broken += 1;
    this.#disconnect(lane, this.#options.scheduler.nowUs - 1);
    this.#options.broken(link.from, link.to);
  }

  #disconnect(lane: StreamState, arrivesUntilUs: number): void {
    lane.connection.arrivesUntilUs = arrivesUntilUs;
    lane.connection = { arrivesUntilUs: Number.POSITIVE_INFINITY };
    lane.lastArrivalUs = Math.min(lane.lastArrivalUs, arrivesUntilUs);
    this.#empty(lane);
  }

  #link(from: ServerId, to: ServerId): LinkState {
    const key = from * 0x1_0000 + to;
    let link = this.#links.get(key);
    if (link === undefined) {
      const model = this.#options.link(from, to);
      const lanes = { control: newStream(from, to, 'control'), bulk: newStream(from, to, 'bulk') };
      link = { from, to, model, lanes, faults: HEALTHY_LINK, counts: { ...NO_COUNTS } };
      this.#links.set(key, link);
    }
    return link;
  }
}

const NO_COUNTS: LinkCounts = {
  cut: 0,
  held: 0,
  delayed: 0,
  resent: 0,
  broken: 0,
  duplicated: 0,
  reordered: 0,
  queued: 0,
  dropped: 0,
};

function newStream(from: ServerId, to: ServerId, lane: Lane): StreamState {
  return {
    label: fnv1a(`${from}>${to} ${lane}`),
    connection: { arrivesUntilUs: Number.POSITIVE_INFINITY },
    lastArrivalUs: 0,
    waiting: [],
    waitingBytes: 0,
    generation: 0,
  };
}
