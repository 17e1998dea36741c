import { crc32 } from 'node:zlib';
import type { ServerId } from '../../../consensus/types.ts';
import type { Books } from '../books/books.ts';
import type { BooksChunk, BooksReading } from '../books/copy.ts';
import {
  COPY_PIN_MS,
  COPY_SILENCE_MS_MAX,
  COPY_WHOLE_MS_MAX,
  COPY_WINDOW_CHUNKS,
} from '../limits.ts';
import type { LogLine } from '../log-line.ts';
import { CopyKind, type CopyMessage } from '../peers/messages.ts';
import { asciiBytes, decodeState, encodeState, type SentState } from './state-text.ts';

export interface SendingUnit {
  readonly books: Books;
  /** Only the unit's leader gives copies, because it keeps its log for the receiver. */
  readonly leads: boolean;
}

export interface SenderOptions {
  unit(unit: number): SendingUnit | undefined;
  send(to: ServerId, message: CopyMessage): void;
  nowMs(): number;
  /** Call this when there is something new to send. */
  wake(): void;
  readonly log: LogLine;
  /** A part has this many rows (COPY_PART_ROWS). */
  readonly partRows: number;
}

interface OutgoingCopy {
  readonly unit: number;
  readonly to: ServerId;
  readonly id: number;
  readonly reading: BooksReading;
  /** The copy is given up at this time, however far it is. */
  readonly endMs: number;
  heardMs: number;
  opened: CopyMessage | null;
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
  sent: CopyMessage[];
  first: number;
  /** The CRC covers all chunks read so far. */
  crc: number;
  ended: boolean;
}

const NO_BODY = new Uint8Array(0);

/**
 * Sends a unit's books to a replica that lags too far for the log. There is one copy at a time for
 * the whole server, and a window of chunks at a time, so that everything else goes on.
 */
