import { invariant } from '../../../consensus/invariant.ts';
import {
  AccountFlag,
  RECORD_WORDS,
  RESULT_WITH_BALANCES_WORDS,
  RESULT_WORDS,
  ResultWord,
  SUB_BATCH_HEADER_WORDS,
  SubBatchFlag,
  SubBatchKind,
  SubBatchWord,
  TransferFlag,
  TransferWord,
  WORD_BYTES,
} from '../../../ledger/layout.ts';
import { InternalStatus, TransferStatus } from '../../../ledger/status.ts';
import { copyRecord, copyWords } from '../../../ledger/words.ts';
import { EvenkeelError } from '../error.ts';
import { IN_FLIGHT_MS_MAX, IN_FLIGHT_MS_MIN, IN_FLIGHT_WAITED_SHARE } from '../limits.ts';
import { ReplyOutcome } from '../peers/messages.ts';
import { AccountCompletion } from './account-completion.ts';
import type { GatewayDone, RequestHandle } from './api.ts';
import type { GatewayContext } from './context.ts';
import { findHomes } from './find-homes.ts';
import { askMissingBalances } from './missing-balances.ts';
import { nameAccounts } from './name-accounts.ts';
import { Parts } from './parts.ts';
import { chainEnd, type EventKind, isInChain, NO_UNIT, Routing, splitByUnit } from './routing.ts';

const IMPORTED = { accounts: AccountFlag.imported, transfers: TransferFlag.imported } as const;
const NO_WORDS = new Uint32Array(0);

