import type { Disk } from '../disk.ts';
import { corrupt, type LogError } from './error.ts';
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
   * These headers belong to the segments that make up the log, oldest first. If one does not follow
   * the one before it, segments between them are lost.
   */
  readonly headers: readonly SegmentHeader[];
  readonly numbers: readonly number[];
  /** The newest files are listed here if crashes cut their creation short. */
  readonly unfinished: readonly number[];
  /** An error here says that the newest segment's header is damaged. */
  readonly rot: LogError | null;
}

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
  const rot = good ? null : corrupt(segmentName(newest), 0, 'bad header');
  return { headers: chainOf(valid), numbers, unfinished, rot };
}

/** Blocks that the disk can't read come back as zeros, which are never a valid record. */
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
 * The chain is followed backwards, since each segment names the one before it: after a loss that
 * need not be the next lower number.
 */
function chainOf(valid: ReadonlyMap<number, SegmentHeader>): SegmentHeader[] {
  const descending = [...valid.keys()].sort((a, b) => b - a);
  const chain: SegmentHeader[] = [];
  let next = Number.POSITIVE_INFINITY;
  for (const segment of descending) {
    // If the segment before is lost, the next older ones may still be of use.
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
