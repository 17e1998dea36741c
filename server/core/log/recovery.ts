import type { Disk } from '../disk.ts';
import { LogContents } from './contents.ts';
import { corruptLog, type LogError } from './error.ts';
import { findSegments, readSkippingBadBlocks } from './find-segments.ts';
import {
  LOG_START,
  type LogEnd,
  type LogIdentity,
  type LogOffset,
  RECORDS_OFFSET,
  segmentName,
} from './format.ts';
import type { SegmentHeader } from './header.ts';
import { type DurabilityMarker, decodeSlots, type MarkerSlots, type UnitEnd } from './mark.ts';
import { endsOf, nextSequence, nextSlot, tornMarker } from './marker-slots.ts';
import {
  missingSegment,
  NO_BYTES,
  readLast,
  readSealed,
  type SegmentResult,
} from './read-segment.ts';
import type { TailRewrite } from './tail-rewrite.ts';
import { type LogTail, NO_TAIL, type UncertainBytes } from './writer.ts';

export interface RecoveredLog {
  readonly contents: LogContents;
  /**
   * The durable end of the log, from which the writer continues, in the same segment or a new one.
   */
  readonly tail: LogTail;
  /**
   * The records that must be rewritten because they may not be durable. Null if all are durable,
   * and the log continues right after them.
   */
  readonly tailRewrite: TailRewrite | null;
  /**
   * Set if the last flush can't be read back whole, and so may never have been durable: its marker,
   * which says where the segment and each Raft group's log would have ended. Null otherwise.
   */
  readonly torn: DurabilityMarker | null;
  /** The byte range of the last segment read that may be only in the OS page cache. */
  readonly uncertain: UncertainBytes;
  /**
   * The corruption of durable records, or null. If there is any, `contents` is the intact prefix of
   * the log, and `end` its end.
   */
  readonly corruption: LogError | null;
  readonly end: LogEnd;
  /** The highest segment number, including corrupt segments. */
  readonly newestSegment: number;
  /** The highest number of any segment file, including one whose creation a crash cut short. */
  readonly highestFile: number;
  /** Segment files that are not part of the log, and can be removed. */
  readonly unused: readonly number[];
  /**
   * After corruption: the last log position of each Raft group, in one list for each of the last
   * two flushes. It shows up to where a group may have lost entries. Null if that is unknown, or
   * nothing is corrupt.
   */
  readonly ends: readonly (readonly UnitEnd[])[] | null;
  /** After corruption: where the newest flush ended. Null whenever `ends` is. */
  readonly lastFlushEnd: LogOffset | null;
}

interface ReadSegments extends SegmentResult {
  readonly contents: LogContents;
  /** Index, in the list of headers, of the segment in which reading ended. */
  readonly at: number;
}

/**
 * Replays the whole log and determines where it ends.
 * - A segment with a successor was durable before the successor's header, so it must be intact up
 *   to the end that this header names.
 * - The last segment must be intact as far as its durability markers prove. After that, the first
 *   invalid record ends the log, and the valid ones before it are rewritten (tail-rewrite.ts).
 * - The newest files may have neither a valid header nor markers, if a crash cut their creation
 *   short. Markers are written only once the header is durable, so a bad header with markers is
 *   corruption.
 * - After corruption the intact prefix is kept. But each segment starts with the state of all
 *   units, so nothing is lost if the segments after the corruption hold all entries that the units
 *   need.
 * - The log must extend at least to `reached`, which comes from the votes file.
 */
