import { expect, it } from 'vitest';
import { HEADER_BYTES } from './connection/frames.ts';
import { decodeTransfers } from './decode.ts';
import { encodeTransfer, encodeTransfers } from './encode.ts';
import { type Note, noteProblem } from './note.ts';
import { streamMessages } from './stream-messages.ts';

const PLAIN = { id: 1n, debitAccountId: 1n, creditAccountId: 2n, amount: 1n, ledger: 1, code: 1 };
const LARGE = {
  text: '租'.repeat(140),
  metadata: { key: 'v'.repeat(601) },
  valueDay: '2024-02-29',
};

it('reads back the notes that it writes, among transfers without notes', () => {
  const notes = [
    undefined,
    { reference: '=1+1', text: '\ufeff<script>', partyName: '张三', partyAccount: 'DE02' },
    { metadata: JSON.parse('{"__proto__": "a", "b": ""}') },
    ...Array<Note>(50).fill(LARGE),
    undefined,
  ];
  const transfers = notes.map((note) => ({ ...PLAIN, note }));
  // A request and an answer both have their transfers in field 1.
  for (const bytes of [
    encodeTransfers(transfers, true),
    Buffer.concat(transfers.map(encodeTransfer)),
  ]) {
    expect(decodeTransfers(bytes).map(({ note }) => note)).toEqual(notes);
  }
});

it.each<[unknown, string]>([
  [{ reference: '𠀀'.repeat(36) }, '.reference: 36 characters, at most 35; shorten it'],
  [{ text: 'a\nb' }, '.text: character 2 is U+000A; remove line breaks'],
  [{ partyName: '\x1b[2J' }, '.partyName: character 1 is U+001B'],
  [{ text: 'a\ud800' }, '.text: character 2 is U+D800'],
  [{ text: 'a\u202e' }, '.text: character 2 is U+202E'],
  [{ text: 7 }, '.text: must be a text'],
  [{ party_name: 'a' }, '.party_name: not a field of a note; use reference, text, partyName'],
  [{ metadata: new Map([['a', 'b']]) }, '.metadata: must be a plain object of texts'],
  [{ metadata: { a: 1 } }, '.metadata: pair 1: must be a text'],
  [{ metadata: Object.fromEntries(Array(9).fill('v').entries()) }, '.metadata: more than 8 pairs'],
  [{ ...LARGE, reference: 'r' }, ': 1025 bytes of UTF-8 in all, at most 1024'],
  [{ valueDay: '2100-02-29' }, '.valueDay: not a date'],
  [{ erased: true }, '.erased: set by the ledger'],
  ['rent', ': must be an object'],
])('refuses bad note %#', (note, text) => {
  expect(noteProblem(note as Note)).not.toBeNull();
  const transfers = [PLAIN, { ...PLAIN, note: note as Note }];
  expect(() => encodeTransfers(transfers, false)).toThrow(`transfers[1].note${text}`);
});

function messageLengths(hasNotes: readonly boolean[], bundlesNotes: boolean): number[] {
  const transfers = hasNotes.map((hasNote) => {
    return {
      encoded: encodeTransfer({ ...PLAIN, note: hasNote ? LARGE : undefined }),
      hasNote,
      balances: false,
    };
  });
  const bytes = streamMessages(transfers, true, bundlesNotes);
  const lengths: number[] = [];
  for (let at = 0; at < bytes.length; at += HEADER_BYTES + lengths.at(-1)!)
    lengths.push(bytes.readUInt32BE(at + 1));
  return lengths;
}

it('coalesces transfers with notes up to the message size, but not for a server that lacks notes', () => {
  const fit = messageLengths(Array(1_500).fill(true), true).map((length) => length < 1 << 20);
  expect(fit).toEqual([true, true, true]);
  const mixed = [false, false, true, true, false];
  expect([true, false].map((takes) => messageLengths(mixed, takes).length)).toEqual([1, 4]);
});
