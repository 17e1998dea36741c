import { isBlocking } from '../../ledger/block.ts';
import { RECORD_WORDS, ResultWord, TransferWord } from '../../ledger/layout.ts';
import { contentOf, NOTED, NoteWord, noteWords } from '../../ledger/note.ts';
import { TransferStatus } from '../../ledger/status.ts';
import type { EvenkeelError } from '../../server/core/error.ts';
import { concat } from '../../server/core/words.ts';
import type { RunPlan } from '../plan/plan.ts';
import { TRANSIENT_ERRORS } from './client-policy.ts';
import { NO_ROW, type RequestTable } from './requests.ts';
import type { WireEncoder } from './wire.ts';

/**
 * Fraction of repeated requests whose remittance information (notes) differs from that of the
 * original.
 */
const OTHER_NOTES = 0.4;
/** Number of consecutive requests whose transfers share a payment reference. */
const REFERENCE_ROWS = 8;
const PADDING_MAX = 80;
const VALUE_DAY = 2026_01_01;
const NAMES = /note \d+\.\d+;/g;

/**
 * Returns the marker strings, such as `note 12.0;`, that occur in the bytes. Each identifies one
 * remittance text (note) that the load has sent.
 */
export function noteNamesIn({ buffer, byteOffset, byteLength }: ArrayBufferView): string[] {
  return Buffer.from(buffer, byteOffset, byteLength).toString('latin1').match(NAMES) ?? [];
}

/**
 * Returns the unique marker string that the load puts in a transfer's remittance text (note), so
 * that it can be found in responses and files. `row` is the index of the request, and `member` that
 * of the transfer in it.
 */
export function noteName(row: number, member: number): string {
  return `note ${row}.${member};`;
}

/**
 * Attaches notes (remittance texts) to the transfers of a load. Each text contains a unique name,
 * so that it can be recognized in a response or a file. No random stream is used: everything is
 * derived from the seed, the request indexes and the ids.
 */
export class LoadNotes {
  readonly share: number;
  /** By request index, the indexes of the transfers that got `exists_with_different_note`. */
  readonly differing = new Map<number, readonly number[]>();
  /** The errors that clients got, except transient ones (server unavailable or busy). */
  readonly errors: EvenkeelError[] = [];
  readonly #requests: RequestTable;
  readonly #wire: WireEncoder;
  readonly #seed: number;

  constructor({ load, seed }: RunPlan, requests: RequestTable, wire: WireEncoder) {
    this.share = load.notes ?? 0;
    this.#requests = requests;
    this.#wire = wire;
    this.#seed = seed;
  }

  /**
   * Packs the transfers of the requests with the indexes `rows` into one message, with their
   * remittance information (notes) after all the records.
   */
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

  /**
   * Returns the indexes of a request's transfers that carry remittance information (a note). An
   * account freeze always does. Otherwise it depends on the id, so two transfers with one id both
   * have a note or neither.
   */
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

  /**
   * Returns the index of the request whose remittance texts (notes) the request `row` sends: for a
   * repeat usually the original, and otherwise `row` itself.
   */
  authorOf(row: number): number {
    const again = this.#requests.again[row]!;
    return again === NO_ROW || this.#draw(row, -1) < OTHER_NOTES ? row : again;
  }

  referenceOf(row: number): string {
    return `order ${Math.floor(this.#requests.origin(row) / REFERENCE_ROWS)}`;
  }

  /**
   * Returns the packed remittance information (note) that the request with index `author` wrote for
   * its transfer with index `member`. The gateway adds the nonce and the hash.
   */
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
   * Records which transfers of a request got `exists_with_different_note`, and returns the results
   * with that status replaced by `exists`. That is what it means for the money, which the other
   * checks examine.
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
    if (this.share > 0 && !TRANSIENT_ERRORS.has(error.code)) this.errors.push(error);
  }

  /** Hashes the seed, `a` and `b` to a number in [0, 1). */
  #draw(a: number, b: number): number {
    let hash = Math.imul(a ^ this.#seed, 0x9e37_79b1) + b;
    for (const factor of [0x85eb_ca6b, 0xc2b2_ae35]) hash = Math.imul(hash ^ (hash >>> 15), factor);
    return (hash >>> 0) / 2 ** 32;
  }
}
