import type { Link } from '../../system/net/emulation.ts';

interface Waiting<T> {
  readonly item: T;
  readonly bytes: number;
  readonly pushedMs: number;
  /** The item may not leave before this time, nor before the items ahead of it. */
  readonly dueMs: number;
}

const PACKET_BYTES = 1_400;

/**
 * A lost packet is noticed after two round trips. If its repeat is lost as well, the next one comes
 * after this time, which then doubles.
 */
const REPEAT_MS_MIN = 200;
const REPEATS_MAX = 6;

export interface LinkQueueOptions {
  /**
   * Beyond this size the oldest items are dropped. An item that is larger by itself stays until the
   * next one comes.
   */
  readonly bytesMax: number;
  /** Gives numbers that are evenly spread in [0, 1). */
  readonly random: () => number;
}

/**
 * Holds what waits to leave for one peer on one lane: first in, first out, bounded, and held back
 * as the emulated link says. It knows no clock, so the `nowMs` of its calls must never go back.
 */
export class LinkQueue<T> {
  readonly #options: LinkQueueOptions;
  #items: Waiting<T>[] = [];
  /**
   * The items before this position are gone. They are cut off once they are the larger part of the
   * array.
   */
  #head = 0;
  #bytes = 0;
  /** The link has carried everything that was pushed by this time, if its bandwidth is bounded. */
  #freeMs = 0;
  #pushed = 0;
  #dropped = 0;
  #vanished = 0;
  #repeated = 0;

  constructor(options: LinkQueueOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#items.length - this.#head;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Counts all items, without those that a cut link took at once. */
  get pushed(): number {
    return this.#pushed;
  }

  /** Counts the items of which a packet was lost and sent again. */
  get repeated(): number {
    return this.#repeated;
  }

  /** Counts the items that were lost to the bound or to their age. */
  get dropped(): number {
    return this.#dropped;
  }

  /** Counts the items that were lost to a cut link. */
  get vanished(): number {
    return this.#vanished;
  }

  push(item: T, bytes: number, nowMs: number, link: Link): void {
    if (link.cut) {
      this.#vanished += 1;
      return;
    }
    let sentMs = nowMs;
    if (link.bandwidthBytesPerSecond > 0) {
      sentMs = Math.max(nowMs, this.#freeMs) + (bytes / link.bandwidthBytesPerSecond) * 1e3;
      this.#freeMs = sentMs;
    }
    const jitterMs = link.jitterMs > 0 ? link.jitterMs * this.#options.random() : 0;
    const dueMs = sentMs + link.delayMs + jitterMs + this.#repeatMs(bytes, link);
    this.#pushed += 1;
    this.#items.push({ item, bytes, pushedMs: nowMs, dueMs });
    this.#bytes += bytes;
    while (this.#bytes > this.#options.bytesMax && this.size > 1) {
      this.#shift();
      this.#dropped += 1;
    }
  }

  /** Gives the delay of an item whose packets were lost. */
  #repeatMs(bytes: number, { lossShare, delayMs }: Link): number {
    if (lossShare === 0) return 0;
    const { random } = this.#options;
    const packets = Math.ceil(bytes / PACKET_BYTES);
    if (random() >= 1 - (1 - lossShare) ** packets) return 0;
    this.#repeated += 1;
    let waitMs = 4 * delayMs;
    for (let repeats = 0; repeats < REPEATS_MAX && random() < lossShare; repeats += 1) {
      waitMs += REPEAT_MS_MIN * 2 ** repeats;
    }
    return waitMs;
  }

  /**
   * Gives the time at which the next item may leave, or null if none waits or the link holds
   * everything back.
   */
  nextDueMs(link: Link): number | null {
    if (this.size === 0 || link.blackHole) return null;
    return this.#items[this.#head]!.dueMs;
  }

  /** Takes the items that are due, in order, up to `bytesMax`. A larger item is taken alone. */
  take(nowMs: number, link: Link, bytesMax: number): T[] {
    const taken: T[] = [];
    if (link.cut) {
      this.#vanished += this.size;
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
      this.#dropped += 1;
    }
  }

  /**
   * Applies a changed link. Items that wait take its delay if that is shorter, and stay in order.
   */
  relink(nowMs: number, link: Link): void {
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
