import { corrupt, type LogError } from './error.ts';
import { type LogEnd, MARK_OFFSETS, RECORDS_OFFSET, segmentName } from './format.ts';
import { recordsStart, type SegmentHeader } from './header.ts';
import type { ChainedOffset, Mark, Slots, UnitEnd } from './mark.ts';

/**
 * The segment was surely durable up to here. No crash can damage both slots, since one is always
 * durable while the other is written, and the second is never written before the first is durable.
 * Both slots are blank before the segment's first flush.
 */
export function durableEnd(slots: Slots, header: SegmentHeader): ChainedOffset | LogError {
  const [first, second] = slots;
  const name = segmentName(header.segment);
  if (first === 'bad' && second === 'bad')
    return corrupt(name, MARK_OFFSETS[0], 'both marks are damaged');
  if (first === 'blank' && second !== 'blank')
    return corrupt(name, MARK_OFFSETS[0], 'the first mark is gone');
  const newest = newestMark(slots, Number.POSITIVE_INFINITY);
  if (newest === null) return recordsStart(header);
  return first === 'bad' || second === 'bad' ? newest.end : newest.synced;
}

/**
 * When the log is cut at `end`, the next mark overwrites the slot beside the newest mark that is
 * still true. The mark of a flush that was cut off must go first, or a torn slot beside it would
 * prove its false `end`.
 */
export function nextSlot(slots: Slots, end: LogEnd): 0 | 1 {
  const keep = newestMark(slots, end.offset);
  return keep !== null && keep === slots[0] ? 1 : 0;
}

export function nextSequence(slots: Slots): number {
  return 1 + (newestMark(slots, Number.POSITIVE_INFINITY)?.sequence ?? 0);
}

/**
 * How far the units' logs went according to the marks of the newest segment: by the last flush, and
 * by the one before. The result is null if an unreadable mark, or a segment that is gone, may have
 * said more. If there is only one mark, it counts only if nothing was written behind its end
 * (`isBlankFrom`), and if the file was not cut off before the other mark.
 */
export function endsOf(
  slots: Slots,
  isBlankFrom: (offset: number) => boolean,
): readonly (readonly UnitEnd[])[] | null {
  if (slots[0] === 'blank' || isSealed(slots)) return null;
  const marks = slots.filter((slot) => typeof slot === 'object');
  if (marks.length === 1 && !isBlankFrom(marks[0]!.end.offset)) return null;
  if (slots[1] === 'blank' && isBlankFrom(RECORDS_OFFSET)) return null;
  const ends = marks.map((mark) => mark.ends).filter((found) => found !== null);
  return marks.length > 0 && ends.length === marks.length ? ends : null;
}

/** Gives the mark of a last flush that goes beyond the records that read back, or null. */
export function tornMark(slots: Slots, end: LogEnd): Mark | null {
  const newest = newestMark(slots, Number.POSITIVE_INFINITY);
  return newest !== null && newest.end.offset > end.offset ? newest : null;
}

export function isSealed(slots: Slots): boolean {
  return slots.some((slot) => typeof slot === 'object' && slot.sealed);
}

function newestMark(slots: Slots, endMax: number): Mark | null {
  let newest: Mark | null = null;
  for (const slot of slots) {
    if (typeof slot !== 'object' || slot.end.offset > endMax) continue;
    if (newest === null || slot.sequence > newest.sequence) newest = slot;
  }
  return newest;
}
