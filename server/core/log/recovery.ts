import type { Disk } from '../disk.ts';
import { Contents } from './contents.ts';
import { corrupt, type LogError } from './error.ts';
import { findSegments, readSkippingBadBlocks } from './find-segments.ts';
import {
  LOG_START,
  type LogEnd,
  type LogIdentity,
  type LogPlace,
  RECORDS_OFFSET,
  segmentName,
} from './format.ts';
import type { SegmentHeader } from './header.ts';
import { decodeSlots, type Mark, type Slots, type UnitEnd } from './mark.ts';
import { endsOf, nextSequence, nextSlot, tornMark } from './mark-slots.ts';
import {
  missingSegment,
  NO_BYTES,
  readLast,
  readSealed,
  type SegmentResult,
} from './read-segment.ts';
import type { TailRewrite } from './tail-rewrite.ts';
import { NO_TAIL, type Tail, type UncertainBytes } from './writer.ts';

export interface Recovered {
  readonly contents: Contents;
  /** The log goes on in this segment, or in a new one that follows it. */
  readonly tail: Tail;
  /** If this is null, all records found are durable and the log goes on right behind them. */
  readonly tailRewrite: TailRewrite | null;
  /** The mark of a last flush that does not read back whole, and may never have been durable. */
  readonly torn: Mark | null;
  /** Bytes of the last segment read that may not be on the disk. */
  readonly uncertain: UncertainBytes;
  /**
   * If this is not null, durable records are damaged: `contents` is what lies before them, and
   * `end` is where that ends.
   */
  readonly rot: LogError | null;
  readonly end: LogEnd;
  /** The highest segment number, damaged segments included. */
  readonly newestSegment: number;
  /** The highest number of any segment file, including one whose creation a crash cut short. */
  readonly highestFile: number;
  /** Segments that are no part of the log any more can be removed. */
  readonly unused: readonly number[];
  /**
   * If there was a loss, this is how far each unit's log went according to the newest marks
   * (`endsOf`).
   */
  readonly ends: readonly (readonly UnitEnd[])[] | null;
}

interface ReadSegments extends SegmentResult {
  readonly contents: Contents;
  /** Reading ended in the segment whose header has this place in the list. */
  readonly at: number;
}

/**
 * Reads the whole log back and decides where it ends.
 *
 * A segment that another one follows was complete and durable before the next one's header was, so
 * all of it must be whole up to the end that this header names.
 *
 * The last segment must be whole up to what its marks vouch for. Behind that the first record that
 * does not fit ends the log, and what was found there is written again (tail-rewrite.ts).
 *
 * The newest files may have neither a valid header nor marks, because a crash cut their creation
 * short. Marks are written only once the header is durable, so a bad header with marks is rot.
 *
 * If a durable record is damaged, what lies before it is kept. But each segment begins with the
 * state of all units: if the segments behind the damage hold all entries that the units need,
 * nothing is lost.
 *
 * The log must go as far as the votes file says that it has `reached`.
 */
export function recover(
  disk: Disk,
  identity: LogIdentity,
  reached: LogPlace = LOG_START,
): Recovered {
  const { headers, numbers, unfinished, rot: corruptHeader } = findSegments(disk, identity);
  const first = readSegments(disk, headers, 0);
  let read = first;
  let from = 0;
  while (read.rot !== null && read.at + 1 < headers.length) {
    from = read.at + 1;
    read = readSegments(disk, headers, from);
    if (read.contents.missingEntry() !== null) break;
  }
  const missing = read.contents.missingEntry();
  const front = headers[from];
  // A crash may have cut a segment's first flush short, and with it the states of the units. Then
  // the segment before it is still there, and this one has no mark.
  const mayBeCutShort =
    numbers.some((number) => number < (front?.segment ?? 0)) ||
    read.tailRewrite?.after.segment === front?.previous.segment;
  const isFirst = (front?.previous.segment ?? 0) === 0;
  const lacksStates = !isFirst && read.contents.holdsOnlyStates && mayBeCutShort;
  const whole = read.rot === null && missing === null && !lacksStates;
  if (!whole) [read, from] = [first, 0];
  const statesCorruption = lacksStates ? missingSegment(front!.segment - 1) : null;
  const rot = whole
    ? (corruptHeader ?? shortOf(reached, read.end))
    : (read.rot ?? missing ?? statesCorruption);
  if (rot !== null) read.contents.cutAtMissing();
  const kept = headers.slice(from, read.at + 1).map(({ segment }) => segment);
  const { contents, end, tailRewrite, uncertain } = read;
  const newestSegment = numbers.at(-1) ?? 0;
  const all = [...numbers, ...unfinished];
  return {
    contents,
    tail: tailAt(disk, tailRewrite?.after ?? end),
    tailRewrite,
    torn: rot === null ? tornMark(slotsOf(disk, end.segment), end) : null,
    uncertain,
    rot,
    end,
    newestSegment,
    highestFile: Math.max(all.at(-1) ?? 0, reached.segment),
    unused: all.filter((number) => !kept.includes(number)),
    ends: rot === null || newestSegment < reached.segment ? null : endsOfNewest(disk, numbers),
  };
}

function shortOf({ segment, offset }: LogPlace, end: LogEnd): LogError | null {
  if (end.segment > segment || (end.segment === segment && end.offset >= offset)) return null;
  const what = end.segment === 0 ? 'all segments are missing' : 'the log ends before this place';
  return corrupt(segmentName(segment), offset, what);
}

function slotsOf(disk: Disk, segment: number): Slots {
  return decodeSlots(readSkippingBadBlocks(disk, segmentName(segment), RECORDS_OFFSET), segment);
}

/**
 * Marks are readable even if the newest segment's header is damaged, since each mark names its
 * segment.
 */
function endsOfNewest(disk: Disk, numbers: readonly number[]): Recovered['ends'] {
  const newest = numbers.at(-1);
  if (newest === undefined) return null;
  const name = segmentName(newest);
  return endsOf(slotsOf(disk, newest), (offset) => {
    try {
      return disk.read(name, offset, disk.size(name) - offset).every((byte) => byte === 0);
    } catch {
      return false; // An unreadable block may hold anything, so it does not count as blank.
    }
  });
}

function readSegments(disk: Disk, headers: readonly SegmentHeader[], from: number): ReadSegments {
  const contents = new Contents(disk);
  const { end } = NO_TAIL;
  let read: ReadSegments = {
    contents,
    rot: null,
    at: from - 1,
    end,
    tailRewrite: null,
    uncertain: NO_BYTES,
  };
  for (let at = from; at < headers.length && read.rot === null; at++) {
    const header = headers[at]!;
    const next = headers[at + 1];
    contents.begin(header);
    const sealed = next?.previous.segment === header.segment;
    const segment = sealed
      ? readSealed(disk, header, next.previous, contents)
      : readLast(disk, header, contents);
    contents.segments.grow(segment.end.offset);
    const lost = next === undefined || sealed ? null : missingSegment(next.previous.segment);
    read = { contents, at, ...segment, rot: segment.rot ?? lost };
  }
  return read;
}

/** The result says where the next mark goes in the segment that ends at `end`. */
function tailAt(disk: Disk, end: LogEnd): Tail {
  const name = segmentName(end.segment);
  if (disk.size(name) === 0) return NO_TAIL;
  const slots = slotsOf(disk, end.segment);
  return { end, slot: nextSlot(slots, end), sequence: nextSequence(slots) };
}
