import { describe, expect, it } from 'vitest';
import {
  AccountFlag,
  AccountWord,
  RECORD_WORDS,
  RESULT_WITH_BALANCES_WORDS,
  RESULT_WORDS,
  ResultFlag,
  ResultWord,
  SUB_BATCH_HEADER_WORDS,
  SubBatchFlag,
  SubBatchWord,
  TRANSFER_ROW_WORDS,
  TransferFlag,
  TransferWord,
} from '../../../ledger/layout.ts';
import { AccountStatus, InternalStatus, TransferStatus } from '../../../ledger/status.ts';
import type { EvenkeelError } from '../error.ts';
import { ADMISSION_HELD_MS_MAX, PART_PAUSE_MS_MAX } from '../limits.ts';
import { ReplyOutcome, RequestKind } from '../peers/messages.ts';
import type { Router, RouterDone } from '../peers/router.ts';
import { LOCATED_FAILED } from '../reads/look-ups.ts';
import type { GatewayContext } from './context.ts';
import { EventRequest } from './event-request.ts';
import { Slab } from './slab.ts';

interface Asked {
  readonly unit: number;
  readonly kind: number;
  readonly words: Uint32Array;
  readonly done: RouterDone;
  cancelled: boolean;
  /** True if the router had to ask twice. */
  mayBeDone: boolean;
}

/** Ids are below 2^32; 'own' is one of the ledger's own accounts. */
interface TestTransfer {
  readonly id: number;
  readonly debit: number | 'own';
  readonly credit: number;
  readonly flags?: number;
  readonly of?: number;
}

/** A gateway whose units are the hundreds of the account ids, and whose answers the test gives. */
function setUp(
  transfers: readonly TestTransfer[],
  balances = false,
  units = [1, 2, 3],
  partBytesMax = Number.POSITIVE_INFINITY,
) {
  const records = new Uint32Array(transfers.length * RECORD_WORDS);
  transfers.forEach(({ id, debit, credit, flags = 0, of = 0 }, i) => {
    const at = i * RECORD_WORDS;
    records[at + TransferWord.id] = id;
    if (debit === 'own') records.fill(0xffff_ffff, at + TransferWord.debitAccountId, at + 8);
    else records[at + TransferWord.debitAccountId] = debit;
    records[at + TransferWord.creditAccountId] = credit;
    records[at + TransferWord.pendingId] = of;
    records[at + TransferWord.codeAndFlags] = flags << 16;
  });
  return start('transfers', records, balances, units, partBytesMax);
}

function start(
  kind: 'accounts' | 'transfers',
  records: Uint32Array,
  balances: boolean,
  units: readonly number[],
  partBytesMax = Number.POSITIVE_INFINITY,
) {
  const asked: Asked[] = [];
  const later: (() => void)[] = [];
  const clock = { nowMs: 0, dueMs: 0 };
  const request = (unit: number, kind: number, words: Uint32Array, done: RouterDone) => {
    const entry: Asked = { unit, kind, words, done, cancelled: false, mayBeDone: false };
    asked.push(entry);
    return {
      get mayBeDone() {
        return entry.mayBeDone;
      },
      cancel: () => {
        entry.cancelled = true;
      },
    };
  };
  const router = {
    request,
    proposeOrFail: (unit: number, words: Uint32Array, done: RouterDone) =>
      request(unit, RequestKind.propose, words, done),
  };
  const context: GatewayContext = {
    router: router as unknown as Router,
    slab: new Slab(),
    unitOf: (words, offset) => Math.max(1, Math.floor(words[offset]! / 100) % 10),
    units: () => units,
    inFlightBytesMax: partBytesMax,
    nowMs: () => clock.nowMs,
    random: () => 0,
    later: (dueMs, callback) => {
      clock.dueMs = dueMs;
      later.push(callback);
    },
  };
  const finished: Uint32Array[] = [];
  const errors: EvenkeelError[] = [];
  const handle = new EventRequest(
    context,
    kind,
    records,
    records.length / RECORD_WORDS,
    balances,
    (error, words) => {
      if (error === null) finished.push(words);
      else errors.push(error);
    },
  );
  handle.start();
  const runLater = () => {
    for (const callback of later.splice(0)) callback();
  };
  return { asked, later, clock, runLater, finished, errors, handle };
}

