import { invariant } from '../../../consensus/invariant.ts';
import {
  AccountFlag,
  RECORD_WORDS,
  RESULT_WITH_BALANCES_WORDS,
  RESULT_WORDS,
  ResultWord,
  SubBatchFlag,
  TransferFlag,
  TransferWord,
  WORD_BYTES,
} from '../../../ledger/layout.ts';
import { isRepeated, LINKED_EVENT_CHAIN_OPEN, TransferStatus } from '../../../ledger/status.ts';
import { copyWords } from '../../../ledger/words.ts';
import { EvenkeelError } from '../error.ts';
import {
  IN_FLIGHT_MS_MAX,
  IN_FLIGHT_MS_MIN,
  IN_FLIGHT_WAITED_SHARE,
  PROMPT_ROUNDS_MAX,
  ROUND_SENDS_PER_RESULT,
  ROUND_SIZE_MIN,
  TURN_PAUSE_MS_MAX,
  TURNS_STALLED_MS,
  UNDECIDED_MS_MAX,
} from '../limits.ts';
import { ReplyOutcome } from '../peers/messages.ts';
import { AccountCompletion } from './account-completion.ts';
import type { GatewayDone, RequestHandle } from './api.ts';
import { Attempts } from './attempts.ts';
import type { GatewayContext } from './context.ts';
import { findHomes } from './find-homes.ts';
import { askMissingBalances } from './missing-balances.ts';
import { nameAccounts } from './name-accounts.ts';
import { Parts } from './parts.ts';
import { compareRepeatedNotes } from './repeated-notes.ts';
import { RequestOrder } from './request-order.ts';
import { chainEnd, type EventKind, isLinked, NO_UNIT, Routing } from './routing.ts';

const IMPORTED = { accounts: AccountFlag.imported, transfers: TransferFlag.imported } as const;
const NO_WORDS = new Uint32Array(0);

/** These events go to one unit in one sub-batch. They ascend, and hold whole chains. */
interface Group {
  readonly unit: number;
  readonly isOverUnits: boolean;
  readonly doubt: number;
  readonly events: number[];
}

/**
 * One client request for accounts or transfers on its way through the units (routing.ts).
 *
 * It goes in rounds, and nearly always needs one. A round sends all events at once, but for those
 * that must wait for earlier ones (request-order.ts). What the units could not decide is sent again
 * in the next round, each event with its whole chain and with what was learnt (attempts.ts).
 */
export class EventRequest implements RequestHandle {
  readonly #context: GatewayContext;
  readonly #kind: EventKind;
  readonly #records: Uint32Array;
  readonly #count: number;
  readonly #stride: number;
  /** The SubBatchFlag bits of the whole request. Chains over units import nothing. */
  readonly #flags: number;
  readonly #done: GatewayDone;
  readonly #results: Uint32Array;
  readonly #routing: Routing;
  readonly #attempts: Attempts;
  /** The single events and the first events of chains that had no result when the round began. */
  #open: number[] = [];
  #unsettled: number;
  /** Without chains the records need not be read again, when they have long left the cache. */
  #hasChains = false;
  /** Accounts that are created by chains over units. */
  readonly #overUnits = new Set<number>();
  /** Requests without an answer. Answered ones are removed, so that repeated ones don't pile up. */
  readonly #sent = new Set<RequestHandle>();
  readonly #parts: Parts;
  /** Counts the proposals so far. */
  #proposed = 0;
  /** The round ends when so many more answers have come. */
  #underWay = 0;
  /** So many more transfers and chains may be sent in rounds of full size. */
  #allowance = 0;
  /** The request made progress at this time last. So many rounds in a row have had no result. */
  #progressMs: number;
  #idleRounds = 0;
  #isAlone = false;
  #isBundle = false;
  #ended = false;

  constructor(
    context: GatewayContext,
    kind: EventKind,
    records: Uint32Array,
    count: number,
    balances: boolean,
    done: GatewayDone,
  ) {
    this.#context = context;
    this.#progressMs = context.nowMs();
    this.#kind = kind;
    this.#records = records;
    this.#count = count;
    this.#stride = balances ? RESULT_WITH_BALANCES_WORDS : RESULT_WORDS;
    this.#routing = new Routing(context, kind, records);
    this.#attempts = new Attempts(context, kind, records, count);
    const firstFlags = records[TransferWord.codeAndFlags]! >>> 16;
    this.#flags =
      (balances ? SubBatchFlag.balances : 0) |
      ((firstFlags & IMPORTED[kind]) !== 0 ? SubBatchFlag.imported : 0);
    // An import's crossing must not reach a unit before that unit's own, older transfers.
    this.#parts = new Parts(context, (this.#flags & SubBatchFlag.imported) === 0);
    this.#done = done;
    this.#results = context.slab.take(count * this.#stride);
    this.#unsettled = count;
  }

