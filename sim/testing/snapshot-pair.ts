import { expect } from 'vitest';
import { votersOnly } from '../../consensus/membership.ts';
import type { ServerId, Snapshot } from '../../consensus/types.ts';
import { wordsOf } from '../../ledger/words.ts';
import { unpackStored } from '../../server/books/file/stored-row.ts';
import { valuesIn } from '../../server/books/snapshot/stored-values.ts';
import { WriteBatchMaker } from '../../server/core/books/books.fixture.ts';
import { SNAPSHOT_ROW_WORDS, SnapshotTable } from '../../server/core/books/snapshot.ts';
import type { ReceivingUnit } from '../../server/core/catch-up/receiving-unit.ts';
import { SnapshotReceiver } from '../../server/core/catch-up/snapshot-receiver.ts';
import { isForSender, SnapshotSender } from '../../server/core/catch-up/snapshot-sender.ts';
import { SnapshotKind, type SnapshotMessage } from '../../server/core/peers/messages.ts';
import { SimulatedBooks } from '../books/books.ts';
import { verifyTables } from '../check/books-verified.ts';
import { Random } from '../world/random.ts';

type WriteBatch = ReturnType<WriteBatchMaker['next']>;

const ROW_BYTES = SNAPSHOT_ROW_WORDS[SnapshotTable.transfers]! * 4;
const UNIT = 1;
const RECEIVER = 2;
const STEP_MS = 10;
/** Id of a second server that also requests a snapshot from the leader. */
const RIVAL = 4;
/**
 * Interval at which the leader repeats its offer of a snapshot, as a real one does when it hears
 * from the peer.
 */
const OFFER_MS = 300;

export interface SnapshotPairOptions {
  readonly seed: number;
  /**
   * Returns the messages that arrive in place of the one sent, to simulate loss, duplication or
   * corruption.
   */
  readonly disturb?: (message: SnapshotMessage) => readonly SnapshotMessage[];
  readonly partRows?: number;
  readonly bytesPerSecond?: number;
  /** Duration of every disk operation, at both ends. */
  readonly diskMs?: number;
}

interface Task {
  readonly dueMs: number;
  readonly run: () => void;
}

/**
 * Runs a snapshot transfer between the production sender and receiver, over a channel that may
 * lose, duplicate or corrupt messages. Servers 1 and 3 are the sources, and either can lead.
 */
