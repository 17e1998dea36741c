import { RECORD_WORDS, ResultWord, TransferWord } from '../../../ledger/layout.ts';
import { contentOf, isErased, NoteWord } from '../../../ledger/note.ts';
import { TransferStatus } from '../../../ledger/status.ts';
import { copyWords } from '../../../ledger/words.ts';
import type { EvenkeelError } from '../error.ts';
import type { RequestHandle } from './api.ts';
import type { ReadContext } from './context.ts';
import { findNotes } from './note-lookup.ts';
import type { RequestNotes } from './noted-records.ts';
import { twinInChain } from './routing.ts';

/**
 * For each duplicate transfer (result `exists`), compares its remittance information (note) with
 * the stored one, and changes the status to `exists_with_different_note` where they differ. The
 * state machine can't do that, because it can't read stored notes. Returns null, without calling
 * `done`, if no note has to be read.
 */
export function compareRepeatedNotes(
  context: ReadContext,
  records: Uint32Array,
  notes: RequestNotes,
  results: Uint32Array,
  stride: number,
  done: (error: EvenkeelError | null) => void,
): RequestHandle | null {
  const compare = (event: number, first: Uint32Array) => {
    if (isSame(first, notes.noteOf(event))) return;
    results[event * stride + ResultWord.status] = TransferStatus.exists_with_different_note;
  };
  const events: number[] = [];
  for (let event = 0; event * stride < results.length; event += 1) {
    const exists = results[event * stride + ResultWord.status] === TransferStatus.exists;
    if (!exists || notes.wordsOf(event) === 0) continue;
    // An earlier chain member with this id was undone with its chain, so no unit has its note.
    const twin = twinInChain(records, event);
    if (twin < 0) events.push(event);
    else compare(event, notes.noteOf(twin));
  }
  if (events.length === 0) return null;
  const booked = events.map((event) => {
    const record = records.slice(event * RECORD_WORDS, (event + 1) * RECORD_WORDS);
    copyWords(results, event * stride + ResultWord.timestamp, record, TransferWord.timestamp, 2);
    return record;
  });
  return findNotes(context, booked, (error, stored) => {
    for (const [i, { note }] of stored.entries()) compare(events[i]!, note);
    done(error);
  });
}

function isSame(stored: Uint32Array, given: Uint32Array): boolean {
  if (isErased(stored, 0)) return true;
  return (
    stored[NoteWord.valueDay] === given[NoteWord.valueDay] &&
    Buffer.compare(contentOf(stored, 0), contentOf(given, 0)) === 0
  );
}
