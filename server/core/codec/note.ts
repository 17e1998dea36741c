/**
 * Translates a transfer's remittance information (note) between the protobuf message `Note` and the
 * packed u32 form that the ledger stores (ledger/note.ts).
 */
import { WORD_BYTES } from '../../../ledger/layout.ts';
import {
  contentOf,
  isErased,
  NOTE_CONTENT_BYTES_MAX,
  NoteWord,
  noteWords,
} from '../../../ledger/note.ts';
import { NoteSchema } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import {
  isNoteCharacter,
  isValueDay,
  NOTE_BYTES_MAX,
  NOTE_CHARACTERS_MAX,
  NOTE_PAIRS_MAX,
  NoteRefusal,
  storedPartyAccount,
} from '../../../proto/note.ts';
import { isArchived } from '../reads/notes.ts';
import { fieldsOf } from './messages.ts';
import { type ProtoReader, SET_BY_LEDGER } from './reader.ts';
import type { ProtoWriter } from './writer.ts';

/** Maximum lengths in characters of the 4 text fields of a transfer's remittance information. */
const { reference, text, partyName, partyAccount } = NOTE_CHARACTERS_MAX;
const CHARACTERS_MAX = [reference, text, partyName, partyAccount];
const ACCOUNT_RANGE = 2 * (CHARACTERS_MAX.length - 1);
const Tag = {
  partyAccount: 0x22,
  metadata: 0x2a,
  valueDay: 0x32,
  erased: 0x38,
  archived: 0x40,
  key: 0x0a,
  value: 0x12,
} as const;
const NOTE = fieldsOf(NoteSchema);
const NOTE_WIRE_TYPES = NOTE.wireTypes
  .with(Tag.erased >>> 3, SET_BY_LEDGER)
  .with(Tag.archived >>> 3, SET_BY_LEDGER);
const PAIR = { names: ['', 'key', 'value'], wireTypes: [-1, 2, 2] };
const DAY_CHARACTERS = 10;
const [ZERO, DASH] = [0x30, 0x2d];
const NOTE_WORDS_MAX = noteWords(NOTE_CONTENT_BYTES_MAX);

/**
 * Validates the remittance information (notes) of a request's transfers, and packs it back to back
 * into u32 words. Each note's nonce and hash fields are left 0. It serves one request at a time,
 * and reuses its memory.
 */
export class NotePacker {
  #words = new Uint32Array(0);
  #bytes = new Uint8Array(0);
  /** Number of u32 words that the notes packed so far take. Set it to 0 to begin a request. */
  length = 0;
  /**
   * Byte ranges (start, end) in the request of the strings of the note being read: its 4 text
   * fields, then the key and value of each metadata pair.
   */
  readonly #ranges = new Uint32Array(2 * CHARACTERS_MAX.length + 4 * NOTE_PAIRS_MAX);
  /**
   * The counterparty's account number (`party_account`) in normalized form, if it was too long as
   * sent. It is then packed instead of the request's bytes. Otherwise null.
   */
  #account: Uint8Array | null = null;

