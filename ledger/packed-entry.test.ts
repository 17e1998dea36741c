import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { asEntryWords, MalformedEntryError, ruleVersionOf } from './entry.ts';
import {
  completeSubBatch,
  createAccountsSubBatch,
  createTransfersSubBatch,
  decideSubBatch,
  EntryBuilder,
  sealSubBatch,
} from './entry-builder.ts';
import { ENTRY_BYTES_MAX, ENTRY_HEADER_WORDS, RECORD_WORDS, RuleVersion } from './layout.ts';
import { EntryUnpacker, packEntry } from './packed-entry.ts';
import { packTransfers, transferOf } from './testing/records.ts';

function entryOf(subBatches: readonly Uint32Array[]): Uint8Array {
  const builder = new EntryBuilder();
  for (const subBatch of subBatches) builder.add(subBatch);
  return builder.finish(1_000n);
}

const word = fc.oneof(
  { weight: 4, arbitrary: fc.constant(0) },
  fc.constantFrom(1, 0x8000_0000, 0xffff_ffff),
  fc.nat(0xffff_ffff),
);
const records = fc.array(fc.array(word, { minLength: RECORD_WORDS, maxLength: RECORD_WORDS }));
const crossing = (record: number[], i: number) => ({
  sequenceLo: i + 1,
  sequenceHi: 0,
  kind: 0,
  status: 7,
  record: Uint32Array.from(record),
});
const subBatch = fc.oneof(
  records.map((all) => createTransfersSubBatch(Uint32Array.from(all.flat()), all.length)),
  records.map((all) => createAccountsSubBatch(Uint32Array.from(all.flat()), all.length)),
  records.map((all) => decideSubBatch(2, 0, 0, all.map(crossing))),
  records.map((all) => completeSubBatch(2, all.map(crossing))),
  fc.constant(sealSubBatch(3)),
);

it("restores every entry exactly, whatever the unpacker's buffer held before", async () => {
  const unpacker = new EntryUnpacker();
  await fc.assert(
    fc.property(fc.array(subBatch, { maxLength: 5 }), (subBatches) => {
      const plain = entryOf(subBatches);
      const packed = packEntry(plain);
      expect(packed.length).toBeLessThanOrEqual(plain.length);
      expect(unpacker.wordsOf(packed)).toEqual(asEntryWords(plain));
    }),
  );
});

function payments(count: number): Uint8Array {
  const transfers = Array.from({ length: count }, (_, i) => BigInt(i)).map((i) =>
    transferOf({ id: 2n ** 100n + i, debit: 1n + i, credit: 500n + i, amount: 9n + i }),
  );
  return entryOf([createTransfersSubBatch(packTransfers(transfers), count)]);
}

it('takes a mask and four words for a further transfer that differs in four', () => {
  expect(packEntry(payments(101)).length - packEntry(payments(1)).length).toBe(100 * 20);
});

it('keeps the rule version where every release reads it', () => {
  expect(ruleVersionOf(packEntry(payments(3)))).toBe(RuleVersion.last);
});

it('refuses a packed entry that is cut short, too long, or claims another length', () => {
  const packed = asEntryWords(packEntry(payments(3)));
  const unpack = (words: Uint32Array) => () =>
    new EntryUnpacker().wordsOf(new Uint8Array(words.buffer));
  for (let length = 2; length < packed.length; length += 1) {
    expect(unpack(packed.slice(0, length))).toThrow(MalformedEntryError);
  }
  expect(unpack(Uint32Array.of(...packed, 0))).toThrow(MalformedEntryError);
  const plainWords = packed[ENTRY_HEADER_WORDS]!;
  for (const claimed of [0, plainWords - 1, plainWords + 1, ENTRY_BYTES_MAX, 0xffff_ffff]) {
    expect(unpack(packed.with(ENTRY_HEADER_WORDS, claimed))).toThrow(MalformedEntryError);
  }
});
