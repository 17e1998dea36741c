import { crc32 } from 'node:zlib';
import type { ServerId } from '../../../consensus/types.ts';
import type { Books } from '../books/books.ts';
import {
  type BooksChunk,
  type BooksOffer,
  type BooksReading,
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
import { Pace } from './pace.ts';
import { asciiBytes, decodeState, encodeState, type SentState } from './state-text.ts';

export interface SendingUnit {
  readonly books: Books;
  /** Only the unit's leader gives the last cut of a copy. It keeps its log for the receiver. */
  readonly leads: boolean;
  readonly isInstalling: boolean;
}

export interface SenderOptions {
  /** The result is undefined if this server has no books of the unit that it may send. */
  unit(unit: number): SendingUnit | undefined;
  send(to: ServerId, message: SnapshotMessage): void;
  readonly nowMs: () => number;
  /** Call this when there is something new to send. */
  wake(): void;
  readonly log: LogLine;
  /** A part has this many rows (SNAPSHOT_PART_ROWS). */
  readonly partRows: number;
  /** All copies together get no more than this. */
  readonly bytesPerSecond: number;
}

interface OutgoingSnapshot {
  readonly unit: number;
  readonly to: ServerId;
  readonly id: number;
  readonly books: Books;
  readonly reading: BooksReading;
  readonly pace: Pace;
  /** The copy is given up at this time, however far it is. */
  endMs: number;
  holdsRuns: boolean;
  heardMs: number;
  opened: SnapshotMessage | null;
  /**
   * The receiver needs the entries after this index once it has the books; null while that is
   * unknown, or if it needs none.
   */
  pinned: number | null;
  /** True while a chunk is being read. */
  busy: boolean;
  /**
   * Chunks, and perhaps the end, that were sent and are not known to have arrived. The oldest has
   * number `first`.
   */
  sent: SnapshotMessage[];
  first: number;
  /** The CRC covers all chunks read so far. */
  crc: number;
  ended: boolean;
}

const NO_BODY = new Uint8Array(0);
const NO_BOOKS = 'this server has no sound books of the unit';
const NO_LEADER = 'this server does not lead the unit';

/**
 * Sends books to replicas that lag too far for the log, or whose own are corrupt. There is one copy
 * of a unit at a time, and a window of chunks at a time, so that everything else goes on.
 */
export class SnapshotSender {
  readonly #options: SenderOptions;
  /** The map is by unit. */
  readonly #copies = new Map<number, OutgoingSnapshot>();
  /**
   * The logs of units whose books were just copied keep the entries after `index` until `untilMs`,
   * because the receiver goes on from there.
   */
  readonly #pins = new Map<number, { readonly index: number; readonly untilMs: number }>();

  constructor(options: SenderOptions) {
    this.#options = options;
  }

  /** The log must keep all entries after this index; null if nothing is kept for a copy. */
  pinnedAt(unit: number): number | null {
    const copied = this.#copies.get(unit)?.pinned ?? null;
    const pin = this.#pins.get(unit);
    const kept = pin !== undefined && pin.untilMs > this.#options.nowMs() ? pin.index : null;
    if (copied === null) return kept;
    return Math.min(copied, kept ?? copied);
  }

  receive(from: ServerId, message: SnapshotMessage): void {
    const { kind, unit, session: id, sequence } = message;
    const copy = this.#copies.get(unit);
    if (copy?.to !== from || copy.id !== id) {
      if (kind === SnapshotKind.open) this.#open(from, message);
      else if (kind !== SnapshotKind.close)
        this.#refuse(from, message, 'the snapshot is no longer available');
      return;
    }
    copy.heardMs = this.#options.nowMs();
    if (kind === SnapshotKind.close) this.#close(copy);
    else if (kind === SnapshotKind.open) {
      if (copy.opened !== null) this.#options.send(from, copy.opened);
    } else {
      this.#acknowledged(copy, sequence);
      if (kind === SnapshotKind.again) for (const sent of copy.sent) this.#options.send(from, sent);
      this.#read(copy);
    }
  }

  /** Gives up copies that nobody asks for any more, or that this server may no longer send. */
  tick(): void {
    const nowMs = this.#options.nowMs();
    for (const copy of this.#copies.values()) {
      const source = this.#options.unit(copy.unit);
      if (nowMs - copy.heardMs > SNAPSHOT_SILENCE_MS_MAX || nowMs > copy.endMs) this.#close(copy);
      else if (source === undefined) this.forget(copy.unit);
      else if (copy.pinned !== null && !source.leads) this.#end(copy, 'the leader has changed');
      else if (copy.first + copy.sent.length > 0) this.#read(copy);
    }
  }

  /** Call this before the unit's books are closed or replaced. */
  forget(unit: number): void {
    const copy = this.#copies.get(unit);
    if (copy !== undefined) this.#end(copy, NO_BOOKS);
  }

  /** Call this when the process ends. */
  stop(): void {
    for (const { reading } of this.#copies.values()) reading.close();
    this.#copies.clear();
  }

  #open(from: ServerId, message: SnapshotMessage): void {
    const { unit, body } = message;
    const source = this.#options.unit(unit);
    const former = this.#copies.get(unit);
    if (former?.to === from) this.#close(former);
    const have = decodeState(body);
    const refuse = (reason: string) => this.#refuse(from, message, reason);
    if (source === undefined) refuse(NO_BOOKS);
    else if (body.byteLength > 0 && have === null)
      refuse('the state to start the snapshot from is invalid');
    else if (this.#copies.has(unit) || this.#copies.size >= SNAPSHOTS_AT_ONCE_MAX)
      refuse('another snapshot transfer is under way');
    else if (source.books.index() >= (have?.state.index ?? 0))
      this.#begin(source.books, from, message, have);
    // A leader's books are about to have these rows too, and the question comes again.
    else if (!source.leads) refuse(NO_LEADER);
  }

  #begin(books: Books, to: ServerId, asked: SnapshotMessage, have: SentState | null): void {
    const { state = null, parts = false, form: wanted = 'rows' } = have ?? {};
    // A receiver notices any corrupt row, but an index that is merely wrong only after it has voted.
    const form = wanted === 'runs' && books.corruption !== null ? 'blocks' : wanted;
    const copy: OutgoingSnapshot = {
      unit: asked.unit,
      to,
      id: asked.session,
      books,
      reading: books.copy(state, parts ? this.#options.partRows : null, form),
      pace: new Pace(),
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
    this.#copies.set(copy.unit, copy);
    const open = (): void => {
      if (!this.#isOpen(copy)) return;
      copy.reading.open((error, offer) => {
        if (error === null) this.#opened(copy, offer!, parts);
        else this.#fail(copy, error);
        this.#options.wake();
      });
    };
    // It is not known yet which runs the reading will find, so all are held until then.
    if (copy.holdsRuns) books.holdRuns(Number.POSITIVE_INFINITY, open);
    else open();
  }

  #opened(copy: OutgoingSnapshot, offer: BooksOffer, takesParts: boolean): void {
    const { state, isPart, runsBelow = 0 } = offer;
    const { unit, to, books } = copy;
    if (copy.holdsRuns) books.holdRuns(runsBelow);
    if (!isPart && this.#options.unit(unit)?.leads !== true) {
      this.#end(copy, NO_LEADER);
      return;
    }
    if (!isPart) copy.pinned = state.index;
    if (!isPart && !takesParts) copy.endMs = this.#options.nowMs() + SNAPSHOT_WHOLE_MS_MAX;
    const body = encodeState({ state, parts: isPart, bytes: books.bytes });
    copy.opened = messageOf(copy, { kind: SnapshotKind.opened, body });
    this.#options.send(to, copy.opened);
    this.#options.log('info', `unit ${unit}: sending a snapshot of the books`, { to });
  }

  #isOpen(copy: OutgoingSnapshot): boolean {
    return this.#copies.get(copy.unit) === copy;
  }

  /** Chunks below `sequence` have arrived. */
  #acknowledged(copy: OutgoingSnapshot, sequence: number): void {
    const count = Math.min(sequence - copy.first, copy.sent.length);
    if (count <= 0) return;
    copy.sent.splice(0, count);
    copy.first += count;
  }

  #read(copy: OutgoingSnapshot): void {
    const full = copy.sent.length >= Math.ceil(SNAPSHOT_WINDOW_CHUNKS / this.#copies.size);
    if (copy.busy || copy.ended || full || copy.opened === null) return;
    if (!copy.pace.allows(this.#options.nowMs())) return;
    copy.busy = true;
    copy.reading.next((error, chunk) => {
      copy.busy = false;
      if (error !== null) this.#fail(copy, error);
      else {
        this.#send(copy, chunk);
        this.#read(copy);
      }
      this.#options.wake();
    });
  }

  #send(copy: OutgoingSnapshot, chunk: BooksChunk | null): void {
    const sequence = copy.first + copy.sent.length;
    let message: SnapshotMessage;
    if (chunk === null) {
      copy.ended = true;
      message = messageOf(copy, { kind: SnapshotKind.end, sequence, crc: copy.crc });
    } else {
      const { table, rows } = chunk;
      const body = new Uint8Array(rows.buffer, rows.byteOffset, rows.byteLength);
      const { bytesPerSecond, nowMs } = this.#options;
      copy.pace.spend(body.byteLength, bytesPerSecond / this.#copies.size, nowMs());
      copy.crc = crc32(body, copy.crc);
      message = messageOf(copy, {
        kind: SnapshotKind.chunk,
        sequence,
        table,
        crc: copy.crc,
        body,
      });
    }
    copy.sent.push(message);
    this.#options.send(copy.to, message);
  }

  #fail(copy: OutgoingSnapshot, { message: reason }: Error): void {
    const { unit, to } = copy;
    this.#options.log('error', `unit ${unit}: can't send a snapshot of the books: ${reason}`, {
      to,
    });
    this.#end(copy, reason);
  }

  #end(copy: OutgoingSnapshot, reason: string): void {
    this.#options.send(copy.to, refusalOf(copy, reason));
    this.#close(copy);
  }

  #close(copy: OutgoingSnapshot): void {
    copy.reading.close();
    if (copy.holdsRuns) copy.books.holdRuns(0);
    this.#copies.delete(copy.unit);
    if (copy.pinned === null) return;
    const untilMs = this.#options.nowMs() + SNAPSHOT_PIN_MS;
    this.#pins.set(copy.unit, { index: copy.pinned, untilMs });
  }

  #refuse(to: ServerId, { unit, session }: SnapshotMessage, reason: string): void {
    this.#options.send(to, refusalOf({ unit, id: session }, reason));
  }
}

type Named = Pick<OutgoingSnapshot, 'unit' | 'id'>;

function messageOf({ unit, id }: Named, parts: Partial<SnapshotMessage>): SnapshotMessage {
  const nothing = { kind: 0, sequence: 0, table: 0, crc: 0, body: NO_BODY };
  return { type: 'copy', unit, session: id, ...nothing, ...parts };
}

function refusalOf(copy: Named, reason: string): SnapshotMessage {
  return messageOf(copy, { kind: SnapshotKind.refused, body: asciiBytes(reason) });
}

/** True for the messages of a copy that go to the sender of the books. */
export function isForSender(kind: number): boolean {
  return (
    kind === SnapshotKind.open ||
    kind === SnapshotKind.next ||
    kind === SnapshotKind.again ||
    kind === SnapshotKind.close
  );
}
