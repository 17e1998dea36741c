import {
  contentOf,
  ERASURE_REASON_WORD,
  ErasureReason,
  NOTE_HEAD_WORDS,
  NoteForm,
  NoteWord,
  noteWords,
  writeNoteHash,
} from '../../../ledger/note.ts';
import { putU64 } from '../words.ts';
import { NOTE_KEY_WORDS } from './notes.ts';

/** Encodes a field of a protobuf message. An empty one is left out. */
export function field(number: number, value: string | Uint8Array): Buffer {
  const bytes = Buffer.from(value);
  const { length } = bytes;
  const size = length < 128 ? [length] : [(length & 127) | 128, length >>> 7];
  return length === 0 ? bytes : Buffer.concat([Uint8Array.of(number * 8 + 2, ...size), bytes]);
}

export function madeNote(id: number, timestamp: bigint, reference: string, text = ''): Uint32Array {
  const content = Buffer.concat([field(1, reference), field(2, text)]);
  const note = new Uint32Array(noteWords(content.length)).fill(1, NoteWord.nonce, NoteWord.content);
  note[NoteWord.contentBytes] = content.length;
  contentOf(note, 0).set(content);
  writeNoteHash(note, 0);
  return keyed(note, id, timestamp);
}

export function keyed(note: Uint32Array, id: number, timestamp: bigint): Uint32Array {
  note[NoteWord.id] = id;
  putU64(note, NoteWord.timestamp, timestamp);
  return note;
}

export function keyOf(note: Uint32Array): Uint32Array {
  return note.slice(0, NOTE_KEY_WORDS);
}

/** Books give this once the note is erased. */
export function headOf(note: Uint32Array): Uint32Array {
  const head = note.slice(0, NOTE_HEAD_WORDS);
  head[NoteWord.form] = NoteForm.erased;
  return head;
}

export function erasureOf(
  note: Uint32Array,
  reason: number = ErasureReason.requested,
): Uint32Array {
  const erasure = new Uint32Array(NOTE_HEAD_WORDS);
  erasure.set(keyOf(note));
  erasure[ERASURE_REASON_WORD] = reason;
  erasure[NoteWord.form] = NoteForm.erasure;
  return erasure;
}
