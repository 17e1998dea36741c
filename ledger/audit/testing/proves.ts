import { Failure, verifyConsistency, verifyInclusion } from '../bundle/verify.mjs';
import type { TreeHead } from '../tree.ts';

// The verifier's proof checks, wrapped to return booleans.

export function provesInclusion(
  { size, root }: TreeHead,
  index: number,
  leaf: Uint8Array,
  proof: readonly Uint8Array[],
): boolean {
  return holds(() => verifyInclusion(index, size, leaf, proof, root));
}

export function provesConsistency(
  old: TreeHead,
  { size, root }: TreeHead,
  proof: readonly Uint8Array[],
): boolean {
  return holds(() => verifyConsistency(old.size, size, old.root, root, proof));
}

function holds(verify: () => void): boolean {
  try {
    verify();
    return true;
  } catch (error) {
    if (error instanceof Failure) return false;
    throw error;
  }
}
