import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { leafHash, nodeHash, sha256 } from './hash.ts';
import { MemoryHashes } from './memory-hashes.ts';
import { provesConsistency, provesInclusion } from './testing/proves.ts';
import { addLeaves, consistencyProof, frontierAt, inclusionProof, rootAt } from './tree.ts';

// The definitions of RFC 6962, section 2.1, are here as they stand there.

type Hash = Uint8Array;

/** Returns the largest power of two smaller than n. */
function split(n: number): number {
  return 2 ** Math.ceil(Math.log2(n) - 1);
}

function mth(d: readonly Hash[]): Hash {
  if (d.length === 0) return sha256();
  if (d.length === 1) return d[0]!;
  const k = split(d.length);
  return nodeHash(mth(d.slice(0, k)), mth(d.slice(k)));
}

function path(m: number, d: readonly Hash[]): Hash[] {
  if (d.length === 1) return [];
  const k = split(d.length);
  if (m < k) return [...path(m, d.slice(0, k)), mth(d.slice(k))];
  return [...path(m - k, d.slice(k)), mth(d.slice(0, k))];
}

function subproof(m: number, d: readonly Hash[], b: boolean): Hash[] {
  if (m === d.length) return b ? [] : [mth(d)];
  const k = split(d.length);
  if (m <= k) return [...subproof(m, d.slice(0, k), b), mth(d.slice(k))];
  return [...subproof(m - k, d.slice(k), false), mth(d.slice(0, k))];
}

function hashesOf(count: number): Hash[] {
  return Array.from({ length: count }, (_, i) => leafHash(Uint8Array.of(i, i >>> 8, i >>> 16)));
}

const hex = (hash: Hash) => Buffer.from(hash).toString('hex');
const allHex = (hashes: readonly Hash[]) => hashes.map(hex);

/** These are a tile of tiles, and some. */
const MANY = 256 * 256 + 300;
const LEAVES = hashesOf(MANY);
const tree = new MemoryHashes();
for (let size = 0; size < MANY; size += 999) {
  addLeaves(tree, size, Buffer.concat(LEAVES.slice(size, size + 999)));
}

const anySize = fc.oneof(fc.integer({ min: 1, max: 1_100 }), fc.integer({ min: 1, max: MANY }));

test('roots at any size are those of the definition', () => {
  expect(hex(rootAt(tree, 0))).toBe(hex(mth([])));
  for (let size = 1; size <= 260; size += 1)
    expect(hex(rootAt(tree, size))).toBe(hex(mth(LEAVES.slice(0, size))));
  expect(hex(rootAt(tree, MANY))).toBe(hex(mth(LEAVES)));
});

test('inclusion proofs are those of the definition, and hold for their leaf, index, size and root alone', async () => {
  await fc.assert(
    fc.property(anySize, fc.nat(), fc.nat(), (size, anyIndex, anyOther) => {
      const index = anyIndex % size;
      const other = anyOther % size;
      const proof = inclusionProof(tree, index, size);
      if (size < 1_200) expect(allHex(proof)).toEqual(allHex(path(index, LEAVES.slice(0, size))));
      const head = { size, root: rootAt(tree, size) };
      expect(provesInclusion(head, index, LEAVES[index]!, proof)).toBe(true);
      expect(provesInclusion(head, index, LEAVES[index]!, [...proof, proof[0] ?? head.root])).toBe(
        false,
      );
      expect(provesInclusion(head, index, LEAVES[index]!, proof.slice(1))).toBe(proof.length === 0);
      expect(provesInclusion(head, other, LEAVES[index]!, proof)).toBe(other === index);
      expect(provesInclusion(head, index, LEAVES[other]!, proof)).toBe(other === index);
    }),
    { numRuns: 200 },
  );
});

test('consistency proofs are those of the definition, and hold for their two trees alone', async () => {
  await fc.assert(
    fc.property(anySize, fc.nat(), fc.nat(), (size, anyOld, anyOther) => {
      const old = (anyOld % size) + 1;
      const other = (anyOther % size) + 1;
      const proof = consistencyProof(tree, old, size);
      if (size < 1_200)
        expect(allHex(proof)).toEqual(allHex(subproof(old, LEAVES.slice(0, size), true)));
      const head = { size, root: rootAt(tree, size) };
      const before = { size: old, root: rootAt(tree, old) };
      expect(provesConsistency(before, head, proof)).toBe(true);
      expect(provesConsistency(before, head, [...proof, before.root])).toBe(false);
      const another = { size: other, root: rootAt(tree, other) };
      expect(provesConsistency(another, head, proof)).toBe(other === old);
      expect(provesConsistency({ ...before, root: another.root }, head, proof)).toBe(other === old);
    }),
    { numRuns: 200 },
  );
});

test('a frontier is enough to follow the root over later leaves', async () => {
  await fc.assert(
    fc.property(anySize, (size) => {
      const frontier = frontierAt(tree, size);
      expect(frontier).toHaveLength(size.toString(2).replaceAll('0', '').length);
      expect(frontier.reduceRight((right, left) => nodeHash(left, right))).toEqual(
        rootAt(tree, size),
      );
    }),
  );
});
