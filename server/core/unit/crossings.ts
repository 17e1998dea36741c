import { invariant } from '../../../consensus/invariant.ts';
import { isMember, kindOf, openFlagsOf } from '../../../ledger/crossing-kind.ts';
import {
  CrossingKind,
  OPEN_ROW_WORDS,
  OpenFlag,
  OpenRowWord,
  ResultFlag,
  ResultWord,
  RuleVersion,
  SubBatchKind,
  TransferFlag,
  TransferWord,
} from '../../../ledger/layout.ts';
import type { Machine, Results } from '../../../ledger/machine/machine.ts';
import { resolves } from '../../../ledger/row-kind.ts';
import { finishedThrough } from '../../../ledger/state/channels.ts';
import { CREATED, InternalStatus } from '../../../ledger/status.ts';
import { DECIDE_ITEMS_MAX, DECIDES_IN_FLIGHT_MAX, IN_FLIGHT_MS_MAX } from '../limits.ts';
import { ReplyOutcome } from '../peers/messages.ts';
import type { Router, SentRequest } from '../peers/router.ts';
import { safeIntegerAt } from '../words.ts';
import { completeOf, decideOf } from './crossing-sub-batches.ts';
import type { Proposals } from './proposals.ts';

const CODE_AND_FLAGS = OpenRowWord.record + TransferWord.codeAndFlags;
const LINKED = TransferFlag.linked << 16;

