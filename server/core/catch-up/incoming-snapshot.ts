import { decodeMembership, votersOf } from '../../../consensus/membership.ts';
import type { ServerId, Snapshot } from '../../../consensus/types.ts';
import type { BooksBuild, BooksState } from '../books/snapshot.ts';
import { SNAPSHOT_REFUSED_MS, SNAPSHOT_RETRY_MS, SNAPSHOT_SILENCE_MS_MAX } from '../limits.ts';
import type { LogLine } from '../log-line.ts';
import { SnapshotKind, type SnapshotMessage } from '../peers/messages.ts';
import { IncomingPart } from './incoming-part.ts';
import { Pace } from './pace.ts';
import type { ReceivingUnit } from './receiving-unit.ts';
import type { SourceOptions, Sources } from './sources.ts';
import { asciiText, decodeState, encodeState, type SentState } from './state-text.ts';

export interface IncomingOptions extends SourceOptions {
  send(to: ServerId, message: SnapshotMessage): void;
  readonly nowMs: () => number;
  random(): number;
  wake(): void;
  readonly log: LogLine;
}

/**
 * - interrupted, refused: what has arrived stays for the next copy.
 * - given up: nothing stays.
 * - anew: nothing stays, and the next copy must not begin from the replica's own rows.
 */
export type SnapshotEnd = 'installed' | 'interrupted' | 'refused' | 'given up' | 'anew';

export interface SnapshotPlan {
  readonly unit: ReceivingUnit;
  /** This is null for a repair: the replica follows the log, but its books are corrupt. */
  readonly offer: Snapshot | null;
  readonly from: 'own' | 'nothing';
  readonly sources: Sources;
  /** Gives this copy's share of the server's limit. */
  bytesPerSecond(): number;
  ended(how: SnapshotEnd, source: ServerId): void;
}

export interface SnapshotProgress {
  readonly from: ServerId;
  readonly bytesPerSecond: number;
  /** This is null until it can be estimated. */
  readonly secondsLeft: number | null;
}

/**
 * A copy goes through these phases:
 *
 * - building: the new books are prepared, with the rows that the replica has already.
 * - yielding: a repair has all parts, and waits until another server leads the unit.
 * - opening: a source was asked for a copy.
 * - copying: chunks come.
 * - keeping: all chunks of a part have come and are made durable; the next part is asked for after
 * that.
 * - finishing: the last cut has come and is checked.
 * - ready: the books are installed once a leader offers a state, or the log of a repair reaches it.
 */
type Phase =
  | 'building'
  | 'yielding'
  | 'opening'
  | 'copying'
  | 'keeping'
  | 'finishing'
  | 'ready'
  | 'ended';

const NO_BODY = new Uint8Array(0);
/** A last cut may be this many parts large if the parts never catch up. */
const PARTS_AT_ONCE_MAX = 64;

/** One unit's books on their way to this server. */
export class IncomingSnapshot {
  readonly unit: ReceivingUnit;
  readonly #plan: SnapshotPlan;
  readonly #options: IncomingOptions;
  readonly #build: BooksBuild;
  readonly #pace = new Pace();
  /** These followers have no more parts for this copy. */
  readonly #passed = new Set<ServerId>();
  /** These servers have sent the parts that were kept. */
  readonly #givers = new Set<ServerId>();
  /** The newest offer of a leader. */
  #offer: Snapshot | null;
  #from: ServerId = 0;
  #phase: Phase = 'building';
  #part: IncomingPart;
  /** The new books have all rows that belong to books at the index of this state. */
  #has: BooksState | null = null;
  /** The last part left so many rows out. */
  #lacking = Number.POSITIVE_INFINITY;
  /** True if all missing rows come next, in one cut. */
  #takesAll = false;
  /** Something last arrived, or was done, at this time. */
  #progressMs: number;
  #askedMs: number;
  /** The first part began at this time, when the new books had this size. */
  #start: { readonly ms: number; readonly bytes: number } | null = null;
  #receivedBytes = 0;
  #sourceBytes = 0;

  constructor(plan: SnapshotPlan, options: IncomingOptions) {
    this.unit = plan.unit;
    this.#plan = plan;
    this.#options = options;
    this.#offer = plan.offer;
    this.#part = new IncomingPart(options.random());
    this.#progressMs = options.nowMs();
    this.#askedMs = this.#progressMs;
    this.#build = plan.unit.books.build(plan.from);
    const why = plan.offer === null ? ', which are corrupt here' : '';
    options.log('info', `unit ${plan.unit.unit}: receiving a snapshot of the books${why}`);
    this.#build.open((error, has) => this.#kept(error, has));
  }

