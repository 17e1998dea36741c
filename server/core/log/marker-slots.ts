import { corruptLog, type LogError } from './error.ts';
import { type LogEnd, MARKER_OFFSETS, RECORDS_OFFSET, segmentName } from './format.ts';
import { recordsStart, type SegmentHeader } from './header.ts';
import type { ChainedOffset, DurabilityMarker, MarkerSlots, UnitEnd } from './mark.ts';

/**
 * Returns the offset up to which a segment is proven durable by the markers that flushes write
 * alternately to its two slots, or an error if they are corrupt. No crash can spoil both slots,
 * because one is always durable while the other is written, and the second is never written before
 * the first is durable. Both are blank before the segment's first flush.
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
 * Flushes record their progress in a marker, alternating between two slots. Returns the slot to
 * write next when the log is truncated at `end`: the one without the newest marker that is still
 * true. A truncated flush's marker must be overwritten first, or a torn write to the other slot
 * would seem to confirm that flush.
 */
export function nextSlot(slots: MarkerSlots, end: LogEnd): 0 | 1 {
  const keep = newestMarker(slots, end.offset);
  return keep !== null && keep === slots[0] ? 1 : 0;
}

export function nextSequence(slots: MarkerSlots): number {
  return 1 + (newestMarker(slots, Number.POSITIVE_INFINITY)?.sequence ?? 0);
}

/**
 * Returns each unit's last log position as recorded by each of the last two flushes, in the newest
 * segment's markers. After corruption, that bounds what may have been lost. Returns null if an
 * unreadable marker or a missing segment may have recorded more. A single marker counts only if
 * nothing was written after its end (`isBlankFrom`), and the file was not truncated before the
 * other slot.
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
 * Returns the marker in which the last flush recorded its end, if that is beyond the readable
 * records (a torn flush), and null otherwise.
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
