import type { Entry } from '../../../consensus/types.ts';
import type { Disk } from '../disk.ts';
import { corruptLog } from './error.ts';
import { READ_GAP_BYTES, READ_SPAN_BYTES, segmentName, viewOf } from './format.ts';
import type { EntryPositions } from './positions.ts';
import { decodeRecord, RECORD_HEADER_BYTES, RecordType, recordBytes } from './record.ts';

/**
 * Appends to `found` the entries from `lo` (at least one, and below `hi`) that one disk read can
 * fetch. Returns the index after the last of them.
 */
export function readNeighbours(
  disk: Disk,
  unit: number,
  positions: EntryPositions,
  lo: number,
  hi: number,
  found: Entry[],
): number {
  const endOf = (i: number) => positions.offset(i) + recordBytes(positions.payloadBytes(i));
  const segment = positions.segment(lo);
  const start = positions.offset(lo);
  let end = endOf(lo);
  let next = lo + 1;
  for (; next < hi && positions.segment(next) === segment; next++) {
    const nextEnd = endOf(next);
    const gap = positions.offset(next) - end;
    if (gap < 0 || gap > READ_GAP_BYTES || nextEnd - start > READ_SPAN_BYTES) break;
    end = nextEnd;
  }
  const bytes = disk.read(segmentName(segment), start, end - start);
  const view = viewOf(bytes);
  for (let index = lo; index < next; index++)
    found.push(decodeEntry(unit, positions, index, bytes, view, start));
  return next;
}

/**
 * Decodes an entry from bytes that were read at the offset `start`. Throws `log_rotten` if its
 * checksum or identity is wrong.
 */
function decodeEntry(
  unit: number,
  positions: EntryPositions,
  index: number,
  bytes: Uint8Array,
  view: DataView,
  start: number,
): Entry {
  const offset = positions.offset(index);
  const at = offset - start;
  const head = decodeRecord(bytes, view, at, positions.seed(index));
  const fits =
    head !== null &&
    (head.type === RecordType.entry || head.type === RecordType.copied) &&
    head.unit === unit &&
    head.index === index &&
    head.payloadBytes === positions.payloadBytes(index);
  if (!fits) {
    const name = segmentName(positions.segment(index));
    throw corruptLog(
      name,
      offset,
      `entry ${index} of unit ${unit} is corrupt on disk; restart this server: it keeps the earlier entries, and fetches the rest from its peers`,
    );
  }
  const from = at + RECORD_HEADER_BYTES;
  const payload = bytes.subarray(from, from + head.payloadBytes);
  return { term: head.term, index, kind: head.kind, payload };
}