export class CopySender {
  readonly #options: SenderOptions;
  #copy: OutgoingCopy | null = null;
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
    const copy = this.#copy;
    const copied = copy?.unit === unit ? copy.pinned : null;
    const pin = this.#pins.get(unit);
    const kept = pin !== undefined && pin.untilMs > this.#options.nowMs() ? pin.index : null;
    if (copied === null) return kept;
    return Math.min(copied, kept ?? copied);
  }

  receive(from: ServerId, message: CopyMessage): void {
    const { kind, unit, session: id, sequence } = message;
    if (kind === CopyKind.open) {
      this.#open(from, message);
      return;
    }
    const copy = this.#copy;
    if (copy === null || copy.to !== from || copy.id !== id || copy.unit !== unit) {
      if (kind !== CopyKind.close)
        this.#refuse(from, message, 'the snapshot is no longer available');
      return;
    }
    copy.heardMs = this.#options.nowMs();
    if (kind === CopyKind.close) this.#close(copy);
    else if (kind === CopyKind.next || kind === CopyKind.again) {
      this.#acknowledged(copy, sequence);
      if (kind === CopyKind.again) for (const sent of copy.sent) this.#options.send(from, sent);
      this.#read(copy);
    }
  }

  /** Gives up a copy that nobody asks for any more, or whose unit this server no longer leads. */
  tick(): void {
    const copy = this.#copy;
    if (copy === null) return;
    const nowMs = this.#options.nowMs();
    const silent = nowMs - copy.heardMs > COPY_SILENCE_MS_MAX;
    if (silent || nowMs > copy.endMs) this.#close(copy);
    else if (this.#options.unit(copy.unit)?.leads !== true) {
      this.#options.send(copy.to, refusalOf(copy, 'the leader has changed'));
      this.#close(copy);
    }
  }

  /** Call this when the process ends. */
  stop(): void {
    this.#copy?.reading.close();
    this.#copy = null;
  }

  #open(from: ServerId, message: CopyMessage): void {
    const { unit, session: id, body } = message;
    const source = this.#options.unit(unit);
    const current = this.#copy;
    if (current !== null && current.to === from && current.id === id) {
      if (current.opened !== null) this.#options.send(from, current.opened);
      return;
    }
    const have = decodeState(body);
    if (source?.leads !== true) this.#refuse(from, message, 'this server does not lead the unit');
    else if (body.byteLength > 0 && have === null) {
      this.#refuse(from, message, 'the state to start the snapshot from is invalid');
    } else if (current !== null && current.to !== from) {
      this.#refuse(from, message, 'another snapshot transfer is under way');
    } else {
      if (current !== null) this.#close(current);
      this.#begin(source, from, message, have);
    }
  }

  #begin(source: SendingUnit, to: ServerId, asked: CopyMessage, have: SentState | null): void {
    const nowMs = this.#options.nowMs();
    const takesParts = have?.parts === true;
    const copy: OutgoingCopy = {
      unit: asked.unit,
      to,
      id: asked.session,
      reading: source.books.copy(have?.state ?? null, takesParts ? this.#options.partRows : null),
      endMs: takesParts ? Number.POSITIVE_INFINITY : nowMs + COPY_WHOLE_MS_MAX,
      heardMs: nowMs,
      opened: null,
      pinned: null,
      busy: false,
      sent: [],
      first: 0,
      crc: 0,
      ended: false,
    };
    this.#copy = copy;
    copy.reading.open((error, offer) => {
      if (this.#copy !== copy) return;
      if (error !== null || offer === null) this.#fail(copy, error);
      else {
        const { state, isPart } = offer;
        const body = encodeState({ state, parts: isPart });
        copy.opened = messageOf(copy, { kind: CopyKind.opened, body });
        if (!isPart) copy.pinned = state.index;
        this.#options.send(to, copy.opened);
      }
      this.#options.wake();
    });
    this.#options.log('info', `unit ${asked.unit}: sending a snapshot of the books`, {
      to,
      rowsThere: have?.state.transferCount ?? 0,
    });
  }

  /** Chunks below `sequence` have arrived. */
  #acknowledged(copy: OutgoingCopy, sequence: number): void {
    const count = Math.min(sequence - copy.first, copy.sent.length);
    if (count <= 0) return;
    copy.sent.splice(0, count);
    copy.first += count;
  }

  #read(copy: OutgoingCopy): void {
    const full = copy.sent.length >= COPY_WINDOW_CHUNKS;
    if (copy.busy || copy.ended || full || copy.opened === null) return;
    copy.busy = true;
    copy.reading.next((error, chunk) => {
      if (this.#copy !== copy) return;
      copy.busy = false;
      if (error !== null) this.#fail(copy, error);
      else {
        this.#send(copy, chunk);
        this.#read(copy);
      }
      this.#options.wake();
    });
  }

  #send(copy: OutgoingCopy, chunk: BooksChunk | null): void {
    const sequence = copy.first + copy.sent.length;
    let message: CopyMessage;
    if (chunk === null) {
      copy.ended = true;
      message = messageOf(copy, { kind: CopyKind.end, sequence, crc: copy.crc });
    } else {
      const { table, rows } = chunk;
      const body = new Uint8Array(rows.buffer, rows.byteOffset, rows.byteLength);
      copy.crc = crc32(body, copy.crc);
      message = messageOf(copy, {
        kind: CopyKind.chunk,
        sequence,
        table,
        crc: copy.crc,
        body,
      });
    }
    copy.sent.push(message);
    this.#options.send(copy.to, message);
  }

  #fail(copy: OutgoingCopy, error: Error | null): void {
    const { unit, to } = copy;
    const reason = error?.message ?? 'no books';
    this.#options.log('error', `unit ${unit}: can't send a snapshot of the books: ${reason}`, {
      to,
    });
    this.#options.send(to, refusalOf(copy, reason));
    this.#close(copy);
  }

  #close(copy: OutgoingCopy): void {
    copy.reading.close();
    this.#copy = null;
    if (copy.pinned === null) return;
    const untilMs = this.#options.nowMs() + COPY_PIN_MS;
    this.#pins.set(copy.unit, { index: copy.pinned, untilMs });
  }

  #refuse(to: ServerId, { unit, session }: CopyMessage, reason: string): void {
    this.#options.send(to, refusalOf({ unit, id: session }, reason));
  }
}

type Named = Pick<OutgoingCopy, 'unit' | 'id'>;

function messageOf({ unit, id }: Named, parts: Partial<CopyMessage>): CopyMessage {
  const nothing = { kind: 0, sequence: 0, table: 0, crc: 0, body: NO_BODY };
  return { type: 'copy', unit, session: id, ...nothing, ...parts };
}

function refusalOf(copy: Named, reason: string): CopyMessage {
  return messageOf(copy, { kind: CopyKind.refused, body: asciiBytes(reason) });
}

/** True for the messages of a copy that go to the sender of the books. */
export function isForSender(kind: number): boolean {
  return (
    kind === CopyKind.open ||
    kind === CopyKind.next ||
    kind === CopyKind.again ||
    kind === CopyKind.close
  );
}
