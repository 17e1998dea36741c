import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  AUDIT_RECORD_WORDS,
  AUDIT_VERSION,
  AuditRecordWord,
  RECORD_KIND,
  SealBodyWord,
} from '../audit-layout.ts';
import { TransferWord } from '../layout.ts';
import { Random } from '../testing/random.ts';
import { bytesOf } from '../words.ts';
import { rootOfSome } from './bundle/verify.mjs';
import { emptyRoot, leafHash, nodeHash, sha256 } from './hash.ts';
import { Hasher } from './hasher.ts';
import { AuditLog } from './log.ts';
import { MemoryHashes } from './memory-hashes.ts';
import type { AuditImage, SealState } from './seal-state.ts';
import { groupEntry, SealedStates } from './sealed-states.ts';
import { accountsRoot, entryOf, root, stateOf, totalsRoot } from './testing/expected-seal.ts';
import { MadeBooks } from './testing/made-books.ts';
import { packTotals } from './testing/pack-totals.ts';

const saltKey = Buffer.from('a key that nobody can know of!!!');
const hasher = new Hasher(8);
const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');
const BODY = AuditRecordWord.body;

function start(hashes = new MemoryHashes(), image: AuditImage | null = null): AuditLog {
  return new AuditLog({ saltKey, hashes, hasher }, image);
}

/**
 * Appends what the log lacks, in batches of any size, and hashes the seal's accounts in steps of any
 * size. The books' newest record must be a seal.
 */
function follow(log: AuditLog, books: MadeBooks, random: Random): SealState {
  for (;;) {
    const batch = books.batch(log.size, 1 + random.below(300));
    log.addUpToSeal(batch);
    expect(log.cursor).toEqual(batch.cursor);
    if (log.openSeal === null) continue;
    while (random.below(8) > 0) log.hashAccounts(random.below(12));
    return log.finishSeal();
  }
}

function rootsIn({ record }: SealState): { accounts: Uint8Array; totals: Uint8Array } {
  const bytes = Buffer.from(record.buffer);
  const at = (word: number) => bytes.subarray((BODY + word) * 4, (BODY + word + 8) * 4);
  return { accounts: at(SealBodyWord.accountsRoot), totals: at(SealBodyWord.totalsRoot) };
}

/** A store keeps this of seals: each state as it was last told. */
function keepStates(kept: Uint32Array[], { changed }: SealState): void {
  for (const { accounts, states } of changed) {
    for (const [i, account] of accounts.entries()) {
      kept[account] = states.slice(i * 32, (i + 1) * 32);
    }
  }
}

test('a unit without accounts is sealed too, with the roots of empty trees', () => {
  const content = packTotals(1, 0, []);
  const record = new Uint32Array(AUDIT_RECORD_WORDS);
  record[0] = AUDIT_VERSION | (RECORD_KIND.seal << 8);
  record[BODY + SealBodyWord.epoch] = 1;
  record[BODY + SealBodyWord.contentBytes] = content.byteLength;
  bytesOf(record).set(sha256(bytesOf(content)), (BODY + SealBodyWord.contentHash) * 4);
  const cursor = { row: 0n, event: 1 };
  const hashes = new MemoryHashes();
  const batch = start(hashes).append({ records: record, contents: [content], cursor })!;
  const { accounts, totals } = rootsIn(batch);
  expect([hex(accounts), hex(totals)]).toEqual([hex(emptyRoot()), hex(emptyRoot())]);
  const again = start(hashes, { leaf: 0, record: batch.record, cursor, states: [] });
  expect([again.size, again.accountCount]).toEqual([1, 0]);
});

