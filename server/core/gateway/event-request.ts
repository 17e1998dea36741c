import { invariant } from '../../../consensus/invariant.ts';
import { citedIdWordOf } from '../../../ledger/cited-transfer.ts';
import { NO_UNIT } from '../../../ledger/crossings/chain-route.ts';
import { flagsOf } from '../../../ledger/fields.ts';
import {
  AccountFlag,
  RECORD_WORDS,
  RESULT_WITH_BALANCES_WORDS,
  RESULT_WORDS,
  ResultWord,
  SubBatchFlag,
  TransferFlag,
  UNIT_MAX,
  WORD_BYTES,
} from '../../../ledger/layout.ts';
import { LINKED_EVENT_CHAIN_OPEN, needsRetry, TransferStatus } from '../../../ledger/status.ts';
import { copyWords, NO_WORDS } from '../../../ledger/words.ts';
import { codedError, EvenkeelError } from '../error.ts';
import { UNDECIDED_MS_MAX } from '../limits.ts';
import { ReplyOutcome } from '../peers/messages.ts';
import { AccountCompletion } from './account-completion.ts';
import type { GatewayDone, RequestHandle } from './api.ts';
import { awaitBookedEverywhere, type Citation, mayBePremature } from './booked-everywhere.ts';
import type { GatewayContext } from './context.ts';
import { fillAccounts } from './fill-accounts.ts';
import { findHomes } from './find-homes.ts';
import { compareRepeatedNotes } from './repeated-notes.ts';
import { RequestOrder } from './request-order.ts';
import { readMissingBalances } from './result-lookups.ts';
import { RetryState } from './retry-state.ts';
import { RoundSchedule } from './round-schedule.ts';
import { type CreateKind, chainEnd, isLinked, Routing } from './routing.ts';
import { SendPacer } from './send-pacer.ts';
import { SubBatchPacker } from './sub-batch-packer.ts';

const IMPORTED = { accounts: AccountFlag.imported, transfers: TransferFlag.imported } as const;

/** The accounts or transfers of a request that are sent to one unit in one message. */
interface Group {
  readonly unit: number;
  /**
   * Whether the events are sent as linked chains that span several units. `unit` is then only their
   * first stop, and passes them on to the next.
   */
  readonly isOverUnits: boolean;
  /**
   * Non-zero if these transfers are resent only to confirm a refusal, and then that refusal. One
   * unit's refusal of a cross-unit transfer is not final until the transfer's other units have
   * checked their rules too.
   */
  readonly provisional: number;
  /**
   * The events' indexes in the request, ascending. A linked chain is never split between groups.
   */
  readonly events: number[];
}

/**
 * Takes one client request for accounts or transfers through the units (scatter-gather), in rounds.
 * Nearly every request needs a single round. An *item* is a single event or a whole linked chain,
 * and is identified by the index of its first event.
 *
 * 1. `#beginRound` routes the unfinished items, and groups them by unit. It holds back items that
 *    must wait for earlier ones. Posts and voids without accounts first need a lookup.
 * 2. `#sendAll` proposes each group to its unit's leader, as one sub-batch.
 * 3. `#takeResponse` stores the final results, and records why other items were not decided.
 * 4. `#endRound` goes back to step 1 if items remain, at once or after a backoff.
 * 5. `#complete` waits until reads show the transfers that results such as `exists` cite, fills in
 *    what no single unit could report, and answers the client.
 */
