import { RECORD_KIND } from '../../../ledger/audit-layout.ts';
import { EventRowWord } from '../../../ledger/layout.ts';
import { isErased, matchesHash, NOTE_BODY_WORDS, noteEnd } from '../../../ledger/note.ts';
import { hasUserErasure, sequenceOfNote } from '../../core/books/notes.ts';
import { joinWords, safeIntegerAt } from '../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import {
  computePart,
  fencesOf,
  NO_ENTRY,
  PART_SEQUENCES,
  readEntries,
} from '../notes/references.ts';
import { blocksBetween, NoteFinder } from '../notes/rows.ts';
import { differ, mustEqual } from './difference.ts';

const TABLE = 'note_row';
const ERASED_INDEX = 'SELECT log_index FROM note_erasure WHERE id = 1';
const TIMESTAMP = 'SELECT timestamp FROM note_row WHERE sequence = ?';

/**
 * Verifies that exactly the notes (transfers' remittance information) recorded in the audit events
 * are stored, that each matches its hash or has a later erasure, and that the index by payment
 * reference matches them.
 */
export class NoteCheck {
  readonly #file: CheckedFile;
  readonly #notes: Generator<Uint32Array>;
  /** Sequence numbers of erased notes whose erasure event has not been seen yet. */
  readonly #unexplained = new Set<number>();
  readonly #after: number;
  #hasErased = false;

  /**
   * Notes up to the audit event number `after` have archived events, so only their index entries
   * are checked.
   */
  constructor(file: CheckedFile, after: number) {
    this.#after = after;
    this.#file = file;
    this.#notes = allNotes(file, after);
  }

  /**
   * Checks the note or erasure that an audit event records, and ignores other events. Call it for
   * each event, in order.
   */
  check(event: Uint32Array): void {
    const kind = event[EventRowWord.kind];
    if (kind !== RECORD_KIND.note && kind !== RECORD_KIND.erasure) return;
    const sequence = safeIntegerAt(event, EventRowWord.sequence);
    const body = event.subarray(EventRowWord.body);
    if (kind === RECORD_KIND.note) this.#checkNote(sequence, body);
    else if (this.#checkErasure(sequence, body)) this.#hasErased ||= hasUserErasure(event);
  }

  finish(): void {
    for (const note of this.#notes) differ(TABLE, `row ${sequenceOfNote(note, 0)}`, 'none', 'one');
    for (const sequence of this.#unexplained) {
      differ(TABLE, `row ${sequence}`, 'its content or an erasure', 'neither');
    }
    const { database } = this.#file;
    // Without this row, a server would not purge the erased texts from its Raft log.
    if (this.#hasErased && database.prepare(ERASED_INDEX).get() === undefined)
      differ('note_erasure', 'row 1', 'the index of the last erasure', 'none');
    const all = `SELECT DISTINCT sequence / ${PART_SEQUENCES} FROM note_row ORDER BY 1`;
    const numbers = database.prepare(all).pluck().all().slice(0, -1);
    const read = database.prepare('SELECT * FROM note_part ORDER BY number').raw().safeIntegers();
    const parts = read.all() as [bigint, bigint, bigint, Uint8Array][];
    mustEqual('note_part', 'numbers', numbers.join(), parts.map(([number]) => number).join());
    let chunks = 0;
    for (const [number, first, last, fences] of parts) {
      const part = computePart(database, Number(number));
      const stored = readEntries(database, Number(number));
      const row = `part ${number}`;
      // An index part keeps its size and time range when some of its notes are deleted.
      const isPruned = this.#after > 0 && Number(number) * PART_SEQUENCES <= this.#after;
      const entries = new Uint32Array(Math.max(part.entries.length, isPruned ? stored.length : 0));
      entries.fill(NO_ENTRY).set(part.entries);
      if (!isPruned || first > part.firstTimestamp || last < part.lastTimestamp) {
        mustEqual('note_part', `${row} first_timestamp`, part.firstTimestamp, first);
        mustEqual('note_part', `${row} last_timestamp`, part.lastTimestamp, last);
      }
      const expected = fencesOf(entries);
      mustMatch('note_part', row, expected, fences);
      mustMatch('note_reference', row, entries, joinWords([stored]));
      chunks += expected.length - 1;
    }
    const found = database.prepare('SELECT count(*) FROM note_reference').pluck().get();
    mustEqual('note_reference', 'rows', chunks, found as number);
  }

  #checkNote(sequence: number, body: Uint32Array): void {
    const row = `row ${sequence}`;
    const next = this.#notes.next();
    const note = next.done === true ? differ(TABLE, row, 'a note', 'none') : next.value;
    mustEqual(TABLE, row, sequence, sequenceOfNote(note, 0));
    if (body.some((word, at) => at < NOTE_BODY_WORDS && word !== note[at])) {
      differ(TABLE, row, 'the head that its event has', 'another');
    }
    if (isErased(note, 0)) this.#unexplained.add(sequence);
    else if (!matchesHash(note, 0)) differ(TABLE, row, 'the content of its hash', 'another');
  }

  /**
   * Checks that the earlier notes that an erasure event targets are erased. Returns true if it
   * accounts for at least one erased note.
   */
  #checkErasure(sequence: number, body: Uint32Array): boolean {
    const before = this.#unexplained.size;
    for (const [{ words }, at] of new NoteFinder(this.#file.database).find(body, 0)) {
      const hit = sequenceOfNote(words, at);
      if (hit > sequence) continue;
      if (!isErased(words, at)) differ(TABLE, `row ${hit}`, 'an erased note', 'its content');
      this.#unexplained.delete(hit);
    }
    return this.#unexplained.size < before;
  }
}

/**
 * Yields each remittance note after the audit event number `after`, checking the `timestamp` column
 * by which its stored block is indexed.
 */
function* allNotes(file: CheckedFile, after: number): Generator<Uint32Array> {
  const column = file.database.prepare(TIMESTAMP).pluck().safeIntegers();
  const blocks = blocksBetween(file.database, after, Number.MAX_VALUE);
  for (;;) {
    const next = file.reading(TABLE, () => blocks.next());
    if (next.done === true) return;
    const { sequence, timestamp, words } = next.value;
    const found = file.reading(TABLE, () => column.get(sequence) as bigint | undefined);
    if (found !== timestamp) differ(TABLE, `row ${sequence} timestamp`, timestamp, found ?? 'none');
    for (const at of next.value.between(after, sequence))
      yield words.subarray(at, noteEnd(words, at));
  }
}

/**
 * Throws unless the stored bytes of the index of remittance notes equal `expected`. The error omits
 * the values, because they would leak hashes of payment references.
 */
function mustMatch(table: string, row: string, expected: Uint32Array, found: Uint8Array): void {
  if (Buffer.compare(joinWords([expected]), found) === 0) return;
  differ(table, row, 'the index of its notes', 'another');
}
