/** A replica for tests, on a simulated disk that loses unsynced writes at a crash. */
import { decodeMembership } from '../membership.ts';
import { Raft, type RaftConfig, type RaftStatus } from '../raft.ts';
import {
  type Entry,
  EntryKind,
  type HardState,
  type LogPosition,
  type LogStore,
  type Membership,
  type Message,
  type RaftOutput,
  type ServerId,
  type SnapshotMeta,
  type TraceEvent,
} from '../types.ts';

const NEW_HARD: HardState = { term: 0, vote: 0, commit: 0 };

export const encode = (text: string): Uint8Array => new TextEncoder().encode(text);
export const decode = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

/** Formats an entry as `term:payload`. */
export const entryText = (entry: Entry): string => `${entry.term}:${decode(entry.payload)}`;

/**
 * An in-memory `LogStore`. Entries up to `base` are compacted, and `start` is the membership as of
 * `base`.
 */
export class ArrayLog implements LogStore {
  entriesHeld: Entry[];
  base: number;
  baseTerm: number;
  start: Membership | null = null;

  constructor(entries: readonly Entry[] = [], base = 0, baseTerm = 0) {
    this.entriesHeld = [...entries];
    this.base = base;
    this.baseTerm = baseTerm;
  }

  firstIndex(): number {
    return this.base + 1;
  }

  lastIndex(): number {
    return this.base + this.entriesHeld.length;
  }

  term(index: number): number {
    if (index === this.base) return this.baseTerm;
    const entry = this.entriesHeld[index - this.base - 1];
    if (entry === undefined)
      throw new Error(`store: term(${index}) outside [${this.base}, ${this.lastIndex()}]`);
    return entry.term;
  }

  entries(lo: number, hi: number, maxBytes: number): Entry[] {
    if (lo < this.firstIndex() || hi > this.lastIndex() + 1)
      throw new Error(`store: entries(${lo}, ${hi})`);
    const found: Entry[] = [];
    let bytes = 0;
    for (let index = lo; index < hi; index++) {
      const entry = this.entriesHeld[index - this.base - 1] as Entry;
      bytes += entry.payload.byteLength;
      if (found.length > 0 && bytes > maxBytes) break;
      found.push(entry);
    }
    return found;
  }

  /** Appends entries, first truncating the log from the first one's index. */
  write(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    if (first.index > this.lastIndex() + 1) throw new Error(`store: gap before ${first.index}`);
    this.entriesHeld.length = first.index - this.base - 1;
    this.entriesHeld.push(...entries);
  }

  startMembership(): Membership | null {
    return this.start;
  }

  memberships(): readonly Entry[] {
    return this.entriesHeld.filter(({ kind }) => kind === EntryKind.membership);
  }

  /**
   * Returns the membership at the log's end, which is `configured` where no entry says otherwise.
   */
  membership(configured: Membership): Membership {
    const last = this.memberships().at(-1);
    return last === undefined ? (this.start ?? configured) : decodeMembership(last.payload);
  }

  /** Returns the snapshot of the last compaction, the only one that can be sent. */
  snapshot(): SnapshotMeta | null {
    if (this.base === 0 || this.start === null) return null;
    return { index: this.base, term: this.baseTerm, membership: this.start };
  }

  /**
   * Drops the entries up to `index`. The membership there is `configured` unless an entry says
   * otherwise.
   */
  compact(index: number, configured: Membership): void {
    const term = this.term(index);
    const gone = this.entriesHeld.splice(0, index - this.base);
    const last = gone.findLast(({ kind }) => kind === EntryKind.membership);
    this.start = last === undefined ? (this.start ?? configured) : decodeMembership(last.payload);
    this.base = index;
    this.baseTerm = term;
  }

  install(meta: SnapshotMeta): void {
    this.entriesHeld = [];
    this.base = meta.index;
    this.baseTerm = meta.term;
    this.start = meta.membership;
  }
}

