/**
 * The index of transfer notes by reference. It is divided into parts (partitions) by the notes'
 * event sequence numbers. A part is written once, when the first note of a later part arrives. The
 * newest part has no index, and is scanned. No block of notes spans two parts.
 *
 * A part has one word per note: the high bits of the reference's CRC-32, and in the low bits the
 * note's position in the part. The words are sorted, and stored in chunks of about half a page. A
 * note that is erased or has no reference gets NO_ENTRY, which sorts last. So the index depends
 * only on the current notes, and reveals nothing about erased ones.
 */

import type { Database } from 'better-sqlite3';
import { WORD_BYTES } from '../../../ledger/layout.ts';
import { NoteWord, noteEnd, referenceOf } from '../../../ledger/note.ts';
import { copyWords } from '../../../ledger/words.ts';
import { sequenceOfNote } from '../../core/books/notes.ts';
import { concat } from '../../core/words.ts';
import { BooksCorruption } from '../file/checksums/corruption-error.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { u64Of } from '../file/columns.ts';
import { crc32OfBytes } from '../file/crc32.ts';
import { appendCrc, stripCrc } from '../file/with-crc.ts';
import { readNotes } from './rows.ts';

/**
 * Size of one partition of the index that finds transfers' remittance notes by payment reference.
 * Notes are partitioned by the sequence numbers of their audit events, and a partition covers this
 * many.
 */
export const PART_SEQUENCES = 1 << 13;
const POSITION_MASK = PART_SEQUENCES - 1;
const CHUNK_ENTRIES = 1_000;
export const PART_CHUNKS = Math.ceil(PART_SEQUENCES / CHUNK_ENTRIES);
export const NO_ENTRY = 0xffff_ffff;

export interface IndexPart {
  readonly firstTimestamp: bigint;
  readonly lastTimestamp: bigint;
  readonly entries: Uint32Array;
}

export function partOf(sequence: number): number {
  return Math.floor(sequence / PART_SEQUENCES);
}

/**
 * Computes partition `number` of the index that finds remittance notes by payment reference, from
 * the stored notes. The partition must have notes.
 */
export function computePart(database: Database, number: number): IndexPart {
  const first = number * PART_SEQUENCES;
  const notes = readNotes(database, first - 1, first + POSITION_MASK, PART_SEQUENCES);
  const builder = new PartBuilder();
  for (let at = 0; at < notes.length; at = noteEnd(notes, at)) builder.add(notes, at);
  return builder.finish();
}

/**
 * Builds one partition of the index that finds remittance notes by payment reference. Add all of
 * the partition's notes in order, then call `finish`.
 */
export class PartBuilder {
  /**
   * Sequence number of the audit event of the remittance note added last, or 0 if none was added.
   */
  sequence = 0;
  readonly #entries = new Uint32Array(PART_SEQUENCES);
  #count = 0;
  readonly #earliest = Uint32Array.of(0xffff_ffff, 0xffff_ffff);
  readonly #latest = new Uint32Array(2);

