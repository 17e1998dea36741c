import { expect, it } from 'vitest';
import type { RaftMessage } from '../../server/core/peers/messages.ts';
import { LoneServer } from '../testing/lone-server.ts';

const LEADER = 2;
const PAYLOAD = new Uint8Array(100);

/**
 * The entry at `index` is one of the leader of this term, or nothing new behind it. Earlier ones
 * are of term 1.
 */
function append(index: number, entries: 0 | 1, term = 1): RaftMessage['message'] {
  return {
    type: 'append',
    from: LEADER,
    to: 1,
    term,
    prevIndex: index - entries,
    prevTerm: index - entries === 0 ? 0 : 1,
    commit: 0,
    entries: entries === 0 ? [] : [{ term, index, kind: 1, payload: PAYLOAD }],
  };
}

/**
 * A leader's six entries are each synced by itself, and then comes a vote for another server in the
 * next term.
 */
function run(server: LoneServer): void {
  server.sync();
  for (let index = 1; index <= 6 && server.failure === null; index++) {
    server.receive(append(index, 1));
    server.sync();
  }
  server.receive({
    type: 'vote',
    from: 3,
    to: 1,
    term: 2,
    lastIndex: 6,
    lastTerm: 1,
    forced: true,
  });
  server.sync();
}

function syncsOfARun(): number {
  const server = new LoneServer();
  run(server);
  expect(server.failure).toBeNull();
  return server.syncs;
}

it('C139 whichever sync fails: nothing that rests on it leaves, the process ends, and the next one recovers', () => {
  const total = syncsOfARun();
  expect(total).toBeGreaterThanOrEqual(7);
  for (let failing = 1; failing <= total; failing++) {
    const server = new LoneServer();
    server.failingSync = failing;
    run(server);
    expect(server.failure).toMatchObject({ code: 'log_failed' });
    const acked = Math.max(0, ...server.sentOfType('appendReply').map(({ index }) => index));
    const voted = server.sentOfType('voteReply').length > 0;
    expect(voted).toBe(false); // the last of the syncs at the latest has failed
    // Whatever comes now is not heard, since the process only waits to end.
    const said = server.sent.length;
    server.receive(append(acked + 1, 1));
    server.sync();
    expect(server.sent.length).toBe(said);

    server.crash();
    expect(server.failure).toBeNull();
    // The vote is noted in two files, one of which may have been synced, so the term may be 2 by
    // now.
    server.receive(append(acked, 0, 3));
    server.sync();
    // All that the server acknowledged is there.
    expect(server.sentOfType('appendReply').at(-1)).toMatchObject({
      rejected: false,
      index: acked,
    });
    server.receive(append(acked + 1, 1, 3));
    server.sync();
    expect(server.sentOfType('appendReply').at(-1)).toMatchObject({
      rejected: false,
      index: acked + 1,
    });
  }
});

/** A leader of that term hears how far the log goes. */
function heldBy(server: LoneServer, term: number): number {
  for (let index = 6; index > 0; index--) {
    server.receive(append(index, 0, term));
    server.sync();
    if (server.sentOfType('appendReply').at(-1)?.rejected === false) return index;
  }
  return 0;
}

/** Tells whether the log of `candidate` is as long as any. */
function votes(server: LoneServer, candidate: number, term: number): boolean {
  const vote = { from: candidate, to: 1, term, lastIndex: 9, lastTerm: 4, forced: true } as const;
  server.receive({ type: 'vote', ...vote });
  server.sync();
  return server.sentOfType('voteReply').at(-1)?.granted === true;
}

it('C139 what only the cache has after a failed sync comes to the disk before anybody hears of it', () => {
  const total = syncsOfARun();
  let kept = 0;
  for (let failing = 1; failing <= total; failing++) {
    // The next process may meet a failing sync too, at each of those that it opens the log with.
    for (let failingNext = 0; failingNext <= 6; failingNext++) {
      const server = new LoneServer();
      server.failingSync = failing;
      run(server);
      // The supervisor starts the server again. The machine has not stopped, so all that was
      // written reads back.
      server.failingSync = failingNext === 0 ? 0 : server.syncs + failingNext;
      server.kill();
      server.sync();
      if (server.failure !== null) {
        server.kill();
        server.sync();
      }
      server.failingSync = 0;
      const held = heldBy(server, 3);
      const voted = votes(server, 3, 5);
      server.crash();
      const at = `sync ${failing}, then ${failingNext}`;
      expect([at, votes(server, 2, 5)]).toEqual([at, !voted]);
      expect([at, heldBy(server, 6)]).toEqual([at, held]);
      kept += held;
    }
  }
  expect(kept).toBeGreaterThan(total);
});