  /**
   * Copies the transfer records into `memory`, followed by the packed notes, and returns `memory`.
   */
  appendTo(records: Uint32Array, memory: Uint32Array): Uint32Array {
    memory.set(records);
    memory.set(this.#words.subarray(0, this.length), records.length);
    return memory;
  }

  /**
   * Whether the free text of the remittance information (note) last read contains anything but
   * spaces.
   */
  hasText({ bytes }: ProtoReader): boolean {
    return bytes.subarray(this.#ranges[2], this.#ranges[3]).some((byte) => byte !== 0x20);
  }

  /**
   * Validates and packs a transfer's remittance information (note) at the reader's position.
   * Returns false for an empty note, which counts as none.
   */
  read(reader: ProtoReader, transferNames: readonly string[]): boolean {
    const ranges = this.#ranges;
    const firstPair = 2 * CHARACTERS_MAX.length;
    for (let at = 0; at < firstPair; at += 1) ranges[at] = 0;
    this.#account = null;
    const outerEnd = reader.enter('note', NOTE.names);
    let end = firstPair;
    let valueDay = 0;
    while (reader.pos < reader.end) {
      const tag = reader.tag();
      const field = (tag >>> 3) - 1;
      if (tag === Tag.partyAccount) this.#readAccount(reader);
      else if ((tag & 7) === 2 && field >= 0 && field < CHARACTERS_MAX.length) {
        this.#readText(reader, 2 * field, CHARACTERS_MAX[field]!);
      } else if (tag === Tag.metadata) {
        if (end === ranges.length) reader.fail(NoteRefusal.pairs);
        this.#readPair(reader, firstPair, end);
        end += 4;
      } else if (tag === Tag.valueDay) valueDay = readDay(reader);
      else reader.skipUnknown(NOTE_WIRE_TYPES);
    }
    let bytes = 0;
    for (let at = 0; at < end; at += 2) bytes += ranges[at + 1]! - ranges[at]!;
    if (bytes > NOTE_BYTES_MAX) reader.failField(0, NoteRefusal.bytes(bytes));
    reader.leave(outerEnd, '', transferNames);
    if (bytes === 0 && valueDay === 0) return false;
    this.#pack(reader.bytes, firstPair, end, valueDay);
    return true;
  }

  #readText(reader: ProtoReader, range: number, charactersMax: number): void {
    const end = reader.length();
    this.#ranges[range] = reader.pos;
    this.#ranges[range + 1] = end;
    checkText(reader, end, charactersMax);
  }

  #readAccount(reader: ProtoReader): void {
    this.#readText(reader, ACCOUNT_RANGE, Number.POSITIVE_INFINITY);
    const start = this.#ranges[ACCOUNT_RANGE]!;
    this.#account = null;
    if (reader.pos - start <= partyAccount) return;
    const given = new TextDecoder('utf-8', { ignoreBOM: true }).decode(
      reader.bytes.subarray(start, reader.pos),
    );
    const stored = storedPartyAccount(given);
    const count = Array.from(stored).length;
    if (count > partyAccount) reader.fail(NoteRefusal.characters(count, partyAccount));
    this.#account = new TextEncoder().encode(stored);
    this.#ranges.set([0, this.#account.length], ACCOUNT_RANGE);
  }

  /**
   * Reads one key-value pair of a transfer's metadata, stores its byte ranges in `#ranges` at `at`,
   * and insertion-sorts it by key among the pairs from `first` on.
   */
  #readPair(reader: ProtoReader, first: number, at: number): void {
    const ranges = this.#ranges.fill(0, at, at + 4);
    const outerEnd = reader.enter('note.metadata', PAIR.names);
    while (reader.pos < reader.end) {
      const tag = reader.tag();
      if (tag === Tag.key) this.#readText(reader, at, NOTE_BYTES_MAX);
      else if (tag === Tag.value) this.#readText(reader, at + 2, NOTE_BYTES_MAX);
      else reader.skipUnknown(PAIR.wireTypes);
    }
    if (ranges[at] === ranges[at + 1]) reader.failField(0, NoteRefusal.emptyKey);
    for (; at > first; at -= 4) {
      const order = compareKeys(reader.bytes, ranges, at - 4, at);
      if (order === 0) reader.failField(0, 'two pairs have the same key; leave one out');
      if (order < 0) break;
      for (let i = at; i < at + 4; i += 1) {
        const own = ranges[i]!;
        ranges[i] = ranges[i - 4]!;
        ranges[i - 4] = own;
      }
    }
    reader.leave(outerEnd, 'note', NOTE.names);
  }

  #pack(request: Uint8Array, firstPair: number, end: number, valueDay: number): void {
    const at = this.length;
    if (at + NOTE_WORDS_MAX > this.#words.length) {
      const grown = new Uint32Array(2 * (at + NOTE_WORDS_MAX));
      grown.set(this.#words);
      this.#words = grown;
      this.#bytes = new Uint8Array(grown.buffer);
    }
    const words = this.#words;
    const ranges = this.#ranges;
    const start = (at + NoteWord.content) * WORD_BYTES;
    let pos = start;
    for (let range = 0; range < firstPair; range += 2) {
      const source = range === ACCOUNT_RANGE ? (this.#account ?? request) : request;
      if (ranges[range] !== ranges[range + 1])
        pos = this.#put(pos, 0x0a + 4 * range, source, range);
    }
    for (let range = firstPair; range < end; range += 4) {
      pos = this.#putHead(
        pos,
        Tag.metadata,
        fieldBytes(ranges, range) + fieldBytes(ranges, range + 2),
      );
      pos = this.#put(this.#put(pos, Tag.key, request, range), Tag.value, request, range + 2);
    }
    for (let word = at; word < at + NoteWord.content; word += 1) words[word] = 0;
    words[at + NoteWord.valueDay] = valueDay;
    words[at + NoteWord.contentBytes] = pos - start;
    this.length = at + noteWords(pos - start);
    for (; pos % WORD_BYTES !== 0; pos += 1) this.#bytes[pos] = 0;
  }

  #put(pos: number, tag: number, request: Uint8Array, range: number): number {
    const bytes = this.#bytes;
    const start = this.#ranges[range]!;
    const end = this.#ranges[range + 1]!;
    let to = this.#putHead(pos, tag, end - start);
    for (let from = start; from < end; from += 1, to += 1) bytes[to] = request[from]!;
    return to;
  }

  #putHead(pos: number, tag: number, length: number): number {
    const bytes = this.#bytes;
    bytes[pos] = tag;
    bytes[pos + 1] = length < 0x80 ? length : length | 0x80;
    if (length < 0x80) return pos + 2;
    bytes[pos + 2] = length >>> 7;
    return pos + 3;
  }
}

