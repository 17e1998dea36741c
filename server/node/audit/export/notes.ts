/**
 * A bundle of version 3 has the notes of its transfers. A note lies in the unit that gave the transfer
 * its timestamp, which need not be in the bundle, and it may have been erased long after the period.
 * So each unit with such notes gets a folder of its own, whose proofs lead to the newest checkpoint of
 * its log. docs/reference/audit-format.md specifies the files.
 */
import type { BundlePart } from '../../../../ledger/audit/bundle/request.ts';
import { OwedNotes } from '../../../../ledger/audit/bundle/verify.mjs';
import { type HashStore, TILE_HASHES } from '../../../../ledger/audit/hash-store.ts';
import { kindAt } from '../../../../ledger/audit/log.ts';
import type { AuditCursor } from '../../../../ledger/audit/source.ts';
import { bytesOf } from '../../../../ledger/audit/sum-node.ts';
import { rootsBeside } from '../../../../ledger/audit/tree.ts';
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  ENTRY_BYTES,
  HASH_BYTES,
  RECORD_KIND,
  SALT_BYTES,
} from '../../../../ledger/audit-layout.ts';
import {
  EventRowWord,
  Leg,
  TransferFlag,
  TransferWord,
  WORD_BYTES,
} from '../../../../ledger/layout.ts';
import {
  ERASURE_REASON_WORD,
  ErasureReason,
  isErased,
  NONCE_BYTES,
  NoteWord,
  noteKey,
} from '../../../../ledger/note.ts';
import { readSafeU64 } from '../../../../ledger/words.ts';
import { sequenceOfNote } from '../../../core/books/notes.ts';
import { EvenkeelError } from '../../../core/error.ts';
import { asWords } from '../../../core/words.ts';
import { entriesOf, type LoggedUnit, saltedEntries } from '../log/entries.ts';
import type { Mark } from '../log/store.ts';
import { LogFolder } from './log-folder.ts';
import { sealAt } from './period.ts';
import { idAt } from './scope.ts';

/** Exporter and verifier keep something of each note, and of each older hold, in memory. */
export const BUNDLE_NOTES_MAX = 1_000_000;

const { body } = AuditRecordWord;
const ERASURES_AT_ONCE = 4_096;
const NOTHING = new Uint8Array(0);
const PENDING = TransferFlag.pending << 16;

/** Collects the transfers of a bundle while it is made, and then yields their notes. */
export class NotesExport {
  readonly #owed = new OwedNotes();
  readonly #folders: readonly NotesFolder[];

  /** The units ascend from 1. */
  constructor(units: readonly LoggedUnit[]) {
    this.#folders = units.map((logged) => new NotesFolder(logged));
  }

  /** These units have a folder, once `parts` has ended. */
  get units(): number[] {
    return this.#folders.filter(({ isNeeded }) => isNeeded).map(({ logged }) => logged.unit);
  }

  /** Takes the next entries that the bundle has of a unit. Throws `bad_range` for too many notes. */
  add(unit: number, entries: Uint8Array): void {
    const { notes, holds } = this.#owed;
    for (let at = 0; at < entries.length; at += ENTRY_BYTES) {
      this.#owed.add(unit, entries.subarray(at, at + ENTRY_BYTES));
    }
    if (holds.values().reduce((sum, { size }) => sum + size, notes.size) <= BUNDLE_NOTES_MAX)
      return;
    const text = `bad_range: a bundle takes ${BUNDLE_NOTES_MAX} notes at most; export a shorter period, or one ledger or account at a time`;
    throw new EvenkeelError('bad_range', text);
  }

