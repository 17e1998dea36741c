/**
 * A consistent read is a snapshot read across units: it shows only whole transfers and chains. It
 * writes to no log, and blocks no writer. It first finds a log position for each unit, and then
 * runs the ordinary read with those positions attached to its requests.
 *
 * A read of accounts first tries a double collect: it asks their units twice whether the accounts
 * are quiet. If no cross-unit transfer is in flight on them, and none has changed between the
 * rounds, the first round saw them as they all were at one real moment. A single unit needs one
 * round.
 *
 * Otherwise, and for transfers, whose units are unknown, the read computes a consistent snapshot of
 * all units (cut). In a first round each unit starts a journal of its cross-unit transfers
 * (reads/crossing-journal.ts), and in a second round it reports the journal. However busy the units
 * are, the reports contain a cut in which every effect has its cause (consistent-cut.ts). A
 * transfer or chain is visible if the cut includes its decision. A unit that had not booked its
 * side by then answers once it has. One that had booked an expiry which the other unit had not yet
 * followed leaves it out (reads/unit-view.ts).
 *
 * Units that exchange no messages are not ordered. So a cut may include a transfer that was sent
 * during the read, and miss an unrelated one that was acknowledged just before that.
 *
 * The journals exist only in the leaders' memory. If a unit has lost its journal, the read
 * restarts.
 */
import { isSpreadId } from '../../../ledger/spread.ts';
import { NO_WORDS } from '../../../ledger/words.ts';
import { MARK_KEPT_MS } from '../limits.ts';
import { ReplyOutcome, RequestKind } from '../peers/messages.ts';
import {
  ANY_POSITION,
  ConsistentStep,
  headerOf,
  positionIn,
  STEP_HEADER_WORDS,
  StepOutcome,
  StepWord,
} from '../reads/consistent-reads.ts';
import { unpackReport } from '../reads/crossing-report.ts';
import { concat, safeIntegerAt } from '../words.ts';
import type { GatewayDone, RequestHandle } from './api.ts';
import { consistentCut } from './consistent-cut.ts';
import type { ReadContext } from './context.ts';
import { WaitingRead } from './waiting-read.ts';

/**
 * A read that is to run at a consistent snapshot of all units. It needs no knowledge of the
 * snapshot, because the router in `context` attaches that to each request. It is called again for
 * each attempt.
 */
export type OrdinaryRead = (context: ReadContext, done: GatewayDone) => RequestHandle;

/**
 * What is put in front of a query so that a unit answers as of a snapshot of all units. `header`
 * has the unit's position in that snapshot. `runs` lists the cross-unit transfers that were still
 * in flight here at that position, but count as finished because the other unit had booked or
 * refused them.
 */
interface ReadPosition {
  readonly header: Uint32Array;
  readonly runs: Uint32Array;
}

/**
 * Runs an ordinary read as a snapshot read across units. Fails with `unavailable` after
 * READ_WAIT_MS_MAX.
 */
export class ConsistentRead implements RequestHandle {
  readonly #context: ReadContext;
  readonly #read: OrdinaryRead;
  readonly #done: GatewayDone;
  readonly #waiting: WaitingRead;
  /**
   * The units whose response the current round still awaits, once for each request. Named in the
   * timeout error.
   */
  #awaited: number[] = [];
  #keepMs = MARK_KEPT_MS;

  /**
   * Starts the read. `accountIds` lists all accounts that it reads (4 words each), or is null if
   * they are unknown.
   */
  constructor(
    context: ReadContext,
    accountIds: Uint32Array | null,
    read: OrdinaryRead,
    done: GatewayDone,
  ) {
    this.#context = context;
    this.#read = read;
    this.#done = done;
    const waitsFor = () =>
      `a consistent answer of unit ${[...new Set(this.#awaited)].join(' and unit ')}`;
    this.#waiting = new WaitingRead(context, waitsFor, (error) => done(error, NO_WORDS));
    if (accountIds === null) this.#takeCut();
    else this.#checkQuiet(idsByUnit(context, accountIds));
  }

  cancel(): void {
    this.#waiting.cancel();
  }

