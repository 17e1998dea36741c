import { crc32 } from 'node:zlib';
import type { ServerId } from '../../../consensus/types.ts';
import { bytesOf } from '../../../ledger/words.ts';
import type { Books } from '../books/books.ts';
import {
  type BooksChunk,
  type SnapshotCursor,
  type SnapshotOffer,
  takesRuns,
} from '../books/snapshot.ts';
import {
  SNAPSHOT_PIN_MS,
  SNAPSHOT_SILENCE_MS_MAX,
  SNAPSHOT_WHOLE_MS_MAX,
  SNAPSHOT_WINDOW_CHUNKS,
  SNAPSHOTS_AT_ONCE_MAX,
} from '../limits.ts';
import type { LogLine } from '../log-line.ts';
import { SnapshotKind, type SnapshotMessage } from '../peers/messages.ts';
import { messageOf, type SnapshotKey } from './message.ts';
import { SnapshotThrottle } from './snapshot-throttle.ts';
import { asciiBytes, decodeState, encodeState, type SnapshotHandshake } from './state-text.ts';

export interface SendingUnit {
  readonly books: Books;
  /**
   * Whether this server leads the Raft group. Any replica may send a snapshot's earlier batches of
   * rows, but only the leader sends the last one. It then retains the log entries after the
   * snapshot for the receiver.
   */
  readonly leads: boolean;
  readonly isInstalling: boolean;
}

export interface SnapshotSenderOptions {
  /**
   * Returns the local replica of the unit, or undefined if there is none that may be a snapshot's
   * source.
   */
  unit(unit: number): SendingUnit | undefined;
  send(to: ServerId, message: SnapshotMessage): void;
  readonly nowMs: () => number;
  /** Asks the host for an event-loop iteration, because there are new messages to send. */
  wake(): void;
  readonly log: LogLine;
  /**
   * Maximum number of append-only rows in one batch (part) of a snapshot. The receiver stores each
   * batch durably, so that it can resume from there.
   */
  readonly partRows: number;
  /** Rate limit for all outgoing snapshots together. */
  readonly bytesPerSecond: number;
}

interface OutgoingSnapshot {
  readonly unit: number;
  readonly to: ServerId;
  readonly id: number;
  readonly books: Books;
  readonly reader: SnapshotCursor;
  readonly throttle: SnapshotThrottle;
  /**
   * Deadline at which sending is aborted, whatever its progress. It is finite only if the receiver
   * has asked for all remaining rows at once, instead of in batches.
   */
  endMs: number;
  holdsRuns: boolean;
  heardMs: number;
  opened: SnapshotMessage | null;
  /**
   * The snapshot's log index. Later entries must not be compacted, because the receiver continues
   * from there. Null while only a batch of rows is sent, rather than the snapshot's final state.
   */
  pinned: number | null;
  /** Whether a chunk is being read from the database. Only one read runs at a time. */
  busy: boolean;
  /**
   * The send window: unacknowledged chunks, and perhaps the `end` message. The oldest has the
   * sequence number `first`.
   */
  sent: SnapshotMessage[];
  first: number;
  /** Running CRC-32 of all chunks read so far. */
  crc: number;
  ended: boolean;
}

const NO_BOOKS = 'this server has no sound books of the unit';
const NO_LEADER = 'this server does not lead the unit';

/**
 * Sends snapshots to replicas that lag behind the start of the log, or have corrupt books. It sends
 * one snapshot per unit at a time, with a sliding window of chunks, so that other traffic is not
 * blocked.
 */
export class SnapshotSender {
  readonly #options: SnapshotSenderOptions;
  /** The transfers in progress, by unit. */
  readonly #outgoing = new Map<number, OutgoingSnapshot>();
  /**
   * For units whose snapshot was just sent: the log keeps the entries after `index` until
   * `untilMs`, because the receiver continues from there.
   */
  readonly #pins = new Map<number, { readonly index: number; readonly untilMs: number }>();

  constructor(options: SnapshotSenderOptions) {
    this.#options = options;
  }

  /**
   * Returns the index after which the log must keep all entries for a snapshot's receiver, or null.
   */
  pinnedAt(unit: number): number | null {
    const copied = this.#outgoing.get(unit)?.pinned ?? null;
    const pin = this.#pins.get(unit);
    const kept = pin !== undefined && pin.untilMs > this.#options.nowMs() ? pin.index : null;
    if (copied === null) return kept;
    return Math.min(copied, kept ?? copied);
  }