const idsOf = ({ words }: Asked) => {
  const count = words[SubBatchWord.count]!;
  return Array.from(
    { length: count },
    (_, i) => words[SUB_BATCH_HEADER_WORDS + i * RECORD_WORDS + TransferWord.id],
  );
};

const accountsOf = ({ words }: Asked) =>
  idsOf({ words } as Asked).map((_, i) => {
    const at = SUB_BATCH_HEADER_WORDS + i * RECORD_WORDS;
    return [words[at + TransferWord.debitAccountId], words[at + TransferWord.creditAccountId]];
  });

/** Makes results that all have this status, with this many words each. */
function results(statuses: readonly number[], stride = RESULT_WORDS, flags = 0): Uint32Array {
  const words = new Uint32Array(statuses.length * stride);
  statuses.forEach((status, i) => {
    words[i * stride + ResultWord.status] = status;
    words[i * stride + ResultWord.flags] = flags;
  });
  return words;
}

const statusesOf = (words: Uint32Array, stride = RESULT_WORDS) =>
  Array.from({ length: words.length / stride }, (_, i) => words[i * stride + ResultWord.status]);

describe('a request of transfers', () => {
  const five = [
    { id: 1, debit: 201, credit: 202 },
    { id: 2, debit: 101, credit: 202 },
    { id: 3, debit: 202, credit: 101 },
    { id: 4, debit: 301, credit: 302 },
    { id: 5, debit: 102, credit: 101 },
  ];

  it('goes to each debit account’s unit in one sub-batch, in order, and comes back in request order', () => {
    const { asked, finished } = setUp(five);
    expect(asked.map((entry) => [entry.unit, idsOf(entry)])).toEqual([
      [2, [1, 3]],
      [1, [2, 5]],
      [3, [4]],
    ]);
    asked[1]!.done(ReplyOutcome.done, results([12, 15]));
    asked[2]!.done(ReplyOutcome.done, results([14]));
    expect(finished).toEqual([]);
    asked[0]!.done(ReplyOutcome.done, results([11, 13]));
    expect(finished.map((words) => statusesOf(words))).toEqual([[11, 12, 13, 14, 15]]);
  });

  describe('that is paced', () => {
    const limited = (transfers = five) => setUp(transfers, false, [1, 2, 3], 1);

    it('goes unit by unit, and pauses as long as a sub-batch took, up to a limit', () => {
      const { asked, clock, later, finished } = limited();
      for (const [i, tookMs, pauseMs] of [
        [0, 7, 7],
        [1, 500, PART_PAUSE_MS_MAX],
      ] as const) {
        clock.nowMs += tookMs;
        asked[i]!.done(ReplyOutcome.done, results([11 + i, 13 + 2 * i]));
        expect([asked.length, clock.dueMs - clock.nowMs]).toEqual([i + 1, pauseMs]);
        later.pop()!();
        expect(asked).toHaveLength(i + 2);
      }
      asked[2]!.done(ReplyOutcome.done, results([14]));
      expect(finished.map((words) => statusesOf(words))).toEqual([[11, 12, 13, 14, 15]]);
    });

    it('goes on to the other units if one is stalled', () => {
      const { asked, clock, runLater } = limited();
      expect([asked.length, clock.dueMs]).toEqual([1, ADMISSION_HELD_MS_MAX]);
      runLater();
      expect(asked).toHaveLength(3);
    });

    it('sends no further sub-batch once it is cancelled', () => {
      const { asked, handle, runLater } = limited();
      handle.cancel();
      runLater();
      expect(asked).toHaveLength(1);
    });

    it('goes to all units at once if it is an import', () => {
      const { asked } = limited(five.map((one) => ({ ...one, flags: TransferFlag.imported })));
      expect(asked).toHaveLength(3);
    });
  });

  it('retries, once all units have answered, only what met an open crossing with its id', () => {
    const { asked, finished } = setUp(five.slice(0, 3));
    asked[0]!.done(ReplyOutcome.done, results([InternalStatus.in_flight, 13]));
    expect([finished.length, asked.length]).toEqual([0, 2]);
    asked[1]!.done(ReplyOutcome.done, results([InternalStatus.wrong_unit]));
    expect(asked.slice(2).map((entry) => [entry.unit, idsOf(entry)])).toEqual([
      [2, [1]],
      [1, [2]],
    ]);
    asked[2]!.done(ReplyOutcome.done, results([11]));
    asked[3]!.done(ReplyOutcome.done, results([12]));
    expect(finished.map((words) => statusesOf(words))).toEqual([[11, 12, 13]]);
  });

  it('retries soon at first, and backs off while a unit is away for long', () => {
    const { asked, clock, runLater } = setUp(five.slice(0, 1));
    const pausesMs: number[] = [];
    while (clock.nowMs < 60_000) {
      asked.at(-1)!.done(ReplyOutcome.done, results([InternalStatus.in_flight]));
      pausesMs.push(clock.dueMs - clock.nowMs);
      clock.nowMs = clock.dueMs;
      runLater();
    }
    expect(pausesMs.slice(0, 6)).toEqual([5, 10, 20, 40, 80, 100]);
    expect(pausesMs.length).toBeLessThan(70);
  });

  it('says that nothing is booked when a disk is full, unless another unit or try may have booked a part', () => {
    const textOf = (transfers: typeof five, mayBeDone: boolean) => {
      const { asked, errors } = setUp(transfers);
      asked[0]!.mayBeDone = mayBeDone;
      asked[0]!.done(ReplyOutcome.diskFull, results([]));
      expect(errors.map(({ code }) => code)).toEqual(['disk_full']);
      expect(errors[0]!.nothingDone).toBe(errors[0]!.message.includes('nothing is booked'));
      return errors[0]!.message;
    };
    expect(textOf(five.slice(0, 1), false)).toContain(': nothing is booked; try again');
    expect(textOf(five.slice(0, 1), true)).not.toContain('nothing is booked');
    expect(textOf(five.slice(0, 2), false)).not.toContain('nothing is booked');
  });

  it('says nothing and asks nothing more once it is cancelled', () => {
    const { asked, later, finished, handle } = setUp(five.slice(0, 2));
    asked[0]!.done(ReplyOutcome.done, results([InternalStatus.in_flight]));
    handle.cancel();
    expect(asked[1]!.cancelled).toBe(true);
    for (const callback of later) callback();
    asked[1]!.done(ReplyOutcome.done, results([11]));
    expect([finished.length, asked.length]).toEqual([0, 2]);
  });

  it('reads the balances of a side that the home unit doesn’t know, but not of what was refused', () => {
    const stride = RESULT_WITH_BALANCES_WORDS;
    const { asked, finished } = setUp([five[1]!, five[4]!], true);
    const answer = results(
      [TransferStatus.exists, TransferStatus.exceeds_credits],
      stride,
      ResultFlag.debitBalances,
    );
    asked[0]!.done(ReplyOutcome.done, answer);
    expect(finished).toEqual([]);
    const [, lookup] = asked;
    expect([lookup!.unit, lookup!.kind, lookup!.words[0]]).toEqual([
      2,
      RequestKind.lookupAccounts,
      202,
    ]);
    const account = new Uint32Array(RECORD_WORDS);
    account[AccountWord.id] = 202;
    account[AccountWord.creditsPosted] = 77;
    lookup!.done(ReplyOutcome.done, account);
    const [words] = finished;
    const credit = RESULT_WORDS + 16;
    const creditsPosted = AccountWord.creditsPosted - AccountWord.debitsPending;
    expect(words![credit + creditsPosted]).toBe(77);
    expect(words![ResultWord.flags]).toBe(ResultFlag.debitBalances | ResultFlag.creditBalances);
    expect(asked).toHaveLength(2);
  });
});

