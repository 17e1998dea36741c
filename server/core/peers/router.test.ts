import { describe, expect, it } from 'vitest';
import { ENTRY_BYTES_MAX, SUB_BATCH_HEADER_WORDS, SubBatchWord } from '../../../ledger/layout.ts';
import {
  ANSWER_MS_AT_FIRST,
  DISK_FULL_MS_MAX,
  LEADERLESS_ASK_MS,
  OUT_OF_TOUCH_ANSWER_MS,
  RESEND_ANSWER_TIMES,
  RESEND_MS_MIN,
} from '../limits.ts';
import { splitSubBatches } from '../unit/sub-batches.ts';
import { asWords, joinWords } from '../words.ts';
import { type ReplyMessage, ReplyOutcome, RequestKind, type RequestMessage } from './messages.ts';
import { Router } from './router.ts';

const SELF = 1;
const EPOCH = 77;
const ANY_IN_TOUCH = 3;

/** A router whose clock, leaders and network the test moves by hand. */
function setUp() {
  const state = {
    nowMs: 0,
    leader: 2,
    listed: [] as number[],
    outOfTouch: [] as number[],
    sent: [] as { to: number; message: RequestMessage }[],
  };
  const router = new Router({
    self: SELF,
    epoch: EPOCH,
    nowMs: () => state.nowMs,
    leaderOf: () => state.leader,
    listed: () => state.listed,
    hint: () => 0,
    hasManyPeers: () => false,
    isInTouch: (peer) => !state.outOfTouch.includes(peer),
    anyPeerInTouch: () => ANY_IN_TOUCH,
    send: (to, message) => state.sent.push({ to, message: message as RequestMessage }),
    receive: (to, message) => state.sent.push({ to, message }),
  });
  const answers: { name: string; words: number[] }[] = [];
  const propose = (name: string, words = subBatch(1)) =>
    router.propose(1, words, (_outcome, results) => answers.push({ name, words: [...results] }));
  const reply = (message: RequestMessage, fields: Partial<ReplyMessage>, words: number[] = []) =>
    router.reply(
      state.sent.find((sent) => sent.message === message)!.to,
      {
        type: 'reply',
        unit: message.unit,
        epoch: message.epoch,
        ref: message.ref,
        count: 1,
        outcome: ReplyOutcome.done,
        leader: 0,
        body: new Uint8Array(0),
        ...fields,
      },
      Uint32Array.from(words),
    );
  const later = (ms: number) => {
    state.nowMs += ms;
    router.sendWaiting();
  };
  return { state, router, answers, propose, reply, later };
}

function subBatch(mark: number, bodyWords = 1): Uint32Array {
  const words = new Uint32Array(SUB_BATCH_HEADER_WORDS + bodyWords);
  words[SubBatchWord.bodyWords] = bodyWords;
  words[SUB_BATCH_HEADER_WORDS] = mark;
  return words;
}