function copyOf(log: ArrayLog): ArrayLog {
  const copy = new ArrayLog(log.entriesHeld, log.base, log.baseTerm);
  copy.start = log.start;
  return copy;
}

/** Returns command entries with these terms from index `from`, each with its index as payload. */
export function entriesOf(terms: readonly number[], from = 1): Entry[] {
  return terms.map((term, i) => ({
    term,
    index: from + i,
    kind: 1,
    payload: encode(`${from + i}`),
  }));
}

export interface NodeOptions {
  readonly entries?: readonly Entry[];
  readonly hard?: HardState;
  readonly applied?: number;
  /**
   * Whether the store exposes entries as soon as they are accepted, instead of once they are
   * durable. Raft must work either way.
   */
  readonly showEarly?: boolean;
}

export class SimNode {
  readonly config: RaftConfig;
  /** The state that survives a crash. */
  readonly disk: { hard: HardState; log: ArrayLog };
  /** The last hard state written. Without a sync it may or may not survive a crash. */
  hardWritten: HardState;
  /** The entries that the replica has accepted: on the disk, or being written. */
  accepted: ArrayLog;
  /** The log with all completed writes. It differs from the disk only with `skipDurability`. */
  #cached: ArrayLog;
  raft: Raft;
  alive = true;
  /** The outputs that are not on the disk yet, oldest first. */
  pending: RaftOutput[] = [];
  /** The messages that were sent since the last `take`. */
  sent: Message[] = [];
  applied: Entry[] = [];
  /** The applied index with which the state machine restarts after a crash. */
  booksIndex: number;
  reads: { context: number; index: number }[] = [];
  readsDropped: number[] = [];
  events: TraceEvent[] = [];
  /**
   * Plants a bug: writes are reported as durable without a sync, so that a crash loses vote, term
   * and entries.
   */
  skipDurability = false;
  onEvent: (event: TraceEvent) => void = () => {};
  onApply: (entry: Entry) => void = () => {};
  onOutput: (output: RaftOutput) => void = () => {};
  /** Called before entries are written, while `accepted` still has their predecessors. */
  onWrite: (entries: readonly Entry[]) => void = () => {};
  onSynced: (output: RaftOutput) => void = () => {};
  /** Returns the entries that a snapshot represents, as if the replica had applied them. */
  stateOf: (meta: SnapshotMeta) => readonly Entry[] = (meta) =>
    entriesOf(new Array<number>(meta.index).fill(meta.term));
  /** Whether the disk has lost entries, so that the next start must recover. */
  recovering = false;
  isUnconfirmed = false;
  /** The log's end before it lost entries, or null if unknown. */
  held: LogPosition | null = null;
  showEarly: boolean;

  constructor(config: RaftConfig, options: NodeOptions = {}) {
    this.config = { ...config, trace: (event) => this.#record(event) };
    this.disk = { hard: options.hard ?? NEW_HARD, log: new ArrayLog(options.entries) };
    this.hardWritten = this.disk.hard;
    this.accepted = new ArrayLog(options.entries);
    this.#cached = this.accepted;
    this.booksIndex = options.applied ?? 0;
    this.showEarly = options.showEarly ?? false;
    this.applied = this.disk.log.entriesHeld.slice(0, this.booksIndex);
    this.raft = this.#start();
  }

  get id(): ServerId {
    return this.config.self;
  }

  status(): RaftStatus {
    return this.raft.status();
  }

  #start(): Raft {
    this.accepted = copyOf(this.disk.log);
    this.#cached = copyOf(this.disk.log);
    const store = this.showEarly ? this.accepted : this.#cached;
    // The state machine holds only what was committed, though that commit index may not be synced.
    const { hard } = this.disk;
    const commit = Math.max(hard.commit, this.booksIndex);
    const lost = this.recovering ? { held: this.held, isUnconfirmed: this.isUnconfirmed } : null;
    return new Raft(this.config, store, { ...hard, commit }, this.booksIndex, lost);
  }

