import { expect, it } from 'vitest';
import { EntryKind } from '../../consensus/types.ts';
import { createTransfersSubBatch, EntryBuilder } from '../../ledger/entry-builder.ts';
import { RECORD_WORDS } from '../../ledger/layout.ts';
import type { PeerMessage } from '../../server/core/peers/messages.ts';
import { type LedEntries, RoundWork } from './work.ts';

type Place = readonly [term: number, index: number];

function append(to: number, term: number, entries: readonly Place[]): readonly PeerMessage[] {
  const builder = new EntryBuilder();
  builder.add(createTransfersSubBatch(new Uint32Array(2 * RECORD_WORDS), 2));
  const payload = builder.finish(1n);
  const message: PeerMessage = {
    type: 'raft',
    unit: 1,
    message: {
      type: 'append',
      from: 1,
      to,
      term,
      prevIndex: entries[0]![1] - 1,
      prevTerm: entries[0]![0],
      commit: 0,
      entries: entries.map(([ofTerm, index]) => {
        return { term: ofTerm, index, kind: EntryKind.command, payload };
      }),
    },
  };
  return [message];
}

it('a leader is charged once per entry, however many peers get it, and however late', () => {
  const led: LedEntries = new Map();
  const transfers = (frame: readonly PeerMessage[]) => {
    const work = new RoundWork();
    work.sent(frame, led);
    return work.leaderTransfers;
  };
  const [a, b, c]: Place[] = [
    [4, 7],
    [4, 8],
    [4, 9],
  ];
  expect(transfers(append(2, 4, [a!, b!]))).toBe(4);
  expect(transfers(append(3, 4, [a!, b!, c!]))).toBe(2);
  // Peer 2 comes back, and has missed all, so there are bytes to send but nothing to lead.
  expect(transfers(append(2, 4, [a!, b!, c!]))).toBe(0);
  // A later leader brings others up to what came before it, and goes on.
  expect(transfers(append(2, 6, [a!, b!, c!, [6, 10]]))).toBe(2);
});
