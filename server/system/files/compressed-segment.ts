/**
 * A compressed segment has the name of the plain one that it replaces, and these parts:
 *
 *     0    the segment's header, marked as compressed (server/core/log/header.ts)
 *     128  the index: offset, length and CRC-32 of each block, as little-endian u32
 *     ...  the blocks: lz4 of 64 KiB of the plain file each, from its very first byte
 *
 * A block's CRC is seeded with its number. So damage to a block, or to its entry in the index, costs
 * that block alone. It reads as zeros, and the log finds the rot by its own checksums.
 */
import type { FileHandle } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { compress } from 'lz4-napi';
import { compressedHeader, HEADER_BYTES, plainBytesOf } from '../../core/log/header.ts';
import { decompress } from './lz4.ts';
import { readAt } from './read-at.ts';

const PLAIN_BLOCK_BYTES = 64 << 10;
/** Bytes that lz4 can't shorten grow by less than 1 %. */
const STORED_BLOCK_BYTES_MAX = PLAIN_BLOCK_BYTES + (1 << 10);
const INDEX_ENTRY_BYTES = 12;
/** Large flushes share Node's pool of threads, and wait behind at most this much work. */
const STEP_BYTES = 1 << 20;
/** A segment is compressed only if so many blocks, evenly spread, shrink to this share. */
const SAMPLE_BLOCKS = 16;
const SAMPLE_SHARE_MAX = 0.5;

/** Reads a compressed segment as if it were the plain one. */
export class CompressedSegment {
  readonly plainBytes: number;
  readonly #fd: number;
  /** Entries are read one after the other, and hundreds of them may lie in one block. */
  #last: { readonly number: number; readonly block: Buffer | null } | null = null;

  private constructor(fd: number, plainBytes: number) {
    this.#fd = fd;
    this.plainBytes = plainBytes;
  }

  /** Gives null for any other file. If the header is damaged or unreadable, the log sees that too. */
  static of(fd: number): CompressedSegment | null {
    try {
      const plainBytes = plainBytesOf(readAt(fd, 0, HEADER_BYTES));
      return plainBytes === null ? null : new CompressedSegment(fd, plainBytes);
    } catch {
      return null;
    }
  }

  read(offset: number, length: number): Uint8Array {
    const end = Math.min(offset + length, this.plainBytes);
    const bytes = new Uint8Array(Math.max(0, end - offset));
    for (let at = offset; at < end; ) {
      const number = Math.floor(at / PLAIN_BLOCK_BYTES);
      const start = number * PLAIN_BLOCK_BYTES;
      if (this.#last?.number !== number) this.#last = { number, block: this.#block(number) };
      const { block } = this.#last;
      if (block !== null) bytes.set(block.subarray(at - start, end - start), at - offset);
      at = start + PLAIN_BLOCK_BYTES;
    }
    return bytes;
  }

  /** Writes the plain file again. */
  async expand(target: FileHandle): Promise<void> {
    await target.truncate(this.plainBytes);
    for (let number = 0; number * PLAIN_BLOCK_BYTES < this.plainBytes; number++) {
      let block: Buffer | null = null;
      try {
        block = this.#block(number);
      } catch {
        // An unreadable block stays zero, which is how the log has read it at its start.
      }
      if (block !== null) await writeExactly(target, [block], number * PLAIN_BLOCK_BYTES);
    }
  }

  #block(number: number): Buffer | null {
    const entry = readAt(this.#fd, indexOffset(number), INDEX_ENTRY_BYTES);
    if (entry.length < INDEX_ENTRY_BYTES) return null;
    const length = entry.readUInt32LE(4);
    if (length > STORED_BLOCK_BYTES_MAX) return null;
    const stored = readAt(this.#fd, entry.readUInt32LE(0), length);
    if (crc32(stored, number) !== entry.readUInt32LE(8)) return null;
    return decompress(stored, PLAIN_BLOCK_BYTES);
  }
}

/**
 * The segments of a busy server hold packed entries and little padding. lz4 saves a third of them,
 * for more CPU than writing them has taken, just when CPU is short. A sample tells them apart.
 */
export async function isWorthCompressing(source: FileHandle): Promise<boolean> {
  const blocks = Math.ceil((await source.stat()).size / PLAIN_BLOCK_BYTES);
  const buffer = Buffer.allocUnsafeSlow(PLAIN_BLOCK_BYTES);
  let plainBytes = 0;
  let storedBytes = 0;
  for (let number = 0; number < blocks; number += Math.ceil(blocks / SAMPLE_BLOCKS)) {
    const { bytesRead } = await source.read(buffer, 0, buffer.length, number * PLAIN_BLOCK_BYTES);
    plainBytes += bytesRead;
    storedBytes += (await compress(buffer.subarray(0, bytesRead))).length;
  }
  return storedBytes <= plainBytes * SAMPLE_SHARE_MAX;
}

/**
 * Compresses a segment in Node's pool of threads, and asks `mayGoOn` at each step. The result
 * says whether `target` is complete and smaller than `source`.
 */
export async function compressSegment(
  source: FileHandle,
  target: FileHandle,
  mayGoOn: () => boolean,
): Promise<boolean> {
  const { size } = await source.stat();
  const front = Buffer.alloc(indexOffset(Math.ceil(size / PLAIN_BLOCK_BYTES)));
  const buffer = Buffer.allocUnsafeSlow(STEP_BYTES);
  let end = front.length;
  let number = 0;
  for (let at = 0; at < size; at += STEP_BYTES) {
    const plain = buffer.subarray(0, size - at);
    const { bytesRead } = await source.read(plain, 0, plain.length, at);
    // A segment that was removed meanwhile may be cut short already.
    if (!mayGoOn()) return false;
    if (bytesRead < plain.length) throw new Error(`byte ${at + bytesRead} can't be read`);
    if (at === 0) front.set(compressedHeader(plain, size));
    const blocks = await Promise.all(blocksOf(plain).map((block) => compress(block)));
    await writeExactly(target, blocks, end);
    for (const block of blocks) {
      const entry = indexOffset(number);
      front.writeUInt32LE(end, entry);
      front.writeUInt32LE(block.length, entry + 4);
      front.writeUInt32LE(crc32(block, number), entry + 8);
      end += block.length;
      number += 1;
    }
  }
  await writeExactly(target, [front], 0);
  return end < size;
}

function indexOffset(block: number): number {
  return HEADER_BYTES + block * INDEX_ENTRY_BYTES;
}

function blocksOf(plain: Buffer): Buffer[] {
  return Array.from({ length: Math.ceil(plain.length / PLAIN_BLOCK_BYTES) }, (_, i) =>
    plain.subarray(i * PLAIN_BLOCK_BYTES, (i + 1) * PLAIN_BLOCK_BYTES),
  );
}

/** A disk that gets full may take only a part of a write, and tell so by nothing but the length. */
async function writeExactly(file: FileHandle, chunks: Buffer[], offset: number): Promise<void> {
  const length = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  const { bytesWritten } = await file.writev(chunks, offset);
  if (bytesWritten < length) throw new Error(`the disk took ${bytesWritten} of ${length} bytes`);
}