function fieldBytes(ranges: Uint32Array, range: number): number {
  const length = ranges[range + 1]! - ranges[range]!;
  return length + (length < 0x80 ? 2 : 3);
}

function compareKeys(bytes: Uint8Array, ranges: Uint32Array, a: number, b: number): number {
  let i = ranges[a]!;
  let k = ranges[b]!;
  for (; i < ranges[a + 1]! && k < ranges[b + 1]!; i += 1, k += 1) {
    if (bytes[i] !== bytes[k]) return bytes[i]! - bytes[k]!;
  }
  return ranges[a + 1]! - i - (ranges[b + 1]! - k);
}

const NOT_UTF_8 = 'not UTF-8; encode it as UTF-8';
/**
 * The lowest code point that UTF-8 encodes with 0, 1, 2 or 3 continuation bytes. Detects overlong
 * encodings.
 */
const CODE_MIN = [0, 0x80, 0x800, 0x1_0000];

/**
 * Validates a text field of a transfer's remittance information (UTF-8, allowed characters,
 * length), and moves the reader to its `end`, without creating a string.
 */
export function checkText(reader: ProtoReader, end: number, charactersMax: number): void {
  const { bytes } = reader;
  let count = 0;
  for (let pos = reader.pos; pos < end; count += 1) {
    let code = bytes[pos]!;
    pos += 1;
    if (code >= 0x20 && code < 0x7f) continue;
    if (code >= 0x80) {
      const further = Math.clz32(~code << 24) - 1;
      if (further < 1 || further > 3 || pos + further > end) reader.fail(NOT_UTF_8);
      code &= 0x3f >>> further;
      for (const last = pos + further; pos < last; pos += 1) {
        if (bytes[pos]! >>> 6 !== 2) reader.fail(NOT_UTF_8);
        code = (code << 6) | (bytes[pos]! & 0x3f);
      }
      if (code < CODE_MIN[further]! || code > 0x10_ffff) reader.fail(NOT_UTF_8);
    }
    if (!isNoteCharacter(code)) reader.fail(NoteRefusal.character(code, count + 1));
  }
  if (count > charactersMax) reader.fail(NoteRefusal.characters(count, charactersMax));
  reader.pos = end;
}

/** Reads a YYYY-MM-DD string, and returns the number YYYYMMDD, or 0 for an empty string. */
function readDay(reader: ProtoReader): number {
  const end = reader.length();
  const { bytes, pos } = reader;
  reader.pos = end;
  if (end === pos) return 0;
  let isDate = end - pos === DAY_CHARACTERS;
  let date = 0;
  for (let i = 0; isDate && i < DAY_CHARACTERS; i += 1) {
    const digit = bytes[pos + i]! - ZERO;
    if (i === 4 || i === 7) isDate = bytes[pos + i] === DASH;
    else if (digit >= 0 && digit <= 9) date = date * 10 + digit;
    else isDate = false;
  }
  return isDate && isValueDay(date) ? date : reader.fail(NoteRefusal.valueDay);
}

/**
 * Writes packed remittance information as the protobuf field `note` of a transfer. The output is
 * shorter than `note.byteLength`.
 */
export function writeNote(writer: ProtoWriter, note: Uint32Array): void {
  // The tag of field 16 has two bytes.
  writer.bytes[writer.pos] = 0x82;
  writer.pos += 1;
  const start = writer.open(0x01);
  if (isArchived(note)) writer.uint32(Tag.archived, 1);
  else if (isErased(note, 0)) writer.uint32(Tag.erased, 1);
  else {
    writer.bytes.set(contentOf(note, 0), writer.pos);
    writer.pos += note[NoteWord.contentBytes]!;
  }
  if (note[NoteWord.valueDay] !== 0) {
    const day = `${note[NoteWord.valueDay]}`.padStart(8, '0');
    writer.uint32(Tag.valueDay, DAY_CHARACTERS);
    const written = `${day.slice(0, 4)}-${day.slice(4, 6)}-${day.slice(6)}`;
    writer.pos += writer.bytes.write(written, writer.pos, 'latin1');
  }
  writer.close(start);
}
