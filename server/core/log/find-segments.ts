import type { Disk } from '../disk.ts';
import { corruptLog, type LogError } from './error.ts';
import {
  BLOCK_BYTES,
  type LogIdentity,
  RECORDS_OFFSET,
  segmentName,
  segmentOfName,
} from './format.ts';
import { checkIdentity, decodeHeader, type SegmentHeader } from './header.ts';

interface FoundSegments {
  /**
   * Headers of the segments that make up the log, oldest first. If a header doesn't name the one
   * before it in this list, the segments between them are lost.
   */
  readonly headers: readonly SegmentHeader[];
  readonly numbers: readonly number[];
  /** Numbers of the newest segment files whose creation a crash cut short. */
  readonly unfinished: readonly number[];
  /** The error if the newest segment's header is corrupt, or null. */
  readonly corruption: LogError | null;
}

/**
 * Lists the segment files and reads their headers. Throws `log_foreign` if one belongs to another
 * server.
 */
export function findSegments(disk: Disk, identity: LogIdentity): FoundSegments {
  const numbers = disk
    .list()
    .map(segmentOfName)
    .filter((segment) => segment !== null);
  numbers.sort((a, b) => a - b);
  const valid = new Map<number, SegmentHeader>();
  const unfinished: number[] = [];
  for (const segment of numbers) {
    const name = segmentName(segment);
    const file = readSkippingBadBlocks(disk, name, RECORDS_OFFSET);
    const header = decodeHeader(file);
    if (header?.segment === segment) {
      checkIdentity(name, header.identity, identity);
      valid.set(segment, header);
    }
    if (header === null && isUnfinished(file)) unfinished.push(segment);
    else unfinished.length = 0;
  }
  numbers.length -= unfinished.length;
  const newest = numbers.at(-1);
  const good = newest === undefined || valid.has(newest);
  const corruption = good ? null : corruptLog(segmentName(newest), 0, 'bad header');
  return { headers: chainOf(valid), numbers, unfinished, corruption };
}

/**
 * Reads the first `length` bytes of a file. Unreadable blocks are returned as zeros, which are
 * never a valid record.
 */
export function readSkippingBadBlocks(disk: Disk, name: string, length: number): Uint8Array {
  try {
    return disk.read(name, 0, length);
  } catch {
    const bytes = new Uint8Array(Math.min(length, disk.size(name)));
    for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
      try {
        bytes.set(disk.read(name, at, Math.min(BLOCK_BYTES, bytes.length - at)), at);
      } catch {
        // An unreadable block stays zero.
      }
    }
    return bytes;
  }
}

/**
 * Returns the headers that form the log, oldest first. It follows the links backwards from the
 * newest, because after corruption a segment's predecessor need not have the next lower number.
 */
function chainOf(valid: ReadonlyMap<number, SegmentHeader>): SegmentHeader[] {
  const descending = [...valid.keys()].sort((a, b) => b - a);
  const chain: SegmentHeader[] = [];
  let next = Number.POSITIVE_INFINITY;
  for (const segment of descending) {
    // If the predecessor is lost, older segments may still be usable.
    const wanted = valid.has(next) ? next : Math.min(next, segment);
    if (segment !== wanted) continue;
    const header = valid.get(segment)!;
    chain.push(header);
    next = header.previous.segment;
  }
  return chain.reverse();
}

function isUnfinished(file: Uint8Array): boolean {
  return file.subarray(BLOCK_BYTES).every((byte) => byte === 0);
}
