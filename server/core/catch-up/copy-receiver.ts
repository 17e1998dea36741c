import { decodeMembership } from '../../../consensus/membership.ts';
import type { ServerId, Snapshot } from '../../../consensus/types.ts';
import type { BooksState } from '../books/copy.ts';
import { COPY_AGAIN_MS, COPY_REFUSED_MS, COPY_SILENCE_MS_MAX } from '../limits.ts';
import type { LogLine } from '../log-line.ts';
import { CopyKind, type CopyMessage } from '../peers/messages.ts';
import { type IncomingCopy, isWaiting, type ReceivingUnit, rowsOf } from './incoming-copy.ts';
import { IncomingPart } from './incoming-part.ts';
import { asciiText, decodeState, encodeState } from './state-text.ts';

export interface ReceiverOptions {
  send(to: ServerId, message: CopyMessage): void;
  nowMs(): number;
  random(): number;
  /** While the disk is full, what is left must stay for the log. */
  isDiskFull(): boolean;
  wake(): void;
  readonly log: LogLine;
}

interface Position {
  readonly last: number;
  readonly erased: number;
}

const NO_BODY = new Uint8Array(0);
/** A last cut may be this many parts large if the parts never catch up. */
const PARTS_AT_ONCE_MAX = 64;

/**
 * Copies the books of units whose leader's log starts too late for them, one unit at a time for the
 * whole server. Offers for other units come again. Consensus hears of a state only when its books
 * are whole, checked and durable. A copy that breaks off goes on from its last part, even from
 * another leader or after a restart.
 */
export class CopyReceiver {
  readonly #options: ReceiverOptions;
  #copy: IncomingCopy | null = null;
  /** The rows that these units had were not the leader's, so they are copied from nothing. */
  readonly #fromNothing = new Set<number>();
  /** Each unit stood here when its copy broke off. */
  readonly #interrupted = new Map<ReceivingUnit, Position>();
  /** Leaders that refused a copy are not asked for another before this time. */
  readonly #refusedUntilMs = new Map<ServerId, number>();

  constructor(options: ReceiverOptions) {
    this.#options = options;
  }

  /** What is built so far goes with the replica's books. */
  forget(unit: ReceivingUnit): void {
    if (this.#copy?.unit === unit)
      this.#interrupt(this.#copy, 'the unit was moved off this server');
    this.#interrupted.delete(unit);
    this.#fromNothing.delete(unit.unit);
  }

  /** Call this for each replica that is opened. */
  opened(unit: ReceivingUnit): void {
    if (unit.books.hasBuild) this.#interrupted.set(unit, positionOf(unit));
  }

  /** A leader says that what this replica lacks is only in its books. */
  offered(from: ServerId, unit: ReceivingUnit, offer: Snapshot): void {
    // The consensus core would take a newer state at once, though nobody has its books. The offer
    // comes again if it is still needed.
    if (unit.isInstalling) return;
    if (!unit.wantsState(offer)) {
      unit.step(offer);
      return;
    }
    const copy = this.#copy;
    if (copy === null) this.#begin(from, unit, offer);
    else if (copy.unit === unit) {
      if (offer.term > copy.offer.term) copy.offer = offer;
      if (copy.phase === 'ready') this.#install(copy);
      else if (copy.phase === 'building' || copy.phase === 'keeping') copy.from = from;
      else if (copy.from !== from && copy.phase !== 'finishing') {
        this.#interrupt(copy, `server ${from} leads now`);
        this.#begin(from, unit, offer);
      }
    }
  }

  receive(from: ServerId, message: CopyMessage): void {
    const copy = this.#copy;
    const mine = copy?.from === from && copy.part.id === message.session;
    if (copy === null || !mine || copy.unit.unit !== message.unit) return;
    switch (message.kind) {
      case CopyKind.opened:
        this.#opened(copy, message);
        break;
      case CopyKind.chunk:
        this.#chunk(copy, message);
        break;
      case CopyKind.end:
        this.#ended(copy, message);
        break;
      case CopyKind.refused:
        if (copy.phase === 'opening') {
          this.#refusedUntilMs.set(from, this.#options.nowMs() + COPY_REFUSED_MS);
        }
        if (copy.phase === 'opening' || copy.phase === 'copying') {
          this.#interrupt(copy, `server ${from} refuses: ${asciiText(message.body)}`);
        }
        break;
    }
  }

  tick(): void {
    this.#dropUnneeded();
    if (this.#options.isDiskFull()) this.#makeRoom();
    const copy = this.#copy;
    if (copy === null) return;
    const nowMs = this.#options.nowMs();
    const { opened } = copy.part;
    // Another leader may have sent the entries meanwhile.
    const late = opened !== null && copy.unit.commit >= opened.state.index;
    if (late) this.#giveUp(copy, 'the replica has caught up from the log meanwhile');
    else if (nowMs - copy.progressMs > COPY_SILENCE_MS_MAX && isWaiting(copy)) {
      this.#interrupt(copy, 'the leader has stopped sending');
    } else if (nowMs - copy.askedMs > COPY_AGAIN_MS) this.#repeatQuestion(copy);
  }

  /** Call this when the process ends in an orderly way. */
  stop(): void {
    this.#copy?.build.pause();
    this.#copy = null;
  }

  /**
   * A copy that broke off is not needed any more once the replica's log grows again, and it takes
   * as much room as the books. It may also have a note that the replica has erased since.
   */
  #dropUnneeded(): void {
    for (const [unit, { last, erased }] of this.#interrupted) {
      if (unit.lastLogIndex > last || unit.books.erasedIndex > erased) this.#drop(unit);
    }
  }

  /**
   * If a copy went on it would fill the disk to the last byte, and the next write to the log would
   * end the process. A complete copy stays, because it replaces the books in force and so makes
   * room by itself.
   */
  #makeRoom(): void {
    const copy = this.#copy;
    const isWhole = copy?.phase === 'finishing' || copy?.phase === 'ready';
    if (copy !== null && !isWhole) this.#giveUp(copy, 'the disk is full');
    for (const unit of this.#interrupted.keys()) this.#drop(unit);
  }

  /** Deletes what is left of a copy that has broken off. */
  #drop(unit: ReceivingUnit): void {
    this.#interrupted.delete(unit);
    unit.books.build('own').abandon();
  }