describe('Router', () => {
  it('never gives one result to several requests', () => {
    const { state, router, propose, later } = setUp();
    propose('a');
    propose('b');
    later(0);
    const { message } = state.sent[0]!;
    const answer = () => router.answer(2, message, 0, 2, ReplyOutcome.done, Uint32Array.of(1));
    expect(answer).toThrow('one result answers several requests');
  });

  it("sends one iteration's proposals to the leader in one message, and separates their responses", () => {
    const { state, router, answers, propose, reply } = setUp();
    propose('a', subBatch(10));
    propose('b', subBatch(20));
    router.sendWaiting();
    expect(state.sent).toHaveLength(1);
    const { to, message } = state.sent[0]!;
    expect(to).toBe(2);
    expect(splitSubBatches(asWords(message.body)).map((words) => words.at(-1))).toEqual([10, 20]);
    expect(router.unansweredByUnit(2)).toEqual([0, 2, 0]);
    reply(message, { ref: message.ref + 1 }, [2]);
    reply(message, {}, [1]);
    expect(answers).toEqual([
      { name: 'b', words: [2] },
      { name: 'a', words: [1] },
    ]);
    expect(router.unanswered).toBe(0);
  });

  it('never makes a message larger than an entry', () => {
    const { state, router, propose } = setUp();
    const bodyWords = ENTRY_BYTES_MAX / 8;
    for (let i = 0; i < 5; i += 1) propose(`${i}`, subBatch(i, bodyWords));
    router.sendWaiting();
    expect(state.sent.length).toBe(5);
    for (const { message } of state.sent) {
      expect(message.body.byteLength).toBeLessThanOrEqual(ENTRY_BYTES_MAX);
    }
    const refs = state.sent.map(({ message }) => message.ref);
    expect(new Set(refs).size).toBe(5);
  });

  it('follows the leader that a refusal names at once', () => {
    const { state, router, propose, reply, answers } = setUp();
    propose('a');
    router.sendWaiting();
    state.leader = 0; // The asking server's own replica knows no leader.
    reply(state.sent[0]!.message, { outcome: ReplyOutcome.notLeader, leader: 3 });
    router.sendWaiting();
    expect(state.sent[1]!.to).toBe(3);
    reply(state.sent[1]!.message, {}, [5]);
    expect(answers).toHaveLength(1);
  });

  it('waits a little before it asks again when it was refused without a hint', () => {
    const { state, router, propose, reply, later } = setUp();
    propose('a');
    router.sendWaiting();
    reply(state.sent[0]!.message, { outcome: ReplyOutcome.overloaded });
    router.sendWaiting();
    expect(state.sent).toHaveLength(1);
    later(100);
    expect(state.sent).toHaveLength(2);
  });

  it('asks again when leadership was lost with the outcome unknown', () => {
    const { state, router, propose, reply, later, answers } = setUp();
    propose('a');
    router.sendWaiting();
    reply(state.sent[0]!.message, { outcome: ReplyOutcome.unknown });
    later(100);
    reply(state.sent[1]!.message, {}, [1]);
    expect(answers).toHaveLength(1);
  });

  it('knows whether a request that a full disk refuses may be done all the same', () => {
    const { state, router, reply, later } = setUp();
    const ask = () => router.proposeOrFail(1, subBatch(1), () => {});
    const last = () => state.sent.at(-1)!.message;
    const refused = ask();
    router.sendWaiting();
    reply(last(), { outcome: ReplyOutcome.diskFull });
    later(DISK_FULL_MS_MAX);
    reply(last(), { outcome: ReplyOutcome.diskFull });
    expect([refused.mayBeDone, router.unanswered]).toEqual([false, 0]);
    const lost = ask();
    router.sendWaiting();
    reply(last(), { outcome: ReplyOutcome.unknown });
    const unanswered = ask();
    router.sendWaiting();
    router.connectionLost(2);
    expect([lost.mayBeDone, unanswered.mayBeDone]).toEqual([true, true]);
  });

  it('sends everything unanswered to a new leader at once', () => {
    const { state, router, propose, later } = setUp();
    propose('a');
    router.sendWaiting();
    later(10);
    state.leader = 3;
    later(10);
    expect(state.sent.map(({ to }) => to)).toEqual([2, 3]);
  });

  it('asks again when no answer comes, and takes only one of two late answers', () => {
    const { state, router, propose, reply, later, answers } = setUp();
    propose('a');
    router.sendWaiting();
    later(RESEND_ANSWER_TIMES * ANSWER_MS_AT_FIRST);
    expect(state.sent).toHaveLength(2);
    reply(state.sent[1]!.message, {}, [1]);
    reply(state.sent[0]!.message, {}, [1]);
    expect(answers).toHaveLength(1);
  });

  it("adapts its timeout to a unit's response time", () => {
    const { state, router, propose, reply, later } = setUp();
    const answerAfter = (ms: number) => {
      propose('known');
      router.sendWaiting();
      later(ms);
      reply(state.sent.at(-1)!.message, {}, [1]);
    };
    for (let i = 0; i < 100; i += 1) answerAfter(1_000);
    propose('slow');
    router.sendWaiting();
    const sent = state.sent.length;
    later(4_000);
    expect(state.sent.length).toBe(sent);
    later(1_000);
    expect(state.sent.length).toBe(sent + 1);
    reply(state.sent.at(-1)!.message, {}, [1]);
    for (let i = 0; i < 100; i += 1) answerAfter(10);
    propose('quick');
    router.sendWaiting();
    later(RESEND_MS_MIN);
    // The messages are the slow request again, each known one, and the quick one twice.
    expect(state.sent.length).toBe(sent + 1 + 100 + 2);
  });

  it('asks again when the server that was asked has died', () => {
    const { state, router, propose } = setUp();
    propose('a');
    router.sendWaiting();
    state.leader = 0;
    router.serverDown(2);
    router.sendWaiting();
    expect(state.sent).toHaveLength(1); // The request waits, because nobody leads the unit now.
    state.leader = 1;
    state.nowMs += 10;
    router.sendWaiting();
    expect(state.sent[1]!.to).toBe(1);
  });

  it('ignores answers to an earlier process', () => {
    const { state, router, propose, reply, answers } = setUp();
    propose('a');
    router.sendWaiting();
    reply(state.sent[0]!.message, { epoch: EPOCH - 1 }, [1]);
    expect(answers).toEqual([]);
  });

  it('forgets a cancelled request, sent or not', () => {
    const { state, router, propose, reply, answers } = setUp();
    const first = propose('a');
    router.sendWaiting();
    first.cancel();
    propose('b').cancel();
    expect(router.unansweredByUnit(1)).toEqual([0, 0]);
    router.sendWaiting();
    expect(state.sent).toHaveLength(2);
    expect(state.sent[1]!.message.kind).toBe(RequestKind.cancel);
    expect([...asWords(state.sent[1]!.message.body)]).toEqual([state.sent[0]!.message.ref]);
    reply(state.sent[0]!.message, {}, [1]);
    expect(answers).toEqual([]);
    expect(router.unanswered).toBe(0);
  });

  it('sends each read as a message of its own', () => {
    const { state, router } = setUp();
    router.request(1, RequestKind.lookupAccounts, new Uint32Array(4), () => {});
    router.request(1, RequestKind.lookupTransfers, new Uint32Array(4), () => {});
    router.sendWaiting();
    expect(state.sent.map(({ message }) => message.kind)).toEqual([
      RequestKind.lookupAccounts,
      RequestKind.lookupTransfers,
    ]);
  });
});