/** The home leader has a channel to each far unit, and another one for chains. */
interface Channel {
  readonly farUnit: number;
  readonly isChains: boolean;
  /** The highest sequence that was queued so far: a repeated question must not queue it again. */
  openedThrough: number;
  /**
   * Unsent sequences, grouped into the sub-batches that they will travel in. Each chain goes
   * alone, for it may wait for further units, and nobody else with it.
   */
  readonly toSend: number[][];
  /** The last of them is linked to the next member of its chain. */
  isLinked: boolean;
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
   * does: the credit account's balances, or a chain's next guess. The key is far unit and sequence.
   */
  #farResults = new Map<string, Uint32Array>();
  #driving = false;
  /** This process has found the unit under older rules, and owes `#remind` its next leadership. */
  #mustRemind: boolean;
  #toRemind: [farUnit: number, lastSequence: number][] = [];
  /** The far unit itself waits for an answer of ours before it can decide these. */
  #askAgain: [farUnit: number, sequence: number][] = [];
  #askAgainMs = 0;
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
    const { initialised, ruleVersion } = state.machine;
    this.#mustRemind = initialised && ruleVersion < RuleVersion.reminders;
  }

  /** This server leads the unit now, and drives on whatever is open. */
  start(): void {
    invariant(this.#channels.length === 0, 'channels of an earlier leadership are left');
    this.#driving = true;
    const open = this.#state.machine.openCrossings();
    for (let at = 0; at < open.length; at += OPEN_ROW_WORDS) {
      this.#queue(open[at + OpenRowWord.farUnit]!, safeIntegerAt(open, at + OpenRowWord.sequence));
    }
    if (!this.#mustRemind) return;
    const sequences = [...this.#state.machine.progress.lastSequences()];
    this.#toRemind = sequences.filter(([, last]) => last > 0);
    this.#remind();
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
   * Must be called every step. What the far unit waits for may be hours away, and each question is
   * an entry in its log.
   */
  tick(nowMs: number): void {
    if (this.#askAgain.length === 0 || nowMs < this.#askAgainMs) return;
    this.#askAgainMs = nowMs + IN_FLIGHT_MS_MAX;
    for (const [farUnit, sequence] of this.#askAgain.splice(0)) {
      if (this.#state.machine.findOpen(farUnit, sequence) >= 0) this.#queue(farUnit, sequence);
    }
  }

  get hasToAskAgain(): boolean {
    return this.#askAgain.length > 0;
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
    if (this.#mustRemind) this.#remind();
  }

  /**
   * Sends each far unit a Decide without crossings, which tells it what to forget. Before these rules
   * a restore left gaps among the decisions, and on an idle channel they kept a promotion from
   * finding its cut. A gap may lie behind an open crossing, so that must be complete first.
   */
  #remind(): void {
    const { ruleVersion, channels } = this.#state.machine;
    if (ruleVersion < RuleVersion.reminders) return;
    for (const [farUnit, last] of this.#toRemind.splice(0)) {
      if (finishedThrough(channels.find(farUnit)!) < last) this.#toRemind.push([farUnit, last]);
      else this.#channelOf(farUnit, false).toSend.push([]);
    }
    this.#mustRemind = this.#toRemind.length > 0;
  }

  get hasWork(): boolean {
    return this.#channels.some(maySend);
  }

  /** Sends what has come together, in whole sub-batches. */
  flush(): void {
    for (const channel of this.#channels) {
      while (maySend(channel)) this.#send(channel, channel.toSend.shift()!);
    }
  }

  /** Besides decisions and completions only an event that has opened a crossing names a unit. */
  #opened(words: Uint32Array, at: number): void {
    const farUnit = words[at + ResultWord.unit]!;
    if (farUnit === 0 || (words[at + ResultWord.flags]! & ResultFlag.amount) !== 0) return;
    this.#queue(farUnit, safeIntegerAt(words, at + ResultWord.sequence));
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
    let far: Uint32Array | null = null;
    if (this.#farResults.size > 0) {
      const key = `${words[at + ResultWord.unit]} ${safeIntegerAt(words, at + ResultWord.sequence)}`;
      far = this.#farResults.get(key) ?? null;
      this.#farResults.delete(key);
    }
    this.#proposals.crossings.complete(words, at, stride, far);
  }

  #queue(farUnit: number, sequence: number): void {
    const { machine } = this.#state;
    const place = machine.findOpen(farUnit, sequence);
    if (place < 0) throw new Error(`unit ${this.#unit}: a crossing was opened but is not open`);
    const rows = machine.openRows.pageOf(place);
    const row = machine.openRows.offsetOf(place);
    const isChains = isMember(kindOf(rows, row)) && !this.#isLoneResolution(rows, row);
    const channel = this.#channelOf(farUnit, isChains);
    const last = channel.toSend.at(-1);
    if (last !== undefined && (isChains ? channel.isLinked : last.length < DECIDE_ITEMS_MAX)) {
      last.push(sequence);
    } else channel.toSend.push([sequence]);
    channel.isLinked = isChains && (rows[row + CODE_AND_FLAGS]! & LINKED) !== 0;
    channel.openedThrough = Math.max(channel.openedThrough, sequence);
  }

  /** A post or void by itself is decided by the next unit at once, so it need not travel alone. */
  #isLoneResolution(rows: Uint32Array, row: number): boolean {
    const isChain = kindOf(rows, row) === CrossingKind.chain;
    const isLast = isChain && (rows[row + CODE_AND_FLAGS]! & LINKED) === 0;
    if (!isLast || !resolves(rows, row + OpenRowWord.record)) return false;
    if ((openFlagsOf(rows, row) & OpenFlag.doomed) !== 0) return false;
    return !this.#channelOf(rows[row + OpenRowWord.farUnit]!, true).isLinked;
  }

  #channelOf(farUnit: number, isChains: boolean): Channel {
    for (const channel of this.#channels) {
      if (channel.farUnit === farUnit && channel.isChains === isChains) return channel;
    }
    const sent = new Set<SentRequest>();
    const channel = { farUnit, isChains, openedThrough: 0, toSend: [], isLinked: false, sent };
    this.#channels.push(channel);
    this.#channels.sort((a, b) => a.farUnit - b.farUnit || Number(a.isChains) - Number(b.isChains));
    return channel;
  }

  #send(channel: Channel, queued: readonly number[]): void {
    invariant(this.#driving, 'a replica that does not lead sends a Decide');
    const { farUnit } = channel;
    const { machine } = this.#state;
    // An entry of an earlier leader may have completed some meanwhile.
    const sequences = queued.filter((sequence) => machine.findOpen(farUnit, sequence) >= 0);
    if (sequences.length === 0 && queued.length > 0) return;
    const words = decideOf(machine, farUnit, sequences);
    const sent = this.#router.propose(farUnit, words, (outcome, results) => {
      channel.sent.delete(sent);
      if (outcome !== ReplyOutcome.done) {
        throw new Error(`a decide without a deadline ended with outcome ${outcome}`);
      }
      this.#decided(farUnit, sequences, results);
      this.#onDecided();
    });
    channel.sent.add(sent);
  }

  /** The far unit's answers go into our own log. */
  #decided(farUnit: number, sequences: readonly number[], results: Uint32Array): void {
    invariant(this.#driving, 'a Decide is answered after it was cancelled');
    const stride = results.length / sequences.length;
    for (let i = 0, at = 0; i < sequences.length; i += 1, at += stride) {
      const status = results[at + ResultWord.status]!;
      if (status === InternalStatus.in_flight) this.#askAgain.push([farUnit, sequences[i]!]);
      else if (status !== InternalStatus.decision_forgotten) {
        const told = results[at + ResultWord.flags]!;
        const isGuess = (told & ResultFlag.amount) !== 0 && status !== CREATED;
        if ((told & ResultFlag.creditBalances) === 0 && !isGuess) continue;
        this.#farResults.set(`${farUnit} ${sequences[i]}`, results.slice(at, at + stride));
      }
    }
    const complete = completeOf(farUnit, sequences, results);
    if (complete === null) return;
    this.#proposals.add(complete, () => {
      // The crossing is complete, or leadership was lost and the next leader drives on. Nobody
      // waits for this one.
    });
  }
}

/** There is no limit for chains: any that may go on would wait for those that may not. */
function maySend({ toSend, sent, isChains }: Channel): boolean {
  return toSend.length > 0 && (isChains || sent.size < DECIDES_IN_FLIGHT_MAX);
}
