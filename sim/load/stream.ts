import type { ServerId } from '../../consensus/types.ts';
import { ResultWord } from '../../ledger/layout.ts';
import { TransferStatus } from '../../ledger/status.ts';
import { Pace } from '../../proto/flow/pace.ts';
import type { PauseHistory } from '../../proto/flow/pause-history.ts';
import type { EvenkeelError } from '../../server/core/error.ts';
import type { Gateway, RequestHandle } from '../../server/core/gateway/api.ts';
import { hasResult, isAboutOne, routeOf } from '../../server/core/gateway/bundle.ts';
import type { Server } from '../../server/core/server/server.ts';
import type { Random } from '../world/random.ts';
import type { World } from '../world/world.ts';
import type { LoadNotes } from './notes.ts';
import {
  connectTimeoutUs,
  FINAL_ERRORS,
  PASSING_ERRORS,
  PING_US,
  retryDelayUs,
  SILENCE_TIMEOUT_US,
  STREAM_PACE,
  stallTimeoutUs,
} from './policy.ts';
import { Outcome } from './request-log.ts';
import type { Requests } from './requests.ts';
import type { Wire } from './wire.ts';

const CAUTIOUS_WINDOW = 16;
const DEFECTS_MAX = 3;
/** Rows that were sent leave the queue so many at a time. */
const COMPACT_AT = 4_096;

export interface ClientOptions {
  /** Servers know a client's connections by this name. */
  readonly peer: string;
  readonly pauses: PauseHistory<ServerId>;
  readonly world: World;
  readonly requests: Requests;
  readonly wire: Wire;
  readonly notes: LoadNotes;
  readonly random: Random;
  /** A client tries a request for so long before it gives it up. */
  readonly retryWindowMs: number;
  /** This share of messages asks for balances. */
  readonly balances: number;
  /**
   * Single transfers go out each so many ms, together in one request. With 1 each goes alone, as
   * soon as it is due.
   */
  readonly batchMs: number;
  /** If that request is a bundle, the server splits it by this map of slots. */
  readonly bundleSlots: Uint16Array | null;
  /** The nearest server comes first. After a promotion the successor replaces all others here. */
  readonly addresses: readonly ServerId[];
  /** The client has found a process at this address. */
  reached(server: ServerId): void;
  /** The delay is that of one way. */
  delayUs(server: ServerId): number;
  nowMs(): number;
  /** The stream tells of each request that has its final answer or was given up. */
  settle(row: number, outcome: number, delayUs: number): void;
}

interface Sent {
  readonly row: number;
  readonly sentUs: number;
  handle: RequestHandle | null;
}

interface Connection {
  readonly to: ServerId;
  readonly process: Server;
  readonly openUs: number;
  readonly delayUs: number;
  heardUs: number;
  pingUs: number;
  answered: boolean;
  /** The youngest message that is answered was sent at this time. */
  answeredSentUs: number;
}

/** A stream carries single transfers, see policy.ts. */
export class Stream {
  readonly #options: ClientOptions;
  /** Rows from `#head` on are to be sent on the present connection. */
  #queue: number[] = [];
  #head = 0;
  /**
   * Requests that are unanswered on the present connection stand here in order. All rows of the
   * queue are younger.
   */
  readonly #sent = new Set<Sent>();
  #connection: Connection | null = null;
  #retryUs = 0;
  #failures = 0;
  /** The way through the addresses begins at this index. */
  #start = 0;
  #progressUs = 0;
  readonly #pace = new Pace(STREAM_PACE);
  /** A server had these rows on an earlier connection, and didn't answer. */
  readonly #mayBeDone = new Set<number>();
  /** Servers failed at a row so often. */
  readonly #defects = new Map<number, number>();

  constructor(options: ClientOptions) {
    this.#options = options;
  }

  get idle(): boolean {
    return this.#head === this.#queue.length && this.#sent.size === 0;
  }

  /** Calls start at the address that answered last, too. */
  get preferred(): number {
    return this.#start;
  }

  push(row: number): void {
    this.#queue.push(row);
  }