describe('words and bytes', () => {
  it('joins and views without losing a word, whatever the alignment', () => {
    const joined = joinWords([Uint32Array.of(1, 2), Uint32Array.of(3)]);
    const shifted = new Uint8Array(joined.length + 1);
    shifted.set(joined, 1);
    expect([...asWords(shifted.subarray(1))]).toEqual([1, 2, 3]);
    expect(() => asWords(new Uint8Array(5))).toThrow(RangeError);
  });

  it('refuses a sub-batch that runs past the end', () => {
    expect(() => splitSubBatches(subBatch(1, 3).subarray(0, 5))).toThrow(/past the end/);
    expect(() => splitSubBatches(Uint32Array.of(1, 2))).toThrow(/past the end/);
  });
});

it("follows a deposed leader's hint, though the local replica has not heard of the new leader", () => {
  const { state, router, answers, propose, reply, later } = setUp();
  propose('a');
  router.sendWaiting();
  reply(state.sent[0]!.message, { outcome: ReplyOutcome.notLeader, leader: 3 });
  later(0);
  expect(state.sent.map(({ to }) => to)).toEqual([2, 3]);
  reply(state.sent[1]!.message, {}, [1]);
  propose('b');
  router.sendWaiting();
  expect(state.sent.map(({ to }) => to)).toEqual([2, 3, 3]);
  reply(state.sent[2]!.message, {}, [2]);
  expect(answers).toHaveLength(2);
  state.leader = 4;
  later(10);
  propose('c');
  router.sendWaiting();
  expect(state.sent.at(-1)!.to).toBe(4);
});