  #begin(from: ServerId, unit: ReceivingUnit, offer: Snapshot): void {
    const nowMs = this.#options.nowMs();
    const isRefused = nowMs < (this.#refusedUntilMs.get(from) ?? 0);
    if (isRefused || this.#options.isDiskFull()) return;
    const copy: IncomingCopy = {
      unit,
      from,
      build: unit.books.build(this.#fromNothing.has(unit.unit) ? 'nothing' : 'own'),
      offer,
      rowsIndex: 0,
      rows: 0,
      lacking: Number.POSITIVE_INFINITY,
      takesAll: false,
      phase: 'building',
      part: new IncomingPart(this.#options.random()),
      progressMs: nowMs,
      askedMs: nowMs,
    };
    this.#copy = copy;
    this.#interrupted.delete(unit);
    this.#options.log('info', `unit ${unit.unit}: receiving a snapshot of the books`, {
      from,
      index: offer.index,
    });
    copy.build.open((error, has) => this.#askForPart(copy, error, has));
  }

  /** All that has come is durable in the new books, so the next part can be asked for. */
  #askForPart(copy: IncomingCopy, error: Error | null, has: BooksState | null): void {
    if (this.#copy !== copy) return;
    if (error !== null || has === null) this.#failed(copy, error);
    else {
      copy.phase = 'opening';
      copy.rowsIndex = has.index;
      copy.rows = rowsOf(has);
      copy.part = new IncomingPart(this.#options.random());
      copy.progressMs = this.#options.nowMs();
      const body = encodeState({ state: has, parts: !copy.takesAll });
      copy.part.asked = this.#send(copy, CopyKind.open, 0, body);
      copy.askedMs = copy.progressMs;
    }
    this.#options.wake();
  }

  #opened(copy: IncomingCopy, { body }: CopyMessage): void {
    if (copy.phase !== 'opening') return;
    const opened = decodeState(body);
    const state = opened?.state;
    if (state?.unit !== copy.unit.unit || state.index < copy.offer.index) {
      this.#interrupt(copy, 'the leader sent a different state than it offered');
      return;
    }
    if (state.index < copy.rowsIndex) {
      // Books lag behind their log, so a new leader's books may have these rows a little later.
      this.#interrupt(copy, "the leader's books are behind this replica's rows");
      return;
    }
    if (!copy.unit.knowsRules(state.ruleVersion)) return;
    copy.part.opened = opened;
    copy.phase = 'copying';
    copy.progressMs = this.#options.nowMs();
    this.#acknowledge(copy);
  }

  #chunk(copy: IncomingCopy, message: CopyMessage): void {
    if (copy.phase !== 'copying') return;
    const outcome = copy.part.take(message);
    if (outcome === 'damaged') this.#interrupt(copy, `chunk ${message.sequence} is damaged`);
    if (outcome !== 'taken') return;
    copy.progressMs = this.#options.nowMs();
    this.#add(copy);
  }

  /**
   * Chunks go into the new books one after the other. Each one that is added lets the leader send
   * more.
   */
  #add(copy: IncomingCopy): void {
    const { part } = copy;
    const message = part.startAdding();
    if (message === undefined) {
      if (part.isComplete) this.#finish(copy);
      return;
    }
    const { table, body } = message;
    const rows = new Uint32Array(body.buffer, body.byteOffset, body.byteLength / 4);
    copy.build.add({ table, rows: rows.slice() }, (error) => {
      if (this.#copy !== copy) return;
      if (error !== null) this.#failed(copy, error);
      else {
        part.finishAdding();
        copy.progressMs = this.#options.nowMs();
        this.#acknowledge(copy);
        this.#add(copy);
      }
      this.#options.wake();
    });
  }

  #ended(copy: IncomingCopy, message: CopyMessage): void {
    if (copy.phase !== 'copying') return;
    const outcome = copy.part.end(message);
    if (outcome === 'damaged') this.#interrupt(copy, 'the chunks are not those that were sent');
    else if (outcome === 'taken' && copy.part.isComplete) this.#finish(copy);
  }

