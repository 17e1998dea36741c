import { sha256 } from '../audit/hash.ts';
import { kindAt } from '../audit/log.ts';
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  HASH_BYTES,
  RECORD_KIND,
  SealBodyWord,
  SlotsBodyWord,
} from '../audit-layout.ts';
import { isVoid } from '../fields.ts';
import { WORD_BYTES } from '../layout.ts';
import { bytesOf, concat } from '../words.ts';

/**
 * Consecutive audit records of one unit in a backup, with the extra data needed to rebuild the
 * unit's database from them.
 */
export interface BackupBlock {
  readonly records: Uint32Array;
  /**
   * The variable-length payloads of the records, in order. Only balance snapshots (`seal`) and the
   * map from hash slots to units (`slots`) have one.
   */
  readonly contents: readonly Uint32Array[];
  /**
   * A client may void a pending transfer with either its full amount or 0, and a restore must know
   * which. The audit record is the same for both. This lists the voids that were sent with 0, as
   * ascending word offsets in `records`.
   */
  readonly zeroVoids: Uint32Array;
}

export interface BlockWithNotes extends BackupBlock {
  /**
   * The packed remittance information (note) of transfers: one item for each audit record of kind
   * `note`, in order. The record itself has only a hash.
   */
  readonly notes: readonly Uint32Array[];
}

const { body } = AuditRecordWord;

/** Returns the word offsets in `records` of all transfers that void a pending transfer. */
export function voidsIn(records: Uint32Array): number[] {
  const offsets: number[] = [];
  for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
    if (isVoid(records, at + body) && kindAt(records, at) === RECORD_KIND.transfer)
      offsets.push(at);
  }
  return offsets;
}

/**
 * Encodes a run of audit records for a backup file: their number, the records, their
 * variable-length payloads (`contents`), and the offsets of voids sent with the amount 0.
 */
export function encodeBlock({ records, contents, zeroVoids }: BackupBlock): Uint32Array {
  const count = Uint32Array.of(records.length / AUDIT_RECORD_WORDS);
  return concat([count, records, ...contents, zeroVoids]);
}

/**
 * Decodes a run of audit records from a backup file. Returns null if it is truncated, or if a
 * variable-length payload does not match the hash in its record.
 */
export function decodeBlock(words: Uint32Array): BackupBlock | null {
  let end = 1 + (words[0] ?? 0) * AUDIT_RECORD_WORDS;
  if (end > words.length) return null;
  const records = words.subarray(1, end);
  const contents: Uint32Array[] = [];
  for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
    const kind = kindAt(records, at);
    if (kind !== RECORD_KIND.seal && kind !== RECORD_KIND.slots) continue;
    const { contentBytes, contentHash } = kind === RECORD_KIND.seal ? SealBodyWord : SlotsBodyWord;
    const content = words.subarray(end, end + records[at + body + contentBytes]! / WORD_BYTES);
    const named = bytesOf(records.subarray(at + body + contentHash)).subarray(0, HASH_BYTES);
    if (Buffer.compare(sha256(bytesOf(content)), named) !== 0) return null;
    contents.push(content);
    end += content.length;
  }
  return { records, contents, zeroVoids: words.subarray(end) };
}