export class SnapshotPair {
  readonly random: Random;
  readonly lines: string[] = [];
  readonly target: SimulatedBooks;
  /** Which of the two source servers, 1 or 3, currently leads. */
  leader: ServerId = 1;
  leads = true;
  /** The servers in the receiver's city. It is in contact with no other follower. */
  near: ServerId[] = [];
  /** Bytes that each server has sent in chunks. */
  readonly sentBytes = new Map<ServerId, number>();
  /** Whether the receiver's disk is full. */
  isDiskFull = false;
  installs = 0;
  /** Highest number of chunks that were in flight and unacknowledged at once. */
  windowMax = 0;
  /** Total number of transfers in all chunks sent. */
  sentTransfers = 0;
  nowMs = 0;
  readonly #options: SnapshotPairOptions;
  readonly #books = new Map<ServerId, SimulatedBooks>();
  readonly #sources = new Map<ServerId, SnapshotSender>();
  readonly #unit: ReceivingUnit;
  #receiver: SnapshotReceiver;
  #tasks: Task[] = [];
  #messages: {
    readonly from: ServerId;
    readonly to: ServerId;
    readonly message: SnapshotMessage;
  }[] = [];
  #taken = 0;
  #term = 9;

  constructor(options: SnapshotPairOptions) {
    this.#options = options;
    this.random = new Random(options.seed, 'copy');
    const later = (_bytes: number, run: () => void) => {
      this.#tasks.push({ dueMs: this.nowMs + (options.diskMs ?? 0), run });
    };
    this.target = new SimulatedBooks(UNIT, later);
    for (const server of [1, 3]) {
      this.#books.set(server, new SimulatedBooks(UNIT, later));
      this.restartSource(server);
    }
    const { target } = this;
    let isInstalling = false;
    this.#unit = {
      unit: UNIT,
      books: target,
      get commit() {
        return target.index();
      },
      get lastLogIndex() {
        return target.index();
      },
      get isInstalling() {
        return isInstalling;
      },
      leads: false,
      others: { leader: 0, voters: [] },
      pauseApplying: () => target.index(),
      replaceBooks: () => false,
      wantsState: (message: Snapshot) => message.index > target.index(),
      knowsRules: () => true,
      step: () => {},
      install: (_message, build) => {
        isInstalling = true;
        build.install((error) => {
          expect(error).toBe(null);
          this.installs += 1;
        });
      },
    };
    this.#receiver = this.#newReceiver();
  }

  get source(): SimulatedBooks {
    return this.#books.get(this.leader)!;
  }

  booksOf(server: ServerId): SimulatedBooks {
    return this.#books.get(server)!;
  }

  get progress() {
    return this.#receiver.progressOf(UNIT);
  }

  /** Commits the write batches to the books of both source servers. */
  book(...writeBatches: readonly WriteBatch[]): void {
    for (const books of this.#books.values()) this.writeBatch(books, writeBatches);
  }

  writeBatch(books: SimulatedBooks, writeBatches: readonly WriteBatch[]): void {
    for (const writeBatch of writeBatches) {
      let isDone = false;
      books.commit(structuredClone(writeBatch), (error) => {
        expect(error).toBe(null);
        isDone = true;
      });
      for (const task of this.#tasks.splice(-1)) task.run();
      expect(isDone).toBe(true);
    }
  }

  /** Restarts a source server, which ends its snapshot transfers. */
  restartSource(server: ServerId = this.leader): void {
    const books = this.#books.get(server)!;
    books.crash();
    const source = new SnapshotSender({
      ...this.#common(server),
      unit: () => ({ books, leads: this.leads && this.leader === server, isInstalling: false }),
      partRows: this.#options.partRows ?? 1_000_000,
    });
    this.#sources.set(server, source);
  }

  changeLeader(): void {
    this.leader = this.leader === 1 ? 3 : 1;
    this.#term += 1;
  }

  /**
   * Starts or keeps alive a snapshot transfer from the leader to another server, which never takes
   * a chunk.
   */
  sendToRival(): void {
    const nothing = { sequence: 0, table: 0, crc: 0, body: new Uint8Array(0) };
    for (const kind of [SnapshotKind.open, SnapshotKind.next]) {
      const message = { type: 'copy', unit: UNIT, session: 1, kind, ...nothing } as const;
      this.#sources.get(this.leader)!.receive(RIVAL, message);
    }
  }

  restartTarget(): void {
    this.target.crash();
    this.#receiver = this.#newReceiver();
  }

  /**
   * Runs until the snapshot is installed, or for `seconds` at most. Calls `each` after every step.
   */
  run(seconds: number, each: () => void = () => {}): void {
    const endMs = this.nowMs + seconds * 1_000;
    for (; this.nowMs < endMs && this.installs === 0; this.nowMs += STEP_MS) {
      if (this.nowMs % OFFER_MS === 0) this.#offer();
      this.#work();
      for (const { from, to, message } of this.#messages.splice(0)) {
        if (isForSender(message.kind)) this.#sources.get(to)!.receive(from, message);
        else this.#receiver.receive(from, message);
      }
      for (const source of this.#sources.values()) source.tick();
      this.#receiver.tick();
      each();
    }
  }

  /**
   * Asserts that exactly one snapshot was installed, and that the receiver's books equal the
   * leader's and pass verification.
   */
  expectSame(): void {
    expect(this.installs).toBe(1);
    const [target, source] = [this.target, this.source].map((books) => {
      const { accounts, timeouts, ...rest } = books.load();
      return { accounts: [...accounts], timeouts: [...timeouts], ...rest };
    });
    expect(target).toEqual(source);
    expect(verifyTables(this.target.tables)).toBe(null);
  }

  #newReceiver(): SnapshotReceiver {
    const receiver = new SnapshotReceiver({
      ...this.#common(RECEIVER),
      random: () => this.random.next(),
      isDiskFull: () => this.isDiskFull,
      spareBytes: () => Infinity,
      isNear: (server) => this.near.includes(server),
      isInTouch: (server) =>
        server !== RECEIVER && (server === this.leader || this.near.includes(server)),
    });
    receiver.opened(this.#unit);
    return receiver;
  }

  #common(self: ServerId) {
    return {
      send: (to: ServerId, message: SnapshotMessage) => this.#send(self, to, message),
      nowMs: () => this.nowMs,
      wake: () => {},
      bytesPerSecond: this.#options.bytesPerSecond ?? Infinity,
      log: (_level: string, text: string) => this.lines.push(text),
    };
  }

  #send(from: ServerId, to: ServerId, message: SnapshotMessage): void {
    const { kind, sequence, table, body } = message;
    if (kind === SnapshotKind.next) this.#taken = sequence;
    if (kind === SnapshotKind.chunk) {
      this.windowMax = Math.max(this.windowMax, sequence + 1 - this.#taken);
      if (table === SnapshotTable.transfers) this.sentTransfers += body.byteLength / ROW_BYTES;
      if (table === SnapshotTable.transferBlocks) {
        for (const value of valuesIn(wordsOf(body)))
          this.sentTransfers += unpackStored(...value)!.count;
      }
      this.sentBytes.set(from, (this.sentBytes.get(from) ?? 0) + body.byteLength);
    }
    const { disturb = (sent: SnapshotMessage) => [sent] } = this.#options;
    for (const arriving of disturb(message)) this.#messages.push({ from, to, message: arriving });
  }

  #offer(): void {
    if (!this.leads) return;
    const offer: Snapshot = {
      type: 'snapshot',
      from: this.leader,
      to: RECEIVER,
      term: this.#term,
      index: this.source.index(),
      logTerm: 3,
      membership: votersOnly([1, 2, 3]),
    };
    this.#receiver.offered(this.#unit, offer);
  }

  #work(): void {
    const due = this.#tasks.filter(({ dueMs }) => dueMs <= this.nowMs);
    this.#tasks = this.#tasks.filter(({ dueMs }) => dueMs > this.nowMs);
    for (const { run } of due) run();
  }
}

const WRITE_BATCHES = [300, 8_000, 6_000, 9_000];
export const TRANSFERS = 23_300;

export function someWriteBatches(seed: number): WriteBatch[] {
  const maker = new WriteBatchMaker(UNIT, { seed });
  return WRITE_BATCHES.map((transfers) => maker.next({ accounts: 40, transfers }));
}
