import { decodeMembership, votersOf } from '../../../consensus/membership.ts';
import type { ServerId, Snapshot } from '../../../consensus/types.ts';
import type { BooksBuild, BooksState } from '../books/snapshot.ts';
import { SNAPSHOT_REFUSED_MS, SNAPSHOT_RETRY_MS, SNAPSHOT_SILENCE_MS_MAX } from '../limits.ts';
import type { LogLine } from '../log-line.ts';
import { SnapshotKind, type SnapshotMessage } from '../peers/messages.ts';
import { IncomingPart } from './incoming-part.ts';
import { messageOf } from './message.ts';
import type { ReceivingUnit } from './receiving-unit.ts';
import { SnapshotThrottle } from './snapshot-throttle.ts';
import type { SnapshotSourceOptions, SnapshotSources } from './sources.ts';
import { asciiText, decodeState, encodeState, type SnapshotHandshake } from './state-text.ts';

export interface IncomingSnapshotOptions extends SnapshotSourceOptions {
  send(to: ServerId, message: SnapshotMessage): void;
  readonly nowMs: () => number;
  random(): number;
  wake(): void;
  readonly log: LogLine;
}

/**
 * How an attempt to fetch a Raft snapshot ended:
 * - installed: it was passed on to replace the replica's database.
 * - interrupted, refused: the rows saved so far are kept for the next attempt.
 * - given up: they are discarded.
 * - anew: they are discarded, and the next attempt must start empty instead of from the replica's
 *   existing rows.
 */
export type SnapshotEnd = 'installed' | 'interrupted' | 'refused' | 'given up' | 'anew';

export interface SnapshotPlan {
  readonly unit: ReceivingUnit;
  /**
   * The leader's InstallSnapshot message. Null for a repair, where the replica's log is current but
   * its books are corrupt.
   */
  readonly offer: Snapshot | null;
  readonly from: 'own' | 'nothing';
  readonly sources: SnapshotSources;
  /** Returns this snapshot's share of the server's rate limit. */
  bytesPerSecond(): number;
  ended(how: SnapshotEnd, source: ServerId): void;
}

export interface SnapshotProgress {
  readonly from: ServerId;
  readonly bytesPerSecond: number;
  /** Estimated time to completion, or null if there is no estimate yet. */
  readonly secondsLeft: number | null;
}

/**
 * The phases of receiving a snapshot, which comes in parts. A repair fetches one to replace a
 * corrupt database.
 * - building: the new database is prepared, with the rows that the replica already has.
 * - yielding: a repair has all but the final part, and waits until another server leads the unit.
 * - opening: a part has been requested from a source.
 * - copying: chunks are arriving.
 * - keeping: a complete part is being made durable, before the next is requested.
 * - finishing: the final part has arrived and is being verified.
 * - ready: the database is installed once a leader offers a snapshot, or, in a repair, the log
 *   reaches its index.
 */
type Phase =
  'building' | 'yielding' | 'opening' | 'copying' | 'keeping' | 'finishing' | 'ready' | 'ended';

/**
 * A snapshot is fetched in batches of rows (parts), which never ends if new transfers are booked as
 * fast as they arrive. The receiver then requests all the rest at once, provided that it amounts to
 * at most this many batches.
 */
const PARTS_AT_ONCE_MAX = 64;

/**
 * Fetches a Raft snapshot for one replica in resumable batches of rows (parts), builds a new
 * database from it, and installs that.
 */
export class IncomingSnapshot {
  readonly unit: ReceivingUnit;
  readonly #plan: SnapshotPlan;
  readonly #options: IncomingSnapshotOptions;
  readonly #build: BooksBuild;
  readonly #limiter = new SnapshotThrottle();
  /** Followers that could not supply the snapshot's next batch of rows, and are not asked again. */
  readonly #exhausted = new Set<ServerId>();
  /**
   * Servers that supplied the snapshot's rows saved so far. All are suspect if the final checksums
   * don't match.
   */
  readonly #suppliers = new Set<ServerId>();
  /**
   * The newest InstallSnapshot message from a leader. Null if the snapshot is fetched unasked, to
   * replace a corrupt database.
   */
  #offer: Snapshot | null;
  #from: ServerId = 0;
  #phase: Phase = 'building';
  #part: IncomingPart;
  /**
   * Summary of the rows that the new database already has. It is sent with each request, so that
   * they are skipped. The sender's database must be at this log index or later.
   */
  #has: BooksState | null = null;
  /**
   * Number of the sender's transfers and events that were still missing after the last batch of
   * rows. If it stops falling, fetching in batches is not catching up.
   */
  #missingRows = Number.POSITIVE_INFINITY;
  /**
   * Whether the next request is for the whole rest of the snapshot, because fetching it in batches
   * of rows is not catching up.
   */
  #takesAll = false;
  /** Time of the last progress, for the silence timeout. */
  #progressMs: number;
  #requestMs: number;
  /**
   * When the snapshot's download began, and the new database's size at that time. Used to estimate
   * the time left.
   */
  #start: { readonly ms: number; readonly bytes: number } | null = null;
  #receivedBytes = 0;
  #sourceBytes = 0;

