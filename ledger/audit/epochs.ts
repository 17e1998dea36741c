import { AUDIT_VERSION, HASH_BYTES, RECORD_KIND } from '../audit-layout.ts';
import type { TreeHead } from './tree.ts';

const HEADER_BYTES = 16;
const HEAD_BYTES = 8 + HASH_BYTES;

/**
 * Encodes an entry of the cluster-wide audit log, which has one entry for each snapshot of all
 * units. `epoch` is the snapshot's number. `heads` has, from unit 1 on, the size and Merkle root of
 * each unit's own audit log at that snapshot.
 */
export function epochEntry(epoch: number, heads: readonly TreeHead[]): Uint8Array {
  const entry = Buffer.alloc(HEADER_BYTES + heads.length * HEAD_BYTES);
  entry[0] = AUDIT_VERSION;
  entry[1] = RECORD_KIND.epoch;
  entry.writeUInt32LE(epoch, 4);
  entry.writeUInt32LE(heads.length, 8);
  for (const [i, { size, root }] of heads.entries()) {
    const at = HEADER_BYTES + i * HEAD_BYTES;
    entry.writeBigUInt64LE(BigInt(size), at);
    entry.set(root, at + 8);
  }
  return entry;
}

export function epochOf(entry: Uint8Array): number {
  return new DataView(entry.buffer, entry.byteOffset, entry.length).getUint32(4, true);
}

/**
 * Decodes an entry of the cluster-wide audit log, which has one for each snapshot of all units.
 * Returns the size and Merkle root of each unit's own audit log at that snapshot, from unit 1 on.
 */
export function headsIn(entry: Uint8Array): TreeHead[] {
  const bytes = Buffer.from(entry.buffer, entry.byteOffset, entry.length);
  const heads: TreeHead[] = [];
  for (let at = HEADER_BYTES; at + HEAD_BYTES <= bytes.length; at += HEAD_BYTES) {
    const size = Number(bytes.readBigUInt64LE(at));
    heads.push({ size, root: bytes.subarray(at + 8, at + HEAD_BYTES) });
  }
  return heads;
}
