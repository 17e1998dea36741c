import type { EmulatedLink } from '../../system/net/emulation.ts';

interface QueuedItem<T> {
  readonly item: T;
  readonly bytes: number;
  readonly pushedMs: number;
  /** The earliest time at which the item may be sent. It also waits for the items ahead of it. */
  readonly dueMs: number;
}

const PACKET_BYTES = 1_400;

/**
 * Emulated TCP retransmission timeout. A lost packet is first resent after 2 round trips. If that
 * is lost too, the next try follows after this time, which doubles each time.
 */
const RETRANSMIT_MS_MIN = 200;
const RETRANSMITS_MAX = 6;

export interface QueueCounts {
  /**
   * Number of items queued so far, excluding those that an emulated partition discarded at once.
   */
  pushed: number;
  /** Number of items dropped because the queue was full or they were too old. */
  dropped: number;
  /** Number of items lost to an emulated partition (a cut link). */
  vanished: number;
  /** Number of items delayed by an emulated packet loss and retransmission. */
  repeated: number;
}

export interface LinkQueueOptions {
  /**
   * Capacity, beyond which the oldest items are dropped. A single larger item stays until the next
   * is pushed.
   */
  readonly bytesMax: number;
  /** Returns uniformly distributed numbers in [0, 1). */
  readonly random: () => number;
}

/**
 * The bounded FIFO send queue of one peer stream. It also emulates the network for drills: delay,
 * jitter, bandwidth, packet loss and partitions. It has no clock, so the `nowMs` passed to it must
 * never decrease.
 */
export class LinkQueue<T> {
  readonly counts: QueueCounts = { pushed: 0, dropped: 0, vanished: 0, repeated: 0 };
  readonly #options: LinkQueueOptions;
  #items: QueuedItem<T>[] = [];
  /**
   * Index of the first item still queued. The consumed items before it are removed once they fill
   * more than half of the array.
   */
  #head = 0;
  #bytes = 0;
  /**
   * The time at which an emulated link with limited bandwidth will have transmitted everything
   * pushed so far.
   */
  #freeMs = 0;

  constructor(options: LinkQueueOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#items.length - this.#head;
  }

  get bytes(): number {
    return this.#bytes;
  }

  push(item: T, bytes: number, nowMs: number, link: EmulatedLink): void {
    if (link.cut) {
      this.counts.vanished += 1;
      return;
    }
    let sentMs = nowMs;
    if (link.bandwidthBytesPerSecond > 0) {
      sentMs = Math.max(nowMs, this.#freeMs) + (bytes / link.bandwidthBytesPerSecond) * 1e3;
      this.#freeMs = sentMs;
    }
    const jitterMs = link.jitterMs > 0 ? link.jitterMs * this.#options.random() : 0;
    const dueMs = sentMs + link.delayMs + jitterMs + this.#retransmitMs(bytes, link);
    this.counts.pushed += 1;
    this.#items.push({ item, bytes, pushedMs: nowMs, dueMs });
    this.#bytes += bytes;
    while (this.#bytes > this.#options.bytesMax && this.size > 1) {
      this.#shift();
      this.counts.dropped += 1;
    }
  }

  /**
   * Draws whether an item loses a packet on the emulated link, and returns the retransmission delay
   * in ms, or 0.
   */
  #retransmitMs(bytes: number, { lossShare, delayMs }: EmulatedLink): number {
    if (lossShare === 0) return 0;
    const { random } = this.#options;
    const packets = Math.ceil(bytes / PACKET_BYTES);
    if (random() >= 1 - (1 - lossShare) ** packets) return 0;
    this.counts.repeated += 1;
    let waitMs = 4 * delayMs;
    for (let repeats = 0; repeats < RETRANSMITS_MAX && random() < lossShare; repeats += 1) {
      waitMs += RETRANSMIT_MS_MIN * 2 ** repeats;
    }
    return waitMs;
  }

  /**
   * Returns the time at which the next item may be sent. Null if the queue is empty, or the
   * emulated link holds everything back.
   */
  nextDueMs(link: EmulatedLink): number | null {
    if (this.size === 0 || link.blackHole) return null;
    return this.#items[this.#head]!.dueMs;
  }

  /**
   * Removes and returns the items that are due, in order, up to `bytesMax` in total. A larger item
   * is returned alone.
   */
  take(nowMs: number, link: EmulatedLink, bytesMax: number): T[] {
    const taken: T[] = [];
    if (link.cut) {
      this.counts.vanished += this.size;
      this.clear();
      return taken;
    }
    if (link.blackHole) return taken;
    let bytes = 0;
    while (this.size > 0) {
      const next = this.#items[this.#head]!;
      if (next.dueMs > nowMs) break;
      if (taken.length > 0 && bytes + next.bytes > bytesMax) break;
      bytes += next.bytes;
      taken.push(next.item);
      this.#shift();
    }
    return taken;
  }

  /** Drops the items that were pushed before `timeMs`. */
  dropBefore(timeMs: number): void {
    while (this.size > 0 && this.#items[this.#head]!.pushedMs < timeMs) {
      this.#shift();
      this.counts.dropped += 1;
    }
  }

  /**
   * Applies new emulated link conditions. Queued items get the new delay if it is shorter, and stay
   * in order.
   */
  relink(nowMs: number, link: EmulatedLink): void {
    const latestMs = nowMs + link.delayMs + link.jitterMs;
    this.#items = this.#items
      .slice(this.#head)
      .map((waiting) => ({ ...waiting, dueMs: Math.min(waiting.dueMs, latestMs) }));
    this.#head = 0;
    this.#freeMs = 0;
  }

  clear(): void {
    this.#items = [];
    this.#head = 0;
    this.#bytes = 0;
  }

  #shift(): void {
    this.#bytes -= this.#items[this.#head]!.bytes;
    this.#head += 1;
    if (this.#head * 2 > this.#items.length) {
      this.#items.splice(0, this.#head);
      this.#head = 0;
    }
  }
}
