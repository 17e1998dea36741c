import type { Machine } from '../../../ledger/machine/machine.ts';
import { SEAL_ANSWER_WORDS_MAX } from '../limits.ts';

/**
 * Size in u32 words of a request for a seal: the balances that a unit recorded at a numbered
 * cluster-wide snapshot. A seal is fetched in chunks. The request holds the snapshot's number (0
 * fetches only the response's header), the chunk's word offset, and 2 zero words.
 */
export const SEAL_QUERY_WORDS = 4;
export const SealQueryWord = { epoch: 0, from: 1 } as const;

/**
 * Size in u32 words of the header (`SealHeadWord`) of a unit's response to a request for the
 * balances that it recorded at a cluster-wide snapshot. A chunk of those balances follows it.
 */
export const SEAL_HEAD_WORDS = 4;
export const SealHeadWord = {
  /**
   * The number of the newest cluster-wide snapshot for which the unit has recorded its balances.
   */
  epoch: 0,
  /**
   * Total length in words of the unit's recorded balances for the requested snapshot, or 0 if they
   * are not kept any more or not recorded yet.
   */
  length: 2,
} as const;

export type SealReads = Pick<Machine, 'epoch' | 'sealOf'>;

export function readSealChunk(machine: SealReads, query: Uint32Array): Uint32Array {
  const epoch = query[SealQueryWord.epoch]!;
  const from = query[SealQueryWord.from]!;
  const found = epoch === 0 ? null : machine.sealOf(epoch);
  const seal = found instanceof Uint32Array ? found : new Uint32Array(0);
  const chunk = seal.subarray(from, from + SEAL_ANSWER_WORDS_MAX);
  const words = new Uint32Array(SEAL_HEAD_WORDS + chunk.length);
  words[SealHeadWord.epoch] = machine.epoch;
  words[SealHeadWord.length] = seal.length;
  words.set(chunk, SEAL_HEAD_WORDS);
  return words;
}
