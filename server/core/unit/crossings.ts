import { isMember, kindOf, openFlagsOf } from '../../../ledger/crossing-kind.ts';
import { type CompleteItem, completeSubBatch } from '../../../ledger/entry-builder.ts';
import {
  CrossingKind,
  OPEN_NOTED_WORDS,
  OPEN_ROW_WORDS,
  OpenFlag,
  OpenRowWord,
  ResultFlag,
  ResultWord,
  SubBatchFlag,
  SubBatchKind,
  SubBatchWord,
  TransferFlag,
  TransferWord,
} from '../../../ledger/layout.ts';
import { resolves } from '../../../ledger/leg.ts';
import type { Machine, Results } from '../../../ledger/machine/machine.ts';
import { CREATED, InternalStatus } from '../../../ledger/status.ts';
import { WordBuffer } from '../../../ledger/words.ts';
import { DECIDE_ITEMS_MAX, DECIDES_IN_FLIGHT_MAX, IN_FLIGHT_MS_MAX } from '../limits.ts';
import { ReplyOutcome } from '../peers/messages.ts';
import type { Router, SentRequest } from '../peers/router.ts';
import { safeIntegerAt } from '../words.ts';
import { decideOf } from './decide-sub-batch.ts';
import { crossingKey, type Proposals } from './proposals.ts';

const CODE_AND_FLAGS = OpenRowWord.record + TransferWord.codeAndFlags;
const LINKED = TransferFlag.linked << 16;

/** The home leader has a channel to each far unit, and another one for chains. */
interface Channel {
  readonly farUnit: number;
  readonly isChains: boolean;
  /** The highest sequence that was queued so far: a repeated question must not queue it again. */
  openedThrough: number;
  /**
   * Unsent rows by sequence, grouped into the sub-batches that they will travel in. Each chain goes
   * alone, for it may wait for further units, and nobody else with it.
   */
  toSend: WordBuffer[];
  /** Decide sub-batches that are sent and unanswered. */
  readonly sent: Set<SentRequest>;
}

/**
 * The home unit's leader drives its open crossings: once one is opened here, the far unit is
 * asked to decide, and then it is completed here. All that this knows is in the machine's state
 * too, so a successor starts from the open crossings. No time-out decides anything: the far unit is
 * asked until it has answered. A chain may wait there until further units have answered, but never
 * in a circle, for its route has no unit twice.
 */
export class Crossings {
  readonly #unit: number;
  readonly #state: { readonly machine: Machine };
  readonly #proposals: Proposals;
  readonly #router: Router;
  /** Channels ascend by the far unit. */
  #channels: Channel[] = [];
  /**
   * These results of decisions, which are yet to be completed, tell the client more than the log
   * does: the credit account's balances, or a chain's next guess. The map is only looked up by key.
   */
  #farResults = new Map<number, Uint32Array>();
  #driving = false;
  /** The far unit itself waits for an answer of ours before it can decide these. */
  #askAgain: Uint32Array[] = [];
  #askAgainMs = 0;
  /** Each new row passes through here. */
  readonly #row = new Uint32Array(OPEN_NOTED_WORDS);
  readonly #onDecided: () => void;

  /** `onDecided` says that the unit has something to propose, or to send. */
  constructor(
    unit: number,
    state: { readonly machine: Machine },
    proposals: Proposals,
    router: Router,
    onDecided: () => void,
  ) {
    this.#onDecided = onDecided;
    this.#unit = unit;
    this.#state = state;
    this.#proposals = proposals;
    this.#router = router;
  }

  /** This server leads the unit now, and drives on whatever is open. */
  start(): void {
    this.#driving = true;
    const { machine } = this.#state;
    const open = machine.openCrossings();
    for (let at = 0; at < open.length; at += OPEN_ROW_WORDS) {
      const [farUnit, sequence] = [open[at + OpenRowWord.farUnit]!, at + OpenRowWord.sequence];
      this.#queue(machine.openCrossing(farUnit, open[sequence]!, open[sequence + 1]!)!);
    }
  }