  #finish(copy: IncomingCopy): void {
    const { state, parts: isPart } = copy.part.opened!;
    this.#send(copy, CopyKind.close, copy.part.added, NO_BODY);
    if (isPart) {
      copy.phase = 'keeping';
      copy.build.keep(state, (error, has) => {
        if (this.#copy === copy && has !== null) {
          this.#logProgress(copy, has, state);
          this.#planNextCut(copy, has, state);
        }
        this.#askForPart(copy, error, has);
      });
      return;
    }
    copy.phase = 'finishing';
    copy.build.finish(state, (error) => {
      if (this.#copy !== copy) return;
      if (error !== null) this.#failed(copy, error);
      else {
        copy.phase = 'ready';
        copy.progressMs = this.#options.nowMs();
        this.#install(copy);
      }
      this.#options.wake();
    });
  }

  /**
   * If as many rows are booked as each part brings, the parts would never catch up. Then all
   * missing rows come in one cut, as long as that takes no longer than a cut may.
   */
  #planNextCut(copy: IncomingCopy, has: BooksState, state: BooksState): void {
    const lacking = rowsOf(state) - rowsOf(has);
    const part = rowsOf(has) - copy.rows;
    copy.takesAll = lacking >= copy.lacking && lacking <= PARTS_AT_ONCE_MAX * part;
    copy.lacking = lacking;
  }

  #logProgress({ unit }: IncomingCopy, has: BooksState, state: BooksState): void {
    const [rows, of] = [has.transferCount, state.transferCount];
    this.#options.log('info', `unit ${unit.unit}: received a part of the snapshot`, { rows, of });
  }

  /**
   * Installs the books once the consensus core would take them. If its term has changed, that waits
   * for the next offer.
   */
  #install(copy: IncomingCopy): void {
    const { offer, unit, build, part } = copy;
    const { index, term, membership } = part.opened!.state;
    const message = {
      ...offer,
      index,
      logTerm: term,
      membership: membership === null ? offer.membership : decodeMembership(membership),
    };
    if (!unit.wantsState(message)) return;
    this.#copy = null;
    this.#fromNothing.delete(unit.unit);
    this.#options.log('info', `unit ${unit.unit}: installing books`, { index });
    unit.install(message, build);
  }

  /**
   * The new books can't be made, or their rows are not the leader's, so nothing of them is of use.
   */
  #failed(copy: IncomingCopy, error: Error | null): void {
    this.#fromNothing.add(copy.unit.unit);
    this.#giveUp(copy, error?.message ?? 'no books');
  }

  #giveUp(copy: IncomingCopy, reason: string): void {
    this.#end(copy, 'is given up', reason);
    copy.build.abandon();
  }

  /** What has arrived stays for the next offer of a leader. */
  #interrupt(copy: IncomingCopy, reason: string): void {
    this.#end(copy, 'was interrupted', reason);
    copy.build.pause();
    this.#interrupted.set(copy.unit, positionOf(copy.unit));
  }

  #end(copy: IncomingCopy, how: string, reason: string): void {
    const { unit, from, part } = copy;
    this.#options.log('warn', `unit ${unit.unit}: the snapshot transfer ${how}: ${reason}`, {
      from,
    });
    this.#send(copy, CopyKind.close, part.added, NO_BODY);
    this.#copy = null;
  }

  /** Tells the leader how many chunks were added, so that it may send as many again. */
  #acknowledge(copy: IncomingCopy): void {
    this.#send(copy, CopyKind.next, copy.part.added, NO_BODY);
    copy.askedMs = this.#options.nowMs();
  }

  #repeatQuestion(copy: IncomingCopy): void {
    const { phase, part } = copy;
    copy.askedMs = this.#options.nowMs();
    if (phase === 'opening' && part.asked !== null) this.#options.send(copy.from, part.asked);
    else if (phase !== 'copying' || part.isAllSent) return;
    else if (!part.hasWaiting) this.#send(copy, CopyKind.again, part.expected, NO_BODY);
    // Without a word the leader would give up while a slow disk takes the chunks.
    else this.#acknowledge(copy);
  }

  #send(copy: IncomingCopy, kind: number, sequence: number, body: Uint8Array): CopyMessage {
    const { unit, part, from } = copy;
    const message: CopyMessage = {
      type: 'copy',
      unit: unit.unit,
      kind,
      session: part.id,
      sequence,
      table: 0,
      crc: 0,
      body,
    };
    this.#options.send(from, message);
    return message;
  }
}

function positionOf({ lastLogIndex, books }: ReceivingUnit): Position {
  return { last: lastLogIndex, erased: books.erasedIndex };
}