const { linked, pending, postPendingTransfer: post, voidPendingTransfer, imported } = TransferFlag;
const { balancingDebit, balancingCredit, closingDebit } = TransferFlag;
const flagsOf = ({ words }: Asked) => words[SubBatchWord.kindAndFlags]! >>> 16;

describe('a request with chains, posts, balancing transfers or imports', () => {
  it('goes to the unit of the debit account, but to that of the credit account if that side is balanced', () => {
    const { asked } = setUp([
      { id: 1, debit: 201, credit: 302, flags: pending },
      { id: 2, debit: 301, credit: 0, flags: post },
      { id: 3, debit: 101, credit: 202, flags: pending | closingDebit | balancingDebit },
      { id: 4, debit: 0, credit: 301 },
      { id: 5, debit: 102, credit: 203, flags: balancingCredit },
    ]);
    expect(asked.map((entry) => [entry.unit, idsOf(entry)])).toEqual([
      [2, [1, 5]],
      [3, [2]],
      [1, [3, 4]],
    ]);
  });

  it('may balance both sides or import, whatever units its accounts are in', () => {
    for (const [flags, unit] of [
      [balancingDebit | balancingCredit, 2],
      [imported, 1],
      [imported | post, 1],
      [imported | balancingCredit, 2],
    ] as const) {
      const { asked, errors, runLater } = setUp([{ id: 2, debit: 101, credit: 202, flags }]);
      runLater();
      expect([asked.map((entry) => entry.unit), errors]).toEqual([[unit], []]);
    }
  });

  it('crosses with flags that do not exist, so that their unit can say so', () => {
    const { asked, errors, runLater } = setUp([{ id: 1, debit: 101, credit: 202, flags: 1 << 9 }]);
    runLater();
    expect([asked.map(({ unit }) => unit), errors]).toEqual([[1], []]);
  });

  it('sends a chain over units whole to that of its first account, apart from all else', () => {
    const { asked, finished } = setUp([
      { id: 1, debit: 201, credit: 102, flags: linked },
      { id: 2, debit: 101, credit: 102, flags: linked },
      { id: 3, debit: 301, credit: 302 },
      { id: 4, debit: 201, credit: 202, flags: linked },
      { id: 5, debit: 202, credit: 201 },
    ]);
    expect(asked.map((entry) => [entry.unit, idsOf(entry), flagsOf(entry)])).toEqual([
      [2, [1, 2, 3], SubBatchFlag.overUnits],
      [2, [4, 5], SubBatchFlag.hints],
    ]);
    asked[1]!.done(ReplyOutcome.done, results([14, 15]));
    asked[0]!.done(ReplyOutcome.done, results([11, 12, 13]));
    expect(finished.map((words) => statusesOf(words))).toEqual([[11, 12, 13, 14, 15]]);
  });

  it('retries a cross-unit chain that has yielded to another transfer with one of its ids', () => {
    const { asked, runLater } = setUp([
      { id: 1, debit: 201, credit: 102, flags: linked },
      { id: 2, debit: 101, credit: 102 },
    ]);
    asked[0]!.done(ReplyOutcome.done, results([1, InternalStatus.gives_way]));
    runLater();
    expect(asked.map(idsOf)).toEqual([
      [1, 2],
      [1, 2],
    ]);
  });

  it("fills in the accounts of a chain's posts and voids before it asks the first unit, unless there is only one unit", () => {
    const chain = [
      { id: 1, debit: 0, credit: 0, flags: linked | post, of: 7 },
      { id: 2, debit: 301, credit: 302, flags: linked | pending },
      { id: 3, debit: 0, credit: 0, flags: linked | voidPendingTransfer, of: 2 },
      { id: 4, debit: 0, credit: 0, flags: post, of: 8 },
    ];
    const { asked } = setUp(chain, false, [1, 2]);
    // Pending transfers that the chain itself makes are not looked for.
    expect(asked.map(({ words }) => [...words].filter((word) => word > 0))).toEqual([
      [1, 4],
      [7, 8],
      [1, 4],
      [7, 8],
    ]);
    // The last one was refused before, when nobody knew its pending transfer.
    const answers = [
      [0, LOCATED_FAILED | 1],
      [0, 0],
      [0, 0],
      [1, 1],
    ];
    for (const [i, words] of answers.entries()) {
      asked[i]!.done(ReplyOutcome.done, Uint32Array.from(words));
    }
    const rows = new Uint32Array(2 * TRANSFER_ROW_WORDS);
    [7, 8].forEach((id, i) => {
      const at = i * TRANSFER_ROW_WORDS;
      rows[at + TransferWord.id] = id;
      rows[at + TransferWord.debitAccountId] = [101, 301][i]!;
      rows[at + TransferWord.creditAccountId] = 201;
    });
    asked[4]!.done(ReplyOutcome.done, rows);
    asked[5]!.done(ReplyOutcome.done, new Uint32Array(0));
    const proposed = asked[6]!;
    expect([proposed.unit, flagsOf(proposed)]).toEqual([1, SubBatchFlag.overUnits]);
    expect(accountsOf(proposed)).toEqual([
      [101, 201],
      [301, 302],
      [301, 302],
      [0, 0],
    ]);
    const one = setUp([chain[0]!, chain[3]!], false, [1]);
    expect(one.asked.map((entry) => [entry.unit, flagsOf(entry)])).toEqual([[1, 0]]);
  });

  /**
   * Both units were asked for the transfers' homes, and then for the transfers themselves. Unit 1
   * has these rows, from a debit account to a credit account.
   */
  function answerLookUp(asked: readonly Asked[], word: number, rows: readonly number[][]) {
    for (const { done } of asked.slice(-4)) done(ReplyOutcome.done, Uint32Array.of(word));
    const [first, second] = asked.slice(-2) as [Asked, Asked];
    const words = new Uint32Array(rows.length * TRANSFER_ROW_WORDS);
    rows.forEach(([id, debit, credit], i) => {
      words[i * TRANSFER_ROW_WORDS + TransferWord.id] = id!;
      words[i * TRANSFER_ROW_WORDS + TransferWord.debitAccountId] = debit!;
      words[i * TRANSFER_ROW_WORDS + TransferWord.creditAccountId] = credit!;
    });
    first.done(ReplyOutcome.done, words);
    second.done(ReplyOutcome.done, new Uint32Array(0));
  }

  it('treats a chain as local if its pending transfers turn out to be in its unit, so it may balance too', () => {
    const { asked } = setUp(
      [
        { id: 1, debit: 0, credit: 0, flags: linked | post, of: 7 },
        { id: 2, debit: 101, credit: 102, flags: balancingDebit },
      ],
      false,
      [1, 2],
    );
    answerLookUp(asked, 1, [[7, 103, 104]]);
    expect([asked.at(-1)!.unit, idsOf(asked.at(-1)!), flagsOf(asked.at(-1)!)]).toEqual([
      1,
      [1, 2],
      0,
    ]);
  });

  it('holds a chain back while its pending transfer is in progress, because that may still be booked', () => {
    const { asked, runLater } = setUp(
      [
        { id: 1, debit: 0, credit: 0, flags: linked | post, of: 7 },
        { id: 2, debit: 101, credit: 201 },
      ],
      false,
      [1, 2],
    );
    answerLookUp(asked, 1, []);
    expect(asked).toHaveLength(6);
    runLater();
    expect(asked).toHaveLength(10);
    answerLookUp(asked, 1, [[7, 101, 201]]);
    expect(accountsOf(asked.at(-1)!)).toEqual([
      [101, 201],
      [101, 201],
    ]);
  });

  it('asks all units for a post or void that names no debit account', () => {
    const { asked, finished } = setUp([
      { id: 1, debit: 0, credit: 0, flags: post, of: 7 },
      { id: 2, debit: 201, credit: 202, flags: pending },
      { id: 3, debit: 0, credit: 102, flags: voidPendingTransfer, of: 8 },
      { id: 4, debit: 0, credit: 0, flags: post, of: 9 },
    ]);
    expect([asked[0]!.unit, idsOf(asked[0]!)]).toEqual([2, [2]]);
    asked[0]!.done(ReplyOutcome.done, results([12]));
    const questions = asked.slice(1);
    expect(questions.map(({ unit }) => unit)).toEqual([1, 1, 2, 2, 3, 3]);
    expect(new Set(questions.map(({ kind }) => kind))).toEqual(
      new Set([RequestKind.locateTransfers]),
    );
    // Unit 2 knows the pending transfer of the first event, whose home is unit 3. The id of the
    // third event is a failed id in unit 2.
    const answers = [
      [0, 0, 0],
      [0, 0, 0],
      [0, LOCATED_FAILED | 2, 0],
      [3, 3, 0],
      [0, 0, 0],
    ];
    for (const [i, words] of answers.entries()) {
      questions[i]!.done(ReplyOutcome.done, Uint32Array.from(words));
    }
    // A unit that doesn't answer may be the one that knows.
    expect(asked).toHaveLength(7);
    questions[5]!.done(ReplyOutcome.done, Uint32Array.of(3, 3, 0));
    const proposed = asked.slice(7);
    expect(proposed.map((entry) => [entry.unit, idsOf(entry)])).toEqual([
      [3, [1]],
      [2, [3]],
      [1, [4]],
    ]);
    proposed[0]!.done(ReplyOutcome.done, results([11]));
    proposed[1]!.done(ReplyOutcome.done, results([13]));
    proposed[2]!.done(ReplyOutcome.done, results([14]));
    expect(finished.map((words) => statusesOf(words))).toEqual([[11, 12, 13, 14]]);
  });

  it('looks for the unit again if the transfer that it found was in progress', () => {
    const { asked, runLater } = setUp([{ id: 1, debit: 0, credit: 0, flags: post }], false, [1, 2]);
    for (const { done } of asked.slice()) done(ReplyOutcome.done, Uint32Array.of(2));
    asked[4]!.done(ReplyOutcome.done, results([InternalStatus.in_flight]));
    expect(asked).toHaveLength(5);
    runLater();
    expect(asked).toHaveLength(9);
  });

  it('keeps events that name no account of a client with the chain they are in', () => {
    const { asked, errors, runLater } = setUp([
      { id: 1, debit: 0, credit: 302, flags: linked },
      { id: 2, debit: 'own', credit: 302, flags: linked },
      { id: 3, debit: 302, credit: 303 },
    ]);
    runLater();
    expect(asked.map((entry) => [entry.unit, idsOf(entry)])).toEqual([[3, [1, 2, 3]]]);
    expect(errors).toEqual([]);
  });

  it('retries only whole chains, with the other events of their unit in request order', () => {
    const { asked, runLater, finished } = setUp([
      { id: 1, debit: 101, credit: 102 },
      { id: 2, debit: 101, credit: 102, flags: linked },
      { id: 3, debit: 101, credit: 102 },
      { id: 4, debit: 101, credit: 102, flags: linked },
      { id: 5, debit: 101, credit: 102 },
      { id: 6, debit: 101, credit: 102 },
    ]);
    const failed = TransferStatus.linked_event_failed;
    const { in_flight: inFlight, wrong_unit: wrongUnit } = InternalStatus;
    asked[0]!.done(ReplyOutcome.done, results([inFlight, failed, inFlight, 14, 15, wrongUnit]));
    runLater();
    expect(idsOf(asked[1]!)).toEqual([1, 2, 3, 6]);
    asked[1]!.done(ReplyOutcome.done, results([11, inFlight, failed, 16]));
    runLater();
    expect(idsOf(asked[2]!)).toEqual([2, 3]);
    expect(finished).toEqual([]);
    asked[2]!.done(ReplyOutcome.done, results([12, 13]));
    expect(finished.map((words) => statusesOf(words))).toEqual([[11, 12, 13, 14, 15, 16]]);
  });

  it('sends a chain as cross-unit once its unit reports that it resolves a cross-unit pending transfer', () => {
    const { asked, finished } = setUp([
      { id: 1, debit: 101, credit: 102 },
      { id: 2, debit: 201, credit: 202, flags: linked | post },
      { id: 3, debit: 201, credit: 202 },
    ]);
    const { linked_event_failed: failed, created } = TransferStatus;
    asked[1]!.done(ReplyOutcome.done, results([InternalStatus.not_across_units, failed]));
    expect(asked).toHaveLength(2);
    asked[0]!.done(ReplyOutcome.done, results([11]));
    const again = asked[2]!;
    expect([again.unit, idsOf(again), flagsOf(again)]).toEqual([2, [2, 3], SubBatchFlag.overUnits]);
    again.done(ReplyOutcome.done, results([created, created]));
    expect(finished.map((words) => statusesOf(words))).toEqual([[11, created, created]]);
  });

  it("reports at once that a unit's rules are too old for a cross-unit transfer", () => {
    const { asked, finished } = setUp([{ id: 1, debit: 101, credit: 201, flags: imported }]);
    asked[0]!.done(ReplyOutcome.done, results([InternalStatus.not_across_units]));
    const { crossing_chain_unsupported: unsupported } = TransferStatus;
    expect(finished.map((words) => statusesOf(words))).toEqual([[unsupported]]);
  });

  it('is an import in every unit, and in every try, if its first event is imported', () => {
    const { asked, runLater } = setUp([
      { id: 1, debit: 101, credit: 102, flags: imported },
      { id: 2, debit: 201, credit: 202 },
    ]);
    expect(asked.map(flagsOf)).toEqual([SubBatchFlag.imported, SubBatchFlag.imported]);
    asked[0]!.done(ReplyOutcome.done, results([11]));
    asked[1]!.done(ReplyOutcome.done, results([InternalStatus.in_flight]));
    runLater();
    expect(flagsOf(asked[2]!)).toBe(SubBatchFlag.imported | SubBatchFlag.hints);
    const other = setUp([
      { id: 1, debit: 101, credit: 102 },
      { id: 2, debit: 201, credit: 202, flags: imported },
    ]);
    expect(other.asked.map(flagsOf)).toEqual([0, 0]);
    const withChain = setUp([
      { id: 1, debit: 101, credit: 102, flags: imported },
      { id: 2, debit: 101, credit: 201, flags: linked },
      { id: 3, debit: 201, credit: 101 },
    ]);
    expect(withChain.asked.map(flagsOf)).toEqual([
      SubBatchFlag.imported,
      SubBatchFlag.imported | SubBatchFlag.overUnits,
    ]);
  });

  it('leaves absent the balances of a side that a post or void does not name', () => {
    const flags = post;
    const { asked, finished } = setUp([{ id: 1, debit: 101, credit: 0, flags }], true);
    const answer = results([TransferStatus.exists], RESULT_WITH_BALANCES_WORDS, 0);
    asked[0]!.done(ReplyOutcome.done, answer);
    expect(asked[1]!.words).toHaveLength(4);
    asked[1]!.done(ReplyOutcome.done, new Uint32Array(0));
    expect(finished[0]![ResultWord.flags]).toBe(0);
  });
});

