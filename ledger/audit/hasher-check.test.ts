import { expect, test } from 'vitest';
import { AUDIT_RECORD_WORDS } from '../audit-layout.ts';
import { Hasher } from './hasher.ts';
import { checkHasher } from './hasher-check.ts';
import { AuditLog } from './log.ts';
import { MemoryHashes } from './memory-hashes.ts';

test.each([0, 1, 2, 3, 4, 5, 6, 7])(
  'a hasher that is wrong only in SIMD lane %i is detected',
  (lane) => {
    const hasher = new Hasher(8);
    checkHasher(hasher);
    // The memory begins with the first constant of SHA-256, once for each lane.
    hasher.words[lane]! ^= 1;
    expect(() => checkHasher(hasher)).toThrow('hashes wrongly');
  },
);

test('a log accepts no record with a faulty hasher', () => {
  const hasher = new Hasher(8);
  const log = new AuditLog(
    { saltKey: new Uint8Array(32), hashes: new MemoryHashes(), hasher },
    null,
  );
  const batch = { records: new Uint32Array(AUDIT_RECORD_WORDS), contents: [], cursor: log.cursor };
  log.append(batch);
  hasher.words[7]! ^= 1;
  expect(() => log.append(batch)).toThrow('hashes wrongly');
});