test('leaves, states and seals are what the format says', async () => {
  await fc.assert(
    fc.property(fc.integer(), fc.integer({ min: 1, max: 500 }), (seed, steps) => {
      const random = new Random(seed);
      const books = new MadeBooks(random);
      const log = start();
      const leaves: Uint8Array[] = [];
      const kept: Uint32Array[] = [];
      let sealBefore = 0;
      for (const part of [steps, 1, 0, 40]) {
        for (let step = 0; step < part; step += 1) books.step();
        books.seal();
        const batch = follow(log, books, random);
        const { records } = books.batch(leaves.length, Number.MAX_SAFE_INTEGER);
        records.set(batch.record, records.length - AUDIT_RECORD_WORDS);
        for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
          const record = records.subarray(at, at + AUDIT_RECORD_WORDS);
          leaves.push(leafHash(entryOf(saltKey, leaves.length, record)));
        }
        expect(hex(log.root())).toBe(hex(root(leaves, nodeHash)));
        const states = books.accounts.map((account) => stateOf(account, leaves));
        const roots = rootsIn(batch);
        expect(hex(roots.accounts)).toBe(hex(accountsRoot(states)));
        expect(hex(roots.totals)).toBe(hex(totalsRoot(books.accounts, states)));
        keepStates(kept, batch);
        expect(kept.map((state) => hex(new Uint8Array(state.buffer)))).toEqual(states.map(hex));
        expect(batch.record[BODY + SealBodyWord.sealBefore]).toBe(sealBefore);
        expect(batch.leaf).toBe(leaves.length - 1);
        sealBefore = leaves.length;
      }
    }),
    { numRuns: 25 },
  );
});

test('a log that resumes at a seal continues as if it had never stopped', async () => {
  await fc.assert(
    fc.property(fc.integer(), fc.integer({ min: 1, max: 600 }), (seed, steps) => {
      const random = new Random(seed);
      const books = new MadeBooks(random);
      const hashes = new MemoryHashes();
      const first = start(hashes);
      for (let step = 0; step < steps; step += 1) books.step();
      books.seal();
      const { leaf, record, cursor, ...batch } = follow(first, books, random);
      const states: Uint32Array[] = [];
      keepStates(states, { leaf, record, cursor, ...batch });
      for (let step = 0; step < 300; step += 1) books.step();
      books.seal();
      // The log had gone further than its newest stored seal.
      first.append(books.batch(first.size, 200));
      const second = start(hashes, { leaf, record, cursor, states });
      expect(second.cursor).toEqual(cursor);
      const seal = follow(second, books, random);
      const whole = start();
      const halfway = whole.append(books.batch(0, leaf + 1));
      expect(halfway?.record).toEqual(record);
      expect(follow(whole, books, random).record).toEqual(seal.record);
      expect(hex(second.root())).toBe(hex(whole.root()));
      const damaged = states.map((state) => state.slice());
      damaged[random.below(damaged.length)]![random.below(32)]! ^= 1;
      expect(() => start(hashes, { leaf, record, cursor, states: damaged })).toThrow(
        expect.objectContaining({ code: 'audit_differs' }),
      );
    }),
    { numRuns: 20 },
  );
});

test('a seal whose totals differ from its records is refused', () => {
  const books = new MadeBooks(new Random(5));
  for (let step = 0; step < 100; step += 1) books.step();
  books.seal();
  const batch = books.batch(0, Number.MAX_SAFE_INTEGER);
  const isTransfer = (at: number) => batch.records[at]! >>> 8 === 1;
  let at = 0;
  while (!isTransfer(at)) at += AUDIT_RECORD_WORDS;
  batch.records[at + BODY + TransferWord.amount]! ^= 0x8000_0000;
  expect(() => start().append(batch)).toThrow(expect.objectContaining({ code: 'audit_differs' }));
});

test('any of the accounts and groups of a list of all states are proven under the roots in the seal', () => {
  const random = new Random(11);
  const books = new MadeBooks(random);
  for (let step = 0; step < 700; step += 1) books.step();
  books.seal();
  const batch = follow(start(), books, random);
  const states: Uint32Array[] = [];
  keepStates(states, batch);
  const sealed = new SealedStates(states);
  const { accounts, totals } = rootsIn(batch);
  const rows = states.map((state) => new Uint8Array(state.buffer));
  const groups = sealed.groups.map(groupEntry);
  const some = (of: readonly Uint8Array[]) =>
    Uint32Array.from(of.keys()).filter(() => random.below(4) === 0);
  for (let round = 0; round < 20; round += 1) {
    const [picked, totalled] = [some(rows), some(groups)];
    const shown = (of: readonly Uint8Array[], numbers: Uint32Array) =>
      Array.from(numbers, (i) => of[i]!);
    expect(
      rootOfSome(
        batch.accountCount,
        [...picked],
        shown(rows, picked),
        sealed.proveAccounts(picked),
      ),
    ).toEqual(accounts);
    expect(
      rootOfSome(
        groups.length,
        [...totalled],
        shown(groups, totalled),
        sealed.proveGroups(totalled),
      ),
    ).toEqual(totals);
  }
});