export class EventRequest implements RequestHandle {
  /**
   * - `idle`: before the first round, or between two rounds.
   * - `inRound`: waiting for the responses of a round.
   * - `completing`: no further round will follow, and the last reads or writes are in flight.
   * - `ended`: answered, failed or cancelled.
   */
  #state: 'idle' | 'inRound' | 'completing' | 'ended' = 'idle';
  readonly #context: GatewayContext;
  readonly #kind: CreateKind;
  readonly #records: Uint32Array;
  readonly #count: number;
  readonly #done: GatewayDone;
  /**
   * The SubBatchFlag bits (return balances, import) that all of the request's messages to units
   * share.
   */
  readonly #flags: number;
  /** Words per result. */
  readonly #stride: number;
  /** The results in request order. Status 0 means that the event has no result yet. */
  readonly #results: Uint32Array;
  readonly #routing: Routing;
  readonly #retries: RetryState;
  readonly #schedule: RoundSchedule;
  readonly #packer: SubBatchPacker;
  readonly #pacer: SendPacer;
  /**
   * The requests to units that are cancelled if this request is. Writes are removed once they are
   * answered.
   */
  readonly #sent = new Set<RequestHandle>();
  /** Indexes in the request of the accounts whose linked chain spans several units. */
  readonly #overUnits = new Set<number>();
  /**
   * Whether the request has any linked chain. If not, the records need not be read again to find
   * where chains end, which saves CPU cache misses.
   */
  readonly #hasChains: boolean = false;
  /**
   * Index of each single event, or of each chain's first event, that had no result when the current
   * round of sends began.
   */
  #unfinished: number[] = [];
  /** Number of events without a final result. */
  #resultsMissing: number;
  /**
   * Number of responses from units that the current round of sends awaits, plus 1 while it is still
   * sending, so that it can't end early.
   */
  #awaited = 0;
  /** Number of writes (sub-batches) sent to units so far, including retries. */
  #proposed = 0;
  #isCoalesced = false;

  constructor(
    context: GatewayContext,
    kind: CreateKind,
    records: Uint32Array,
    count: number,
    balances: boolean,
    done: GatewayDone,
  ) {
    this.#context = context;
    this.#kind = kind;
    this.#records = records;
    this.#count = count;
    this.#done = done;
    for (let event = 0; event < count; event = chainEnd(records, count, event)) {
      this.#unfinished.push(event);
      this.#hasChains ||= isLinked(records, event);
    }
    const isImport = (flagsOf(records) & IMPORTED[kind]) !== 0;
    this.#flags = (balances ? SubBatchFlag.balances : 0) | (isImport ? SubBatchFlag.imported : 0);
    this.#stride = balances ? RESULT_WITH_BALANCES_WORDS : RESULT_WORDS;
    this.#results = context.slab.take(count * this.#stride);
    this.#resultsMissing = count;
    this.#routing = new Routing(context, kind, records);
    this.#retries = new RetryState(records, count);
    this.#schedule = new RoundSchedule(this.#retries, this.#unfinished.length, context.nowMs());
    this.#packer = new SubBatchPacker(context.slab, kind, records, count);
    // An import is not paced: a cross-unit transfer must not reach a unit before that unit's own,
    // older transfers.
    this.#pacer = new SendPacer(context, !isImport);
  }

