import { create, ScalarType, toBinary } from '@bufbuild/protobuf';
import { FeedRowSchema } from '../../../proto/evenkeel/v1/feed_pb.ts';
import type { NoteColumns } from '../note-columns.ts';
import type { EventRow } from '../row.ts';

const WIRE_TYPES: Readonly<Record<number, number>> = {
  [ScalarType.UINT32]: 0,
  [ScalarType.FIXED64]: 1,
  [ScalarType.STRING]: 2,
};

const FIELDS = FeedRowSchema.fields
  .filter(({ name }) => !name.startsWith('note_'))
  .map(({ name, number, scalar }) => ({
    name: name as keyof EventRow,
    scalar,
    tag: (number << 3) | WIRE_TYPES[scalar!]!,
  }));

/**
 * Reusable encoding buffer. No field is longer than 42 bytes: its tag, a length, and the 39 digits
 * of 128 bits.
 */
const scratch = Buffer.alloc(FIELDS.length * 42);

/**
 * Encodes a row as a protobuf `FeedRow` by hand, to avoid the objects that the library's `toBinary`
 * would need.
 */
export function rowProtobuf(row: EventRow, note: NoteColumns | null = null): Buffer {
  let at = 0;
  for (const { name, scalar, tag } of FIELDS) {
    const value = row[name];
    if (value === null) continue;
    at = writeVarint(tag, at);
    if (scalar === ScalarType.UINT32) at = writeVarint(value as number, at);
    else if (scalar === ScalarType.FIXED64) at = scratch.writeBigUInt64LE(value as bigint, at);
    else {
      const text = `${value}`;
      scratch[at++] = text.length;
      for (let i = 0; i < text.length; i++) scratch[at++] = text.charCodeAt(i);
    }
  }
  const fields = scratch.subarray(0, at);
  return note === null ? Buffer.from(fields) : Buffer.concat([fields, noteProtobuf(note)]);
}

function noteProtobuf(note: NoteColumns): Uint8Array {
  const fields = create(FeedRowSchema, {
    noteTimestamp: note.note_timestamp,
    noteErased: note.note_erased,
    noteReference: note.note_reference ?? '',
    noteText: note.note_text ?? '',
    notePartyName: note.note_party_name ?? '',
    notePartyAccount: note.note_party_account ?? '',
    noteMetadata: note.note_metadata ?? '',
    noteValueDay: note.note_value_day ?? '',
  });
  return toBinary(FeedRowSchema, fields);
}

function writeVarint(value: number, from: number): number {
  let at = from;
  let rest = value;
  for (; rest > 0x7f; rest >>>= 7) scratch[at++] = (rest & 0x7f) | 0x80;
  scratch[at] = rest;
  return at + 1;
}
