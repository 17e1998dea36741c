import { isBlocking } from '../../ledger/block.ts';
import { RECORD_WORDS, ResultWord, TransferWord } from '../../ledger/layout.ts';
import { contentOf, NOTED, NoteWord, noteWords } from '../../ledger/note.ts';
import { TransferStatus } from '../../ledger/status.ts';
import type { EvenkeelError } from '../../server/core/error.ts';
import { concat } from '../../server/core/words.ts';
import type { Plan } from '../plan/plan.ts';
import { PASSING_ERRORS } from './policy.ts';
import { NONE, type Requests } from './requests.ts';
import type { Wire } from './wire.ts';

/** This share of repetitions has other notes than the first request. */
const OTHER_NOTES = 0.4;
/** The notes of so many consecutive requests share a reference. */
const REFERENCE_ROWS = 8;
const PADDING_MAX = 80;
const VALUE_DAY = 2026_01_01;
const NAMES = /note \d+\.\d+;/g;

/** Lists the names of all notes whose texts are among these bytes. */
export function noteNamesIn({ buffer, byteOffset, byteLength }: ArrayBufferView): string[] {
  return Buffer.from(buffer, byteOffset, byteLength).toString('latin1').match(NAMES) ?? [];
}

/** A note is named after the request that first sent it, and its transfer's place in that. */
export function noteName(row: number, member: number): string {
  return `note ${row}.${member};`;
}

/**
 * Puts notes on the transfers of a load. Each text has its name in it, so that it can be recognized
 * in an answer or a file. Nothing is drawn: all follows from the seed, the rows and the ids.
 */
export class LoadNotes {
  readonly share: number;
  /** For each request, these events were answered with `exists_with_different_note`. */
  readonly differing = new Map<number, readonly number[]>();
  /** Clients got these errors, which say more than that a server is away or busy. */
  readonly errors: EvenkeelError[] = [];
  readonly #requests: Requests;
  readonly #wire: Wire;
  readonly #seed: number;

  constructor({ load, seed }: Plan, requests: Requests, wire: Wire) {
    this.share = load.notes ?? 0;
    this.#requests = requests;
    this.#wire = wire;
    this.#seed = seed;
  }

  /** Makes one request of these rows, with the notes behind all records. */
  request(rows: readonly number[]): Uint32Array {
    const records = rows.map((row) => this.#wire.records(row));
    if (this.share === 0) return records.length === 1 ? records[0]! : concat(records);
    const notes = rows.flatMap((row, i) =>
      this.notedMembers(row).map((member) => {
        records[i]![member * RECORD_WORDS + TransferWord.codeAndFlags]! |= NOTED;
        return this.packed(this.authorOf(row), member);
      }),
    );
    return concat([...records, ...notes]);
  }

  /** The id decides, so two transfers with one id both have a note or both have none. */
  notedMembers(row: number): number[] {
    const records = this.#wire.records(row);
    return Array.from({ length: this.#requests.transfers[row]! }, (_, i) => i).filter((member) => {
      const at = member * RECORD_WORDS;
      const id = at + TransferWord.id;
      return (
        isBlocking(records, at) || this.#draw(records[id]!, records[id + 2]! & 0xf) < this.share
      );
    });
  }

  /** A request sends the notes of this row. */
  authorOf(row: number): number {
    const again = this.#requests.again[row]!;
    return again === NONE || this.#draw(row, -1) < OTHER_NOTES ? row : again;
  }

  referenceOf(row: number): string {
    return `order ${Math.floor(this.#requests.origin(row) / REFERENCE_ROWS)}`;
  }

  /** The gateway adds the nonce and the hash. */
  packed(author: number, member: number): Uint32Array {
    const padding = '.'.repeat(this.#draw(author, member + 16) * PADDING_MAX);
    const fields = [this.referenceOf(author), noteName(author, member) + padding];
    const content = fields.map((text, i) => String.fromCharCode(8 * i + 10, text.length) + text);
    const bytes = Buffer.from(content.join(''));
    const note = new Uint32Array(noteWords(bytes.length));
    note[NoteWord.valueDay] = VALUE_DAY + (author % 28);
    note[NoteWord.contentBytes] = bytes.length;
    contentOf(note, 0).set(bytes);
    return note;
  }

  /**
   * Records which events had another note than the stored one, and gives them the status `exists`:
   * that is what the answer says about the money, which the other checks judge.
   */
  answered(row: number, results: Uint32Array): Uint32Array {
    if (this.share === 0) return results;
    const count = this.#requests.transfers[row]!;
    const statusAt = (event: number) => (event * results.length) / count + ResultWord.status;
    const events = Array.from({ length: count }, (_, event) => event).filter(
      (event) => results[statusAt(event)] === TransferStatus.exists_with_different_note,
    );
    this.differing.set(row, events);
    return events.reduce((all, event) => all.with(statusAt(event), TransferStatus.exists), results);
  }

  failed(error: EvenkeelError): void {
    if (this.share > 0 && !PASSING_ERRORS.has(error.code)) this.errors.push(error);
  }

  /** Gives a number from 0 to below 1. */
  #draw(a: number, b: number): number {
    let hash = Math.imul(a ^ this.#seed, 0x9e37_79b1) + b;
    for (const factor of [0x85eb_ca6b, 0xc2b2_ae35]) hash = Math.imul(hash ^ (hash >>> 15), factor);
    return (hash >>> 0) / 2 ** 32;
  }
}
