import { contentOf, isErased, NoteWord } from '../../ledger/note.ts';
import { storedNote } from '../terminal/note.ts';

/**
 * Decodes a transfer's packed remittance information (note) at word offset `at` into the form that
 * the client returns.
 */
export function unpackNote(notes: Uint32Array, at: number): ReturnType<typeof storedNote> {
  const content = isErased(notes, at) ? null : contentOf(notes, at);
  return storedNote(content, notes[at + NoteWord.valueDay]!);
}
