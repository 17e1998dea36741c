import type { ServerWritableStream } from '@grpc/grpc-js';
import { encodeEvents } from '../../core/codec/events.ts';
import { type DecodedWatch, decodeWatch } from '../../core/codec/read-requests.ts';
import { EvenkeelError } from '../../core/error.ts';
import { decodeCursor, type FeedPosition } from '../../core/feed/cursor.ts';
import type { FeedEvent } from '../../core/feed/event.ts';
import { addNotes, dropHiddenErasures } from '../../core/feed/noted-events.ts';
import { scopedEvents } from '../../core/feed/scoped-events.ts';
import type { Gateway, RequestHandle } from '../../core/gateway/api.ts';
import { FairSlots } from '../../system/net/fair-slots.ts';
import { ALL_ACCOUNTS } from '../access-log/subjects.ts';
import { callerOf } from './authorizer.ts';
import { WATCH_CAUGHT_UP_MS, WATCH_CURSOR_MS, WATCH_POLL_MS, WATCH_STREAMS_MAX } from './limits.ts';
import { type OnDefect, toReportedStatus } from './unary.ts';

type Call = ServerWritableStream<Buffer, Buffer>;
type NoteReader = Pick<Gateway, 'readNotes'>;

/** A reader of one unit's change events, in order. */
export interface EventFeed {
  readonly hasEvents: boolean;
  readonly cursor: Uint8Array;
  next(): readonly FeedEvent[];
  /**
   * Returns an error if this server gets no new events although another server may, or else null.
   * Poll it while the feed has no events.
   */
  staleError(): EvenkeelError | null;
  /**
   * Asks the unit's leader for its current position. `found` gets a predicate for whether the feed
   * has passed that position, or null if no leader answered.
   */
  findEnd(found: (isPassed: (() => boolean) | null) => void): void;
}

export interface EventFeeds {
  /** The number of units, which are numbered from 1. */
  readonly units: number;
  /**
   * Opens a unit's change feed after a position. `cursor` is the encoded form of `after`, or empty
   * if the client gave a timestamp.
   */
  open(unit: number, after: FeedPosition, cursor: Uint8Array, tellsErasures?: boolean): EventFeed;
}

/**
 * Runs one task per event-loop iteration, so that many streams block the thread no longer at a time
 * than one does.
 */
class OnePerIteration {
  readonly #waiting: (() => void)[] = [];

  add(run: () => void): void {
    this.#waiting.push(run);
    if (this.#waiting.length === 1) setImmediate(this.#next);
  }

  readonly #next = (): void => {
    const run = this.#waiting[0]!;
    run();
    this.#waiting.shift();
    if (this.#waiting.length > 0) setImmediate(this.#next);
  };
}

/**
 * Serves all WatchEvents streams of this server. One timer polls for new events for those that are
 * caught up.
 */
export class WatchStreams {
  readonly #feeds: EventFeeds;
  readonly #gateway: NoteReader;
  readonly #report: OnDefect;
  readonly #streams = new Set<WatchStream>();
  readonly #slots = new FairSlots<WatchStream>(WATCH_STREAMS_MAX);
  readonly #scheduler = new OnePerIteration();
  #timer: NodeJS.Timeout | null = null;

  constructor(feeds: EventFeeds, gateway: NoteReader, report: OnDefect) {
    this.#gateway = gateway;
    this.#feeds = feeds;
    this.#report = report;
  }

