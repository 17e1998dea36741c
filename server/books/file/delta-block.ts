/**
 * Delta encoding for fixed-width rows that differ little from each other. The first row is stored
 * whole. Each further row has, for every 32 words, a bit mask of the words that differ from the
 * previous row, followed by those words. A CRC-32 ends the block, so a block of one row is just
 * that row and its CRC-32.
 */
import { crc32 } from 'node:zlib';
import { WORD_BYTES } from '../../../ledger/layout.ts';
import { copyWords, WordBuffer, wordsOf } from '../../../ledger/words.ts';

const MASK_BITS = 32;
let scratch = new Uint32Array(0);

/**
 * Delta-encodes rows of `rowWords` words into one block with a CRC-32. The result is valid until
 * the next call.
 */
export function packDeltas(rows: Uint32Array, rowWords: number): Uint8Array {
  if (scratch.length <= 2 * rows.length) scratch = new Uint32Array(2 * rows.length + 1);
  const block = scratch;
  copyWords(rows, 0, block, 0, rowWords);
  let to = rowWords;
  for (let row = rowWords; row < rows.length; row += rowWords) {
    for (let from = row; from < row + rowWords; from += MASK_BITS) {
      const maskAt = to++;
      const count = Math.min(MASK_BITS, row + rowWords - from);
      let mask = 0;
      for (let bit = 0; bit < count; bit += 1) {
        const word = rows[from + bit]!;
        if (word === rows[from + bit - rowWords]) continue;
        mask |= 1 << bit;
        block[to++] = word;
      }
      block[maskAt] = mask;
    }
  }
  block[to] = crc32(new Uint8Array(block.buffer, 0, to * WORD_BYTES));
  return new Uint8Array(block.buffer, 0, (to + 1) * WORD_BYTES);
}

/** Decodes a delta-encoded block into its rows. Returns null if it is corrupt. */
export function unpackDeltas(stored: Uint8Array, rowWords: number): Uint32Array | null {
  const end = stored.length / WORD_BYTES - 1;
  if (!Number.isInteger(end) || end < rowWords) return null;
  const block = wordsOf(stored);
  if (crc32(stored.subarray(0, -WORD_BYTES)) !== block[end]) return null;
  const rows = new WordBuffer();
  rows.addRow(rowWords);
  copyWords(block, 0, rows.words, 0, rowWords);
  let from = rowWords;
  while (from < end) {
    const row = rows.addRow(rowWords);
    const { words } = rows;
    for (let word = 0, mask = 0; word < rowWords; word += 1, mask >>>= 1) {
      if (word % MASK_BITS === 0) mask = block[from++]!;
      words[row + word] = (mask & 1) === 0 ? words[row + word - rowWords]! : block[from++]!;
    }
  }
  return from === end ? rows.take() : null;
}