  #checkQuiet(ids: ReadonlyMap<number, Uint32Array>): void {
    const units = [...ids.keys()];
    const check = (first: readonly Uint32Array[] | null, then: (all: Uint32Array[]) => void) => {
      const requestOf = (i: number) => {
        const since = first === null ? ANY_POSITION : positionIn(first[i]!);
        return concat([headerOf(ConsistentStep.check, 0, since), ids.get(units[i]!)!]);
      };
      this.#askAll(units, requestOf, then, () => this.#takeCut());
    };
    check(null, (first) => {
      const positions = first.map((reply) => ({
        header: headerOf(ConsistentStep.read, 0, positionIn(reply)),
        runs: NO_WORDS,
      }));
      const read = () => this.#readAt((unit) => positions[units.indexOf(unit)]!);
      if (units.length === 1) read();
      else check(first, read);
    });
  }

  #takeCut(): void {
    const units = this.#context.units();
    const again = () => this.#beginAgain();
    const mark = headerOf(ConsistentStep.mark);
    mark[StepWord.keepMs] = this.#keepMs;
    const reported = (replies: readonly Uint32Array[]) => {
      const reports = replies.map((reply) => unpackReport(reply.subarray(STEP_HEADER_WORDS)));
      const positions = consistentCut(reports).map(({ index, decided }) => ({
        header: headerOf(ConsistentStep.read, index),
        runs: decided.pack(),
      }));
      this.#readAt((unit) => positions[unit - 1]!);
    };
    const marked = (marks: readonly Uint32Array[]) => {
      const report = (i: number) =>
        headerOf(ConsistentStep.report, safeIntegerAt(marks[i]!, StepWord.index));
      this.#askAll(units, report, reported, again);
    };
    this.#askAll(units, () => mark, marked, again);
  }

  /**
   * Restarts the snapshot read after a pause. To find a snapshot, each unit is asked to record its
   * cross-unit transfers for a limited time. That time may have been too short, so it is doubled.
   * The units cap it.
   */
  #beginAgain(): void {
    this.#keepMs = Math.min(2 * this.#keepMs, 0xffff_ffff);
    this.#waiting.afterPause(() => this.#takeCut());
  }

  #readAt(positionOf: (unit: number) => ReadPosition): void {
    this.#awaited = [];
    const request: ReadContext['router']['request'] = (unit, kind, query, done) => {
      const { header, runs } = positionOf(unit);
      const words = concat([header, runs, query]);
      words[StepWord.kind] = kind;
      words[StepWord.runsWords] = runs.length;
      const answered = (reply: Uint32Array) =>
        done(ReplyOutcome.done, reply.subarray(STEP_HEADER_WORDS));
      this.#ask(unit, words, answered, () => this.#beginAgain());
      return this;
    };
    this.#read({ ...this.#context, router: { request } }, (error, words) => {
      this.cancel();
      this.#done(error, words);
    });
  }

  /**
   * Sends one request of the snapshot read to each of `units`. `then` gets the responses in that
   * order. If a unit responds that this attempt at a snapshot has failed, `otherwise` is called
   * instead.
   */
  #askAll(
    units: readonly number[],
    requestOf: (i: number) => Uint32Array,
    then: (replies: Uint32Array[]) => void,
    otherwise: () => void,
  ): void {
    const replies: Uint32Array[] = [];
    let waiting = units.length;
    this.#awaited = [];
    units.forEach((unit, i) => {
      const answered = (reply: Uint32Array) => {
        replies[i] = reply;
        waiting -= 1;
        if (waiting === 0) then(replies);
      };
      this.#ask(unit, requestOf(i), answered, otherwise);
    });
  }

  /**
   * Sends one request of the snapshot read, and passes the response to `then`. While the unit can't
   * answer yet, the request is repeated after a pause. If the unit responds that this attempt at a
   * snapshot has failed, all other requests are cancelled and `otherwise` is called.
   */
  #ask(
    unit: number,
    words: Uint32Array,
    then: (reply: Uint32Array) => void,
    otherwise: () => void,
  ): void {
    const answered = (_outcome: number, reply: Uint32Array) => {
      if (reply[StepWord.what] === StepOutcome.done) {
        this.#awaited.splice(this.#awaited.indexOf(unit), 1);
        then(reply);
      } else if (reply[StepWord.what] === StepOutcome.notYet) {
        this.#waiting.afterPause(send);
      } else {
        this.#waiting.endAttempt();
        otherwise();
      }
    };
    const send = () =>
      this.#waiting.keep(
        this.#context.router.request(unit, RequestKind.consistent, words, answered),
      );
    this.#awaited.push(unit);
    send();
  }
}

/** Groups account ids by unit. An account that is sharded over all units is listed for each. */
function idsByUnit(context: ReadContext, ids: Uint32Array): Map<number, Uint32Array> {
  const all = context.units();
  const byUnit = new Map<number, Uint32Array[]>();
  for (let at = 0; at < ids.length; at += 4) {
    for (const unit of isSpreadId(ids, at) ? all : [context.unitOf(ids, at)]) {
      if (!byUnit.has(unit)) byUnit.set(unit, []);
      byUnit.get(unit)!.push(ids.subarray(at, at + 4));
    }
  }
  return new Map([...byUnit].map(([unit, some]) => [unit, concat(some)]));
}
