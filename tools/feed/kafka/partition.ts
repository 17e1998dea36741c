const SEED = 0x9747b28c;
const MIX = 0x5bd1e995;

/**
 * Gives the partition that Java's producer gives a key, by the hash murmur2, so that other topics
 * keyed by account can be joined with this one. The client has the hash too, but computes it in
 * bigints, which takes longer than making the message.
 */
export function partitionOf(key: Buffer, partitions: number): number {
  const whole = key.length & ~3;
  let hash = SEED ^ key.length;
  for (let at = 0; at < whole; at += 4) {
    const word = Math.imul(key.readInt32LE(at), MIX);
    hash = Math.imul(hash, MIX) ^ Math.imul(word ^ (word >>> 24), MIX);
  }
  if (whole < key.length) hash = Math.imul(hash ^ key.readUIntLE(whole, key.length - whole), MIX);
  hash = Math.imul(hash ^ (hash >>> 13), MIX);
  return ((hash ^ (hash >>> 15)) & 0x7fffffff) % partitions;
}
