import { expect, it } from 'vitest';
import type { Entry } from '../../consensus/types.ts';
import type { Books } from '../../server/core/books/books.ts';
import type { PeerMessage, RaftMessage } from '../../server/core/peers/messages.ts';
import { Server } from '../../server/core/server/server.ts';
import { SimulatedBooks } from '../books/books.ts';
import { SimDisk } from '../world/disk.ts';
import { serverOptions } from '../world/world.ts';

const ZONE = { name: 'hz1', city: 'hz', leaderWeight: 1 };

/** The one server is part of a cluster of `size`, and its disk does at once what it is told. */
function setUp(
  size: number,
  openBooks = (unit: number): Books => new SimulatedBooks(unit, () => {}),
) {
  const pending: (() => void)[] = [];
  const sent: PeerMessage[] = [];
  const errors: string[] = [];
  const disk = new SimDisk((_kind, _bytes, done) => pending.push(done));
  const servers = Array.from({ length: size }, (_, i) => ({ id: i + 1, zone: ZONE.name }));
  const topology = { zones: [ZONE], servers, ledgers: [], units: 1 };
  let nowMs = 0;
  const server = new Server(serverOptions(1, ZONE.name, topology), {
    disk,
    clock: { monotonicMs: () => nowMs, wallNs: () => 0n },
    random: () => 0,
    randomWords: (count) => new Uint32Array(count),
    epoch: 1,
    openBooks,
    hasBooks: () => false,
    removeBooks: () => {
      throw new Error('a lone server keeps all its units');
    },
    send: (_to, message) => sent.push(message),
    wake: () => {},
    log: () => {},
    fatal: (error) => errors.push(error.message),
  });
  const work = () => {
    server.runIteration();
    while (pending.length > 0) {
      pending.shift()!();
      server.runIteration();
    }
  };
  work();
  return {
    server,
    disk,
    sent,
    errors,
    tick: () => {
      nowMs += 5;
      server.tick();
      work();
    },
    receive: (message: RaftMessage['message']) => {
      server.receive(message.from, { type: 'raft', unit: 1, message });
      work();
    },
  };
}

it('a server whose sync failed says nothing more, and asks for its end once', () => {
  const { disk, sent, errors, tick, receive } = setUp(3);
  disk.failSyncs(1);
  receive({ type: 'vote', from: 2, to: 1, term: 1, lastIndex: 0, lastTerm: 0, forced: false });
  expect(errors).toEqual([expect.stringContaining('this process must stop')]);
  expect(sent).toEqual([]);
  // A living server would tell its peers so, and campaign.
  for (let i = 0; i < 400; i++) tick();
  expect(sent).toEqual([]);
  expect(errors).toHaveLength(1);
});

it('entries reach the log before a hard state that commits them', () => {
  const { sent, receive } = setUp(3);
  const entry: Entry = { term: 1, index: 1, kind: 0, payload: new Uint8Array(0) };
  const message = { from: 2, to: 1, term: 1, prevIndex: 0, prevTerm: 0, entries: [entry] };
  receive({ type: 'append', ...message, commit: 1 });
  const acks = sent.map((peer) => peer.type === 'raft' && peer.message.type === 'appendReply');
  expect(acks).toEqual([true]);
});

it('a server whose books cannot be written asks for its end', () => {
  const { server, errors, tick } = setUp(1, (unit) => {
    const books = new SimulatedBooks(unit, () => {});
    books.commit = (_writeBatch, done) => done(new Error('no space left'));
    return books;
  });
  for (let i = 0; i < 400 && errors.length === 0; i++) {
    tick();
    server.writeBackAll();
  }
  expect(errors).toEqual(['no space left']);
});
