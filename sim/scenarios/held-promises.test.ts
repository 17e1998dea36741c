import { expect, it } from 'vitest';
import type { Entry } from '../../consensus/types.ts';
import { LoneServer } from '../testing/lone-server.ts';

const LEADER = 2;

it('a message that waits for a sync is sent when that completes, though it needs none itself and no other sync follows', () => {
  const server = new LoneServer();
  const append = (prevIndex: number, entries: readonly Entry[]) =>
    server.receive({
      type: 'append',
      from: LEADER,
      to: 1,
      term: 1,
      prevIndex,
      prevTerm: prevIndex,
      commit: 0,
      entries,
    });
  append(0, [{ term: 1, index: 1, kind: 0, payload: new Uint8Array(0) }]);
  append(1, []);
  expect(server.sent).toEqual([]);
  server.sync();
  expect(server.sentOfType('appendReply')).toHaveLength(2);
});

function ask(server: LoneServer, from: number, term = 1): void {
  const end = { lastIndex: 0, lastTerm: 0 };
  server.receive({ type: 'vote', from, to: 1, term, ...end, forced: false });
}

const votesOf = (server: LoneServer) =>
  server.sentOfType('voteReply').map(({ to, granted }) => [to, granted]);

it('a vote is sent only once it is synced, and survives a power cut', () => {
  const server = new LoneServer();
  ask(server, 2);
  expect(votesOf(server)).toEqual([]);
  server.sync();
  expect(votesOf(server)).toEqual([[2, true]]);
  server.crash();
  ask(server, 3);
  server.sync();
  expect(votesOf(server)).toEqual([
    [2, true],
    [3, false],
  ]);
});

it('a vote that a killed process left in the cache is not repeated before it is synced', () => {
  const server = new LoneServer();
  ask(server, 2);
  server.sync();
  ask(server, 3, 2);
  server.kill();
  ask(server, 3, 2);
  expect(votesOf(server)).toEqual([[2, true]]);
  server.sync();
  ask(server, 3, 2);
  expect(votesOf(server)).toEqual([
    [2, true],
    [3, true],
  ]);
});
