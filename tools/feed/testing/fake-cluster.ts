import {
  ArchivedError,
  ClientError,
  type EventBatch,
  type LedgerEvent,
  type Topology,
  type WatchOptions,
} from '../../../client/index.ts';
import type { FeedClient } from '../lineage.ts';
import { Condition, pause } from '../waiting.ts';
import { transferAt } from './events.ts';

export const BATCH_EVENTS = 8;
const CAUGHT_UP_MS = 1_000;
/** Time after which the fake client gives up on an unavailable cluster. */
const RETRY_WINDOW_MS = 10_000;

/** An in-memory fake of a cluster, as a feed sees it through the client. */
export class FakeCluster implements FeedClient {
  clusterId = 'first';
  readonly formers: { clusterId: string; keptThrough: string[] }[] = [];
  isAway = false;
  /** If set, the error with which every watch is refused. */
  refusal: Error | null = null;
  /** Events up to this timestamp are archived. */
  horizon = 0n;
  /** Each unit's events. Index 0 is unit 1. */
  readonly events: LedgerEvent[][];
  /** Number of events delivered so far. */
  given = 0;
  streamsMax = 0;
  streams = 0;
  readonly #news = new Condition();

  constructor(units: number) {
    this.events = Array.from({ length: units }, () => []);
  }

  book(unit: number, count = 1): void {
    const events = this.events[unit - 1]!;
    const nowNs = BigInt(Date.now()) * 1_000_000n;
    for (let i = 0; i < count; i += 1) {
      const next = (events.at(-1)?.timestamp ?? 0n) + 1n;
      events.push(transferAt(unit, next > nowNs ? next : nowNs));
    }
    this.#news.notifyAll();
  }

  /** Imitates a disaster promotion that keeps the first `kept` events of each unit. */
  promote(kept: number): void {
    for (const events of this.events) events.splice(kept);
    const keptThrough = this.events.map((events) => `${events.at(-1)!.timestamp}`);
    this.formers.push({ clusterId: this.clusterId, keptThrough });
    this.clusterId = 'successor';
  }

  topology(): Promise<Topology> {
    if (this.isAway) return Promise.reject(new ClientError('unavailable', 'no server answers'));
    const units = this.events.map((_, i) => ({ id: i + 1 }));
    return Promise.resolve({
      clusterId: this.clusterId,
      units,
      promotion: { formers: this.formers },
    } as unknown as Topology);
  }

  async *watchBatches(options: WatchOptions): AsyncGenerator<EventBatch, void, undefined> {
    const { unit, cursor, signal } = options as WatchOptions & { signal: AbortSignal };
    let after = cursor === undefined ? options.after! : Buffer.from(cursor).readBigUInt64BE(11);
    let tellMs = 0;
    let isResumed = false;
    this.streams += 1;
    this.streamsMax = Math.max(this.streamsMax, this.streams);
    try {
      while (!signal.aborted) {
        if (this.refusal !== null) throw this.refusal;
        if (after < this.horizon) throw new ArchivedError('archived', this.horizon);
        if (this.isAway) {
          isResumed = true;
          await this.#return(signal);
          continue;
        }
        const all = this.events[unit - 1]!;
        const from = all.findLastIndex(({ timestamp }) => timestamp <= after) + 1;
        const events = all.slice(from, from + BATCH_EVENTS);
        const isCaughtUp = from + events.length === all.length && Date.now() >= tellMs;
        if (events.length === 0 && !isCaughtUp) {
          await this.#news.wait(signal, tellMs - Date.now());
          continue;
        }
        if (isCaughtUp) tellMs = Date.now() + CAUGHT_UP_MS;
        after = events.at(-1)?.timestamp ?? after;
        this.given += events.length;
        yield { events, isCaughtUp, isResumed };
        isResumed = false;
      }
    } finally {
      this.streams -= 1;
    }
  }

  async #return(signal: AbortSignal): Promise<void> {
    const endMs = Date.now() + RETRY_WINDOW_MS;
    while (this.isAway && !signal.aborted) {
      if (Date.now() >= endMs) throw new ClientError('unavailable', 'no server answers');
      await pause(1_000, signal);
    }
  }
}