describe('a router that resends', () => {
  it("keeps the request's ref, and takes the first response for both tries", () => {
    const { state, router, answers, propose, reply, later } = setUp();
    propose('a', subBatch(10));
    propose('b', subBatch(20));
    propose('c', subBatch(30));
    router.sendWaiting();
    const { message } = state.sent[0]!;
    reply(message, { ref: message.ref + 1 }, [2]);
    later(RESEND_ANSWER_TIMES * ANSWER_MS_AT_FIRST);
    later(0);
    expect(state.sent.slice(1).map(({ message: { ref } }) => ref)).toEqual([
      message.ref,
      message.ref + 2,
    ]);
    reply(message, {}, [1]);
    reply(state.sent[1]!.message, {}, [9]);
    expect(answers.map(({ words }) => words)).toEqual([[2], [1]]);
  });

  it('takes an answer that comes when it is about to ask again', () => {
    const { state, router, answers, propose, reply } = setUp();
    propose('a');
    router.sendWaiting();
    router.connectionLost(2);
    reply(state.sent[0]!.message, {}, [1]);
    router.sendWaiting();
    expect(answers).toHaveLength(1);
    expect(state.sent).toHaveLength(1);
  });
});

describe('a router that may be cut off', () => {
  it('asks a peer with one request who leads a leaderless unit, and then sends all requests there', () => {
    const { state, propose, reply, later } = setUp();
    state.leader = 0;
    propose('a');
    propose('b');
    later(0);
    later(LEADERLESS_ASK_MS - 10);
    expect(state.sent).toEqual([]);
    later(10);
    later(10);
    expect(state.sent.map(({ to }) => to)).toEqual([ANY_IN_TOUCH]);
    reply(state.sent[0]!.message, { outcome: ReplyOutcome.notLeader, leader: 4 });
    later(0);
    expect(state.sent.map(({ to }) => to)).toEqual([ANY_IN_TOUCH, 4]);
    expect(splitSubBatches(asWords(state.sent[1]!.message.body))).toHaveLength(2);
    // The server that was asked has been silent since, so another may lead by now.
    later(RESEND_ANSWER_TIMES * ANSWER_MS_AT_FIRST);
    later(10);
    later(LEADERLESS_ASK_MS);
    expect(state.sent.map(({ to }) => to)).toEqual([ANY_IN_TOUCH, 4, ANY_IN_TOUCH]);
  });
});

describe('a router on a server without a replica', () => {
  /** The first listed server names server 9 as the leader, and two requests go there. */
  function sentToNamed(outOfTouch: number[]) {
    const all = setUp();
    const { state, propose, reply, later } = all;
    Object.assign(state, { leader: 0, listed: [4, 5], outOfTouch });
    propose('a');
    later(1);
    reply(state.sent[0]!.message, { outcome: ReplyOutcome.notLeader, leader: 9 });
    later(1);
    propose('b');
    later(OUT_OF_TOUCH_ANSWER_MS / 2);
    return { ...all, asked: () => state.sent.map(({ to }) => to) };
  }

  it('soon leaves a hinted leader that is unreachable, and resends all its requests', () => {
    const { state, later, asked } = sentToNamed([9]);
    expect(asked()).toEqual([4, 9, 9]);
    later(OUT_OF_TOUCH_ANSWER_MS / 2);
    expect(asked()).toEqual([4, 9, 9, 5]);
    expect(splitSubBatches(asWords(state.sent[3]!.message.body))).toHaveLength(2);
  });

  it('stays with one that responds through a relay', () => {
    const { state, reply, later, asked } = sentToNamed([9]);
    reply(state.sent[1]!.message, {});
    later(2 * OUT_OF_TOUCH_ANSWER_MS);
    expect(asked()).toEqual([4, 9, 9]);
  });

  it('waits for one that is in touch', () => {
    const { later, asked } = sentToNamed([]);
    later(2 * OUT_OF_TOUCH_ANSWER_MS);
    expect(asked()).toEqual([4, 9, 9]);
  });
});