  /**
   * Starts sending the request to the units. Set `isCoalesced` for a batch of unrelated transfers,
   * which must not delay each other. The request then never waits to retry: it ends, and leaves
   * status 0 for the transfers that the caller must send again.
   */
  start(isCoalesced = false): this {
    invariant(this.#proposed === 0, 'a request is started twice');
    this.#isCoalesced = isCoalesced;
    this.#beginRound();
    return this;
  }

  // --- 1. Route the unfinished items ---

  #beginRound(): void {
    if (this.#state === 'ended') return;
    invariant(this.#state === 'idle' && this.#awaited === 0, 'two rounds of a request overlap');
    this.#state = 'inRound';
    const size = this.#schedule.beginRound(this.#unfinished.length);
    const order = this.#orderOf(size);
    this.#packer.order = order;
    this.#retries.beginRound();
    const groups = new Map<number, Group>();
    const unrouted: number[] = [];
    for (let i = 0; i < size; i += 1) {
      const first = this.#unfinished[i]!;
      const end = this.#endOf(first);
      const findings = this.#retries.of(first);
      const unit = this.#routing.unitOf(first, end, findings);
      const { isOverUnits } = this.#routing;
      // A retry that only confirms a refusal travels in a separate sub-batch, so no unit keeps it
      // in request order.
      const orderedBy = (findings?.provisional ?? 0) === 0 ? unit : NO_UNIT;
      if (order?.add(first, end, orderedBy, isOverUnits) === false) continue;
      if (unit === NO_UNIT) unrouted.push(first);
      else this.#addToGroup(groups, first, unit, isOverUnits);
    }
    this.#awaited += 1;
    this.#sendAll(groups);
    this.#lookUpChains(unrouted.filter((first) => isLinked(this.#records, first)));
    this.#lookUpSingles(unrouted.filter((first) => !isLinked(this.#records, first)));
    this.#countResponse();
  }

  /**
   * Returns the object that makes the request's events take effect in request order, although they
   * go to several units in parallel. It covers the first `size` unfinished events, where a linked
   * chain counts as 1. Null if there is only 1 of them, or only 1 unit.
   */
  #orderOf(size: number): RequestOrder | null {
    if (size === 1 || this.#context.units().length === 1) return null;
    const first = this.#unfinished[0]!;
    const span = this.#endOf(this.#unfinished[size - 1]!) - first;
    const isFresh = this.#proposed === 0 && span === this.#count && !this.#hasChains;
    return new RequestOrder(this.#context, this.#kind, this.#records, first, span, isFresh);
  }

  /** Returns the index after the last event of the single event or chain that begins at `first`. */
  #endOf(first: number): number {
    return this.#hasChains ? chainEnd(this.#records, this.#count, first) : first + 1;
  }

  #addToGroup(groups: Map<number, Group>, first: number, unit: number, isOverUnits: boolean): void {
    const provisional = this.#retries.of(first)?.provisional ?? 0;
    // Packs the 3 values that define a group into one number, which is a cheap Map key.
    const key = (provisional * (UNIT_MAX + 1) + unit) * 2 + Number(isOverUnits);
    let group = groups.get(key);
    if (group === undefined) {
      group = { unit, isOverUnits, provisional, events: [] };
      groups.set(key, group);
    }
    for (let event = first, end = this.#endOf(first); event < end; event += 1) {
      group.events.push(event);
      if (isOverUnits && this.#kind === 'accounts') this.#overUnits.add(event);
    }
  }

  /**
   * Routes and sends linked chains in which a post or void omits its accounts. The accounts
   * determine the units, so they are first looked up from the pending transfers. `chains` has the
   * index of each chain's first transfer.
   */
  #lookUpChains(chains: readonly number[]): void {
    if (chains.length === 0) return;
    invariant(this.#kind === 'transfers', 'a chain of accounts has no unit');
    const eventsOf = (first: number) =>
      Array.from({ length: this.#endOf(first) - first }, (_, i) => first + i);
    const lookups: RequestHandle[] = [];
    const keep = (lookup: RequestHandle) => {
      lookups.push(lookup);
      this.#sent.add(lookup);
    };
    this.#awaited += 1;
    const events = chains.flatMap(eventsOf);
    const { searched } = this.#retries;
    fillAccounts(this.#context, this.#records, events, searched, keep, (early, ambiguous) => {
      if (this.#state === 'ended') return;
      for (const lookup of lookups) this.#sent.delete(lookup);
      const [waits, refused] = [new Set(early), new Set(ambiguous)];
      const groups = new Map<number, Group>();
      for (const first of chains) {
        const member = eventsOf(first).findIndex((event) => refused.has(event));
        if (member >= 0) this.#refuseAmbiguous(first, member);
        if (member >= 0 || eventsOf(first).some((event) => waits.has(event))) continue;
        this.#retries.markNamed(first);
        const unit = this.#routing.unitOf(first, this.#endOf(first), this.#retries.of(first));
        this.#addToGroup(groups, first, unit, this.#routing.isOverUnits);
      }
      this.#sendAll(groups);
      this.#countResponse();
    });
  }

  /** Finds the units of single posts and voids that omit their debit account, then sends them. */
  #lookUpSingles(events: readonly number[]): void {
    if (events.length === 0) return;
    invariant(this.#kind === 'transfers', 'an account has no unit');
    this.#awaited += 1;
    const lookups = findHomes(this.#context, this.#records, events, (homes) => {
      for (const lookup of lookups) this.#sent.delete(lookup);
      const groups = new Map<number, Group>();
      for (const [i, { unit, matches }] of homes.entries()) {
        if (matches.length > 1) this.#refuseAmbiguous(events[i]!, 0);
        else this.#addToGroup(groups, events[i]!, unit, false);
      }
      this.#sendAll(groups);
      this.#countResponse();
    });
    for (const lookup of lookups) this.#sent.add(lookup);
  }

  /**
   * Refuses the single transfer or chain at `first`, because its transfer at offset `member` could
   * post or void any of several pending transfers with one id. No unit sees it, so its ids stay
   * unused.
   */
  #refuseAmbiguous(first: number, member: number): void {
    const count = this.#endOf(first) - first;
    const results = new Uint32Array(count * this.#stride);
    const { debit_account_id_must_not_be_zero: refusal, linked_event_failed: linked } =
      TransferStatus;
    for (let i = 0; i < count; i += 1)
      results[i * this.#stride + ResultWord.status] = i === member ? refusal : linked;
    this.#storeResults(first, count, results, 0);
  }

  // --- 2. Send a sub-batch to each unit ---

  #sendAll(groups: ReadonlyMap<number, Group>): void {
    invariant(this.#awaited > 0, 'a round could end while it is being sent');
    for (const group of groups.values()) {
      const { events } = group;
      const words = events.length * RECORD_WORDS + (this.#packer.notes?.wordsOfAll(events) ?? 0);
      this.#awaited += 1;
      this.#pacer.add(words * WORD_BYTES, (release) => this.#send(group, release));
    }
  }

  #send({ unit, isOverUnits, provisional, events }: Group, release: () => void): void {
    invariant(provisional === 0 || isOverUnits, 'a confirming attempt is sent as a local one');
    const flags = this.#flags | (isOverUnits ? SubBatchFlag.overUnits : 0);
    this.#propose(unit, this.#packer.pack(events, flags, provisional, this.#retries), (results) => {
      release();
      this.#takeResponse(events, results);
    });
  }

  /**
   * Sends a unit's share of the request to the router, which retries until it is applied. If the
   * leader's disk is full, the whole request fails.
   */
  #propose(unit: number, subBatch: Uint32Array, answered: (results: Uint32Array) => void): void {
    invariant(unit !== NO_UNIT, 'events are proposed before their unit is known');
    this.#proposed += 1;
    const sent = this.#context.router.proposeOrFail(unit, subBatch, (outcome, results) => {
      this.#sent.delete(sent);
      if (outcome !== ReplyOutcome.diskFull) answered(results);
      else this.#end(diskFull(unit, this.#proposed > 1 || sent.mayBeDone));
    });
    this.#sent.add(sent);
  }

  // --- 3. Take each unit's response ---

  /**
   * Stores the final results in one unit's response, and records the other events for a retry.
   * `events` are the request indexes that were sent: ascending, and only whole chains.
   */
  #takeResponse(events: readonly number[], results: Uint32Array): void {
    if (this.#state === 'ended') return;
    invariant(this.#state === 'inRound', 'a sub-batch is answered after its round');
    const stride = this.#stride;
    for (let i = 0; i < events.length;) {
      const first = events[i]!;
      const count = this.#endOf(first) - first;
      invariant(events[i + count - 1] === first + count - 1, 'only part of a chain was sent');
      let isFinal = true;
      for (let k = i; k < i + count; k += 1)
        isFinal &&= !needsRetry(results[k * stride + ResultWord.status]!);
      if (isFinal || !this.#retries.record(first, count, results.subarray(i * stride), stride)) {
        this.#storeResults(first, count, results, i * stride);
      }
      i += count;
    }
    this.#countResponse();
  }

  /** Stores the final results of one single event or chain, which begin at word `from`. */
  #storeResults(first: number, count: number, results: Uint32Array, from: number): void {
    const stride = this.#stride;
    copyWords(results, from, this.#results, first * stride, count * stride);
    for (let at = first * stride; at < (first + count) * stride; at += stride) {
      // A retry status is final only if the unit's rules version doesn't support this cross-unit
      // transfer. That may last for hours, and waiting would block everything behind it on a
      // stream.
      if (needsRetry(this.#results[at + ResultWord.status]!)) {
        this.#results[at + ResultWord.status] = TransferStatus.crossing_chain_unsupported;
      }
    }
    const last = first + count - 1;
    if (last === this.#count - 1 && isLinked(this.#records, last)) {
      this.#results[last * stride + ResultWord.status] = LINKED_EVENT_CHAIN_OPEN;
    }
    this.#retries.restoreTimestamp(first, this.#results, stride);
    this.#resultsMissing -= count;
    invariant(this.#resultsMissing >= 0, 'an event has got two results');
  }

  #countResponse(): void {
    invariant(this.#awaited > 0, 'a round gets more responses than it waits for');
    this.#awaited -= 1;
    if (this.#awaited > 0 || this.#state === 'ended') return;
    if (this.#resultsMissing === 0) this.#complete();
    else this.#endRound();
  }

  // --- 4. Retry the items that have no result ---

  #endRound(): void {
    invariant(this.#sent.size === 0, 'a round ends while some of its events are in flight');
    this.#state = 'idle';
    const before = this.#unfinished.length;
    this.#unfinished = this.#unfinished.filter(
      (i) => this.#results[i * this.#stride + ResultWord.status] === 0,
    );
    const nowMs = this.#context.nowMs();
    const next = this.#schedule.endRound(before - this.#unfinished.length, nowMs);
    if (next === 'retryNow') this.#beginRound();
    else if (this.#isCoalesced) this.#complete();
    else if (next === 'timeOut') this.#end(undecided());
    else {
      const pauseMs = this.#schedule.backoffMs(nowMs, this.#context.random());
      this.#context.later(nowMs + pauseMs, () => this.#beginRound());
    }
  }

  // --- 5. Complete the results, and answer ---

  #complete(): void {
    invariant(this.#sent.size === 0, 'a request completes while events are in flight');
    invariant(this.#resultsMissing === 0 || this.#isCoalesced, 'an event ends without a result');
    this.#state = 'completing';
    if (this.#kind === 'accounts') this.#completeAccounts();
    else this.#awaitCited();
  }

  /**
   * Holds back the answer while a result cites a transfer that some unit has yet to book. A
   * coalesced request must not wait, and leaves such a transfer without a result instead.
   */
  #awaitCited(): void {
    const cited: Citation[] = [];
    for (let event = 0, at = 0; event < this.#count; event += 1, at += this.#stride) {
      if (!mayBePremature(this.#results, at)) continue;
      const id = event * RECORD_WORDS + citedIdWordOf(this.#results[at + ResultWord.status]!);
      if (this.#isCoalesced) this.#results[at + ResultWord.status] = 0;
      else
        cited.push({ id: this.#records.subarray(id, id + 4), result: this.#results.subarray(at) });
    }
    const next = (error: EvenkeelError | null): void =>
      error === null ? this.#readBalances() : this.#end(error);
    if (cited.length === 0) next(null);
    else this.#sent.add(awaitBookedEverywhere(this.#context, cited, next));
  }

  #readBalances(): void {
    if (this.#stride === RESULT_WORDS) this.#compareNotes();
    else {
      const next = () => this.#compareNotes();
      this.#waitFor(readMissingBalances(this.#context, this.#records, this.#results, next), next);
    }
  }

  #completeAccounts(): void {
    new AccountCompletion(this.#context, this.#records, this.#results, this.#overUnits, {
      waitFor: (sent, next) => this.#waitFor(sent, next),
      propose: (unit, events, flags, answered) =>
        this.#propose(unit, this.#packer.pack(events, flags), answered),
      end: () => this.#end(null),
      hasEnded: () => this.#state === 'ended',
    }).start();
  }

  /**
   * For transfers with the result `exists`, checks that their remittance information (note) matches
   * the stored one. Then answers the client.
   */
  #compareNotes(): void {
    const { notes } = this.#packer;
    const end = (error: EvenkeelError | null) => this.#end(error);
    const sent =
      notes &&
      compareRepeatedNotes(this.#context, this.#records, notes, this.#results, this.#stride, end);
    if (sent === null) this.#end(null);
    else this.#sent.add(sent);
  }

  /**
   * Waits for `lookups`, and has them cancelled if this request is. The caller must have arranged
   * for their last response to call `next`. If the list is empty, `next` is called here instead.
   */
  #waitFor(lookups: readonly RequestHandle[], next: () => void): void {
    for (const lookup of lookups) this.#sent.add(lookup);
    if (lookups.length === 0) next();
  }

  /** Answers the client with the results or with the error, unless the request has ended. */
  #end(error: EvenkeelError | null): void {
    if (this.#state === 'ended') return;
    invariant(error !== null || this.#state === 'completing', 'a request succeeds within a round');
    if (error === null) this.#state = 'ended';
    else this.cancel();
    this.#done(error, error === null ? this.#results : NO_WORDS);
  }

  cancel(): void {
    this.#state = 'ended';
    this.#pacer.cancel();
    for (const sent of this.#sent) sent.cancel();
  }
}

/**
 * Returns the `disk_full` error for a write that a unit's leader has refused. `mayBeDone` means that
 * other units, or an earlier attempt, may have booked a part. Retrying with the same ids is safe.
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
  const text = `the result of a transfer depends on another transfer between units, which has not been decided for ${UNDECIDED_MS_MAX / 1_000} s; a unit may be down (see 'evenkeel status'). No id is used up by waiting: send the request again with the same ids`;
  return codedError('unavailable', text);
}
