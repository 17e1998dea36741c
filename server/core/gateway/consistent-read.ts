/**
 * A consistent read shows the ledger after a set of whole transfers and chains. It writes nothing
 * to any log, and no writer waits for it. It first finds out as of where each unit is to answer,
 * and then runs the plain read, whose requests it sends with that place attached.
 *
 * A read of accounts asks their units twice whether the accounts are quiet. If no crossing is open
 * on them and none has changed between the rounds, the first round has seen them as they all were
 * at one real moment. One round is enough for a single unit.
 *
 * Otherwise, and for transfers, whose units are unknown, the read takes a cut of all units. Each
 * unit sets a mark, from which it notes what it does about crossings (reads/crossing-journal.ts),
 * and in a second round reports that. The reports always contain a cut in which every effect has
 * its cause (consistent-cut.ts), however busy the units are. A transfer or chain counts if the cut
 * has its decision. A unit that had not booked its side by then answers once it has, and one that
 * had booked an expiry which the far unit had not followed leaves it out (reads/unit-view.ts).
 *
 * Units that exchange no message have no order among them. So a cut may have a transfer that was
 * sent during the read, and lack an unrelated one that was acknowledged just before that.
 *
 * The notes are in the leader's memory alone. If a unit has lost them, the read begins again.
 */
import { isSpreadId } from '../../../ledger/spread.ts';
import { MARK_KEPT_MS } from '../limits.ts';
import { ReplyOutcome, RequestKind } from '../peers/messages.ts';
import {
  ANY_POSITION,
  ConsistentStep,
  HEAD_WORDS,
  HeadWord,
  headOf,
  positionIn,
  StepOutcome,
} from '../reads/consistent-reads.ts';
import { unpackReport } from '../reads/crossing-report.ts';
import { concat, safeIntegerAt } from '../words.ts';
import { type GatewayDone, NO_WORDS, type RequestHandle } from './api.ts';
import { consistentCut } from './consistent-cut.ts';
import type { ReadContext } from './context.ts';
import { WaitingRead } from './waiting-read.ts';

/** Starts a plain read in this context. It is started again for each attempt. */
export type PlainRead = (context: ReadContext, done: GatewayDone) => RequestHandle;

/** A unit's `read` step begins with this head and these runs. */
interface Place {
  readonly head: Uint32Array;
  readonly runs: Uint32Array;
}

export class ConsistentRead implements RequestHandle {
  readonly #context: ReadContext;
  readonly #read: PlainRead;
  readonly #done: GatewayDone;
  readonly #waiting: WaitingRead;
  /** The unit of each request of the last round that has not brought what the read needs. */
  #awaited: number[] = [];
  #keepMs = MARK_KEPT_MS;

  /** `accountIds` names all accounts that are read; null: they are not known. */
  constructor(
    context: ReadContext,
    accountIds: Uint32Array | null,
    read: PlainRead,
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
        return concat([headOf(ConsistentStep.check, 0, since), ids.get(units[i]!)!]);
      };
      this.#askAll(units, requestOf, then, () => this.#takeCut());
    };
    check(null, (first) => {
      const places = first.map((answer) => ({
        head: headOf(ConsistentStep.read, 0, positionIn(answer)),
        runs: NO_WORDS,
      }));
      const read = () => this.#readAt((unit) => places[units.indexOf(unit)]!);
      if (units.length === 1) read();
      else check(first, read);
    });
  }

  #takeCut(): void {
    const units = this.#context.units();
    const again = () => this.#beginAgain();
    const mark = headOf(ConsistentStep.mark);
    mark[HeadWord.keepMs] = this.#keepMs;
    const reported = (answers: readonly Uint32Array[]) => {
      const reports = answers.map((answer) => unpackReport(answer.subarray(HEAD_WORDS)));
      const places = consistentCut(reports).map(({ index, decided }) => ({
        head: headOf(ConsistentStep.read, index),
        runs: decided.pack(),
      }));
      this.#readAt((unit) => places[unit - 1]!);
    };
    const marked = (marks: readonly Uint32Array[]) => {
      const report = (i: number) =>
        headOf(ConsistentStep.report, safeIntegerAt(marks[i]!, HeadWord.index));
      this.#askAll(units, report, reported, again);
    };
    this.#askAll(units, () => mark, marked, again);
  }

  /** The mark may have been kept for too short a time. Units limit how long they keep one. */
  #beginAgain(): void {
    this.#keepMs = Math.min(2 * this.#keepMs, 0xffff_ffff);
    this.#waiting.afterPause(() => this.#takeCut());
  }

  #readAt(placeOf: (unit: number) => Place): void {
    this.#awaited = [];
    const request: ReadContext['router']['request'] = (unit, kind, query, done) => {
      const { head, runs } = placeOf(unit);
      const words = concat([head, runs, query]);
      words[HeadWord.kind] = kind;
      words[HeadWord.runsWords] = runs.length;
      const answered = (answer: Uint32Array) =>
        done(ReplyOutcome.done, answer.subarray(HEAD_WORDS));
      this.#ask(unit, words, answered, () => this.#beginAgain());
      return this;
    };
    this.#read({ ...this.#context, router: { request } }, (error, words) => {
      this.cancel();
      this.#done(error, words);
    });
  }

  /** `then` gets the answers in the order of the units. */
  #askAll(
    units: readonly number[],
    requestOf: (i: number) => Uint32Array,
    then: (answers: Uint32Array[]) => void,
    otherwise: () => void,
  ): void {
    const answers: Uint32Array[] = [];
    let waiting = units.length;
    this.#awaited = [];
    units.forEach((unit, i) => {
      const answered = (answer: Uint32Array) => {
        answers[i] = answer;
        waiting -= 1;
        if (waiting === 0) then(answers);
      };
      this.#ask(unit, requestOf(i), answered, otherwise);
    });
  }

  /** If the unit says `again`, all other requests are cancelled, and `otherwise` is called. */
  #ask(
    unit: number,
    words: Uint32Array,
    then: (answer: Uint32Array) => void,
    otherwise: () => void,
  ): void {
    const answered = (_outcome: number, answer: Uint32Array) => {
      if (answer[HeadWord.what] === StepOutcome.done) {
        this.#awaited.splice(this.#awaited.indexOf(unit), 1);
        then(answer);
      } else if (answer[HeadWord.what] === StepOutcome.notYet) {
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

/** A spread account has a part in every unit. */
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