  /** True once nothing more has to come. */
  get isWhole(): boolean {
    return this.#phase === 'finishing' || this.#phase === 'ready';
  }

  get hasKeptPart(): boolean {
    return this.#givers.size > 0;
  }

  /** True while a repair needs another server to lead the unit, because this one's machine must pause. */
  get mustFollow(): boolean {
    if (this.#offer !== null) return false;
    return this.#phase === 'yielding' ? this.unit.leads : this.#part.opened?.parts === false;
  }

  /** The time left is that which the new books need to grow to the size of the source's. */
  get progress(): SnapshotProgress {
    const { bytes } = this.#build;
    const seconds = (this.#options.nowMs() - (this.#start?.ms ?? 0)) / 1_000;
    const grown = bytes - (this.#start?.bytes ?? bytes);
    const left = Math.max(0, this.#sourceBytes - bytes);
    return {
      from: this.#from,
      bytesPerSecond: this.#receivedBytes / Math.max(seconds, 1),
      secondsLeft: grown > 0 && this.#sourceBytes > 0 ? (left / grown) * seconds : null,
    };
  }

  offered(offer: Snapshot): void {
    const former = this.#leader;
    if (this.#offer === null) this.unit.pauseApplying(false);
    if (offer.term > (this.#offer?.term ?? 0)) this.#offer = offer;
    if (this.#phase === 'ready') this.#install();
    else if (this.#isAsking && this.#from === former && this.#leader !== former) {
      // A former leader can finish a part.
      if (this.#part.opened?.parts === true && this.#options.isInTouch(former)) return;
      this.end('interrupted', `server ${offer.from} leads now`);
    }
  }

  receive(from: ServerId, message: SnapshotMessage): void {
    if (from !== this.#from || message.session !== this.#part.id || !this.#isAsking) return;
    const { kind, body } = message;
    if (kind === SnapshotKind.refused) this.#refused(asciiText(body));
    else if (this.#phase === 'opening') {
      if (kind === SnapshotKind.opened) this.#opened(decodeState(body));
    } else if (kind === SnapshotKind.chunk) this.#chunk(message);
    else if (kind === SnapshotKind.end) this.#allSent(message);
  }

  tick(): void {
    const nowMs = this.#options.nowMs();
    const { opened } = this.#part;
    const isHeard = this.#options.isInTouch(this.#from);
    const isSilent =
      nowMs - this.#progressMs > (isHeard ? SNAPSHOT_SILENCE_MS_MAX : SNAPSHOT_REFUSED_MS);
    // Another leader may have sent the entries meanwhile.
    if (this.#offer !== null && opened !== null && this.unit.commit >= opened.state.index)
      this.end('given up', 'the replica has caught up from the log meanwhile');
    else if (this.#phase === 'yielding') {
      if (this.#leader !== 0) this.#ask();
      else if (isSilent) this.end('interrupted', 'no other server leads the unit');
    } else if (isSilent && this.#isWaiting) {
      this.#plan.sources.failed(this.#from);
      this.end('interrupted', `server ${this.#from} has stopped sending`);
    } else if (this.#phase === 'ready' && this.#offer === null) this.#install();
    else if (nowMs - this.#askedMs > SNAPSHOT_RETRY_MS) this.#repeatQuestion();
    if (this.#phase === 'copying' && this.#part.hasWaiting) this.#add();
  }

  end(how: Exclude<SnapshotEnd, 'installed'>, reason: string): void {
    const isKept = how === 'interrupted' || how === 'refused';
    const text = `the snapshot transfer ${isKept ? 'was interrupted' : 'is given up'}: ${reason}`;
    this.#options.log('warn', `unit ${this.unit.unit}: ${text}`, { from: this.#from });
    if (this.#isAsking) this.#send(SnapshotKind.close, this.#part.added);
    this.#phase = 'ended';
    this.unit.pauseApplying(false);
    if (isKept) this.#build.pause();
    else this.#build.abandon();
    this.#plan.ended(how, this.#from);
  }

  /** Call this when the process ends in an orderly way. */
  stop(): void {
    this.#build.pause();
  }

  get #leader(): ServerId {
    return this.#offer?.from ?? this.unit.others.leader;
  }

  get #isAsking(): boolean {
    return this.#phase === 'opening' || this.#phase === 'copying';
  }

  /** True if the copy waits for a peer. Work on the new books may take as long as it needs. */
  get #isWaiting(): boolean {
    return this.#phase === 'ready' || (this.#isAsking && this.#part.isIdle);
  }

  /** All that has come is durable in the new books, so the next part can be asked for. */
  #kept(error: Error | null, has: BooksState | null): void {
    this.#has = has;
    if (error === null) this.#ask();
    else this.#failed(error);
    this.#options.wake();
  }

  /**
   * Parts may come from any replica. The last cut is the leader's: a follower may have a state that
   * a deposed leader has never seen, and that leader would then count on entries that it lacks.
   */
  #ask(): void {
    const [offer, leader] = [this.#offer, this.#leader];
    const voters = offer === null ? this.unit.others.voters : votersOf(offer.membership);
    const hasParts = !this.#takesAll && this.#lacking > 0;
    const followers = hasParts ? voters.filter((server) => !this.#passed.has(server)) : [];
    this.#from = this.#plan.sources.choose(leader, followers);
    this.#part = new IncomingPart(this.#options.random());
    this.#progressMs = this.#options.nowMs();
    this.#askedMs = this.#progressMs;
    this.#phase = this.#from === 0 ? 'yielding' : 'opening';
    if (this.#from === 0) return;
    // Repaired books take the place of the machine's, so they must not be behind it.
    const applied = this.unit.pauseApplying(offer === null && this.#from === leader);
    const index = Math.max(this.#has!.index, this.#from === leader ? applied : 0);
    // A repair is in no hurry, and makes its own indexes, in case it is these that are wrong.
    const form = offer === null && this.#has!.lacksRuns !== true ? 'blocks' : 'runs';
    const body = encodeState({ state: { ...this.#has!, index }, parts: !this.#takesAll, form });
    this.#part.asked = this.#send(SnapshotKind.open, 0, body);
  }

  #refused(reason: string): void {
    const text = `server ${this.#from} refuses: ${reason}`;
    if (this.#phase === 'opening') this.#askAnother('refused', text);
    else {
      this.#plan.sources.failed(this.#from);
      this.end('interrupted', text);
    }
  }

  #askAnother(how: 'refused' | 'interrupted', reason: string): void {
    if (this.#from === this.#leader) this.end(how, reason);
    else {
      this.#send(SnapshotKind.close, 0);
      this.#passed.add(this.#from);
      this.#ask();
    }
  }

  #opened(opened: SentState | null): void {
    const problem = this.#problemOf(opened);
    if (problem !== null) this.#askAnother('interrupted', problem);
    else if (this.#isBetterAnew(opened!))
      this.end('anew', 'most rows are missing, so all are copied');
    else if (this.unit.knowsRules(opened!.state.ruleVersion)) {
      if (opened!.parts) this.unit.pauseApplying(false);
      this.#part.opened = opened;
      this.#phase = 'copying';
      this.#progressMs = this.#options.nowMs();
      this.#start ??= { ms: this.#progressMs, bytes: this.#build.bytes };
      this.#sourceBytes = opened!.bytes ?? 0;
      this.#acknowledge();
    }
  }

  #problemOf(opened: SentState | null): string | null {
    const offer = this.#offer;
    const state = opened?.state;
    const least = opened?.parts === true ? this.unit.commit + 1 : offer?.index;
    if (state?.unit !== this.unit.unit || (offer !== null && state.index < least!))
      return 'the leader sent a different state than it offered';
    // Books lag behind their log, so a new leader's books may have these rows a little later.
    return state.index < this.#has!.index
      ? "the leader's books are behind this replica's rows"
      : null;
  }

  /** Indexing a row takes several times as long as copying it with its index. */
  #isBetterAnew({ state, parts }: SentState): boolean {
    const { transferCount, lacksRuns } = this.#has!;
    const isOwn = this.#plan.from === 'own' && this.#start === null && lacksRuns !== true;
    const isFew = transferCount > 0 && 2 * transferCount < state.transferCount;
    return isOwn && isFew && parts;
  }

  #chunk(message: SnapshotMessage): void {
    const outcome = this.#part.take(message);
    if (outcome === 'damaged') this.end('interrupted', `chunk ${message.sequence} is damaged`);
    if (outcome !== 'taken') return;
    this.#progressMs = this.#options.nowMs();
    this.#add();
  }

  /**
   * Chunks go into the new books one after the other. Each one that is added lets the source send
   * more.
   */
  #add(): void {
    const part = this.#part;
    const nowMs = this.#options.nowMs();
    const message = this.#pace.allows(nowMs) ? part.startAdding() : undefined;
    if (message === undefined) {
      if (part.isComplete) this.#finish();
      return;
    }
    const { table, body } = message;
    this.#pace.spend(body.byteLength, this.#plan.bytesPerSecond(), nowMs);
    this.#receivedBytes += body.byteLength;
    const rows = new Uint32Array(body.buffer, body.byteOffset, body.byteLength / 4);
    this.#build.add({ table, rows: rows.slice() }, (error) => {
      if (error !== null) this.#failed(error);
      else {
        part.finishAdding();
        this.#progressMs = this.#options.nowMs();
        this.#acknowledge();
        this.#add();
      }
      this.#options.wake();
    });
  }

  #allSent(message: SnapshotMessage): void {
    const outcome = this.#part.end(message);
    if (outcome === 'damaged') this.end('interrupted', 'the chunks are not those that were sent');
    else if (outcome === 'taken' && this.#part.isComplete) this.#finish();
  }

  #finish(): void {
    const { state, parts: isPart } = this.#part.opened!;
    this.#send(SnapshotKind.close, this.#part.added);
    this.#phase = isPart ? 'keeping' : 'finishing';
    if (isPart) {
      this.#build.keep(state, (error, has) => {
        if (has !== null) this.#planNextCut(has, state);
        this.#kept(error, has);
      });
      return;
    }
    this.#build.finish(state, (error) => {
      if (error !== null) this.#failed(error);
      else {
        this.#phase = 'ready';
        this.#progressMs = this.#options.nowMs();
        this.#install();
      }
      this.#options.wake();
    });
  }

  /**
   * If as many rows are booked as each part brings, the parts would never catch up. Then all
   * missing rows come in one cut, as long as that takes no longer than a cut may.
   */
  #planNextCut(has: BooksState, state: BooksState): void {
    const lacking = rowsOf(state) - rowsOf(has);
    const part = rowsOf(has) - rowsOf(this.#has!);
    const isBehind = lacking > 0 && lacking >= this.#lacking;
    this.#takesAll = isBehind && lacking <= PARTS_AT_ONCE_MAX * part;
    this.#lacking = lacking;
    this.#givers.add(this.#from);
    const fields = { from: this.#from, rows: has.transferCount, of: state.transferCount };
    const isRuns = lacking === 0 && has.lacksRuns !== true;
    const what = isRuns ? 'the sorted runs' : 'a part';
    this.#options.log('info', `unit ${this.unit.unit}: received ${what} of the snapshot`, fields);
  }

  /**
   * Installs the books once the consensus core would take them. If its term has changed, that waits
   * for the next offer.
   */
  #install(): void {
    const [offer, { unit }] = [this.#offer, this];
    const { index, term, membership } = this.#part.opened!.state;
    if (offer !== null) {
      const members = membership === null ? offer.membership : decodeMembership(membership);
      const message = { ...offer, index, logTerm: term, membership: members };
      if (!unit.wantsState(message)) return;
      unit.install(message, this.#build);
    } else if (!unit.replaceBooks(index, this.#build)) return;
    this.#options.log('info', `unit ${unit.unit}: installing books`, { index });
    this.#phase = 'ended';
    this.#plan.ended('installed', this.#from);
  }

  /** The new books can't be made, or their rows are not the source's, so nothing of them is of use. */
  #failed(error: Error): void {
    // A row that a part has left out shows only in the sums at the end.
    for (const source of this.hasKeptPart ? this.#givers : [this.#from])
      this.#plan.sources.failed(source);
    this.end('anew', error.message);
  }

  /** Tells the source how many chunks were added, so that it may send as many again. */
  #acknowledge(): void {
    this.#send(SnapshotKind.next, this.#part.added);
    this.#askedMs = this.#options.nowMs();
  }

  #repeatQuestion(): void {
    const part = this.#part;
    this.#askedMs = this.#options.nowMs();
    if (this.#phase === 'opening') this.#options.send(this.#from, part.asked!);
    else if (this.#phase !== 'copying' || part.isAllSent) return;
    else if (!part.hasWaiting) this.#send(SnapshotKind.again, part.expected);
    // Without a word the source would give up while a slow disk takes the chunks.
    else this.#acknowledge();
  }

  #send(kind: number, sequence: number, body: Uint8Array = NO_BODY): SnapshotMessage {
    const message: SnapshotMessage = {
      type: 'copy',
      unit: this.unit.unit,
      kind,
      session: this.#part.id,
      sequence,
      table: 0,
      crc: 0,
      body,
    };
    this.#options.send(this.#from, message);
    return message;
  }
}

function rowsOf({ transferCount, eventCount }: BooksState): number {
  return transferCount + eventCount;
}