  receive(from: ServerId, message: SnapshotMessage): void {
    const { kind, unit, session: id, sequence } = message;
    const outgoing = this.#outgoing.get(unit);
    if (outgoing?.to !== from || outgoing.id !== id) {
      if (kind === SnapshotKind.open) this.#open(from, message);
      else if (kind !== SnapshotKind.close)
        this.#refuse(from, message, 'the snapshot is no longer available');
      return;
    }
    outgoing.heardMs = this.#options.nowMs();
    if (kind === SnapshotKind.close) this.#close(outgoing);
    else if (kind === SnapshotKind.open) {
      if (outgoing.opened !== null) this.#options.send(from, outgoing.opened);
    } else {
      this.#acknowledged(outgoing, sequence);
      if (kind === SnapshotKind.again)
        for (const sent of outgoing.sent) this.#options.send(from, sent);
      this.#read(outgoing);
    }
  }

  /**
   * Aborts transfers that have timed out or that this server may no longer send, and resumes
   * throttled ones.
   */
  tick(): void {
    const nowMs = this.#options.nowMs();
    for (const outgoing of this.#outgoing.values()) {
      const source = this.#options.unit(outgoing.unit);
      if (nowMs - outgoing.heardMs > SNAPSHOT_SILENCE_MS_MAX || nowMs > outgoing.endMs)
        this.#close(outgoing);
      else if (source === undefined) this.forget(outgoing.unit);
      else if (outgoing.pinned !== null && !source.leads)
        this.#end(outgoing, 'the leader has changed');
      else if (outgoing.first + outgoing.sent.length > 0) this.#read(outgoing);
    }
  }

  /**
   * Aborts the unit's outgoing snapshot. Call it before the unit's books are closed or replaced.
   */
  forget(unit: number): void {
    const outgoing = this.#outgoing.get(unit);
    if (outgoing !== undefined) this.#end(outgoing, NO_BOOKS);
  }

  /** Closes all snapshot readers. Call it on shutdown. */
  stop(): void {
    for (const { reader } of this.#outgoing.values()) reader.close();
    this.#outgoing.clear();
  }

  #open(from: ServerId, message: SnapshotMessage): void {
    const { unit, body } = message;
    const source = this.#options.unit(unit);
    const old = this.#outgoing.get(unit);
    if (old?.to === from) this.#close(old);
    const have = decodeState(body);
    const refuse = (reason: string) => this.#refuse(from, message, reason);
    if (source === undefined) refuse(NO_BOOKS);
    else if (body.byteLength > 0 && have === null)
      refuse('the state to start the snapshot from is invalid');
    else if (this.#outgoing.has(unit) || this.#outgoing.size >= SNAPSHOTS_AT_ONCE_MAX)
      refuse('another snapshot transfer is under way');
    else if (source.books.index() >= (have?.state.index ?? 0))
      this.#begin(source.books, from, message, have);
    // A leader stays silent instead: its books will soon have these rows, and the receiver retries.
    else if (!source.leads) refuse(NO_LEADER);
  }

  #begin(
    books: Books,
    to: ServerId,
    request: SnapshotMessage,
    have: SnapshotHandshake | null,
  ): void {
    const { state = null, parts = false, form: wanted = 'rows' } = have ?? {};
    // Corrupt books don't send their indexes. A receiver detects any corrupt row, but would notice
    // a well-formed wrong index only after it has voted.
    const form = wanted === 'runs' && books.corruption !== null ? 'blocks' : wanted;
    const outgoing: OutgoingSnapshot = {
      unit: request.unit,
      to,
      id: request.session,
      books,
      reader: books.readSnapshot(state, parts ? this.#options.partRows : null, form),
      throttle: new SnapshotThrottle(),
      endMs: Number.POSITIVE_INFINITY,
      holdsRuns: takesRuns(state, form),
      heardMs: this.#options.nowMs(),
      opened: null,
      pinned: null,
      busy: false,
      sent: [],
      first: 0,
      crc: 0,
      ended: false,
    };
    this.#outgoing.set(outgoing.unit, outgoing);
    const open = (): void => {
      if (!this.#isOpen(outgoing)) return;
      outgoing.reader.open((error, offer) => {
        if (error === null) this.#opened(outgoing, offer!, parts);
        else this.#fail(outgoing, error);
        this.#options.wake();
      });
    };
    // It is not yet known which sorted runs the reader will find, so all are pinned until then.
    if (outgoing.holdsRuns) books.holdRuns(Number.POSITIVE_INFINITY, open);
    else open();
  }

  #opened(outgoing: OutgoingSnapshot, offer: SnapshotOffer, takesParts: boolean): void {
    const { state, isPart, runsBelow = 0 } = offer;
    const { unit, to, books } = outgoing;
    if (outgoing.holdsRuns) books.holdRuns(runsBelow);
    if (!isPart && this.#options.unit(unit)?.leads !== true) {
      this.#end(outgoing, NO_LEADER);
      return;
    }
    if (!isPart) outgoing.pinned = state.index;
    if (!isPart && !takesParts) outgoing.endMs = this.#options.nowMs() + SNAPSHOT_WHOLE_MS_MAX;
    const body = encodeState({ state, parts: isPart, bytes: books.bytes });
    outgoing.opened = messageOf(outgoing, { kind: SnapshotKind.opened, body });
    this.#options.send(to, outgoing.opened);
    this.#options.log('info', `unit ${unit}: sending a snapshot of the books`, { to });
  }

  #isOpen(outgoing: OutgoingSnapshot): boolean {
    return this.#outgoing.get(outgoing.unit) === outgoing;
  }