  /**
   * `epoch` is the last one in the bundle's checkpoint of epochs. Throws `unavailable` if no
   * checkpoint covers the erasure of a note yet.
   */
  *parts(epoch: number): Generator<BundlePart> {
    const folders = this.#folders;
    for (const unit of this.#owed.holds.keys()) yield* folders[unit - 1]!.findHolds(this.#owed);
    for (const [key, likely] of this.#owed.notes) {
      const finds = (folder: NotesFolder) => folder.findNote(key);
      // A chain may have begun in any unit.
      if (!finds(folders[likely - 1]!) && !folders.some(finds)) {
        throw new Error(`no unit has the note of transfer ${idAt(wordsOf(key), 0)}`);
      }
      yield STILL_SEARCHING;
    }
    for (const folder of folders) if (folder.isNeeded) yield* folder.parts(epoch);
  }
}

/** This part adds nothing, and lets `inPieces` show that the export goes on. */
const STILL_SEARCHING: BundlePart = { path: 'README.txt', bytes: NOTHING };

/** What one unit adds for the notes of a bundle. */
class NotesFolder {
  readonly logged: LoggedUnit;
  readonly #name: string;
  #marks: readonly Mark[] | null = null;
  /** The entries of the folder follow the marks with these numbers. */
  readonly #runs = new Set<number>();
  readonly #holdLeaves = new Set<number>();
  /** The sequence of each note's event, by id and timestamp. */
  readonly #notes = new Map<string, number>();

  constructor(logged: LoggedUnit) {
    this.logged = logged;
    this.#name = `notes-${logged.unit}`;
  }

  get isNeeded(): boolean {
    return this.#holdLeaves.size + this.#notes.size > 0;
  }

  *findHolds(owed: OwedNotes): Generator<BundlePart> {
    const { logged } = this;
    const ids = owed.holds.get(logged.unit)!;
    for (const id of ids) {
      const row = logged.rowOf(idAt(wordsOf(id), 0))!;
      this.#addRun((cursor) => cursor.row < row);
      yield STILL_SEARCHING;
    }
    for (const { first, records } of this.#read(logged.store.newestCheckpoint()!.size)) {
      for (let at = 0, leaf = first; at < records.length; at += AUDIT_RECORD_WORDS, leaf += 1) {
        if (!isHold(records, at)) continue;
        // The salt does not matter here.
        const entry = Buffer.concat([Buffer.alloc(SALT_BYTES), bytesOf(recordAt(records, at))]);
        if (owed.addHold(logged.unit, entry)) this.#holdLeaves.add(leaf);
      }
      yield STILL_SEARCHING;
    }
    if (ids.size > 0) throw new Error(`the log of unit ${logged.unit} lacks ${ids.size} holds`);
  }

  findNote(key: string): boolean {
    const note = this.#noteOf(key);
    if (note !== null) this.#notes.set(key, sequenceOfNote(note, 0));
    return note !== null;
  }

  /** The checkpoint is chosen after the contents are read, so that it covers their erasures. */
  *parts(epoch: number): Generator<BundlePart> {
    const { logged } = this;
    const { store } = logged;
    const hashes = new Map<string, number>();
    const erased = new Set<string>();
    yield this.#part('contents.bin', NOTHING);
    for (const [key, sequence] of [...this.#notes].sort((a, b) => a[1] - b[1])) {
      const note = this.#noteOf(key)!;
      hashes.set(key, note[NoteWord.hash]!);
      this.#addRun(({ event }) => event < sequence);
      if (isErased(note, 0)) erased.add(key);
      yield this.#part('contents.bin', contentItem(note));
    }
    yield* this.#findErasures(erased);

    const newest = store.newestCheckpoint()!;
    const log = new LogFolder(this.#name, store, newest.size, newest);
    const leaves: number[] = [];
    const isWanted = (records: Uint32Array, at: number, leaf: number): boolean => {
      const kind = kindAt(records, at);
      if (kind !== RECORD_KIND.note && kind !== RECORD_KIND.erasure) {
        return this.#holdLeaves.has(leaf);
      }
      // An imported transfer that was refused and sent again has two notes under one key.
      const key = noteKey(records, at + body);
      if (kind === RECORD_KIND.note) {
        return hashes.get(key) === records[at + body + NoteWord.hash] && hashes.delete(key);
      }
      const isAsked = records[at + body + ERASURE_REASON_WORD] === ErasureReason.asked;
      return isAsked && !hashes.has(key) && erased.delete(key);
    };
    for (const { first, records } of this.#read(log.size)) {
      for (let at = 0, leaf = first; at < records.length; at += AUDIT_RECORD_WORDS, leaf += 1) {
        if (!isWanted(records, at, leaf)) continue;
        leaves.push(leaf);
        const entry = saltedEntries(logged, leaf, recordAt(records, at));
        const index = new Uint8Array(BigUint64Array.of(BigInt(leaf)).buffer);
        yield this.#part('entries.bin', Buffer.concat([index, entry]));
      }
      yield this.#part('entries.bin', NOTHING);
    }
    if (hashes.size + erased.size > 0) {
      const text = `no checkpoint of unit ${logged.unit} covers the latest erasure of a note in the bundle yet; ask a running cluster again`;
      throw new EvenkeelError('unavailable', text);
    }
    yield log.checkpoint();
    yield* log.consistency(sealAt(store, epoch).leaf + 1);
    yield this.#part('entries.proof', NOTHING);
    for (const root of rootsBeside(keepingTile(store.tiles, log.size), leaves, log.size)) {
      yield this.#part('entries.proof', root);
    }
  }

  #noteOf(key: string): Uint32Array | null {
    return this.logged.notes.notesAt(wordsOf(key))[0]!;
  }

  /** The keys are in the order of their notes. */
  *#findErasures(keys: ReadonlySet<string>): Generator<BundlePart> {
    const left = new Set(keys);
    let after = this.#notes.get(keys.values().next().value ?? '') ?? 0;
    while (left.size > 0) {
      const rows = this.logged.notes.erasuresAfter(after, ERASURES_AT_ONCE);
      if (rows.length === 0)
        throw new Error(`unit ${this.logged.unit} lacks the erasure of a note`);
      for (const row of rows) {
        const key = noteKey(row, EventRowWord.body);
        const sequence = readSafeU64(row, EventRowWord.sequence);
        if (left.delete(key)) this.#addRun(({ event }) => event < sequence);
        after = sequence;
      }
      yield STILL_SEARCHING;
    }
  }