export function recoverLog(
  disk: Disk,
  identity: LogIdentity,
  reached: LogOffset = LOG_START,
): RecoveredLog {
  const { headers, numbers, unfinished, corruption: corruptHeader } = findSegments(disk, identity);
  const first = readSegments(disk, headers, 0);
  let read = first;
  let from = 0;
  while (read.corruption !== null && read.at + 1 < headers.length) {
    from = read.at + 1;
    read = readSegments(disk, headers, from);
    if (read.contents.missingEntry() !== null) break;
  }
  const missing = read.contents.missingEntry();
  const front = headers[from];
  // A crash may have cut a segment's first flush short, and with it the unit states. The previous
  // segment then still exists, and this one has no marker.
  const mayBeCutShort =
    numbers.some((number) => number < (front?.segment ?? 0)) ||
    read.tailRewrite?.after.segment === front?.previous.segment;
  const isFirst = (front?.previous.segment ?? 0) === 0;
  const lacksStates = !isFirst && read.contents.holdsOnlyStates && mayBeCutShort;
  const whole = read.corruption === null && missing === null && !lacksStates;
  if (!whole) [read, from] = [first, 0];
  const statesCorruption = lacksStates ? missingSegment(front!.segment - 1) : null;
  const corruption = whole
    ? (corruptHeader ?? shortOf(reached, read.end))
    : (read.corruption ?? missing ?? statesCorruption);
  if (corruption !== null) read.contents.cutAtMissing();
  const kept = headers.slice(from, read.at + 1).map(({ segment }) => segment);
  const { contents, end, tailRewrite, uncertain } = read;
  const newestSegment = numbers.at(-1) ?? 0;
  const all = [...numbers, ...unfinished];
  const ends =
    corruption === null || newestSegment < reached.segment ? null : endsOfNewest(disk, numbers);
  return {
    contents,
    tail: tailAt(disk, tailRewrite?.after ?? end),
    tailRewrite,
    torn: corruption === null ? tornMarker(slotsOf(disk, end.segment), end) : null,
    uncertain,
    corruption,
    end,
    newestSegment,
    highestFile: Math.max(all.at(-1) ?? 0, reached.segment),
    unused: all.filter((number) => !kept.includes(number)),
    ends,
    lastFlushEnd: ends === null ? null : lastFlushEndOf(disk, newestSegment),
  };
}

function shortOf({ segment, offset }: LogOffset, end: LogEnd): LogError | null {
  if (end.segment > segment || (end.segment === segment && end.offset >= offset)) return null;
  const what = end.segment === 0 ? 'all segments are missing' : 'the log ends before this place';
  return corruptLog(segmentName(segment), offset, what);
}

function lastFlushEndOf(disk: Disk, segment: number): LogOffset {
  const markers = slotsOf(disk, segment).filter((slot) => typeof slot === 'object');
  return { segment, offset: Math.max(...markers.map(({ end }) => end.offset)) };
}

function slotsOf(disk: Disk, segment: number): MarkerSlots {
  return decodeSlots(readSkippingBadBlocks(disk, segmentName(segment), RECORDS_OFFSET), segment);
}

/**
 * Each flush records the last log position of every Raft group. Returns those of the last two
 * flushes from the newest segment, to show what corruption may have destroyed, or null if unknown.
 * They are usable even if the segment's header is corrupt, because they are stored with the
 * segment's number.
 */
function endsOfNewest(disk: Disk, numbers: readonly number[]): RecoveredLog['ends'] {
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
  const contents = new LogContents(disk);
  const { end } = NO_TAIL;
  let read: ReadSegments = {
    contents,
    corruption: null,
    at: from - 1,
    end,
    tailRewrite: null,
    uncertain: NO_BYTES,
  };
  for (let at = from; at < headers.length && read.corruption === null; at++) {
    const header = headers[at]!;
    const next = headers[at + 1];
    contents.begin(header);
    const sealed = next?.previous.segment === header.segment;
    const segment = sealed
      ? readSealed(disk, header, next.previous, contents)
      : readLast(disk, header, contents);
    contents.segments.grow(segment.end.offset);
    const lost = next === undefined || sealed ? null : missingSegment(next.previous.segment);
    read = { contents, at, ...segment, corruption: segment.corruption ?? lost };
  }
  return read;
}

/**
 * Returns what the writer needs to continue a segment at `end`. Flushes record how far the segment
 * is durable in numbered markers, in two alternating slots, so this includes the next marker's slot
 * and sequence number.
 */
function tailAt(disk: Disk, end: LogEnd): LogTail {
  const name = segmentName(end.segment);
  if (disk.size(name) === 0) return NO_TAIL;
  const slots = slotsOf(disk, end.segment);
  return { end, slot: nextSlot(slots, end), sequence: nextSequence(slots) };
}