  constructor(plan: SnapshotPlan, options: IncomingSnapshotOptions) {
    this.unit = plan.unit;
    this.#plan = plan;
    this.#options = options;
    this.#offer = plan.offer;
    this.#part = new IncomingPart(options.random());
    this.#progressMs = options.nowMs();
    this.#requestMs = this.#progressMs;
    this.#build = plan.unit.books.build(plan.from);
    const why = plan.offer === null ? ', which are corrupt here' : '';
    options.log('info', `unit ${plan.unit.unit}: receiving a snapshot of the books${why}`);
    this.#build.open((error, has) => this.#kept(error, has));
  }

  /** Whether the whole snapshot has arrived. */
  get isWhole(): boolean {
    return this.#phase === 'finishing' || this.#phase === 'ready';
  }

  get hasKeptPart(): boolean {
    return this.#suppliers.size > 0;
  }

  /**
   * Whether this server must not lead the Raft group now, because it is replacing its corrupt
   * database with a snapshot. The end of that snapshot must come from another server as leader,
   * while this one pauses applying entries.
   */
  get mustFollow(): boolean {
    if (this.#offer !== null) return false;
    return this.#phase === 'yielding' ? this.unit.leads : this.#part.opened?.parts === false;
  }

  /**
   * The transfer's source and speed. The time left is extrapolated from how fast the new books grow
   * towards the source's size.
   */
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
    const oldLeader = this.#leader;
    if (this.#offer === null) this.unit.pauseApplying(false);
    if (offer.term > (this.#offer?.term ?? 0)) this.#offer = offer;
    if (this.#phase === 'ready') this.#install();
    else if (this.#isAsking && this.#from === oldLeader && this.#leader !== oldLeader) {
      // A deposed leader can still finish an intermediate part.
      if (this.#part.opened?.parts === true && this.#options.isInTouch(oldLeader)) return;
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
    // Another leader may have sent the missing log entries meanwhile.
    if (this.#offer !== null && opened !== null && this.unit.commit >= opened.state.index)
      this.end('given up', 'the replica has caught up from the log meanwhile');
    else if (this.#phase === 'yielding') {
      if (this.#leader !== 0) this.#request();
      else if (isSilent) this.end('interrupted', 'no other server leads the unit');
    } else if (isSilent && this.#isWaiting) {
      this.#plan.sources.failed(this.#from);
      this.end('interrupted', `server ${this.#from} has stopped sending`);
    } else if (this.#phase === 'ready' && this.#offer === null) this.#install();
    else if (nowMs - this.#requestMs > SNAPSHOT_RETRY_MS) this.#repeatRequest();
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

  /**
   * Stops building the new database, and keeps the rows saved so far for the next start. Call it on
   * an orderly shutdown.
   */
  stop(): void {
    this.#build.pause();
  }

  get #leader(): ServerId {
    return this.#offer?.from ?? this.unit.others.leader;
  }

  get #isAsking(): boolean {
    return this.#phase === 'opening' || this.#phase === 'copying';
  }

  /**
   * Whether the snapshot transfer waits for its source, or to be installed, so that the silence
   * timeout applies. Local work on the new books has no timeout.
   */
  get #isWaiting(): boolean {
    return this.#phase === 'ready' || (this.#isAsking && this.#part.isIdle);
  }

  /**
   * Callback for when the new database has been opened, or has durably stored a batch of rows.
   * `has` summarizes its rows. Requests the snapshot's next batch, or gives up on `error`.
   */
  #kept(error: Error | null, has: BooksState | null): void {
    this.#has = has;
    if (error === null) this.#request();
    else this.#failed(error);
    this.#options.wake();
  }

  /**
   * Chooses a server, and requests the snapshot's next batch of rows (part) from it. Earlier
   * batches may come from any replica, but the final one, which fixes the snapshot's log index,
   * must come from the leader. A follower's state may be newer than the log of a deposed leader,
   * which would then count on entries that it doesn't have.
   */
  #request(): void {
    const [offer, leader] = [this.#offer, this.#leader];
    const voters = offer === null ? this.unit.others.voters : votersOf(offer.membership);
    const hasParts = !this.#takesAll && this.#missingRows > 0;
    const followers = hasParts ? voters.filter((server) => !this.#exhausted.has(server)) : [];
    this.#from = this.#plan.sources.choose(leader, followers);
    this.#part = new IncomingPart(this.#options.random());
    this.#progressMs = this.#options.nowMs();
    this.#requestMs = this.#progressMs;
    this.#phase = this.#from === 0 ? 'yielding' : 'opening';
    if (this.#from === 0) return;
    // Repaired books replace the state machine's state, so they must not be behind it.
    const applied = this.unit.pauseApplying(offer === null && this.#from === leader);
    const index = Math.max(this.#has!.index, this.#from === leader ? applied : 0);
    // A repair is not urgent, and builds its own indexes, in case the indexes are what is wrong.
    const form = offer === null && this.#has!.lacksRuns !== true ? 'blocks' : 'runs';
    const body = encodeState({ state: { ...this.#has!, index }, parts: !this.#takesAll, form });
    this.#part.request = this.#send(SnapshotKind.open, 0, body);
  }

  #refused(reason: string): void {
    const text = `server ${this.#from} refuses: ${reason}`;
    if (this.#phase === 'opening') this.#tryAnother('refused', text);
    else {
      this.#plan.sources.failed(this.#from);
      this.end('interrupted', text);
    }
  }

  #tryAnother(how: 'refused' | 'interrupted', reason: string): void {
    if (this.#from === this.#leader) this.end(how, reason);
    else {
      this.#send(SnapshotKind.close, 0);
      this.#exhausted.add(this.#from);
      this.#request();
    }
  }

  #opened(opened: SnapshotHandshake | null): void {
    const problem = this.#problemOf(opened);
    if (problem !== null) this.#tryAnother('interrupted', problem);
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

  #problemOf(opened: SnapshotHandshake | null): string | null {
    const offer = this.#offer;
    const state = opened?.state;
    const least = opened?.parts === true ? this.unit.commit + 1 : offer?.index;
    if (state?.unit !== this.unit.unit || (offer !== null && state.index < least!))
      return 'the leader sent a different state than it offered';
    // Books lag behind their log, so a new leader's books may get these rows a little later.
    return state.index < this.#has!.index
      ? "the leader's books are behind this replica's rows"
      : null;
  }

  /**
   * Whether to discard the replica's existing rows and copy everything, because it has fewer than
   * half. Indexing a row takes several times as long as copying it with its index.
   */
  #isBetterAnew({ state, parts }: SnapshotHandshake): boolean {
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
   * Adds the queued chunks to the new books, one at a time and within the rate limit. Each is then
   * acknowledged, which opens the source's send window.
   */
  #add(): void {
    const part = this.#part;
    const nowMs = this.#options.nowMs();
    const message = this.#limiter.allows(nowMs) ? part.startAdding() : undefined;
    if (message === undefined) {
      if (part.isComplete) this.#finish();
      return;
    }
    const { table, body } = message;
    this.#limiter.spend(body.byteLength, this.#plan.bytesPerSecond(), nowMs);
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
        if (has !== null) this.#planNextPart(has, state);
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
   * Decides, after a batch of a snapshot's rows is stored, whether to request all the rest at once.
   * It does so if the number of missing rows has stopped falling, and they amount to at most
   * PARTS_AT_ONCE_MAX batches.
   */
  #planNextPart(has: BooksState, state: BooksState): void {
    const missing = rowsOf(state) - rowsOf(has);
    const part = rowsOf(has) - rowsOf(this.#has!);
    const isBehind = missing > 0 && missing >= this.#missingRows;
    this.#takesAll = isBehind && missing <= PARTS_AT_ONCE_MAX * part;
    this.#missingRows = missing;
    this.#suppliers.add(this.#from);
    const fields = { from: this.#from, rows: has.transferCount, of: state.transferCount };
    const isRuns = missing === 0 && has.lacksRuns !== true;
    const what = isRuns ? 'the sorted runs' : 'a part';
    this.#options.log('info', `unit ${this.unit.unit}: received ${what} of the snapshot`, fields);
  }

  /**
   * Installs the finished books if Raft would accept them as a snapshot. If the term has changed,
   * installation waits for the leader's next offer.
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

  /**
   * Discards the new books because they can't be built or don't match the source, and counts a
   * failure against the sources.
   */
  #failed(error: Error): void {
    // A row missing from any part shows only in the final checksums, so all sources are suspect.
    for (const source of this.hasKeptPart ? this.#suppliers : [this.#from])
      this.#plan.sources.failed(source);
    this.end('anew', error.message);
  }

  /** Reports to the source how many chunks have been added, which advances its send window. */
  #acknowledge(): void {
    this.#send(SnapshotKind.next, this.#part.added);
    this.#requestMs = this.#options.nowMs();
  }

  #repeatRequest(): void {
    const part = this.#part;
    this.#requestMs = this.#options.nowMs();
    if (this.#phase === 'opening') this.#options.send(this.#from, part.request!);
    else if (this.#phase !== 'copying' || part.isAllSent) return;
    else if (!part.hasWaiting) this.#send(SnapshotKind.again, part.expected);
    // Keepalive: the source would otherwise time out while a slow disk stores the chunks.
    else this.#acknowledge();
  }

  #send(kind: number, sequence: number, body: Uint8Array = new Uint8Array(0)): SnapshotMessage {
    const key = { unit: this.unit.unit, id: this.#part.id };
    const message = messageOf(key, { kind, sequence, body });
    this.#options.send(this.#from, message);
    return message;
  }
}

function rowsOf({ transferCount, eventCount }: BooksState): number {
  return transferCount + eventCount;
}