  add(notes: Uint32Array, at: number): void {
    this.sequence = sequenceOfNote(notes, at);
    this.#entries[this.#count++] = entryOf(notes, at);
    const time = at + NoteWord.timestamp;
    if (isEarlier(notes, time, this.#earliest, 0)) copyWords(notes, time, this.#earliest, 0, 2);
    if (isEarlier(this.#latest, 0, notes, time)) copyWords(notes, time, this.#latest, 0, 2);
  }

  finish(): IndexPart {
    return {
      firstTimestamp: u64Of(this.#earliest[0]!, this.#earliest[1]!),
      lastTimestamp: u64Of(this.#latest[0]!, this.#latest[1]!),
      entries: this.#entries.subarray(0, this.#count).sort(),
    };
  }
}

/**
 * Stores one partition of the index that finds remittance notes by payment reference. Call it once
 * the partition can get no more notes.
 */
export function addPart(
  database: Database,
  number: number,
  part: IndexPart = computePart(database, number),
): void {
  const { firstTimestamp, lastTimestamp, entries } = part;
  tableOf(database, 'note_part').insert(number, firstTimestamp, lastTimestamp, fencesOf(entries));
  putChunks(database, number, entries);
}

/**
 * Removes the remittance notes with these audit event sequence numbers from partition `number` of
 * the index by payment reference. The partition must be stored, and keeps its size.
 */
export function removeEntries(database: Database, number: number, sequences: number[]): void {
  const positions = new Set(sequences.map((sequence) => sequence % PART_SEQUENCES));
  const before = readEntries(database, number);
  const entries = new Uint32Array(before.length).fill(NO_ENTRY);
  entries.set(before.filter((entry) => !positions.has(entry & POSITION_MASK)));
  const parts = tableOf(database, 'note_part');
  parts.put(...parts.get(number)!.with(-1, fencesOf(entries)));
  putChunks(database, number, entries);
}

/**
 * Searches partition `number` of the hash index of remittance notes for a payment reference.
 * Returns the matching notes' audit event sequence numbers, with possible false positives.
 */
export function candidatesIn(
  database: Database,
  number: number,
  storedFences: Uint8Array,
  reference: Uint8Array,
): number[] {
  const lowest = hashOf(reference);
  const highest = lowest + POSITION_MASK;
  const fences = checkedWords(database, 'note_part', storedFences);
  const from = fences.findLastIndex((fence) => fence < lowest);
  const to = fences.findLastIndex((fence) => fence <= highest);
  if (to < 0) return [];
  const sequences: number[] = [];
  for (const entry of readEntries(database, number, Math.max(from, 0), to)) {
    if (entry < lowest || entry > highest) continue;
    sequences.push(number * PART_SEQUENCES + (entry & POSITION_MASK));
  }
  return sequences;
}

/**
 * Reads the sorted entries of partition `number` of the index of remittance notes by payment
 * reference: its stored chunks `from` through `to`, or to the end if `to` is null.
 */
export function readEntries(
  database: Database,
  number: number,
  from = 0,
  to: number | null = null,
): Uint32Array {
  const first = number * PART_CHUNKS;
  const range = { start: [first + from], end: [first + (to ?? PART_CHUNKS - 1)] };
  const chunks = tableOf(database, 'note_reference').rows<[bigint, Buffer]>(range);
  if (to !== null && chunks.length !== to - from + 1) {
    throw new BooksCorruption(database.name, 'note_reference', `a piece of part ${number} is lost`);
  }
  return concat(chunks.map(([, chunk]) => checkedWords(database, 'note_reference', chunk)));
}

/**
 * Returns the fence pointers that lead a search to the right chunk of an index partition's sorted
 * `entries`: the first entry of each chunk, then a CRC-32.
 */
export function fencesOf(entries: Uint32Array): Uint32Array {
  const length = Math.ceil(entries.length / CHUNK_ENTRIES);
  const fences = Uint32Array.from({ length }, (_, chunk) => entries[chunk * CHUNK_ENTRIES]!);
  return appendCrc(fences, length);
}

function putChunks(database: Database, number: number, entries: Uint32Array): void {
  for (let chunk = 0; chunk * CHUNK_ENTRIES < entries.length; chunk += 1) {
    const words = entries.subarray(chunk * CHUNK_ENTRIES, (chunk + 1) * CHUNK_ENTRIES);
    tableOf(database, 'note_reference').put(
      number * PART_CHUNKS + chunk,
      appendCrc(words, words.length),
    );
  }
}

function checkedWords(database: Database, table: string, blob: Uint8Array): Uint32Array {
  const words = stripCrc(blob, Math.floor(blob.byteLength / WORD_BYTES) - 1);
  if (words === null) throw new BooksCorruption(database.name, table, 'a row fails its CRC-32');
  return words;
}

function entryOf(notes: Uint32Array, at: number): number {
  const reference = referenceOf(notes, at);
  if (reference.length === 0) return NO_ENTRY;
  return hashOf(reference) + (sequenceOfNote(notes, at) % PART_SEQUENCES);
}

function hashOf(reference: Uint8Array): number {
  return (crc32OfBytes(reference) & ~POSITION_MASK) >>> 0;
}

function isEarlier(a: Uint32Array, aAt: number, b: Uint32Array, bAt: number): boolean {
  const high = a[aAt + 1]! - b[bAt + 1]!;
  return high < 0 || (high === 0 && a[aAt]! < b[bAt]!);
}