  /** Removes the chunks below `sequence` from the send window. */
  #acknowledged(outgoing: OutgoingSnapshot, sequence: number): void {
    const count = Math.min(sequence - outgoing.first, outgoing.sent.length);
    if (count <= 0) return;
    outgoing.sent.splice(0, count);
    outgoing.first += count;
  }

  #read(outgoing: OutgoingSnapshot): void {
    const full = outgoing.sent.length >= Math.ceil(SNAPSHOT_WINDOW_CHUNKS / this.#outgoing.size);
    if (outgoing.busy || outgoing.ended || full || outgoing.opened === null) return;
    if (!outgoing.throttle.allows(this.#options.nowMs())) return;
    outgoing.busy = true;
    outgoing.reader.next((error, chunk) => {
      outgoing.busy = false;
      if (error !== null) this.#fail(outgoing, error);
      else {
        this.#send(outgoing, chunk);
        this.#read(outgoing);
      }
      this.#options.wake();
    });
  }

  #send(outgoing: OutgoingSnapshot, chunk: BooksChunk | null): void {
    const sequence = outgoing.first + outgoing.sent.length;
    let message: SnapshotMessage;
    if (chunk === null) {
      outgoing.ended = true;
      message = messageOf(outgoing, { kind: SnapshotKind.end, sequence, crc: outgoing.crc });
    } else {
      const { table, rows } = chunk;
      const body = bytesOf(rows);
      const { bytesPerSecond, nowMs } = this.#options;
      outgoing.throttle.spend(body.byteLength, bytesPerSecond / this.#outgoing.size, nowMs());
      outgoing.crc = crc32(body, outgoing.crc);
      message = messageOf(outgoing, {
        kind: SnapshotKind.chunk,
        sequence,
        table,
        crc: outgoing.crc,
        body,
      });
    }
    outgoing.sent.push(message);
    this.#options.send(outgoing.to, message);
  }

  #fail(outgoing: OutgoingSnapshot, { message: reason }: Error): void {
    const { unit, to } = outgoing;
    this.#options.log('error', `unit ${unit}: can't send a snapshot of the books: ${reason}`, {
      to,
    });
    this.#end(outgoing, reason);
  }

  #end(outgoing: OutgoingSnapshot, reason: string): void {
    this.#options.send(outgoing.to, refusalOf(outgoing, reason));
    this.#close(outgoing);
  }

  #close(outgoing: OutgoingSnapshot): void {
    outgoing.reader.close();
    if (outgoing.holdsRuns) outgoing.books.holdRuns(0);
    this.#outgoing.delete(outgoing.unit);
    if (outgoing.pinned === null) return;
    const untilMs = this.#options.nowMs() + SNAPSHOT_PIN_MS;
    this.#pins.set(outgoing.unit, { index: outgoing.pinned, untilMs });
  }

  #refuse(to: ServerId, { unit, session }: SnapshotMessage, reason: string): void {
    this.#options.send(to, refusalOf({ unit, id: session }, reason));
  }
}

function refusalOf(outgoing: SnapshotKey, reason: string): SnapshotMessage {
  return messageOf(outgoing, { kind: SnapshotKind.refused, body: asciiBytes(reason) });
}

/** Whether messages of this SnapshotKind go from a snapshot's receiver to its sender. */
export function isForSender(kind: number): boolean {
  return (
    kind === SnapshotKind.open ||
    kind === SnapshotKind.next ||
    kind === SnapshotKind.again ||
    kind === SnapshotKind.close
  );
}
