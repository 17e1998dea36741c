import { corruptLog, type LogError } from './error.ts';
import { type LogEnd, MARKER_OFFSETS, RECORDS_OFFSET, segmentName } from './format.ts';
import { recordsStart, type SegmentHeader } from './header.ts';
import type { ChainedOffset, DurabilityMarker, MarkerSlots, UnitEnd } from './mark.ts';

/**
 * Each flush writes a marker of how far the segment is durable, alternating between two slots.
 * Returns the offset that these markers prove durable, or an error if they are corrupt.
 * No crash can spoil both slots: one is always durable while the other is written. Both are blank
 * before the segment's first flush, and slot 0 is written first.
 */
export function durableEnd(slots: MarkerSlots, header: SegmentHeader): ChainedOffset | LogError {
  const [first, second] = slots;
  const name = segmentName(header.segment);
  if (first === 'bad' && second === 'bad')
    return corruptLog(name, MARKER_OFFSETS[0], 'both marks are damaged');
  if (first === 'blank' && second !== 'blank')
    return corruptLog(name, MARKER_OFFSETS[0], 'the first mark is gone');
  const newest = newestMarker(slots, Number.POSITIVE_INFINITY);
  if (newest === null) return recordsStart(header);
  return first === 'bad' || second === 'bad' ? newest.end : newest.synced;
}

/**
 * Each flush writes a marker of how far the segment is durable, alternating between two slots.
 * Returns the slot to write first after recovery has truncated the log at `end`. It spares the
 * newest marker that doesn't reach beyond `end`.
 * A marker beyond `end` must be overwritten first. Recovery takes a torn slot as proof that the
 * other slot's flush completed, which would be false for it.
 */
export function nextSlot(slots: MarkerSlots, end: LogEnd): 0 | 1 {
  const keep = newestMarker(slots, end.offset);
  return keep !== null && keep === slots[0] ? 1 : 0;
}

export function nextSequence(slots: MarkerSlots): number {
  return 1 + (newestMarker(slots, Number.POSITIVE_INFINITY)?.sequence ?? 0);
}

/**
 * Each flush writes a marker with every Raft group's last log position, alternating between two
 * slots. Returns the positions from both markers of the newest segment. After corruption, they show
 * up to where entries may be lost.
 * Returns null if an unreadable marker or a missing segment may have recorded more. So a single
 * marker counts only if nothing was written after its end (`isBlankFrom`), and the other slot was
 * not lost by truncation of the file.
 */
export function endsOf(
  slots: MarkerSlots,
  isBlankFrom: (offset: number) => boolean,
): readonly (readonly UnitEnd[])[] | null {
  if (slots[0] === 'blank' || isSealed(slots)) return null;
  const markers = slots.filter((slot) => typeof slot === 'object');
  if (markers.length === 1 && !isBlankFrom(markers[0]!.end.offset)) return null;
  if (slots[1] === 'blank' && isBlankFrom(RECORDS_OFFSET)) return null;
  const ends = markers.map((marker) => marker.ends).filter((found) => found !== null);
  return markers.length > 0 && ends.length === markers.length ? ends : null;
}

/**
 * Detects a torn last flush. Each flush writes a marker with the offset at which it ends. Returns
 * the newest marker if that offset is beyond `end`, where the readable records stop, and null
 * otherwise.
 */
export function tornMarker(slots: MarkerSlots, end: LogEnd): DurabilityMarker | null {
  const newest = newestMarker(slots, Number.POSITIVE_INFINITY);
  return newest !== null && newest.end.offset > end.offset ? newest : null;
}

export function isSealed(slots: MarkerSlots): boolean {
  return slots.some((slot) => typeof slot === 'object' && slot.sealed);
}

function newestMarker(slots: MarkerSlots, endMax: number): DurabilityMarker | null {
  let newest: DurabilityMarker | null = null;
  for (const slot of slots) {
    if (typeof slot !== 'object' || slot.end.offset > endMax) continue;
    if (newest === null || slot.sequence > newest.sequence) newest = slot;
  }
  return newest;
}
