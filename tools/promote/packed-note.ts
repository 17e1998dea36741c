import { contentOf, isErased, NoteWord } from '../../ledger/note.ts';
import { storedNote } from '../terminal/note.ts';

/** Gives the packed note at `at` as the client would. */
export function unpackNote(notes: Uint32Array, at: number): ReturnType<typeof storedNote> {
  const content = isErased(notes, at) ? null : contentOf(notes, at);
  return storedNote(content, notes[at + NoteWord.valueDay]!);
}
