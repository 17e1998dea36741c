import { BinaryReader } from '@bufbuild/protobuf/wire';
import {
  isNoteCharacter,
  isValueDay,
  NOTE_BYTES_MAX,
  NOTE_CHARACTERS_MAX,
  NOTE_PAIRS_MAX,
  NoteRefusal,
  storedPartyAccount,
} from '../proto/note.ts';

export { NOTE_CHARACTERS_MAX };

/**
 * Remittance data, which says what a transfer was for. It is booked with the transfer and never
 * changes, but it can be erased. Its texts have at most 1,024 bytes of UTF-8 together, and no line
 * breaks or control characters. An empty text is the same as none, and so is an empty note.
 */
export interface Note {
  /**
   * A reference of at most 35 characters, such as an invoice number. `queryTransfers` can search
   * for it.
   */
  readonly reference?: string | undefined;
  /** Free text, at most 140 characters. */
  readonly text?: string | undefined;
  /** The counterparty's name, at most 140 characters. */
  readonly partyName?: string | undefined;
  /**
   * The counterparty's IBAN or account number, at most 34 characters. If it is longer, its spaces
   * are removed first.
   */
  readonly partyAccount?: string | undefined;
  /** Your own key-value pairs, at most 8. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  /** The value date, such as `2026-01-31`. It is only a label, and affects no balance. */
  readonly valueDay?: string | undefined;
  /** True if the note was erased, which leaves only `valueDay`. Only the ledger sets this. */
  readonly erased?: boolean | undefined;
  /**
   * True if the note, or the pending transfer that it would be inherited from, was archived and is
   * only in the backup. Only the ledger sets this.
   */
  readonly archived?: boolean | undefined;
}

export interface NoteProblem {
  /** The invalid field of `Note`, or '' for the note as a whole. */
  readonly field: string;
  /** What is wrong, and what to do. It never quotes the note. */
  readonly text: string;
}

export interface EraseNoteResult {
  readonly id: bigint;
  /**
   * What became of the transfer's note. The id of a loan order covers all transfers that repeat its
   * note, and the id of a post or void without a note covers its pending transfer. `archived`: the
   * servers have no such note in the caller's ledgers, but the backup may.
   */
  readonly status: 'erased' | 'already_erased' | 'no_note' | 'not_found' | 'archived';
}

/** The text fields of a transfer note, in the order of their protobuf field numbers 1 to 4. */
export const NOTE_TEXTS = ['reference', 'text', 'partyName', 'partyAccount'] as const;
const FIELDS: readonly string[] = [...NOTE_TEXTS, 'metadata', 'valueDay', 'erased', 'archived'];
const ERASURES = [
  'not_found',
  'erased',
  'already_erased',
  'no_note',
  'not_found',
  'archived',
] as const;
const PRINTABLE_ASCII = /^[ -~]*$/;
const DATE = /^\d{4}-\d\d-\d\d$/;

/**
 * Validates a transfer note. Returns the reason why a server would refuse it, or null if it is
 * valid.
 */
export function noteProblem(note: Note): NoteProblem | null {
  if (!isRecord(note)) return { field: '', text: 'must be an object' };
  for (const field in note) {
    if (!FIELDS.includes(field)) {
      return { field, text: `not a field of a note; use ${FIELDS.slice(0, -1).join(', ')}` };
    }
  }
  let bytes = 0;
  for (const field of NOTE_TEXTS) {
    let value = note[field];
    if (value === undefined) continue;
    if (field === 'partyAccount' && typeof value === 'string') value = storedPartyAccount(value);
    const text = textProblem(value, NOTE_CHARACTERS_MAX[field]);
    if (text !== null) return { field, text };
    bytes += Buffer.byteLength(value);
  }
  const { metadata, valueDay = '', erased = false } = note;
  if (metadata !== undefined) {
    const text = metadataProblem(metadata);
    if (text !== null) return { field: 'metadata', text };
    for (const part of Object.entries(metadata).flat()) bytes += Buffer.byteLength(part);
  }
  if (valueDay !== '' && !isDate(valueDay))
    return { field: 'valueDay', text: NoteRefusal.valueDay };
  if (erased) return { field: 'erased', text: NoteRefusal.erased };
  if (note.archived) return { field: 'archived', text: NoteRefusal.erased };
  return bytes > NOTE_BYTES_MAX ? { field: '', text: NoteRefusal.bytes(bytes) } : null;
}

function isRecord(value: unknown): boolean {
  return typeof value === 'object' && value !== null && !(Symbol.iterator in value);
}

function isDate(day: unknown): boolean {
  return typeof day === 'string' && DATE.test(day) && isValueDay(Number(day.replaceAll('-', '')));
}

function metadataProblem(metadata: Readonly<Record<string, string>>): string | null {
  if (!isRecord(metadata)) return 'must be a plain object of texts';
  const pairs = Object.entries(metadata);
  if (pairs.length > NOTE_PAIRS_MAX) return NoteRefusal.pairs;
  for (const [i, [key, value]] of pairs.entries()) {
    if (key === '') return NoteRefusal.emptyKey;
    const problem = textProblem(key, Infinity) ?? textProblem(value, Infinity);
    if (problem !== null) return `pair ${i + 1}: ${problem}`;
  }
  return null;
}

function textProblem(text: unknown, max: number): string | null {
  if (typeof text !== 'string') return 'must be a text';
  let count = text.length;
  if (!PRINTABLE_ASCII.test(text)) {
    count = 0;
    for (const character of text) {
      const code = character.codePointAt(0)!;
      count += 1;
      if (!isNoteCharacter(code)) return NoteRefusal.character(code, count);
    }
  }
  return count > max ? NoteRefusal.characters(count, max) : null;
}

/** Decodes a Note message that ends at `end`. The result has only the fields that are set. */
export function decodeNote(reader: BinaryReader, end: number): Note {
  const note: { -readonly [Field in keyof Note]: Note[Field] } = {};
  const pairs: string[][] = [];
  while (reader.pos < end) {
    const tag = reader.uint32();
    const name = NOTE_TEXTS[(tag >>> 3) - 1];
    if (name !== undefined) note[name] = textOf(reader);
    else if (tag === 0x2a) pairs.push(decodePair(new BinaryReader(reader.bytes())));
    else if (tag === 0x32) note.valueDay = textOf(reader);
    else if (tag === 0x38) note.erased = reader.bool();
    else if (tag === 0x40) note.archived = reader.bool();
    else reader.skip(tag & 7);
  }
  // An assignment would lose the key `__proto__`.
  if (pairs.length > 0) note.metadata = Object.fromEntries(pairs);
  return note;
}

function decodePair(reader: BinaryReader): string[] {
  const pair = ['', ''];
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === 0x0a || tag === 0x12) pair[(tag >>> 3) - 1] = textOf(reader);
    else reader.skip(tag & 7);
  }
  return pair;
}

/**
 * A UTF-8 decoder that keeps a leading byte order mark, which the protobuf reader's own would drop.
 */
const UTF_8 = new TextDecoder('utf-8', { ignoreBOM: true });

function textOf(reader: BinaryReader): string {
  return UTF_8.decode(reader.bytes());
}

export function erasuresOf(
  ids: readonly bigint[],
  results: readonly { readonly status: number }[],
): EraseNoteResult[] {
  return results.map(({ status }, i) => ({ id: ids[i]!, status: ERASURES[status] ?? 'not_found' }));
}
