import { ENTRY_BYTES, HASH_BYTES, SALT_BYTES } from '../audit-layout.ts';
import { invariant } from '../invariant.ts';
import { sha256 } from './hash.ts';
import { HASHER_START, type Hasher } from './hasher.ts';
import { LANES_MAX, LINK_WORDS, LinkWord } from './hasher-code.ts';
import { range, VECTOR_LANES } from './wasm-code.ts';

// Self-test of the 8-lane hasher. It relies on V8 merging 128-bit SIMD vectors into 256-bit ones,
// which is experimental, so it hashes a known sample after each batch of work. SHA-256 has no
// data-dependent branch, and V8 never deoptimises this code: if the sample is right, so was the
// work before it.

const PREFIX = 1;
const RECORD_BYTES = ENTRY_BYTES - SALT_BYTES;
const PAIR_BYTES = 2 * HASH_BYTES;
const SAMPLE = Uint8Array.from(range(0, LANES_MAX * ENTRY_BYTES), (i) => i % 251);

// Byte offsets into the sample, and into the hasher's memory after HASHER_START.
const RECORDS = LANES_MAX * SALT_BYTES;
const RESULTS = SAMPLE.length;
const HEADS = RESULTS + LANES_MAX * HASH_BYTES;
const LINKS = HEADS + LANES_MAX * HASH_BYTES;

const EXPECTED = expectedResults();

/**
 * Self-test of the SIMD SHA-256 hasher: throws unless it agrees with node:crypto on a sample. It
 * overwrites data that callers keep in the hasher's memory. Only the 8-lane hasher is tested,
 * because it depends on V8 merging vectors correctly.
 */
export function checkHasher(hasher: Hasher): void {
  if (hasher.lanes === VECTOR_LANES) return;
  const start = HASHER_START;
  hasher.bytes.set(SAMPLE, start);
  hasher.hash(PREFIX, PAIR_BYTES, start, start + RESULTS, LANES_MAX);
  hasher.hashEntries(PREFIX, start, start + RECORDS, start + HEADS, LANES_MAX);
  for (let lane = 0; lane < LANES_MAX; lane += 1) {
    const link = (start + LINKS) / 4 + lane * LINK_WORDS;
    hasher.words[link + LinkWord.head] = start + HEADS + lane * HASH_BYTES;
    hasher.words[link + LinkWord.added] = start + RESULTS + lane * HASH_BYTES;
  }
  hasher.link(PREFIX, start + LINKS, 1);
  invariant(
    Buffer.compare(hasher.bytes.subarray(start + HEADS, start + LINKS), EXPECTED) === 0,
    'this Node hashes wrongly with joined vectors: start the server with NODE_OPTIONS=--max-old-space-size=4096, which leaves them out',
  );
}

function expectedResults(): Uint8Array {
  const prefix = Uint8Array.of(PREFIX);
  const heads = range(0, LANES_MAX).map((lane) => {
    const part = (from: number, bytes: number) =>
      SAMPLE.subarray(from + lane * bytes, from + (lane + 1) * bytes);
    const entry = sha256(prefix, part(0, SALT_BYTES), part(RECORDS, RECORD_BYTES));
    return sha256(prefix, entry, sha256(prefix, part(0, PAIR_BYTES)));
  });
  return Buffer.concat(heads);
}
