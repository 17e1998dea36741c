import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Note } from '../../../client/index.ts';
import { kindAt } from '../../../ledger/audit/log.ts';
import {
  AuditRecordWord,
  ENTRY_BYTES,
  RECORD_KIND,
  SALT_BYTES,
} from '../../../ledger/audit-layout.ts';
import { isPending } from '../../../ledger/fields.ts';
import { TransferWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { isNoted, NONCE_BYTES, NoteWord, noteKey } from '../../../ledger/note.ts';
import { resolves } from '../../../ledger/row-kind.ts';
import { MisuseError } from '../../terminal/exit.ts';
import { storedNote } from '../../terminal/note.ts';
import type { Bundle } from './bundle.ts';
import { idKey, textOf } from './record-key.ts';
import { RowFile } from './row-file.ts';
import { legsByTime, type TransferCursor } from './transfer-cursor.ts';

/**
 * Size in 32-bit words of a row of entries.bin: an entry's 8-byte index in the audit log, then the
 * entry.
 */
const ROW_WORDS = (8 + ENTRY_BYTES) / WORD_BYTES;
const RECORD = (8 + SALT_BYTES) / WORD_BYTES;

/**
 * Where a transfer note is stored: at byte `at` of `contents` (its folder's contents.bin), prefixed
 * by its length.
 */
interface NoteLocation {
  readonly contents: Buffer;
  readonly at: number;
  readonly valueDay: number;
}

/**
 * Looks up the transfer notes (remittance information) of an audit bundle. All are held in memory;
 * a bundle has at most 1 million.
 */
export class BundleNotes {
  readonly #notes = new Map<string, NoteLocation>();
  /**
   * Lets a post or void find the note (remittance information) of its pending transfer: maps that
   * transfer's id and debit account to the note's key in `#notes`.
   */
  readonly #holds = new Map<string, string>();

  constructor(bundle: Bundle) {
    for (const folder of bundle.noteFolders ?? []) this.#read(folder);
    if (this.#notes.size === 0) return;
    for (const { words, body } of legsByTime(bundle)) this.#addHold(words, body);
  }

  /**
   * Returns the note of the cursor's current transfer. As in the client, a post or void without a
   * note gets the note of its pending transfer. Null if there is none, or the bundle has no notes.
   */
  of({ words, body }: Pick<TransferCursor, 'words' | 'body'>): Note | null {
    if (this.#notes.size === 0) return null;
    let key: string | undefined;
    if (isNoted(words, body)) key = keyOfTransfer(words, body);
    else if (resolves(words, body))
      key = this.#holds.get(idKey(words, body, TransferWord.pendingId));
    const location = key === undefined ? undefined : this.#notes.get(key);
    if (location === undefined) return null;
    const { contents, at, valueDay } = location;
    const length = contents.readUInt32LE(at);
    const content = contents.subarray(at + 4 + NONCE_BYTES, at + 4 + length);
    try {
      return storedNote(length === 0 ? null : content, valueDay);
    } catch (cause) {
      throw new MisuseError(`a note is malformed: ${VERIFY}`, { cause });
    }
  }

  #read(folder: string): void {
    const entries = new RowFile(join(folder, 'entries.bin'), ROW_WORDS);
    try {
      const contents = readFileSync(join(folder, 'contents.bin'));
      for (let at = 0; entries.next();) {
        const { words } = entries;
        const kind = kindAt(words, entries.at + RECORD);
        const body = entries.at + RECORD + AuditRecordWord.body;
        if (kind === RECORD_KIND.transfer) this.#addHold(words, body);
        if (kind !== RECORD_KIND.note) continue;
        const valueDay = words[body + NoteWord.valueDay]!;
        this.#notes.set(noteKey(words, body), { contents, at, valueDay });
        at += 4 + contents.readUInt32LE(at);
      }
    } catch (cause) {
      throw new MisuseError(`the notes in ${folder} can't be read: ${VERIFY}`, { cause });
    } finally {
      entries.close();
    }
  }

  #addHold(words: Uint32Array, body: number): void {
    if (!isNoted(words, body) || !isPending(words, body)) return;
    this.#holds.set(idKey(words, body), keyOfTransfer(words, body));
  }
}

const VERIFY = "check the bundle with 'evenkeel audit verify'";

function keyOfTransfer(words: Uint32Array, body: number): string {
  return textOf(words, body + TransferWord.id, 4) + textOf(words, body + TransferWord.timestamp, 2);
}