  /** A bundle may end before all its transfers have results (api.ts). */
  start(isBundle = false): void {
    this.#isBundle = isBundle;
    for (let event = 0; event < this.#count; event = chainEnd(this.#records, this.#count, event)) {
      this.#open.push(event);
      this.#hasChains ||= isLinked(this.#records, event);
    }
    this.#allowance = this.#open.length * ROUND_SENDS_PER_RESULT;
    this.#beginRound();
  }

  cancel(): void {
    this.#ended = true;
    this.#parts.cancel();
    for (const sent of this.#sent) sent.cancel();
  }

  #endOf(first: number): number {
    return this.#hasChains ? chainEnd(this.#records, this.#count, first) : first + 1;
  }

  /**
   * Events that depend on each other one by one need a round each. Such a request runs out of
   * allowance, so that it does not send all the rest every time.
   */
  #beginRound(): void {
    if (this.#ended) return;
    const size = this.#roundSize();
    this.#allowance = Math.max(0, this.#allowance - size);
    const span = this.#endOf(this.#open[size - 1]!) - this.#open[0]!;
    const isOrdered = size > 1 && this.#context.units().length > 1;
    const isFresh = this.#proposed === 0 && span === this.#count && !this.#hasChains;
    const order = isOrdered
      ? new RequestOrder(this.#context, this.#kind, this.#records, this.#open[0]!, span, isFresh)
      : null;
    this.#attempts.beginRound(order);
    const groups = new Map<number, Group>();
    const lost: number[] = [];
    for (let i = 0; i < size; i += 1) {
      const first = this.#open[i]!;
      const end = this.#endOf(first);
      const found = this.#attempts.of(first);
      const unit = this.#routing.unitOf(first, end, found);
      const { isOverUnits } = this.#routing;
      const hasPlace = unit !== NO_UNIT && (found?.doubt ?? 0) === 0;
      if (order?.add(first, end, hasPlace ? unit : NO_UNIT, isOverUnits) === false) continue;
      if (unit === NO_UNIT) lost.push(first);
      else this.#join(groups, first, unit, isOverUnits);
    }
    this.#underWay += 1;
    this.#sendAll(groups);
    this.#nameAccounts(lost.filter((first) => isLinked(this.#records, first)));
    this.#findHomes(lost.filter((first) => !isLinked(this.#records, first)));
    this.#partEnded();
  }

  /**
   * A later event may be prepared in one unit, and hold up an earlier one there, while it gives way to
   * that in another unit. So where nothing gets a result, every fourth round has the first event alone,
   * and so have the next ones for as long as it learns something.
   */
  #roundSize(): number {
    const goesOn = this.#isAlone && this.#attempts.hasLearnt;
    this.#isAlone = this.#idleRounds > 0 && (goesOn || this.#idleRounds % 4 === 0);
    if (this.#isAlone) return 1;
    return Math.min(this.#open.length, Math.max(ROUND_SIZE_MIN, this.#allowance));
  }

  #join(groups: Map<number, Group>, first: number, unit: number, isOverUnits: boolean): void {
    const doubt = this.#attempts.of(first)?.doubt ?? 0;
    const key = doubt * 2 ** 17 + unit * 2 + Number(isOverUnits);
    let group = groups.get(key);
    if (group === undefined) {
      group = { unit, isOverUnits, doubt, events: [] };
      groups.set(key, group);
    }
    for (let event = first, end = this.#endOf(first); event < end; event += 1) {
      group.events.push(event);
      if (isOverUnits && this.#kind === 'accounts') this.#overUnits.add(event);
    }
  }

  #sendAll(groups: ReadonlyMap<number, Group>): void {
    for (const { unit, isOverUnits, doubt, events } of groups.values()) {
      const flags = this.#flags | (isOverUnits ? SubBatchFlag.overUnits : 0);
      this.#underWay += 1;
      const words = events.length * RECORD_WORDS + (this.#attempts.notes?.wordsOfAll(events) ?? 0);
      this.#parts.add(words * WORD_BYTES, (done) => {
        const answered = (results: Uint32Array) => {
          done();
          this.#answered(events, results);
        };
        this.#propose(unit, events, flags, answered, doubt);
      });
    }
  }