  /** Adds the run of leaves that follows the last mark before a record. */
  #addRun(isBefore: (cursor: AuditCursor) => boolean): void {
    this.#marks ??= this.logged.store.marks();
    let [low, high] = [0, this.#marks.length];
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      if (isBefore(this.#marks[middle]!.cursor)) low = middle;
      else high = middle;
    }
    this.#runs.add(low);
  }

  *#read(size: number): ReturnType<typeof entriesOf> {
    const marks = this.#marks!;
    for (const run of [...this.#runs].sort((a, b) => a - b)) {
      yield* entriesOf(this.logged, marks[run]!.leaf, Math.min(size, marks[run + 1]?.leaf ?? size));
    }
  }

  #part(name: string, bytes: Uint8Array): BundlePart {
    return { path: `${this.#name}/${name}`, bytes };
  }
}

function isHold(records: Uint32Array, at: number): boolean {
  return (
    kindAt(records, at) === RECORD_KIND.transfer &&
    (records[at + AuditRecordWord.leg]! & 0xff) <= Leg.far &&
    (records[at + body + TransferWord.codeAndFlags]! & PENDING) !== 0
  );
}

function recordAt(records: Uint32Array, at: number): Uint32Array {
  return records.subarray(at, at + AUDIT_RECORD_WORDS);
}

function wordsOf(key: string): Uint32Array {
  return asWords(Buffer.from(key, 'latin1'));
}

/** Gives the length of nonce and content, and both. An erased note has neither. */
function contentItem(note: Uint32Array): Uint8Array {
  const length = isErased(note, 0) ? 0 : NONCE_BYTES + note[NoteWord.contentBytes]!;
  const from = NoteWord.nonce * WORD_BYTES;
  return Buffer.concat([
    bytesOf(Uint32Array.of(length)),
    bytesOf(note).subarray(from, from + length),
  ]);
}

/** A store that is only read hashes a tile of leaves anew for each read, and a proof needs many. */
function keepingTile(tiles: HashStore, size: number): HashStore {
  let first = -1;
  let kept: Uint8Array = NOTHING;
  return {
    write: (level, index, hashes) => tiles.write(level, index, hashes),
    read(level, index, count) {
      if (level > 0) return tiles.read(level, index, count);
      if (first !== index - (index % TILE_HASHES)) {
        first = index - (index % TILE_HASHES);
        kept = tiles.read(0, first, Math.min(TILE_HASHES, size - first)).slice();
      }
      return kept.subarray((index - first) * HASH_BYTES, (index - first + count) * HASH_BYTES);
    },
  };
}
