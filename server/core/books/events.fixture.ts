import { BODY_WORDS, RECORD_KIND, SealBodyWord } from '../../../ledger/audit-layout.ts';
import {
  EVENT_ROW_WORDS,
  EventRowWord,
  FAILED_ID_ROW_WORDS,
  RECORD_WORDS,
  SEAL_CHUNK_WORDS,
  SEAL_ROW_WORDS,
  SealRowWord,
  SealWord,
  WORD_BYTES,
} from '../../../ledger/layout.ts';
import { ERASURE_WORDS, NOTE_BODY_WORDS, NoteForm, NoteWord } from '../../../ledger/note.ts';
import { concat, putU64 } from '../words.ts';

/** The events that a machine notes beside its transfer rows. */
export class MadeEvents {
  #rows: Uint32Array[] = [];
  #last = 0;

  /** All accounts are created right after the row that was booked last. */
  addAccounts(rowTimestamp: bigint, records: readonly Uint32Array[]): void {
    for (const record of records) this.#add(rowTimestamp, RECORD_KIND.account, [record]);
  }

  addFailedId(rowTimestamp: bigint, rows: Uint32Array): void {
    for (let at = 0; at < rows.length; at += FAILED_ID_ROW_WORDS) {
      this.#add(rowTimestamp, RECORD_KIND.burnt, [rows.subarray(at, at + FAILED_ID_ROW_WORDS)]);
    }
  }

  /** `rows` holds the rows of one seal, or nothing if there was none. */
  addSeal(rowTimestamp: bigint, rows: Uint32Array, accountCount: number): void {
    if (rows.length === 0) return;
    const seal = new Uint32Array((rows.length / SEAL_ROW_WORDS) * SEAL_CHUNK_WORDS);
    for (let part = 0; part * SEAL_ROW_WORDS < rows.length; part += 1) {
      const from = part * SEAL_ROW_WORDS + SealRowWord.words;
      seal.set(rows.subarray(from, from + SEAL_CHUNK_WORDS), part * SEAL_CHUNK_WORDS);
    }
    const body = new Uint32Array(BODY_WORDS);
    body[SealBodyWord.epoch] = seal[SealWord.epoch]!;
    body[SealBodyWord.after] = seal[SealWord.after]!;
    body[SealBodyWord.accountCount] = accountCount;
    body[SealBodyWord.contentBytes] = seal.length * WORD_BYTES;
    const pieces = Array.from({ length: Math.ceil(seal.length / BODY_WORDS) }, (_, piece) =>
      seal.subarray(piece * BODY_WORDS, (piece + 1) * BODY_WORDS),
    );
    this.#add(rowTimestamp, RECORD_KIND.seal, [body, ...pieces]);
  }

  /** Adds the event of a note or an erasure, and writes its sequence into that. */
  addNote(rowTimestamp: bigint, note: Uint32Array): void {
    const isErasure = note[NoteWord.form] === NoteForm.erasure;
    const body = note.subarray(0, isErasure ? ERASURE_WORDS : NOTE_BODY_WORDS);
    this.#add(rowTimestamp, isErasure ? RECORD_KIND.erasure : RECORD_KIND.note, [body]);
    note[NoteWord.sequence] = this.#last;
  }

  take(): Uint32Array {
    const rows = concat(this.#rows);
    this.#rows = [];
    return rows;
  }

  #add(rowTimestamp: bigint, kind: number, bodies: readonly Uint32Array[]): void {
    for (const [part, body] of bodies.entries()) {
      const row = new Uint32Array(EVENT_ROW_WORDS);
      this.#last += 1;
      row[EventRowWord.sequence] = this.#last;
      putU64(row, EventRowWord.rowTimestamp, rowTimestamp);
      row[EventRowWord.kind] = kind;
      row[EventRowWord.chunks] = bodies.length;
      row[EventRowWord.chunk] = part;
      row.set(body.subarray(0, RECORD_WORDS), EventRowWord.body);
      this.#rows.push(row);
    }
  }
}
