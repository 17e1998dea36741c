import { SubBatchFlag, SubBatchWord } from '../layout.ts';
import { contentOf, isErased, NoteWord, noteEnd, noteWords, writeNoteHash } from '../note.ts';
import { getWords } from './records.ts';

/** Packs a note as a gateway does. Each word of its nonce is `nonce`. */
export function packNote(content: string | Uint8Array, valueDay = 0, nonce = 1): Uint32Array {
  const bytes = Buffer.from(content);
  const note = new Uint32Array(noteWords(bytes.length));
  note[NoteWord.valueDay] = valueDay;
  note[NoteWord.contentBytes] = bytes.length;
  note.fill(nonce, NoteWord.nonce, NoteWord.content);
  contentOf(note, 0).set(bytes);
  writeNoteHash(note, 0);
  return note;
}

/** Appends the transfer notes of its `noted` records to a `createTransfers` sub-batch. */
export function withNotes(subBatch: Uint32Array, notes: readonly Uint32Array[]): Uint32Array {
  const words = Uint32Array.from([subBatch, ...notes].flatMap((part) => [...part]));
  words[SubBatchWord.kindAndFlags]! |= SubBatchFlag.notes << 16;
  words[SubBatchWord.bodyWords]! += words.length - subBatch.length;
  return words;
}

export interface UnpackedNote {
  readonly id: bigint;
  readonly timestamp: bigint;
  /** A `NoteForm`. */
  readonly form: number;
  readonly content: string | null;
}

export function unpackNotes(notes: Uint32Array): UnpackedNote[] {
  const unpacked: UnpackedNote[] = [];
  for (let at = 0; at < notes.length; at = noteEnd(notes, at)) {
    unpacked.push({
      id: getWords(notes, at + NoteWord.id, 4),
      timestamp: getWords(notes, at + NoteWord.timestamp, 2),
      form: notes[at + NoteWord.form]!,
      content: isErased(notes, at) ? null : Buffer.from(contentOf(notes, at)).toString(),
    });
  }
  return unpacked;
}
