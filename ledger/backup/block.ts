import { sha256 } from '../audit/hash.ts';
import { kindAt } from '../audit/log.ts';
import { bytesOf } from '../audit/sum-node.ts';
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  HASH_BYTES,
  RECORD_KIND,
  SealBodyWord,
  SlotsBodyWord,
} from '../audit-layout.ts';
import { TransferFlag, TransferWord, WORD_BYTES } from '../layout.ts';
import { joinRows } from '../state/seals.ts';

/** A run of one unit's records, with all else that it takes to make books of them. */
export interface Block {
  readonly records: Uint32Array;
  /** The contents of the seals and slot maps among the records, in order. */
  readonly contents: readonly Uint32Array[];
  /**
   * The places in `records` of the voids that asked for the amount 0, in ascending order. A record
   * has 0 both for that and for no other amount than the booked one.
   */
  readonly zeroVoids: Uint32Array;
}

export interface BlockWithNotes extends Block {
  /** Each record of a note has its packed note here, in order (notes.ts). */
  readonly notes: readonly Uint32Array[];
}

const { body } = AuditRecordWord;
const VOID = TransferFlag.voidPendingTransfer << 16;

/** Gives the places of all voids in `records`. */
export function voidsIn(records: Uint32Array): number[] {
  const places: number[] = [];
  for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
    const isVoid = (records[at + body + TransferWord.codeAndFlags]! & VOID) !== 0;
    if (isVoid && kindAt(records, at) === RECORD_KIND.transfer) places.push(at);
  }
  return places;
}

/** The number of records comes first, then records, contents and voids. */
export function encodeBlock({ records, contents, zeroVoids }: Block): Uint32Array {
  const count = Uint32Array.of(records.length / AUDIT_RECORD_WORDS);
  return joinRows([count, records, ...contents, zeroVoids]);
}

/** Gives null if these words are no block, or if a content is not the one that its record names. */
export function decodeBlock(words: Uint32Array): Block | null {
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