/**
 * One client request for accounts or transfers on its way through the units (routing.ts).
 *
 * Events that met an open crossing of their id are sent again after a pause, each with its whole
 * chain. Events whose unit has to be found come last, because their pending transfer may be in the
 * same request. The same holds for chains whose posts and voids leave out accounts that tell which
 * units take part.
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
  #results: Uint32Array;
  #unsettled: number;
  /** Without chains the records need not be read again, when they have long left the cache. */
  #hasChains = false;
  /** The units of these events have to be found. */
  #withoutUnit: number[] = [];
  /** Events of chains whose posts and voids name all accounts that could be found. */
  readonly #named = new Set<number>();
  /** Accounts that are created by chains over units. */
  readonly #overUnits = new Set<number>();
  /** Events of chains of which only their unit knew that they go over units. */
  readonly #crossing = new Set<number>();
  /**
   * Requests without an answer. Answered ones are removed, because those that are repeated while a
   * crossing is open must not pile up.
   */
  readonly #sent = new Set<RequestHandle>();
  readonly #parts: Parts;
  /** Counts the proposals so far. */
  #proposed = 0;
  readonly #startMs: number;
  #pauseMs = IN_FLIGHT_MS_MIN;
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
    this.#startMs = context.nowMs();
    this.#kind = kind;
    this.#records = records;
    this.#count = count;
    this.#stride = balances ? RESULT_WITH_BALANCES_WORDS : RESULT_WORDS;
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

  start(): void {
    if (this.#ended) return;
    const events: number[] = [];
    for (let event = 0; event < this.#count; event += 1) events.push(event);
    this.#send(events);
  }

  cancel(): void {
    this.#ended = true;
    this.#parts.cancel();
    for (const sent of this.#sent) sent.cancel();
  }

  /** Proposes these events, which ascend, in one sub-batch for each unit. */
  #send(events: readonly number[]): void {
    const found = { named: this.#named, crossing: this.#crossing };
    const routing = new Routing(this.#context, this.#kind, this.#records, this.#count, found);
    const units = routing.route();
    this.#hasChains = routing.hasChains;
    const inChains = routing.overUnits;
    const chains = inChains === null ? [] : events.filter((event) => inChains[event] !== 0);
    if (this.#kind === 'accounts') for (const event of chains) this.#overUnits.add(event);
    const others = inChains === null ? events : events.filter((event) => inChains[event] === 0);
    for (const [unit, ofUnit] of splitByUnit(others, (event) => units[event]!)) {
      if (unit === NO_UNIT) this.#withoutUnit.push(...ofUnit);
      else this.#ask(unit, ofUnit, this.#flags);
    }
    for (const [unit, ofUnit] of splitByUnit(chains, (event) => units[event]!)) {
      this.#ask(unit, ofUnit, this.#flags | SubBatchFlag.overUnits);
    }
    this.#findHomes();
  }

  #ask(unit: number, events: readonly number[], flags: number): void {
    this.#parts.add(events.length * RECORD_WORDS * WORD_BYTES, (done) =>
      this.#propose(unit, events, flags, (results) => {
        done();
        this.#answered(events, results);
      }),
    );
  }

  #propose(
    unit: number,
    events: readonly number[],
    flags: number,
    answered: (results: Uint32Array) => void,
  ): void {
    invariant(unit !== NO_UNIT, 'events are proposed before their unit is known');
    this.#proposed += 1;
    const sent = this.#context.router.proposeOrFail(
      unit,
      this.#subBatch(events, flags),
      (outcome, results) => {
        this.#sent.delete(sent);
        if (outcome === ReplyOutcome.diskFull)
          this.#fail(diskFull(unit, this.#proposed > 1 || sent.mayBeDone));
        else answered(results);
      },
    );
    this.#sent.add(sent);
  }

  /** Looks for the missing units once nothing else is left to do. */
  #findHomes(): void {
    const events = this.#withoutUnit;
    invariant(events.length <= this.#unsettled, 'events that have a result wait for a unit');
    if (events.length === 0 || events.length < this.#unsettled) return;
    this.#withoutUnit = [];
    events.sort((a, b) => a - b);
    const inChains = events.filter((event) => isInChain(this.#records, event));
    if (inChains.length > 0) this.#nameAccounts(inChains);
    this.#findHomesOf(events.filter((event) => !isInChain(this.#records, event)));
  }

  #nameAccounts(events: readonly number[]): void {
    const asked: RequestHandle[] = [];
    const keep = (one: RequestHandle) => {
      asked.push(one);
      this.#sent.add(one);
    };
    nameAccounts(this.#context, this.#records, events, keep, (early) => {
      if (this.#ended) return;
      for (const one of asked) this.#sent.delete(one);
      const waits = this.#chainsOf(events, new Set(early));
      const ready = events.filter((event) => !waits.has(event));
      for (const event of ready) this.#named.add(event);
      if (waits.size > 0) this.#sendLater([...waits]);
      if (ready.length > 0) this.#send(ready);
    });
  }

  /**
   * Finds all events of the chains that contain one of `some`. `events` holds whole chains in
   * ascending order.
   */
  #chainsOf(events: readonly number[], some: ReadonlySet<number>): ReadonlySet<number> {
    const found = new Set<number>();
    for (let i = 0; i < events.length; ) {
      const end = i + chainEnd(this.#records, this.#count, events[i]!) - events[i]!;
      const chain = events.slice(i, end);
      if (chain.some((event) => some.has(event))) for (const event of chain) found.add(event);
      i = end;
    }
    return found;
  }

  #findHomesOf(events: readonly number[]): void {
    if (events.length === 0) return;
    const asked = findHomes(this.#context, this.#records, events, (found) => {
      for (const sent of asked) this.#sent.delete(sent);
      for (const [unit, ofUnit] of splitByUnit(events, (_, i) => found[i]!)) {
        this.#ask(unit, ofUnit, this.#flags);
      }
    });
    for (const sent of asked) this.#sent.add(sent);
  }

  #fail(error: EvenkeelError): void {
    if (this.#ended) return;
    this.cancel();
    this.#done(error, NO_WORDS);
  }

  #subBatch(events: readonly number[], flags: number): Uint32Array {
    const words = this.#context.slab.take(SUB_BATCH_HEADER_WORDS + events.length * RECORD_WORDS);
    const kind =
      this.#kind === 'accounts' ? SubBatchKind.createAccounts : SubBatchKind.createTransfers;
    words[SubBatchWord.kindAndFlags] = (flags << 16) | kind;
    words[SubBatchWord.count] = events.length;
    words[SubBatchWord.bodyWords] = events.length * RECORD_WORDS;
    let at = SUB_BATCH_HEADER_WORDS;
    for (const event of events) {
      copyRecord(this.#records, event * RECORD_WORDS, words, at);
      at += RECORD_WORDS;
    }
    return words;
  }

  /** `events` ascend and hold whole chains, because a chain is never split or sent in part. */
  #answered(events: readonly number[], results: Uint32Array): void {
    if (this.#ended) return;
    const again: number[] = [];
    for (let i = 0; i < events.length; ) {
      const first = events[i]!;
      const end = i + (this.#hasChains ? chainEnd(this.#records, this.#count, first) - first : 1);
      invariant(events[end - 1] === first + (end - i) - 1, 'a chain was sent in part');
      if (this.#mustGoOverUnits(results, i, end, first)) {
        const chain = events.slice(i, end);
        for (const event of chain) this.#crossing.add(event);
        this.#withoutUnit.push(...chain);
      } else if (this.#isFinal(results, i, end)) this.#keepResults(events, results, i, end);
      else for (let k = i; k < end; k += 1) again.push(events[k]!);
      i = end;
    }
    if (again.length > 0) this.#sendLater(again);
    else if (this.#unsettled === 0) this.#finish();
    else this.#findHomes();
  }

  #sendLater(events: readonly number[]): void {
    const nowMs = this.#context.nowMs();
    const pauseMs = Math.max(this.#pauseMs, (nowMs - this.#startMs) * IN_FLIGHT_WAITED_SHARE);
    // The pause is up to half as long again, at random, so that two chains that give way to each
    // other don't meet for ever.
    const share = 1 + this.#context.random() / 2 ** 33;
    this.#context.later(nowMs + pauseMs * share, () => {
      if (!this.#ended) this.#send(events);
    });
    this.#pauseMs = Math.min(IN_FLIGHT_MS_MAX, this.#pauseMs * 2);
  }

  /**
   * True if only the unit knew that a pending transfer has crossed: the chain that is to end it
   * must go over units.
   */
  #mustGoOverUnits(results: Uint32Array, from: number, to: number, first: number): boolean {
    const mayGo = to - from > 1 && !this.#crossing.has(first);
    for (let i = from; i < to && mayGo; i += 1) {
      const status = results[i * this.#stride + ResultWord.status];
      if (status === InternalStatus.not_across_units) return true;
    }
    return false;
  }

  /** False if the chain must be sent again. */
  #isFinal(results: Uint32Array, from: number, to: number): boolean {
    for (let i = from; i < to; i += 1) {
      const status = results[i * this.#stride + ResultWord.status]!;
      const isLater =
        status === InternalStatus.in_flight ||
        status === InternalStatus.wrong_unit ||
        status === InternalStatus.chain_gives_way;
      if (isLater) return false;
    }
    return true;
  }

  #keepResults(events: readonly number[], results: Uint32Array, from: number, to: number): void {
    const stride = this.#stride;
    for (let i = from; i < to; i += 1) {
      const at = events[i]! * stride;
      copyWords(results, i * stride, this.#results, at, stride);
      // Only the unit knows that its rules are too old for this crossing. That may last for hours,
      // and waiting for it would hold up everything that comes after it on a stream.
      if (this.#results[at + ResultWord.status] === InternalStatus.not_across_units) {
        this.#results[at + ResultWord.status] = TransferStatus.crossing_chain_unsupported;
      }
    }
    this.#unsettled -= to - from;
    invariant(this.#unsettled >= 0, 'an event has got two results');
  }

  #finish(): void {
    const isIdle = this.#sent.size === 0 && this.#withoutUnit.length === 0;
    invariant(isIdle, 'a request is finished while some of its events are under way');
    const [records, results] = [this.#records, this.#results];
    if (this.#kind === 'accounts') {
      const rest = {
        waitFor: (sent: readonly RequestHandle[], next: () => void) => this.#waitFor(sent, next),
        propose: this.#propose.bind(this),
        end: () => this.#end(),
        hasEnded: () => this.#ended,
      };
      new AccountCompletion(this.#context, records, results, this.#overUnits, rest).start();
    } else if (this.#stride === RESULT_WORDS) this.#end();
    else {
      const next = () => this.#end();
      this.#waitFor(askMissingBalances(this.#context, records, results, next), next);
    }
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
function diskFull(unit: number, mayBeDone: boolean): EvenkeelError {
  const known = mayBeDone ? '' : ': nothing is booked';
  return new EvenkeelError(
    'disk_full',
    `disk_full: the disk of the server that leads unit ${unit} is full, and no other server can take over${known}; try again with the same ids once it has room`,
    { nothingDone: !mayBeDone },
  );
}
