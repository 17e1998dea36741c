/**
 * The compressed form of a write-ahead log segment. The file keeps the name of the segment that it
 * replaces, and has this layout:
 *
 *     0    the segment's header, flagged as compressed (server/core/log/header.ts)
 *     128  the index: offset, length and CRC-32 of each block, as little-endian u32
 *     ...  the blocks: lz4 of 64 KiB of the original file each, from its first byte
 *
 * A block's CRC is seeded with its number, so corruption of a block or of its index entry loses
 * only that block. It reads as zeros, which the log detects by its own checksums.
 */
import type { FileHandle } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { compress } from 'lz4-napi';
import { compressedHeader, HEADER_BYTES, originalBytesOf } from '../../core/log/header.ts';
import { decompress } from './lz4.ts';
import { readAt } from './read-at.ts';

const RAW_BLOCK_BYTES = 64 << 10;
/** Maximum stored size of a block. Incompressible data grows by less than 1 % under lz4. */
const STORED_BLOCK_BYTES_MAX = RAW_BLOCK_BYTES + (1 << 10);
const INDEX_ENTRY_BYTES = 12;
/**
 * Bytes compressed per step. Large flushes of the log share Node's thread pool, and wait behind at
 * most one step.
 */
const STEP_BYTES = 1 << 20;
/**
 * Number of evenly spread blocks that are sampled. A segment is compressed only if they shrink to
 * SAMPLE_RATIO_MAX of their size.
 */
const SAMPLE_BLOCKS = 16;
const SAMPLE_RATIO_MAX = 0.5;

/**
 * Reads an lz4-compressed segment of the write-ahead log as if it were uncompressed. Corrupt blocks
 * read as zeros.
 */
export class CompressedSegment {
  readonly rawBytes: number;
  readonly #fd: number;
  /**
   * Cache of the last block read (`block` is null if it is corrupt). Log entries are read in order,
   * and one block may contain hundreds.
   */
  #last: { readonly number: number; readonly block: Buffer | null } | null = null;

  private constructor(fd: number, rawBytes: number) {
    this.#fd = fd;
    this.rawBytes = rawBytes;
  }

  /**
   * Opens a compressed segment, or returns null if the file is not one. A corrupt or unreadable
   * header also yields null, and the log then detects it.
   */
  static of(fd: number): CompressedSegment | null {
    try {
      const rawBytes = originalBytesOf(readAt(fd, 0, HEADER_BYTES));
      return rawBytes === null ? null : new CompressedSegment(fd, rawBytes);
    } catch {
      return null;
    }
  }

  read(offset: number, length: number): Uint8Array {
    const end = Math.min(offset + length, this.rawBytes);
    const bytes = new Uint8Array(Math.max(0, end - offset));
    for (let at = offset; at < end;) {
      const number = Math.floor(at / RAW_BLOCK_BYTES);
      const start = number * RAW_BLOCK_BYTES;
      if (this.#last?.number !== number) this.#last = { number, block: this.#block(number) };
      const { block } = this.#last;
      if (block !== null) bytes.set(block.subarray(at - start, end - start), at - offset);
      at = start + RAW_BLOCK_BYTES;
    }
    return bytes;
  }

  /** Writes the uncompressed contents to `target`. */
  async expand(target: FileHandle): Promise<void> {
    await target.truncate(this.rawBytes);
    for (let number = 0; number * RAW_BLOCK_BYTES < this.rawBytes; number++) {
      let block: Buffer | null = null;
      try {
        block = this.#block(number);
      } catch {
        // An unreadable block stays zero, which is how the log read it at startup.
      }
      if (block !== null) await writeExactly(target, [block], number * RAW_BLOCK_BYTES);
    }
  }

  #block(number: number): Buffer | null {
    const entry = readAt(this.#fd, indexOffset(number), INDEX_ENTRY_BYTES);
    if (entry.length < INDEX_ENTRY_BYTES) return null;
    const length = entry.readUInt32LE(4);
    if (length > STORED_BLOCK_BYTES_MAX) return null;
    const stored = readAt(this.#fd, entry.readUInt32LE(0), length);
    if (crc32(stored, number) !== entry.readUInt32LE(8)) return null;
    return decompress(stored, RAW_BLOCK_BYTES);
  }
}

/**
 * Whether a sample of a log segment compresses well. A busy server's segments have little padding:
 * lz4 would save only a third, for more CPU than writing them took, just when CPU is short.
 */
export async function isWorthCompressing(source: FileHandle): Promise<boolean> {
  const blocks = Math.ceil((await source.stat()).size / RAW_BLOCK_BYTES);
  const buffer = Buffer.allocUnsafeSlow(RAW_BLOCK_BYTES);
  let rawBytes = 0;
  let storedBytes = 0;
  for (let number = 0; number < blocks; number += Math.ceil(blocks / SAMPLE_BLOCKS)) {
    const { bytesRead } = await source.read(buffer, 0, buffer.length, number * RAW_BLOCK_BYTES);
    rawBytes += bytesRead;
    storedBytes += (await compress(buffer.subarray(0, bytesRead))).length;
  }
  return storedBytes <= rawBytes * SAMPLE_RATIO_MAX;
}

/**
 * Compresses a log segment in Node's thread pool, and stops if `mayGoOn` returns false at any step.
 * Returns whether `target` is complete and smaller than `source`.
 */
export async function compressSegment(
  source: FileHandle,
  target: FileHandle,
  mayGoOn: () => boolean,
): Promise<boolean> {
  const { size } = await source.stat();
  const prefix = Buffer.alloc(indexOffset(Math.ceil(size / RAW_BLOCK_BYTES)));
  const buffer = Buffer.allocUnsafeSlow(STEP_BYTES);
  let end = prefix.length;
  let number = 0;
  for (let at = 0; at < size; at += STEP_BYTES) {
    const raw = buffer.subarray(0, size - at);
    const { bytesRead } = await source.read(raw, 0, raw.length, at);
    // A segment that was removed meanwhile may already be truncated.
    if (!mayGoOn()) return false;
    if (bytesRead < raw.length) throw new Error(`byte ${at + bytesRead} can't be read`);
    if (at === 0) prefix.set(compressedHeader(raw, size));
    const blocks = await Promise.all(blocksOf(raw).map((block) => compress(block)));
    await writeExactly(target, blocks, end);
    for (const block of blocks) {
      const entry = indexOffset(number);
      prefix.writeUInt32LE(end, entry);
      prefix.writeUInt32LE(block.length, entry + 4);
      prefix.writeUInt32LE(crc32(block, number), entry + 8);
      end += block.length;
      number += 1;
    }
  }
  await writeExactly(target, [prefix], 0);
  return end < size;
}

function indexOffset(block: number): number {
  return HEADER_BYTES + block * INDEX_ENTRY_BYTES;
}

function blocksOf(raw: Buffer): Buffer[] {
  return Array.from({ length: Math.ceil(raw.length / RAW_BLOCK_BYTES) }, (_, i) =>
    raw.subarray(i * RAW_BLOCK_BYTES, (i + 1) * RAW_BLOCK_BYTES),
  );
}

/**
 * Writes the chunks, and throws on a short write, which is the only sign that a disk has filled up
 * part way.
 */
async function writeExactly(file: FileHandle, chunks: Buffer[], offset: number): Promise<void> {
  const length = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  const { bytesWritten } = await file.writev(chunks, offset);
  if (bytesWritten < length) throw new Error(`the disk took ${bytesWritten} of ${length} bytes`);
}