  #propose(
    unit: number,
    events: readonly number[],
    flags: number,
    answered: (results: Uint32Array) => void,
    doubt = 0,
  ): void {
    invariant(unit !== NO_UNIT, 'events are proposed before their unit is known');
    this.#proposed += 1;
    const sent = this.#context.router.proposeOrFail(
      unit,
      this.#attempts.subBatch(events, flags, doubt),
      (outcome, results) => {
        this.#sent.delete(sent);
        if (outcome === ReplyOutcome.diskFull)
          this.#fail(diskFull(unit, this.#proposed > 1 || sent.mayBeDone));
        else answered(results);
      },
    );
    this.#sent.add(sent);
  }

  /** Looks up the accounts that the posts and voids of these chains leave out, and sends the chains. */
  #nameAccounts(chains: readonly number[]): void {
    if (chains.length === 0) return;
    const eventsOf = (first: number) =>
      Array.from({ length: this.#endOf(first) - first }, (_, i) => first + i);
    const asked: RequestHandle[] = [];
    const keep = (one: RequestHandle) => {
      asked.push(one);
      this.#sent.add(one);
    };
    this.#underWay += 1;
    const events = chains.flatMap(eventsOf);
    const { searched } = this.#attempts;
    nameAccounts(this.#context, this.#records, events, searched, keep, (early, ambiguous) => {
      if (this.#ended) return;
      for (const one of asked) this.#sent.delete(one);
      const [waits, refused] = [new Set(early), new Set(ambiguous)];
      const groups = new Map<number, Group>();
      for (const first of chains) {
        const member = eventsOf(first).findIndex((event) => refused.has(event));
        if (member >= 0) this.#refuseAmbiguous(first, member);
        if (member >= 0 || eventsOf(first).some((event) => waits.has(event))) continue;
        const found = this.#attempts.named(first);
        const unit = this.#routing.unitOf(first, this.#endOf(first), found);
        this.#join(groups, first, unit, this.#routing.isOverUnits);
      }
      this.#sendAll(groups);
      this.#partEnded();
    });
  }

  #findHomes(events: readonly number[]): void {
    if (events.length === 0) return;
    this.#underWay += 1;
    const asked = findHomes(this.#context, this.#records, events, (homes) => {
      for (const sent of asked) this.#sent.delete(sent);
      const groups = new Map<number, Group>();
      for (const [i, { unit, holds }] of homes.entries()) {
        if (holds.length > 1) this.#refuseAmbiguous(events[i]!, 0);
        else this.#join(groups, events[i]!, unit, false);
      }
      this.#sendAll(groups);
      this.#partEnded();
    });
    for (const sent of asked) this.#sent.add(sent);
  }

  /** Only the caller knows which of several holds it means. No unit sees the chain, so its ids stay free. */
  #refuseAmbiguous(first: number, member: number): void {
    const count = this.#endOf(first) - first;
    const results = new Uint32Array(count * this.#stride);
    const { debit_account_id_must_not_be_zero: refusal, linked_event_failed: linked } =
      TransferStatus;
    for (let i = 0; i < count; i += 1)
      results[i * this.#stride + ResultWord.status] = i === member ? refusal : linked;
    this.#keepResults(first, count, results, 0);
  }

  #fail(error: EvenkeelError): void {
    if (this.#ended) return;
    this.cancel();
    this.#done(error, NO_WORDS);
  }

  /** `events` ascend and hold whole chains, because a chain is never split or sent in part. */
  #answered(events: readonly number[], results: Uint32Array): void {
    if (this.#ended) return;
    const stride = this.#stride;
    for (let i = 0; i < events.length; ) {
      const first = events[i]!;
      const count = this.#endOf(first) - first;
      invariant(events[i + count - 1] === first + count - 1, 'a chain was sent in part');
      let isFinal = true;
      for (let k = i; k < i + count; k += 1) isFinal &&= !isRepeated(results[k * stride]!);
      if (isFinal || !this.#attempts.learn(first, count, results.subarray(i * stride), stride)) {
        this.#keepResults(first, count, results, i * stride);
      }
      i += count;
    }
    this.#partEnded();
  }

  #keepResults(first: number, count: number, results: Uint32Array, from: number): void {
    const stride = this.#stride;
    copyWords(results, from, this.#results, first * stride, count * stride);
    for (let at = first * stride; at < (first + count) * stride; at += stride) {
      // Only the unit knows that its rules are too old for this crossing. That may last for hours,
      // and waiting for it would hold up everything that comes after it on a stream.
      if (isRepeated(this.#results[at + ResultWord.status]!)) {
        this.#results[at + ResultWord.status] = TransferStatus.crossing_chain_unsupported;
      }
    }
    const last = first + count - 1;
    if (last === this.#count - 1 && isLinked(this.#records, last)) {
      this.#results[last * stride + ResultWord.status] = LINKED_EVENT_CHAIN_OPEN;
    }
    this.#attempts.settle(first, this.#results, stride);
    this.#unsettled -= count;
    invariant(this.#unsettled >= 0, 'an event has got two results');
  }

  #partEnded(): void {
    this.#underWay -= 1;
    if (this.#underWay > 0 || this.#ended) return;
    if (this.#unsettled === 0) {
      this.#finish();
      return;
    }
    const before = this.#open.length;
    // No status is 0.
    this.#open = this.#open.filter((first) => this.#results[first * this.#stride] === 0);
    const settled = before - this.#open.length;
    const nowMs = this.#context.nowMs();
    this.#allowance += settled * ROUND_SENDS_PER_RESULT;
    this.#idleRounds = settled > 0 ? 0 : this.#idleRounds + 1;
    const { hasAdvanced, hasLearnt, metUndecided } = this.#attempts;
    const isProgress = settled > 0 || hasAdvanced;
    if (isProgress) this.#progressMs = nowMs;
    if (isProgress || (hasLearnt && this.#idleRounds <= PROMPT_ROUNDS_MAX)) this.#beginRound();
    else if (this.#isBundle) this.#finish();
    else if (metUndecided && nowMs - this.#progressMs >= UNDECIDED_MS_MAX) this.#fail(undecided());
    else this.#context.later(nowMs + this.#pauseMs(nowMs), () => this.#beginRound());
  }

  #pauseMs(nowMs: number): number {
    const waitedMs = nowMs - this.#progressMs;
    const doubled = Math.min(IN_FLIGHT_MS_MAX, IN_FLIGHT_MS_MIN * 2 ** (this.#idleRounds - 1));
    // The request may have an account's turn, and others wait for as long as it pauses. One that
    // has given way costs three entries and an audit record each time, so it is asked less often.
    const mayHaveTurn = this.#attempts.waitsAtFirst && waitedMs < TURNS_STALLED_MS;
    const pauseMs = mayHaveTurn
      ? Math.min(doubled, TURN_PAUSE_MS_MAX)
      : Math.max(doubled, waitedMs * IN_FLIGHT_WAITED_SHARE);
    // The pause is up to half as long again, at random, so that two that give way to each other don't
    // meet for ever.
    return pauseMs * (1 + this.#context.random() / 2 ** 33);
  }

  #finish(): void {
    invariant(
      this.#sent.size === 0,
      'a request is finished while some of its events are under way',
    );
    const [records, results] = [this.#records, this.#results];
    if (this.#kind === 'accounts') {
      const rest = {
        waitFor: (sent: readonly RequestHandle[], next: () => void) => this.#waitFor(sent, next),
        propose: this.#propose.bind(this),
        end: () => this.#end(),
        hasEnded: () => this.#ended,
      };
      new AccountCompletion(this.#context, records, results, this.#overUnits, rest).start();
    } else if (this.#stride === RESULT_WORDS) this.#compareNotes();
    else {
      const next = () => this.#compareNotes();
      this.#waitFor(askMissingBalances(this.#context, records, results, next), next);
    }
  }

  #compareNotes(): void {
    const { notes } = this.#attempts;
    const next = (error: EvenkeelError | null) =>
      error === null ? this.#end() : this.#fail(error);
    const sent =
      notes &&
      compareRepeatedNotes(this.#context, this.#records, notes, this.#results, this.#stride, next);
    if (sent === null) this.#end();
    else this.#sent.add(sent);
  }

  /** The last answer calls `next`. If nothing was sent, it is called here. */
  #waitFor(sent: readonly RequestHandle[], next: () => void): void {
    for (const one of sent) this.#sent.add(one);
    if (sent.length === 0) next();
  }

  #end(): void {
    if (!this.#ended) this.#done(null, this.#results);
  }
}

/**
 * `mayBeDone` says that other units, or an earlier try, may have done a part. With the same ids the
 * request can be sent again.
 */
export function diskFull(unit: number, mayBeDone: boolean): EvenkeelError {
  const known = mayBeDone ? '' : ': nothing is booked';
  return new EvenkeelError(
    'disk_full',
    `disk_full: the disk of the server that leads unit ${unit} is full, and no other server can take over${known}; try again with the same ids once it has free space`,
    { nothingDone: !mayBeDone },
  );
}

function undecided(): EvenkeelError {
  return new EvenkeelError(
    'unavailable',
    `unavailable: the result of a transfer depends on another one between units, which has not been decided for ${UNDECIDED_MS_MAX / 1_000} s; a unit may be down (see 'evenkeel status'). No id is used up by waiting: send the request again with the same ids`,
  );
}