  #record(event: TraceEvent): void {
    this.events.push(event);
    this.onEvent(event);
  }

  /** Takes all outputs, sends and applies, and leaves the writes pending. */
  pump(): void {
    while (this.alive && this.raft.hasOutput()) {
      const output = this.raft.takeOutput();
      this.onOutput(output);
      this.sent.push(...output.sendNow);
      if (output.snapshot !== null) {
        this.accepted.install(output.snapshot);
        this.applied = [...this.stateOf(output.snapshot)];
      }
      this.onWrite(output.entries);
      this.accepted.write(output.entries);
      for (const entry of output.committed) {
        if (entry.index !== this.applied.length + 1) {
          throw new Error(`server ${this.id}: applied ${entry.index} after ${this.applied.length}`);
        }
        this.applied.push(entry);
        this.onApply(entry);
      }
      if (output.committed.length > 0) this.raft.appliedTo(this.applied.length);
      this.reads.push(...output.reads);
      this.readsDropped.push(...output.readsDropped);
      this.pending.push(output);
    }
  }

  /** Completes the oldest `count` pending writes, and sends their messages. */
  sync(count = this.pending.length): void {
    for (let done = 0; done < count && this.pending.length > 0 && this.alive; done++) {
      const output = this.pending.shift() as RaftOutput;
      this.#write(output);
      this.onSynced(output);
      if (output.durable !== null) this.raft.durable(output.durable.term, output.durable.index);
      for (const message of output.sendAfterDurable) {
        if (message.to === this.id) this.raft.step(message);
        else this.sent.push(message);
      }
    }
  }

  #write(output: RaftOutput): void {
    if (output.entries.length > 0 && !output.mustSync) throw new Error('entries without a sync');
    if (output.snapshot !== null) this.#cached.install(output.snapshot);
    this.#cached.write(output.entries);
    if (this.skipDurability) return;
    if (output.snapshot !== null) {
      this.disk.log.install(output.snapshot);
      this.booksIndex = output.snapshot.index;
    }
    if (output.recovered) this.recovering = false;
    this.disk.log.write(output.entries);
    if (output.hardState !== null) this.hardWritten = output.hardState;
    if (output.mustSync) this.disk.hard = this.hardWritten;
  }

  /** Compacts the log up to `index`, which the state machine holds from now on. */
  compact(index: number): void {
    for (const log of new Set([this.disk.log, this.accepted, this.#cached]))
      log.compact(index, this.config.membership);
    this.booksIndex = Math.max(this.booksIndex, index);
  }

  settle(): void {
    while (this.alive && (this.raft.hasOutput() || this.pending.length > 0)) {
      this.pump();
      this.sync();
    }
  }

  /** Settles, and returns the messages that were sent since the last call. */
  flush(): Message[] {
    this.settle();
    return this.take();
  }

  take(): Message[] {
    const { sent } = this;
    this.sent = [];
    return sent;
  }

  /**
   * Crashes the replica. The first `survivors` pending writes reach the disk, but are not
   * acknowledged.
   */
  crash(survivors = 0): void {
    for (const output of this.pending.slice(0, survivors)) this.#write(output);
    this.alive = false;
    this.pending = [];
    this.sent = [];
    this.hardWritten = this.disk.hard;
    this.booksIndex = Math.min(this.booksIndex, this.disk.log.lastIndex());
    this.applied.length = Math.min(this.applied.length, this.booksIndex);
    this.accepted = copyOf(this.disk.log);
  }

  /**
   * Makes a crashed replica lose its entries after `index`, except for those in its state machine.
   * Term and vote survive. With `knows` it still knows how far its log went.
   */
  loseEntries(index: number, knows = false): void {
    const { log } = this.disk;
    this.held = knows ? { term: log.term(log.lastIndex()), index: log.lastIndex() } : null;
    const kept = Math.max(index, log.base, this.booksIndex);
    log.entriesHeld.length = Math.min(log.entriesHeld.length, kept - log.base);
    this.accepted = copyOf(log);
    this.recovering = true;
  }

  restart(): void {
    this.alive = true;
    this.raft = this.#start();
  }
}