  stop(): void {
    this.#driving = false;
    for (const channel of this.#channels) {
      for (const sent of channel.sent) sent.cancel();
    }
    this.#channels = [];
    this.#askAgain = [];
    this.#farResults = new Map();
  }

  /**
   * Must be called every tick. What the far unit waits for may be hours away, and each question is
   * an entry in its log.
   */
  tick(nowMs: number): void {
    if (this.#askAgain.length === 0 || nowMs < this.#askAgainMs) return;
    this.#askAgainMs = nowMs + IN_FLIGHT_MS_MAX;
    for (const row of this.#askAgain.splice(0)) this.#queue(row);
  }

  /** Looks through an applied entry's results for crossings that it opened or completed. */
  applied(results: Results): void {
    if (!this.#driving) return;
    for (const { kind, offset, count, stride } of results.subBatches) {
      for (let i = 0, at = offset; i < count; i += 1, at += stride) {
        if (kind === SubBatchKind.decide) this.#askedOn(results.words, at);
        else if (kind === SubBatchKind.complete) this.#completed(results.words, at, stride);
        else this.#opened(results.words, at);
      }
    }
  }

  get hasWork(): boolean {
    return this.#channels.some(maySend);
  }

  /** Sends what has come together, in whole sub-batches. */
  flush(): void {
    for (const channel of this.#channels) {
      while (maySend(channel)) this.#send(channel, channel.toSend.shift()!.take());
    }
  }

  /** Besides decisions and completions only an event that has opened a crossing names a unit. */
  #opened(words: Uint32Array, at: number): void {
    const farUnit = words[at + ResultWord.unit]!;
    if (farUnit === 0 || (words[at + ResultWord.flags]! & ResultFlag.amount) !== 0) return;
    const row = this.#state.machine.openCrossing(
      farUnit,
      words[at + ResultWord.sequence]!,
      words[at + ResultWord.sequence + 1]!,
      this.#row,
    );
    if (row === null) throw new Error(`unit ${this.#unit}: a crossing was opened but is not open`);
    this.#queue(row);
  }

  /**
   * A chain that another unit has asked for goes on to the next one. If the asking unit repeats
   * itself the result is the same, and the chain is sent already.
   */
  #askedOn(words: Uint32Array, at: number): void {
    if (words[at + ResultWord.status] !== InternalStatus.crossing_opened) return;
    const channel = this.#channelOf(words[at + ResultWord.unit]!, true);
    if (safeIntegerAt(words, at + ResultWord.sequence) > channel.openedThrough)
      this.#opened(words, at);
  }

