import { expect, test } from 'vitest';
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  RECORD_KIND,
  SALT_BYTES,
  SealBodyWord,
} from '../audit-layout.ts';
import { epochEntry } from './epochs.ts';
import { Hasher } from './hasher.ts';
import { AuditLog } from './log.ts';
import { MemoryHashes } from './memory-hashes.ts';
import { groupEntry, SealedStates } from './sealed-states.ts';
import vectors from './testdata/version-1.json' with { type: 'json' };

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');
const wordsOf = (text: string) => new Uint32Array(Uint8Array.from(Buffer.from(text, 'hex')).buffer);
const BODY = AuditRecordWord.body;

// Version 1 is frozen: if this fails, the code is wrong, and not the file. What was signed could no
// longer be checked.
test('version 1 hashes as it always has', () => {
  const hashes = new MemoryHashes();
  const saltKey = Buffer.from(vectors.saltKey, 'hex');
  const log = new AuditLog({ saltKey, hashes, hasher: new Hasher() }, null);
  const contents = vectors.contents.map(wordsOf);
  const states: Uint32Array[] = [];
  for (const [i, entry] of vectors.entries.entries()) {
    const expected = wordsOf(entry.slice(SALT_BYTES * 2));
    const records = expected.slice();
    const isSeal = records[0]! >>> 8 === RECORD_KIND.seal;
    if (isSeal) {
      // The log itself works this out.
      records.fill(0, BODY + SealBodyWord.sealBefore, BODY + SealBodyWord.contentHash);
      records.fill(0, BODY + SealBodyWord.accountsRoot, AUDIT_RECORD_WORDS);
    }
    const content = isSeal ? [contents.shift()!] : [];
    const batch = log.append({ records, contents: content, cursor: { row: 0n, event: i } });
    expect(hex(hashes.read(0, i, 1))).toBe(vectors.leafHashes[i]);
    if (batch === null) continue;
    expect(batch.record).toEqual(expected);
    for (const { accounts, states: changed } of batch.changed) {
      for (const [at, account] of accounts.entries()) {
        states[account] = changed.slice(at * 32, (at + 1) * 32);
      }
    }
  }
  expect(hex(log.root())).toBe(vectors.root);
  expect(states).toEqual(vectors.states.map(wordsOf));
  const { groups } = new SealedStates(states);
  expect(groups.map((group) => hex(groupEntry(group)))).toEqual(vectors.groups);
  const heads = [
    { size: log.size, root: log.root() },
    { size: 1, root: Buffer.from(vectors.leafHashes[0]!, 'hex') },
  ];
  expect(hex(epochEntry(2, heads))).toBe(vectors.epochEntry);
});
