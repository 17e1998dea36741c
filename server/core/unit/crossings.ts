import { invariant } from '../../../consensus/invariant.ts';
import { crossingKindOf, isChainMember, openFlagsOf } from '../../../ledger/crossing-kind.ts';
import { isLinked } from '../../../ledger/fields.ts';
import {
  CrossingKind,
  OPEN_ROW_WORDS,
  OpenFlag,
  OpenRowWord,
  ResultFlag,
  ResultWord,
  RuleVersion,
  SubBatchKind,
} from '../../../ledger/layout.ts';
import type { EntryResults, Machine } from '../../../ledger/machine/machine.ts';
import { resolves } from '../../../ledger/row-kind.ts';
import { finishedThrough } from '../../../ledger/state/channels.ts';
import { CREATED, InternalStatus } from '../../../ledger/status.ts';
import { DECIDE_ITEMS_MAX, DECIDES_IN_FLIGHT_MAX, IN_FLIGHT_MS_MAX } from '../limits.ts';
import { ReplyOutcome } from '../peers/messages.ts';
import type { Router, SentRequest } from '../peers/router.ts';
import { safeIntegerAt } from '../words.ts';
import { completeOf, decideOf } from './crossing-sub-batches.ts';
import type { Proposals } from './proposals.ts';

/**
 * The leader's outgoing queue of cross-unit transfers that one other unit (`farUnit`) is to decide.
 * There are two queues per unit: one for single transfers, and one for linked chains.
 */
interface Channel {
  readonly farUnit: number;
  readonly isChains: boolean;
  /**
   * The highest sequence number of a transfer that was put into this queue. A linked chain that
   * passes through this unit may be sent here twice, and this keeps it from being forwarded twice.
   */
  openedThrough: number;
  /**
   * Sequence numbers of the transfers that are not sent yet, grouped by message. Each chain gets
   * its own message, because it may wait for further units and must not delay others.
   */
  readonly toSend: number[][];
  /** Whether the last queued transfer is linked, so that the next one belongs to the same chain. */
  isLinked: boolean;
  /**
   * The requests to decide cross-unit transfers that were sent to the other unit and have no
   * response yet.
   */
  readonly sent: Set<SentRequest>;
}

/**
 * Drives the cross-unit transfers (crossings) that this unit has started, on its leader, in a form
 * of two-phase commit: it asks the other unit to decide each one, and then completes it in this
 * unit's log. All transfers in flight are in the replicated state, so a new leader resumes them. No
 * timeout decides anything: the other unit is asked until it responds. A chain may wait there for
 * further units, but can't deadlock, because its route has no unit twice.
 */
export class Crossings {
  readonly #unit: number;
  readonly #state: { readonly machine: Machine };
  readonly #proposals: Proposals;
  readonly #router: Router;
  /** The outgoing queues, ordered by the unit that they lead to. */
  #channels: Channel[] = [];
  /**
   * Parts of the other units' responses that a requester needs, but that are not written to this
   * unit's log: the credit account's balances, or a corrected amount for retrying a balancing
   * transfer. They are kept here, by unit and sequence number, until the cross-unit transfer is
   * finished and its result is reported.
   */
  #farResults = new Map<string, Uint32Array>();
  #driving = false;
  /**
   * Whether a one-time cleanup after an upgrade is still due. Other units remember the outcome of
   * each cross-unit transfer from this unit until told to forget it, and before cluster version
   * RuleVersion.reminders some were never told. True if the unit was on such a version at startup.
   */
  #mustRemind: boolean;
  #toRemind: [farUnit: number, lastSequence: number][] = [];
  /**
   * Cross-unit transfers to send again later. The other unit couldn't decide them yet, because it
   * is itself waiting for a response from this unit.
   */
  #retries: [farUnit: number, sequence: number][] = [];
  #retryMs = 0;
  readonly #onDecided: () => void;

  /**
   * `onDecided` is called after each response from a deciding unit, because there may now be
   * something to propose or send.
   */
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

