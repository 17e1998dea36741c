import type { Disk } from '../disk.ts';
import type { LogContents } from './contents.ts';
import { corruptLog, LogError } from './error.ts';
import { readSkippingBadBlocks } from './find-segments.ts';
import { type LogEnd, nextBlock, segmentName, viewOf } from './format.ts';
import { recordsStart, type SegmentHeader } from './header.ts';
import { type ChainedOffset, decodeSlots } from './mark.ts';
import { durableEnd, isSealed, tornMarker } from './marker-slots.ts';
import { decodeRecord, recordBytes } from './record.ts';
import { type TailRewrite, UncertainRecords } from './tail-rewrite.ts';
import type { UncertainBytes } from './writer.ts';

/** The outcome of replaying one segment, apart from its records, which go into LogContents. */
export interface SegmentResult {
  readonly corruption: LogError | null;
  readonly end: LogEnd;
  readonly tailRewrite: TailRewrite | null;
  readonly uncertain: UncertainBytes;
}

export const NO_BYTES: UncertainBytes = { from: 0, to: 0 };

/**
 * Replays a full segment, which must be intact up to the `end` that the next segment's header
 * records.
 */
export function readSealed(
  disk: Disk,
  header: SegmentHeader,
  end: LogEnd,
  contents: LogContents,
): SegmentResult {
  const name = segmentName(header.segment);
  const file = readSkippingBadBlocks(disk, name, end.offset);
  const found = readRecords(file, header, contents, end, null);
  const short = found.end.offset !== end.offset || found.end.chain !== end.chain;
  const corruption = short
    ? corruptLog(name, found.end.offset, 'bad record in a sealed segment')
    : null;
  return {
    corruption: found.corruption ?? corruption,
    end: found.end,
    tailRewrite: null,
    uncertain: NO_BYTES,
  };
}

/**
 * Replays the last segment. The durable offset that flushes have recorded in it tells corruption
 * (before it) from a torn tail (after it).
 */
export function readLast(disk: Disk, header: SegmentHeader, contents: LogContents): SegmentResult {
  const { segment } = header;
  const name = segmentName(segment);
  const file = readSkippingBadBlocks(disk, name, disk.size(name));
  const slots = decodeSlots(file, segment);
  const durable = durableEnd(slots, header);
  const bad = durable instanceof LogError ? durable : null;
  const verified = durable instanceof LogError ? recordsStart(header) : durable;
  // A marker proves that the header is durable, because markers are written only after it.
  const isBegun = slots[0] !== 'blank';
  const uncertain = new UncertainRecords(contents, verified.offset);
  const { end, corruption } = readRecords(file, header, contents, verified, uncertain);
  const lost = isSealed(slots) ? missingSegment(segment + 1) : null;
  const isTorn = tornMarker(slots, end) !== null || !isBlank(file, end.offset);
  const isDurable = isBegun && uncertain.records.length === 0 && !isTorn;
  const after = isBegun ? { segment, ...verified } : header.previous;
  const from = isBegun ? nextBlock(verified.offset) : 0;
  return {
    corruption: corruption ?? bad ?? lost,
    end,
    tailRewrite: isDurable ? null : uncertain.toRewrite(after),
    uncertain: { from, to: Math.max(from, end.offset) },
  };
}

/**
 * Replays records up to the first invalid one. That is corruption if it is before `durable`, and
 * otherwise the end of the log.
 */
function readRecords(
  file: Uint8Array,
  header: SegmentHeader,
  contents: LogContents,
  durable: ChainedOffset,
  uncertain: UncertainRecords | null,
): { end: LogEnd; corruption: LogError | null } {
  const view = viewOf(file);
  const { segment } = header;
  let { offset, chain } = recordsStart(header);
  let verified = offset === durable.offset && chain === durable.chain;
  let corruption: LogError | null = null;
  for (;;) {
    let at = offset;
    let head = decodeRecord(file, view, at, chain);
    if (head === null) {
      at = nextBlock(offset); // The next flush begins at a new block.
      head = decodeRecord(file, view, at, chain);
      if (head === null) break;
    }
    const position = { segment, offset: at, seed: chain };
    uncertain?.add(head, position, file);
    try {
      contents.replay(head, position, file);
    } catch (error) {
      if (!(error instanceof LogError)) throw error;
      corruption = error;
      break;
    }
    offset = at + recordBytes(head.payloadBytes);
    chain = head.crc;
    verified ||= offset === durable.offset && chain === durable.chain;
  }
  if (!verified)
    corruption ??= corruptLog(segmentName(segment), offset, 'bad record below the mark');
  return { end: { segment, offset, chain }, corruption };
}

/** Whether the file has only zeros from `offset` on. */
function isBlank(file: Uint8Array, offset: number): boolean {
  for (let at = offset; at < file.length; at++) if (file[at] !== 0) return false;
  return true;
}

export function missingSegment(segment: number): LogError {
  return corruptLog(segmentName(segment), 0, 'the segment is missing');
}