describe('a request of accounts', () => {
  const accounts = (...events: { id: number; flags?: number }[]) => {
    const records = new Uint32Array(events.length * RECORD_WORDS);
    events.forEach(({ id, flags = 0 }, i) => {
      records[i * RECORD_WORDS + AccountWord.id] = id;
      records[i * RECORD_WORDS + AccountWord.codeAndFlags] = flags << 16;
    });
    return start('accounts', records, false, [1, 2, 3]);
  };

  it('keeps a chain whole, in one unit or over several', () => {
    const one = accounts({ id: 201, flags: AccountFlag.linked }, { id: 0 }, { id: 101 });
    expect(one.asked.map(({ unit, words }) => [unit, words[SubBatchWord.count]])).toEqual([
      [2, 2],
      [1, 1],
    ]);
    const two = accounts({ id: 201, flags: AccountFlag.linked }, { id: 101 });
    expect(two.asked.map((one) => [one.unit, flagsOf(one), idsOf(one)])).toEqual([
      [2, SubBatchFlag.overUnits, [201, 101]],
    ]);
  });

  it('reports when each unit created its accounts of a cross-unit chain', () => {
    const { asked, finished } = accounts({ id: 201, flags: AccountFlag.linked }, { id: 101 });
    const { created } = AccountStatus;
    asked[0]!.done(ReplyOutcome.done, results([created, created]));
    const times = asked.slice(1);
    expect(times.map(({ unit, kind, words }) => [unit, kind, words[0]])).toEqual([
      [2, RequestKind.lookupAccounts, 201],
      [1, RequestKind.lookupAccounts, 101],
    ]);
    for (const { unit, words, done } of times) {
      const account = new Uint32Array(RECORD_WORDS);
      account[AccountWord.id] = words[0]!;
      account[AccountWord.timestamp] = unit * 1_000;
      expect(finished).toEqual([]);
      done(ReplyOutcome.done, account);
    }
    const timestamps = [0, 1].map((i) => finished[0]![i * RESULT_WORDS + ResultWord.timestamp]);
    expect(timestamps).toEqual([2_000, 1_000]);
  });

  it("does not report another account's timestamp if a chain names one id twice, and so has created none", () => {
    const { linked } = AccountFlag;
    const twice = [{ id: 201, flags: linked }, { id: 201, flags: linked }, { id: 101 }];
    const { asked, finished } = accounts(...twice, { id: 202, flags: linked }, { id: 102 });
    const { linked_event_failed: failed, exists, created } = AccountStatus;
    asked[0]!.done(ReplyOutcome.done, results([failed, exists, failed, created, created]));
    for (const { unit, done } of asked.slice(1)) {
      const account = new Uint32Array(RECORD_WORDS);
      account[AccountWord.id] = unit * 100 + (unit === 2 ? 2 : 0);
      account[AccountWord.timestamp] = unit * 1_000;
      done(ReplyOutcome.done, account);
    }
    const timestamps = [1, 3].map((i) => finished[0]![i * RESULT_WORDS + ResultWord.timestamp]);
    expect(timestamps).toEqual([0, 2_000]);
  });

  it('creates the parts of spread accounts in the other units once the accounts exist, and ends after that', () => {
    const records = new Uint32Array(3 * RECORD_WORDS);
    for (const i of [0, 1, 2]) {
      const at = i * RECORD_WORDS + AccountWord.id;
      if (i !== 1) [records[at + 2], records[at + 3]] = [0xffff_fffe, 0xffff_ffff];
      records[at] = i + 1;
    }
    const { asked, finished, runLater } = start('accounts', records, false, [1, 2, 3]);
    const { created, exists, exists_with_different_code: differs } = AccountStatus;
    expect(asked).toHaveLength(1);
    asked[0]!.done(ReplyOutcome.done, results([exists, created, differs]));
    const parts = asked.slice(1);
    expect(parts.map((one) => [one.unit, flagsOf(one), idsOf(one)])).toEqual([
      [2, SubBatchFlag.parts, [1]],
      [3, SubBatchFlag.parts, [1]],
    ]);
    parts[1]!.done(ReplyOutcome.done, results([InternalStatus.in_flight]));
    runLater();
    expect(asked.at(-1)!.unit).toBe(3);
    asked.at(-1)!.done(ReplyOutcome.done, results([created]));
    expect(finished).toEqual([]);
    parts[0]!.done(ReplyOutcome.done, results([exists]));
    expect(finished.map((words) => statusesOf(words))).toEqual([[exists, created, differs]]);
  });

  /** A plain account, linked with a spread one. */
  function spreadChain(): Uint32Array {
    const records = new Uint32Array(2 * RECORD_WORDS);
    records[AccountWord.id] = 1;
    records[AccountWord.codeAndFlags] = AccountFlag.linked << 16;
    records.set([2, 0, 0xffff_fffe, 0xffff_ffff], RECORD_WORDS + AccountWord.id);
    return records;
  }

  it('completes the parts of a spread account that a chain has found', () => {
    const records = spreadChain();
    const { asked } = start('accounts', records, false, [1, 2]);
    const { linked_event_failed, exists } = AccountStatus;
    asked[0]!.done(ReplyOutcome.done, results([linked_event_failed, exists]));
    const found = records.slice(RECORD_WORDS);
    found[AccountWord.timestamp + 1] = 7;
    asked[1]!.done(ReplyOutcome.done, found);
    expect(asked.slice(2).map(flagsOf)).toEqual([SubBatchFlag.parts]);
  });

  it('waits for a spread account that a chain has found before its own unit has it', () => {
    const records = spreadChain();
    const { asked, finished, runLater } = start('accounts', records, false, [1, 2]);
    const { linked_event_failed, exists } = AccountStatus;
    asked[0]!.done(ReplyOutcome.done, results([linked_event_failed, exists]));
    asked[1]!.done(ReplyOutcome.done, new Uint32Array(0));
    expect([asked.length, finished.length]).toEqual([2, 0]);
    runLater();
    const found = records.slice(RECORD_WORDS);
    found[AccountWord.timestamp] = 7;
    asked[2]!.done(ReplyOutcome.done, found);
    expect(asked.slice(3).map(flagsOf)).toEqual([SubBatchFlag.parts]);
  });

  it('makes no parts of a spread account that a chain names twice: one that is there is somebody else’s', () => {
    const [one, spread] = [spreadChain(), spreadChain().subarray(RECORD_WORDS)];
    const records = new Uint32Array([...one, ...spread]);
    records[RECORD_WORDS + AccountWord.codeAndFlags] = AccountFlag.linked << 16;
    const { asked, finished } = start('accounts', records, false, [1, 2]);
    const { linked_event_failed: failed, exists } = AccountStatus;
    asked[0]!.done(ReplyOutcome.done, results([failed, failed, exists]));
    const found = spread.slice();
    found[AccountWord.timestamp + 1] = 7;
    asked[1]!.done(ReplyOutcome.done, found);
    expect([asked.length, finished.length]).toEqual([2, 1]);
  });

  it('takes a chain with a spread account over all units', () => {
    const records = spreadChain();
    const { asked } = start('accounts', records, false, [1, 2]);
    expect(asked.map(flagsOf)).toEqual([SubBatchFlag.overUnits]);
    expect(start('accounts', records, false, [1]).asked.map(flagsOf)).toEqual([0]);
    const { created } = AccountStatus;
    asked[0]!.done(ReplyOutcome.done, results([created, created]));
    // The chain has created the parts too.
    const later = asked.slice(1).map(({ kind }) => kind);
    expect(new Set(later)).toEqual(new Set([RequestKind.lookupAccounts]));
  });

  it('is an import if its first event is imported', () => {
    const { asked } = accounts({ id: 201, flags: AccountFlag.imported }, { id: 101 });
    expect(asked.map(flagsOf)).toEqual([SubBatchFlag.imported, SubBatchFlag.imported]);
  });
});