  /**
   * Queues all cross-unit transfers in flight, to ask the other units for their decisions. Call it
   * when this server becomes the unit's leader.
   */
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
    this.#retries = [];
    this.#farResults = new Map();
  }

  /**
   * Requeues the cross-unit transfers that the other unit could not book or refuse yet. Call it
   * periodically. It acts at most every IN_FLIGHT_MS_MAX, because the wait may last hours and each
   * attempt costs a log entry.
   */
  tick(nowMs: number): void {
    if (this.#retries.length === 0 || nowMs < this.#retryMs) return;
    this.#retryMs = nowMs + IN_FLIGHT_MS_MAX;
    for (const [farUnit, sequence] of this.#retries.splice(0)) {
      if (this.#state.machine.findOpen(farUnit, sequence) >= 0) this.#queue(farUnit, sequence);
    }
  }

  get hasRetries(): boolean {
    return this.#retries.length > 0;
  }

  /**
   * Scans an applied entry's results: queues the cross-unit transfers that it opened, and reports
   * those that it completed.
   */
  applied(results: EntryResults): void {
    if (!this.#driving) return;
    for (const { kind, offset, count, stride } of results.subBatches) {
      for (let i = 0, at = offset; i < count; i += 1, at += stride) {
        if (kind === SubBatchKind.decide) this.#passedOn(results.words, at);
        else if (kind === SubBatchKind.complete) this.#completed(results.words, at, stride);
        else this.#opened(results.words, at);
      }
    }
    if (this.#mustRemind) this.#remind();
  }

  /**
   * A one-time cleanup after an upgrade. Each other unit remembers the outcomes of this unit's
   * cross-unit transfers, until a later request's header says that they are finished. This sends
   * each unit an empty request, just for that header. Under older cluster versions a restore left
   * gaps among the remembered outcomes, and between idle units those kept a disaster recovery from
   * finding a consistent state. A gap may follow a transfer in flight, so the request waits until
   * the earlier transfers are finished.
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

  /**
   * Sends the queued requests that ask other units to decide cross-unit transfers, as far as the
   * limit on those in flight allows.
   */
  flush(): void {
    for (const channel of this.#channels) {
      while (maySend(channel)) this.#send(channel, channel.toSend.shift()!);
    }
  }

  /**
   * If the applied result at word `at` has started a cross-unit transfer, queues it to be sent to
   * the other unit. The result then names that unit.
   */
  #opened(words: Uint32Array, at: number): void {
    const farUnit = words[at + ResultWord.unit]!;
    if (farUnit === 0 || (words[at + ResultWord.flags]! & ResultFlag.amount) !== 0) return;
    this.#queue(farUnit, safeIntegerAt(words, at + ResultWord.sequence));
  }

  /**
   * Forwards a linked chain that visits several units in turn. If the result at word `at` shows
   * that a chain from another unit must continue to a further one, this queues it for that unit. A
   * chain that arrives twice is queued only once.
   */
  #passedOn(words: Uint32Array, at: number): void {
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
    const slot = machine.findOpen(farUnit, sequence);
    if (slot < 0) throw new Error(`unit ${this.#unit}: a crossing was opened but is not open`);
    const rows = machine.openRows.pageOf(slot);
    const row = machine.openRows.offsetOf(slot);
    const isChains = isChainMember(crossingKindOf(rows, row)) && !this.#isLoneResolution(rows, row);
    const channel = this.#channelOf(farUnit, isChains);
    const last = channel.toSend.at(-1);
    if (last !== undefined && (isChains ? channel.isLinked : last.length < DECIDE_ITEMS_MAX)) {
      last.push(sequence);
    } else channel.toSend.push([sequence]);
    channel.isLinked = isChains && isLinked(rows, row + OpenRowWord.record);
    channel.openedThrough = Math.max(channel.openedThrough, sequence);
  }

  /**
   * Whether the cross-unit transfer is a single post or void, stored as a linked chain of one, and
   * is not sent only to confirm a refusal. Unlike a real chain it never waits for further units, so
   * it may share a message with ordinary transfers.
   */
  #isLoneResolution(rows: Uint32Array, row: number): boolean {
    const isChain = crossingKindOf(rows, row) === CrossingKind.chain;
    const isLast = isChain && !isLinked(rows, row + OpenRowWord.record);
    if (!isLast || !resolves(rows, row + OpenRowWord.record)) return false;
    if ((openFlagsOf(rows, row) & OpenFlag.confirming) !== 0) return false;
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
    // An earlier leader's entry may have completed some of them meanwhile.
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

  /**
   * Handles the other unit's decisions on cross-unit transfers: proposes them to this unit's log,
   * which completes the transfers, and schedules those that it couldn't decide yet for another
   * attempt.
   */
  #decided(farUnit: number, sequences: readonly number[], results: Uint32Array): void {
    invariant(this.#driving, 'a Decide is answered after it was cancelled');
    const stride = results.length / sequences.length;
    for (let i = 0, at = 0; i < sequences.length; i += 1, at += stride) {
      const status = results[at + ResultWord.status]!;
      if (status === InternalStatus.in_flight) this.#retries.push([farUnit, sequences[i]!]);
      else if (status !== InternalStatus.decision_forgotten) {
        const flags = results[at + ResultWord.flags]!;
        const isGuess = (flags & ResultFlag.amount) !== 0 && status !== CREATED;
        if ((flags & ResultFlag.creditBalances) === 0 && !isGuess) continue;
        this.#farResults.set(`${farUnit} ${sequences[i]}`, results.slice(at, at + stride));
      }
    }
    const complete = completeOf(farUnit, sequences, results);
    if (complete === null) return;
    this.#proposals.add(complete, () => {
      // Nothing to do: the crossings are complete, or leadership was lost and the next leader
      // resumes them.
    });
  }
}

/**
 * Whether the queue of cross-unit transfers has a message that may be sent to the other unit now.
 * Chains have no limit in flight, because chains that could proceed would otherwise wait behind
 * blocked ones.
 */
function maySend({ toSend, sent, isChains }: Channel): boolean {
  return toSend.length > 0 && (isChains || sent.size < DECIDES_IN_FLIGHT_MAX);
}