  readonly open = (call: Call): void => {
    const caller = callerOf(call);
    if (!caller.logsReads) this.#open(call);
    else
      caller.writeActivity(ALL_ACCOUNTS, 'read').then(
        () => call.cancelled || this.#open(call),
        (error: unknown) => call.emit('error', toReportedStatus(error, this.#report)),
      );
  };

  #open(call: Call): void {
    try {
      const { name } = callerOf(call);
      const request = decodeWatch(call.request);
      const stream = new WatchStream(call, this.#openFeed(name, request), {
        tellsCaughtUp: request.tellCaughtUp,
        notes: request.notes ? this.#gateway : null,
        onEnd: () => this.#ended(name, stream),
        scheduler: this.#scheduler,
        report: this.#report,
      });
      this.#streams.add(stream);
      this.#slots.take(name, stream);
      this.#timer ??= setInterval(() => this.#pollAll(), WATCH_POLL_MS);
      stream.poll();
    } catch (error) {
      call.emit('error', toReportedStatus(error, this.#report));
    }
  }

  get count(): number {
    return this.#streams.size;
  }

  #openFeed(name: string, { unit, afterTimestamp, cursor, notes }: DecodedWatch): EventFeed {
    const { units } = this.#feeds;
    if (unit > units) {
      throw new EvenkeelError('invalid_request', `unit: ${unit}, there are ${units}`);
    }
    const after =
      cursor.length === 0
        ? { account: afterTimestamp, row: afterTimestamp }
        : decodeCursor(unit, cursor);
    if (!this.#slots.canTake(name)) this.#evictFor(name);
    return this.#feeds.open(unit, after, cursor, notes);
  }

  /**
   * Ends a stream of the caller with the most, to free a slot for `name`, or throws `overloaded`.
   * Streams never end by themselves, so a caller that took all slots while alone must give some up.
   */
  #evictFor(name: string): void {
    const victim = this.#slots.victimFor(name);
    if (victim !== undefined) {
      victim.evict();
      return;
    }
    const why =
      this.count < WATCH_STREAMS_MAX
        ? `${name || 'this caller'} has used its share of this server's ${WATCH_STREAMS_MAX} event streams`
        : `this server has ${WATCH_STREAMS_MAX} event streams open, which is the maximum`;
    throw new EvenkeelError('overloaded', `${why}; ask another one`);
  }

  #pollAll(): void {
    for (const stream of this.#streams) stream.poll();
  }

  #ended(name: string, stream: WatchStream): void {
    this.#slots.release(name, stream);
    this.#streams.delete(stream);
    if (this.#streams.size > 0 || this.#timer === null) return;
    clearInterval(this.#timer);
    this.#timer = null;
  }
}

interface StreamDeps {
  readonly tellsCaughtUp: boolean;
  /** Reads the transfers' notes. Null unless the client asked for them. */
  readonly notes: NoteReader | null;
  onEnd(): void;
  readonly scheduler: OnePerIteration;
  readonly report: OnDefect;
}

/**
 * One WatchEvents stream. It sends a message only after the previous one is written (backpressure),
 * so a slow reader delays only its own stream, and costs the server one message.
 */
class WatchStream {
  readonly #call: Call;
  readonly #feed: EventFeed;
  readonly #deps: StreamDeps;
  /**
   * An `idle` stream waits for new events, a `scheduled` one for its event-loop iteration, and a
   * `sending` one for transfer notes or for its write to complete.
   */
  #state: 'idle' | 'scheduled' | 'sending' | 'ended' = 'idle';
  /**
   * When to next ask the unit's leader for its position. Infinity while a query or its result is
   * pending, or if the client doesn't want to know when it is caught up.
   */
  #askDueMs: number;
  #isEndPassed: (() => boolean) | null = null;
  #reads: (RequestHandle | null)[] = [];
  /** The last cursor that the client has, from which it would resume. */
  #cursor: Uint8Array;
  #cursorDueMs = 0;

  constructor(call: Call, feed: EventFeed, deps: StreamDeps) {
    this.#call = call;
    this.#feed = feed;
    this.#cursor = feed.cursor;
    this.#deps = deps;
    this.#askDueMs = deps.tellsCaughtUp ? 0 : Infinity;
    callerOf(call).onRefused = (error) => this.#fail(error);
    call.on('cancelled', () => this.#end());
    call.on('error', () => this.#end());
    call.on('close', () => this.#end());
  }

  /**
   * Schedules a send if the stream is idle and has new events, or may be able to report that it has
   * caught up with the unit's leader. Ends the stream if it has sent all that a stale replica has,
   * so that the client resumes on another server.
   */
  poll(): void {
    if (this.#state !== 'idle') return;
    if (performance.now() >= this.#askDueMs) this.#askForEnd();
    if (this.#feed.hasEvents || this.#isEndPassed !== null) {
      this.#state = 'scheduled';
      this.#deps.scheduler.add(() => this.#send());
      return;
    }
    const error = this.#feed.staleError();
    if (error !== null) this.#fail(error);
  }

  /** Asks the unit's leader for its position. A later `poll` acts on the result. */
  #askForEnd(): void {
    this.#askDueMs = Infinity;
    this.#feed.findEnd((isPassed) => {
      this.#isEndPassed = isPassed;
      if (isPassed === null) this.#askDueMs = performance.now() + WATCH_POLL_MS;
    });
  }

  #send(): void {
    if (this.#state !== 'scheduled') return;
    try {
      const { reads } = callerOf(this.#call).rights();
      const events = scopedEvents(this.#feed.next(), reads);
      const isCaughtUp = this.#isEndPassed?.() === true;
      if (isCaughtUp) {
        this.#isEndPassed = null;
        this.#askDueMs = performance.now() + WATCH_CAUGHT_UP_MS;
      } else if (events.length === 0) {
        this.#sent();
        return;
      }
      this.#state = 'sending';
      if (this.#deps.notes === null) this.#write(events, isCaughtUp);
      else this.#writeWithNotes(this.#deps.notes, events, isCaughtUp);
    } catch (error) {
      this.#fail(error);
    }
  }

  #writeWithNotes(notes: NoteReader, events: readonly FeedEvent[], isCaughtUp: boolean): void {
    const caller = callerOf(this.#call);
    const step =
      (next: (events: readonly FeedEvent[]) => void) =>
      (error: EvenkeelError | null, kept: readonly FeedEvent[]) => {
        try {
          if (error !== null) throw error;
          next(kept);
        } catch (cause) {
          this.#fail(cause);
        }
      };
    const write = step((noted) => this.#write(noted, isCaughtUp));
    const add = step((shown) => this.#reads.push(addNotes(notes, shown, write)));
    this.#reads = [];
    this.#reads.push(dropHiddenErasures(caller.gateway(), events, caller.rights().reads, add));
  }

  #write(events: readonly FeedEvent[], isCaughtUp: boolean): void {
    this.#cursor = events.at(-1)?.cursor ?? this.#cursor;
    const passed = isCaughtUp ? this.#newCursor() : null;
    if (events.length === 0 && !isCaughtUp) this.#sent();
    else this.#call.write(encodeEvents(events, isCaughtUp, passed), () => this.#sent());
  }

  /**
   * Returns the feed's cursor if it has advanced without an event, at most once per
   * WATCH_CURSOR_MS, or else null. Without it, a reader that gets no events for long would fall
   * behind the archive horizon.
   */
  #newCursor(): Uint8Array | null {
    const { cursor } = this.#feed;
    const isNew = cursor.some((byte, i) => byte !== this.#cursor[i]);
    if (!isNew || performance.now() < this.#cursorDueMs) return null;
    this.#cursorDueMs = performance.now() + WATCH_CURSOR_MS;
    this.#cursor = cursor;
    return cursor;
  }

  evict(): void {
    const name = callerOf(this.#call).name || 'this caller';
    const text = `${name} has more than its share of this server's ${WATCH_STREAMS_MAX} event streams; resume on another server after the last event`;
    this.#fail(new EvenkeelError('overloaded', text));
  }

  #fail(error: unknown): void {
    if (this.#state === 'ended') return;
    this.#end();
    this.#call.emit('error', toReportedStatus(error, this.#deps.report));
  }

  #sent(): void {
    if (this.#state === 'ended') return;
    this.#state = 'idle';
    this.poll();
  }

  #end(): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    for (const read of this.#reads) read?.cancel();
    this.#deps.onEnd();
  }
}
