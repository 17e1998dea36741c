import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { provesConsistency, provesInclusion } from './testing/proves.ts';

const PUBLISHED = fileURLToPath(
  new URL('../../../shared/vectors/rfc6962-proofs.json', import.meta.url),
);

interface Case {
  readonly name: string;
  readonly wantErr: boolean;
  readonly proof: readonly string[] | null;
}

interface InclusionCase extends Case {
  readonly leafIdx: number;
  readonly treeSize: number;
  readonly root: string | null;
  readonly leafHash: string | null;
}

interface ConsistencyCase extends Case {
  readonly size1: number;
  readonly size2: number;
  readonly root1: string | null;
  readonly root2: string | null;
}

interface Cases {
  readonly inclusion: readonly InclusionCase[];
  readonly consistency: readonly ConsistencyCase[];
}

const present = existsSync(PUBLISHED);
const cases: Cases = present
  ? JSON.parse(readFileSync(PUBLISHED, 'utf8'))
  : { inclusion: [], consistency: [] };
const bytes = (base64: string | null) => Buffer.from(base64 ?? '', 'base64');

// The hashes are from transparency-dev/merkle (Apache License 2.0): inclusion/2 and consistency/2, "happy path".
test('a published tree of eight leaves has its sixth leaf, and extends its first six', () => {
  const head = { size: 8, root: bytes('XcnaeacGWamtVZy3Ad7ZoqudgjqtL0lgz+Nw7/RgQyg=') };
  const upper = [
    bytes('yoVOoSjtBQtBs1/8G4e46yveRh6eO1WW7Oa51ZdaCuA='),
    bytes('037kGJdt2VdTwcc4Yrk5j6Kiz5tP8P3+izDNlSCWFLc='),
  ];
  const leaf = bytes('QnGia+DYqE8L1UyMMC58s6O10fpngKQLzOKHNHfatlg=');
  const path = [bytes('vBoGQ7EuTS18d5GPROD095qDi2z57FtcKD4fTYhZnms='), ...upper];
  expect([5, 4].map((index) => provesInclusion(head, index, leaf, path))).toEqual([true, false]);
  const root = bytes('duZ9rbzfHhDht03cYIq9L5jfsW+851J3tSMqEn8gh+8=');
  const proof = [bytes('DrxdNDf74tsVi58Sah0RjjCBgQMdCpSfje3t68VY72o='), ...upper];
  expect([6, 5].map((size) => provesConsistency({ size, root }, head, proof))).toEqual([
    true,
    false,
  ]);
});

describe('cases published by transparency-dev/merkle', () => {
  if (!present) {
    console.warn(`no published proofs at ${PUBLISHED}: only two of them are tested`);
    test.skip('are not here: they are no part of the repository');
    return;
  }

  test('98 of each are there', () => {
    expect(cases.inclusion).toHaveLength(98);
    expect(cases.consistency).toHaveLength(98);
  });

  test.each(cases.inclusion)('$name', ({ leafIdx, treeSize, root, leafHash, proof, wantErr }) => {
    const head = { size: treeSize, root: bytes(root) };
    const proves = provesInclusion(head, leafIdx, bytes(leafHash), (proof ?? []).map(bytes));
    expect(proves).toBe(!wantErr);
  });

  test.each(cases.consistency)('$name', ({ size1, size2, root1, root2, proof, wantErr }) => {
    const old = { size: size1, root: bytes(root1) };
    const head = { size: size2, root: bytes(root2) };
    expect(provesConsistency(old, head, (proof ?? []).map(bytes))).toBe(!wantErr);
  });
});