  #completed(words: Uint32Array, at: number, stride: number): void {
    if (words[at + ResultWord.status] === InternalStatus.already_complete) return;
    const farUnit = words[at + ResultWord.unit]!;
    const sequence = safeIntegerAt(words, at + ResultWord.sequence);
    const key = crossingKey(farUnit, sequence);
    const far = this.#farResults.size === 0 ? null : (this.#farResults.get(key) ?? null);
    if (far !== null) this.#farResults.delete(key);
    this.#proposals.crossingDone(farUnit, sequence, words.subarray(at, at + stride), far);
  }

  #queue(row: Uint32Array): void {
    const isChains = isMember(kindOf(row)) && !this.#isLoneResolution(row);
    const channel = this.#channelOf(row[OpenRowWord.farUnit]!, isChains);
    let rows = channel.toSend.at(-1);
    if (rows === undefined || !goesWith(rows, isChains)) {
      rows = new WordBuffer();
      channel.toSend.push(rows);
    }
    const at = rows.addRow(OPEN_NOTED_WORDS);
    rows.words.set(row, at);
    channel.openedThrough = Math.max(
      channel.openedThrough,
      safeIntegerAt(row, OpenRowWord.sequence),
    );
  }

  /** A post or void by itself is decided by the next unit at once, so it need not travel alone. */
  #isLoneResolution(row: Uint32Array): boolean {
    const isLast = kindOf(row) === CrossingKind.chain && (row[CODE_AND_FLAGS]! & LINKED) === 0;
    if (!isLast || !resolves(row, OpenRowWord.record)) return false;
    if ((openFlagsOf(row) & OpenFlag.doomed) !== 0) return false;
    const before = this.#channelOf(row[OpenRowWord.farUnit]!, true).toSend.at(-1);
    return before === undefined || !goesWith(before, true);
  }

  #channelOf(farUnit: number, isChains: boolean): Channel {
    let channel = this.#channels.find(
      (candidate) => candidate.farUnit === farUnit && candidate.isChains === isChains,
    );
    if (channel === undefined) {
      channel = { farUnit, isChains, openedThrough: 0, toSend: [], sent: new Set() };
      this.#channels.push(channel);
      this.#channels.sort(
        (a, b) => a.farUnit - b.farUnit || Number(a.isChains) - Number(b.isChains),
      );
    }
    return channel;
  }

  #send(channel: Channel, rows: Uint32Array): void {
    const words = decideOf(this.#state.machine, channel.farUnit, rows);
    const flags = (words[SubBatchWord.kindAndFlags]! >>> 16) & SubBatchFlag.balances;
    const sent = this.#router.propose(channel.farUnit, words, (outcome, results) => {
      channel.sent.delete(sent);
      if (outcome !== ReplyOutcome.done) {
        throw new Error(`a decide without a deadline ended with outcome ${outcome}`);
      }
      this.#decided(channel.farUnit, rows, results, flags);
      this.#onDecided();
    });
    channel.sent.add(sent);
  }

  /** The far unit's answers go into our own log. */
  #decided(farUnit: number, rows: Uint32Array, results: Uint32Array, flags: number): void {
    const items: CompleteItem[] = [];
    const stride = results.length / (rows.length / OPEN_NOTED_WORDS);
    for (let row = 0, at = 0; row < rows.length; row += OPEN_NOTED_WORDS, at += stride) {
      const status = results[at + ResultWord.status]!;
      // Forgotten means that we have completed it before: nothing is left to do.
      if (status === InternalStatus.decision_forgotten) continue;
      if (status === InternalStatus.in_flight) {
        this.#askAgain.push(rows.slice(row, row + OPEN_NOTED_WORDS));
        continue;
      }
      // The result has another sequence if a chain went on: that of the far unit's own crossing.
      const sequenceLo = rows[row + OpenRowWord.sequence]!;
      const sequenceHi = rows[row + OpenRowWord.sequence + 1]!;
      const epoch = results[at + ResultWord.epoch]!;
      const item = { sequenceLo, sequenceHi, status, epoch };
      const told = results[at + ResultWord.flags]!;
      const tellsAmount = (told & ResultFlag.amount) !== 0;
      const amountAt = at + ResultWord.amount;
      const isBooked = tellsAmount && status === CREATED;
      items.push(isBooked ? { ...item, amount: results.subarray(amountAt, amountAt + 4) } : item);
      if ((told & ResultFlag.creditBalances) === 0 && tellsAmount === isBooked) continue;
      const key = crossingKey(farUnit, safeIntegerAt(rows, row + OpenRowWord.sequence));
      this.#farResults.set(key, results.slice(at, at + stride));
    }
    if (items.length === 0) return;
    this.#proposals.add(completeSubBatch(farUnit, items, flags), () => {
      // The crossing is complete, or leadership was lost and the next leader drives on. Nobody
      // waits for this one.
    });
  }
}

/** There is no limit for chains: any that may go on would wait for those that may not. */
function maySend({ toSend, sent, isChains }: Channel): boolean {
  return toSend.length > 0 && (isChains || sent.size < DECIDES_IN_FLIGHT_MAX);
}

/** Tells whether the next row goes with these. */
function goesWith({ words, length }: WordBuffer, isChains: boolean): boolean {
  if (!isChains) return length < DECIDE_ITEMS_MAX * OPEN_NOTED_WORDS;
  return (words[length - OPEN_NOTED_WORDS + CODE_AND_FLAGS]! & LINKED) !== 0;
}
