import { expect, it } from 'vitest';
import {
  RESULT_WORDS,
  ResultWord,
  SUB_BATCH_HEADER_WORDS,
  SubBatchKind,
  SubBatchWord,
  WORD_BYTES,
} from '../../../ledger/layout.ts';
import { CREATED, InternalStatus } from '../../../ledger/status.ts';
import { Random } from '../../../ledger/testing/random.ts';
import { writeSafeU64 } from '../../../ledger/words.ts';
import { ReplyOutcome } from '../peers/messages.ts';
import { concat } from '../words.ts';
import { Proposals } from './proposals.ts';

const FAR_UNIT = 2;

/** Returns a sub-batch whose body is `mark`, which distinguishes sub-batches of one kind. */
function subBatch(kind: number, mark = 0): Uint32Array {
  const words = new Uint32Array(SUB_BATCH_HEADER_WORDS + 1);
  words[SubBatchWord.kindAndFlags] = kind;
  words[SubBatchWord.bodyWords] = 1;
  words[SUB_BATCH_HEADER_WORDS] = mark;
  return words;
}

function completed(sequence: number, status = CREATED, unit = FAR_UNIT): Uint32Array {
  const words = new Uint32Array(RESULT_WORDS);
  words[ResultWord.status] = status;
  words[ResultWord.unit] = unit;
  writeSafeU64(words, ResultWord.sequence, sequence);
  return words;
}

it('gives each crossing its own outcome, in whatever order they end', () => {
  const random = new Random(1);
  const { crossings } = new Proposals();
  // The sequences pass 2^32, and 2^53 divided by the number of units that there may be.
  const last = [0, 2 ** 32 - 50, 2 ** 40, 0];
  const open: Uint32Array[] = [];
  let unanswered = 0;
  const end = () => {
    const [outcome] = open.splice(random.oneIn(3) ? random.below(open.length) : 0, 1);
    crossings.complete(outcome!, 0, RESULT_WORDS, null);
  };
  for (let i = 0; i < 200; i += 1) {
    const units = Array.from({ length: 1 + random.below(9) }, () => random.below(4));
    const outcomes = units.map((unit) => completed(unit && ++last[unit]!, random.below(99), unit));
    const opened = outcomes.map((one, k) =>
      units[k] === 0 ? one : one.with(ResultWord.status, InternalStatus.crossing_opened),
    );
    open.push(...outcomes.filter((_, k) => units[k] !== 0));
    unanswered += 1;
    crossings.add(concat(opened), RESULT_WORDS, (_, results) => {
      expect(results).toEqual(concat(outcomes));
      unanswered -= 1;
    });
    for (let ended = random.below(7); ended > 0 && open.length > 0; ended -= 1) end();
  }
  while (open.length > 0) end();
  expect([unanswered, crossings.takeAll()]).toEqual([0, []]);
});

it('takes the steps of crossings before any new request', () => {
  const { createTransfers, decide, complete } = SubBatchKind;
  const proposals = new Proposals();
  const kinds = [createTransfers, decide, createTransfers, complete, decide];
  for (const [mark, kind] of kinds.entries()) proposals.add(subBatch(kind, mark), () => {});
  const marks = () => proposals.take().map(({ words }) => words.at(-1));
  const taken = proposals.take();
  expect(taken.map(({ words }) => words.at(-1))).toEqual([1, 3, 4, 0, 2]);
  proposals.putBack(taken);
  proposals.add(subBatch(decide, 9), () => {});
  expect(marks()).toEqual([1, 3, 4, 0, 2, 9]);
  expect([proposals.waiting, proposals.waitingBytes]).toEqual([false, 0]);
});

it('drops queued proposals that were cancelled', () => {
  const proposals = new Proposals();
  const asked = [false, true, false].map((isCancelled) => ({ isCancelled }));
  asked.forEach((one, mark) => {
    proposals.add(subBatch(SubBatchKind.createTransfers, mark), () => {}, one);
  });
  proposals.dropCancelled();
  expect(proposals.take().map(({ words }) => words.at(-1))).toEqual([0, 2]);
  expect(proposals.waitingBytes).toBe(0);
});

it('refuses queued requests, and keeps its own proposals and the steps of crossings', () => {
  const proposals = new Proposals();
  const outcomes: number[] = [];
  const done = (outcome: number) => outcomes.push(outcome);
  const asked = { isCancelled: false };
  proposals.add(subBatch(SubBatchKind.createTransfers, 1), done, asked);
  proposals.add(subBatch(SubBatchKind.decide, 2), done, asked);
  proposals.add(subBatch(SubBatchKind.unitInit, 3), done);
  proposals.refuse(ReplyOutcome.diskFull);
  expect(outcomes).toEqual([ReplyOutcome.diskFull]);
  expect(proposals.take().map(({ words }) => words.at(-1))).toEqual([2, 3]);
  expect(proposals.waitingBytes).toBe(0);
});

it('answers once the far unit has, and keeps no results of others meanwhile', () => {
  const proposals = new Proposals();
  const answers: [outcome: number, results: Uint32Array][] = [];
  const count = 100;
  for (let i = 0; i < count; i += 1) {
    proposals.add(new Uint32Array(4), (...answer) => answers.push(answer));
  }
  proposals.proposed(1, 1, proposals.take());
  const words = new Uint32Array(count * RESULT_WORDS);
  words[ResultWord.status] = InternalStatus.crossing_opened;
  words[ResultWord.unit] = FAR_UNIT;
  words[ResultWord.sequence] = 7;
  const subBatches = Array.from({ length: count }, (_, i) => ({
    kind: SubBatchKind.createTransfers,
    offset: i * RESULT_WORDS,
    count: 1,
    stride: RESULT_WORDS,
  }));
  proposals.applied(1, 1, { words, subBatches });
  expect(answers).toHaveLength(count - 1);
  proposals.crossings.complete(completed(7), 0, RESULT_WORDS, null);
  const [outcome, results] = answers.at(-1)!;
  expect([outcome, results[ResultWord.status]]).toEqual([ReplyOutcome.done, CREATED]);
  expect(results.buffer.byteLength).toBe(RESULT_WORDS * WORD_BYTES);
});

/** Two leaders of the unit before have each asked for the chain that went on as crossing 7. */
function askedTwice(): { proposals: Proposals; outcomes: number[][] } {
  const proposals = new Proposals();
  const outcomes: number[][] = [[], []];
  for (const [i, told] of outcomes.entries()) {
    proposals.add(subBatch(SubBatchKind.decide), (outcome) => told.push(outcome));
    proposals.proposed(i + 1, 1, proposals.take());
    const words = new Uint32Array(RESULT_WORDS);
    words[ResultWord.status] = InternalStatus.crossing_opened;
    words[ResultWord.unit] = FAR_UNIT;
    words[ResultWord.sequence] = 7;
    const subBatches = [{ kind: SubBatchKind.decide, offset: 0, count: 1, stride: RESULT_WORDS }];
    proposals.applied(i + 1, 1, { words, subBatches });
  }
  return { proposals, outcomes };
}

it('answers everybody who has asked for the same chain', () => {
  const { proposals, outcomes } = askedTwice();
  proposals.crossings.complete(completed(7), 0, RESULT_WORDS, null);
  expect(outcomes).toEqual([[ReplyOutcome.done], [ReplyOutcome.done]]);
});

it('notifies everybody who has asked for the same chain when leadership is lost', () => {
  const { proposals, outcomes } = askedTwice();
  proposals.fail();
  expect(outcomes).toEqual([[ReplyOutcome.unknown], [ReplyOutcome.unknown]]);
});