  /** The load calls this each millisecond in which something is unanswered. */
  tick(): void {
    if (this.idle) return;
    const { nowUs } = this.#options.world.scheduler;
    if (this.#connection !== null) this.#checkConnection(this.#connection, nowUs);
    if (this.#connection === null && nowUs >= this.#retryUs) this.#connect(nowUs);
    if (this.#connection !== null && nowUs >= this.#connection.openUs)
      this.#flush(this.#connection);
    // Requests expire after the flush, so that what finds room goes out, however long answers took
    // before.
    this.#expire();
  }

  // --- connection ---

  #connect(nowUs: number): void {
    const { addresses, world } = this.#options;
    const to = addresses[(this.#start + this.#failures) % addresses.length]!;
    const delayUs = this.#options.delayUs(to);
    const openUs = nowUs + 2 * delayUs;
    const { server: process, swallowsConnections, counts } = world.host(to);
    if (swallowsConnections) {
      counts.swallowed += 1;
      this.#failed(connectTimeoutUs(this.#failures, addresses.length));
      return;
    }
    if (process === null) {
      this.#failed(2 * delayUs);
      return;
    }
    this.#options.reached(to);
    this.#connection = {
      to,
      process,
      openUs,
      delayUs,
      heardUs: openUs,
      pingUs: openUs,
      answered: false,
      answeredSentUs: 0,
    };
  }

  #checkConnection(connection: Connection, nowUs: number): void {
    const { addresses, pauses, world } = this.#options;
    const host = world.host(connection.to);
    if (host.server !== connection.process || !addresses.includes(connection.to)) {
      this.#failed(0);
      return;
    }
    if (host.swallowsConnections) {
      this.#startAnew();
      return;
    }
    if (nowUs < connection.openUs) return;
    while (nowUs - connection.pingUs >= PING_US) {
      connection.pingUs += PING_US;
      const silentUs = connection.pingUs - connection.heardUs;
      if (isDead(pauses, connection.to, silentUs, nowUs)) {
        this.#failed(0);
        return;
      }
      if (host.isPaused) continue;
      pauses.heardAfter(connection.to, (silentUs - PING_US) / 1_000, nowUs / 1_000);
      connection.heardUs = connection.pingUs;
    }
    const [oldest] = this.#sent;
    if (oldest === undefined) return;
    const silentUs = nowUs - this.#progressUs;
    const overtakenUs = connection.answeredSentUs - oldest.sentUs;
    const stallUs = stallTimeoutUs(this.#failures, addresses.length);
    if (Math.max(silentUs, overtakenUs) > stallUs) this.#failed(0);
  }

  /**
   * The client is now like another process that has the same to ask, and has yet to learn who
   * answers.
   */
  #startAnew(): void {
    this.#start = 0;
    this.#failures = 0;
    this.#reconnect(0);
  }

  #failed(afterUs: number): void {
    this.#failures += 1;
    const { addresses, random } = this.#options;
    this.#reconnect(afterUs + retryDelayUs(this.#failures, addresses.length, random));
  }

  #reconnect(delayUs: number): void {
    const connection = this.#connection;
    this.#connection = null;
    const { outcome } = this.#options.requests;
    const sent = [...this.#sent];
    for (const { row } of sent) this.#mayBeDone.add(row);
    const rows = [...sent.map(({ row }) => row), ...this.#queue.slice(this.#head)];
    this.#queue = rows.filter((row) => outcome[row] === Outcome.open);
    this.#head = 0;
    this.#sent.clear();
    if (connection !== null) this.#abandon(connection, sent);
    this.#retryUs = this.#options.world.scheduler.nowUs + delayUs;
  }

  /** A server that still runs finds the stream ended and lets go of what it has. */
  #abandon({ to, process }: Connection, sent: readonly Sent[]): void {
    if (this.#options.world.host(to).server !== process) return;
    for (const { handle } of sent) handle?.cancel();
  }

  // --- sending ---

  #flush(connection: Connection): void {
    const { batchMs, world } = this.#options;
    if (Math.round(this.#options.nowMs()) % batchMs !== 0) return;
    const room = Math.max(Math.floor(this.#pace.limit) - this.#sent.size, 0);
    const end = Math.min(this.#queue.length, this.#head + room);
    if (this.#head >= end) return;
    const { nowUs } = world.scheduler;
    if (this.#sent.size === 0) this.#progressUs = nowUs;
    const batch: Sent[] = [];
    const nowMs = this.#options.nowMs();
    for (; this.#head < end; this.#head += 1) {
      const row = this.#queue[this.#head]!;
      this.#options.requests.sent(row, nowMs);
      const sent: Sent = { row, sentUs: nowUs, handle: null };
      batch.push(sent);
      this.#sent.add(sent);
    }
    if (this.#head >= COMPACT_AT || this.#head === this.#queue.length) {
      this.#queue.splice(0, this.#head);
      this.#head = 0;
    }
    if (connection.delayUs === 0) this.#hand(connection, batch);
    else {
      world.scheduler.after(connection.delayUs, `clients at server ${connection.to}`, () =>
        this.#hand(connection, batch),
      );
    }
  }

  /** The server reads the messages, unless its process is another by now. */
  #hand(connection: Connection, batch: readonly Sent[]): void {
    if (this.#connection !== connection) return;
    const host = this.#options.world.host(connection.to);
    if (host.server !== connection.process) return;
    const read = (gateway: Gateway) => {
      if (this.#connection === connection) this.#submit(gateway, connection, batch);
    };
    host.serve(read, { peer: this.#options.peer, isStream: true });
  }

  #submit(gateway: Gateway, connection: Connection, batch: readonly Sent[]): void {
    const { balances, batchMs, bundleSlots, random, wire } = this.#options;
    const wantsBalances = (): boolean => balances > 0 && random.chance(balances);
    if (bundleSlots === null) {
      for (const request of batchMs > 1 ? this.#byPast(batch) : batch.map((sent) => [sent]))
        this.#request(gateway, connection, request, wantsBalances());
      return;
    }
    const hasBalances = wantsBalances();
    const byPairs = hasBalances || gateway.bundlesByDebitUnit !== true;
    const route = ({ row }: Sent): number =>
      routeOf(wire.records(row), 0, bundleSlots, byPairs) ?? -1 - row;
    for (const part of Map.groupBy(batch, route).values())
      this.#request(gateway, connection, part, hasBalances);
  }

  /** What a bundle leaves without a result goes again alone, as in server/api/services/submit.ts. */
  #request(gateway: Gateway, connection: Connection, all: Sent[], balances: boolean): void {
    const count = all.length;
    const isBundle = this.#options.bundleSlots !== null && count > 1;
    const open = new Set(all.keys());
    const end = (
      some: readonly number[],
      error: EvenkeelError | null,
      words: Uint32Array,
    ): void => {
      const stride = words.length / count;
      for (const i of some) {
        if (!open.delete(i)) throw new Error('a transfer of a bundle has ended twice');
        const isLeft =
          isBundle && (error === null ? !hasResult(words, count, i) : isAboutOne(error));
        if (isLeft && error === null) this.#mayBeDone.add(all[i]!.row);
        if (isLeft) this.#hand(connection, [all[i]!]);
        else
          this.#answered(connection, all[i]!, error, words.subarray(i * stride, (i + 1) * stride));
      }
    };
    const handle = gateway.createTransfers(
      this.#options.notes.request(all.map(({ row }) => row)),
      count,
      balances,
      (error, words) => end([...open], error, words),
      isBundle ? (some, words) => end(some, null, words) : undefined,
    );
    for (const sent of isBundle ? all : all.slice(0, 1)) sent.handle = handle;
  }

  /** Imports come in requests of their own, for the ledger refuses them beside other transfers. */
  #byPast(batch: readonly Sent[]): Sent[][] {
    const { requests } = this.#options;
    const isPast = ({ row }: Sent) => requests.origin(row) < requests.firstOfNow;
    const both = [batch.filter(isPast), batch.filter((sent) => !isPast(sent))];
    return both.filter(({ length }) => length > 0);
  }

  // --- answers ---

  #answered(
    connection: Connection,
    sent: Sent,
    error: EvenkeelError | null,
    words: Uint32Array,
  ): void {
    if (this.#connection !== connection || !this.#options.addresses.includes(connection.to)) return;
    const { notes, requests, world } = this.#options;
    sent.handle = null;
    if (error !== null) {
      notes.failed(error);
      this.#ended(sent, error);
      return;
    }
    const { row } = sent;
    if (Number.isNaN(requests.answeredMs[row])) {
      requests.status[row] = notes.answered(row, words)[ResultWord.status]!;
      requests.timestampLo[row] = words[ResultWord.timestamp]!;
      requests.timestampHi[row] = words[ResultWord.timestamp + 1]!;
    }
    const status = requests.status[row]!;
    this.#take(sent, isBooked(status) ? Outcome.ok : Outcome.refused, connection.delayUs);
    this.#progressUs = world.scheduler.nowUs;
    connection.answeredSentUs = Math.max(connection.answeredSentUs, sent.sentUs);
    const tookUs = this.#progressUs + connection.delayUs - sent.sentUs;
    this.#pace.answered(1, this.#sent.size + 1, tookUs / 1_000, this.#progressUs / 1_000);
    if (connection.answered) return;
    connection.answered = true;
    this.#failures = 0;
    this.#start = this.#options.addresses.indexOf(connection.to);
  }

  #take(sent: Sent, outcome: number, delayUs: number): void {
    this.#sent.delete(sent);
    this.#defects.delete(sent.row);
    this.#mayBeDone.delete(sent.row);
    this.#options.settle(sent.row, outcome, delayUs);
  }

  /** The error names the message that the server could not take. */
  #ended(sent: Sent, error: EvenkeelError): void {
    if (FINAL_ERRORS.has(error.code)) {
      this.#take(sent, this.#mayBeDone.has(sent.row) ? Outcome.failed : Outcome.undone, 0);
      this.#pace.cap(CAUTIOUS_WINDOW);
      this.#reconnect(0);
      return;
    }
    if (!PASSING_ERRORS.has(error.code)) {
      const defects = (this.#defects.get(sent.row) ?? 0) + 1;
      this.#defects.set(sent.row, defects);
      if (defects >= DEFECTS_MAX) this.#take(sent, Outcome.failed, 0);
    }
    const mayBeDone = error.code !== 'disk_full' || this.#mayBeDone.has(sent.row);
    this.#failed(0);
    if (!mayBeDone) this.#mayBeDone.delete(sent.row);
  }

  /**
   * Requests whose retry window is over are given up, oldest first. One that is on the stream keeps
   * its place for its answer; the others are not sent after all, nor are those that could have no
   * answer in time.
   */
  #expire(): void {
    const { requests, retryWindowMs } = this.#options;
    const oldestMs = this.#options.nowMs() - retryWindowMs;
    for (const { row } of this.#sent) {
      if (requests.dueMs[row]! > oldestMs) break;
      this.#options.settle(row, Outcome.failed, 0);
    }
    const isSlow = this.#connection?.answered === true;
    const likelyMs = Math.min(this.#pace.answerMsLikely, retryWindowMs / 2);
    const unsentMs = isSlow ? oldestMs + likelyMs : oldestMs;
    for (; this.#head < this.#queue.length; this.#head += 1) {
      const row = this.#queue[this.#head]!;
      if (requests.dueMs[row]! > unsentMs) break;
      const outcome = this.#mayBeDone.delete(row) ? Outcome.failed : Outcome.undone;
      this.#options.settle(row, outcome, 0);
    }
  }
}

/** A server that lives may have been silent for longer than a second, as often of late. */
export function isDead(
  pauses: PauseHistory<ServerId>,
  server: ServerId,
  silentUs: number,
  nowUs: number,
): boolean {
  if (silentUs <= SILENCE_TIMEOUT_US) return false;
  return silentUs > SILENCE_TIMEOUT_US + pauses.patienceMs(server, nowUs / 1_000) * 1_000;
}

export function isBooked(status: number): boolean {
  return status === TransferStatus.created || status === TransferStatus.exists;
}
