import { asEntryWords, MalformedEntryError } from './entry.ts';
import { subBatchKindOf } from './fields.ts';
import {
  DECIDE_HEADER_WORDS,
  DECIDE_ITEM_WORDS,
  DecideItemWord,
  ENTRY_BYTES_MAX,
  ENTRY_HEADER_WORDS,
  EntryWord,
  RECORD_WORDS,
  SUB_BATCH_HEADER_WORDS,
  SubBatchKind,
  SubBatchWord,
  WORD_BYTES,
} from './layout.ts';
import { copyRecord, copyWords } from './words.ts';

// Delta compression of log entries. Most words of a record are zero or repeat the previous record.
// The leader drops them once, so that network, logs and caches carry a sixth to a third of the
// bytes.
//
// A packed entry differs from the uncompressed one in three ways:
// - its count of sub-batches has the bit PACKED;
// - its uncompressed length in words follows the header;
// - each record is a mask, whose bit i is set if word i differs from the previous record, followed
//   by those words. The first record is compared with zeros.

const PACKED = 1 << 31;
const FULL_LENGTH_AT = ENTRY_HEADER_WORDS;
const BODY_AT = FULL_LENGTH_AT + 1;
/** An all-zero record, against which the first record is delta-encoded. Read-only. */
const NO_RECORD = new Uint32Array(RECORD_WORDS);

/**
 * Compresses a well-formed log entry. Returns `payload` itself if that would not make it shorter.
 */
export function packEntry(payload: Uint8Array): Uint8Array {
  const full = asEntryWords(payload);
  const starts = recordStarts(full);
  const masks = new Int32Array(starts.length);
  let length = full.length + 1;
  for (let i = 0; i < starts.length; i += 1) {
    const mask = differences(full, starts[i]!, i === 0 ? NO_RECORD : full, starts[i - 1] ?? 0);
    masks[i] = mask;
    length += 1 + bitCount(mask) - RECORD_WORDS;
  }
  if (length >= full.length) return payload;
  const packed = new Uint32Array(length);
  copyWords(full, 0, packed, 0, ENTRY_HEADER_WORDS);
  packed[EntryWord.subBatchCount]! |= PACKED;
  packed[FULL_LENGTH_AT] = full.length;
  writeBody(full, starts, masks, packed);
  return new Uint8Array(packed.buffer);
}

function writeBody(full: Uint32Array, starts: number[], masks: Int32Array, packed: Uint32Array) {
  let from = ENTRY_HEADER_WORDS;
  let to = BODY_AT;
  for (let i = 0; i < starts.length; i += 1) {
    if (starts[i]! - from > RECORD_WORDS) {
      packed.set(full.subarray(from, starts[i]), to);
      to += starts[i]! - from;
      from = starts[i]!;
    }
    while (from < starts[i]!) packed[to++] = full[from++]!;
    packed[to++] = masks[i]!;
    for (let mask = masks[i]!; mask !== 0; mask &= mask - 1) {
      packed[to++] = full[from + lowestBit(mask)]!;
    }
    from += RECORD_WORDS;
  }
  packed.set(full.subarray(from), to);
}

/** Decompresses log entries into one reused buffer, which stays in the CPU cache. */
export class EntryUnpacker {
  #buffer = new Uint32Array(0);

  /**
   * Returns the uncompressed words of a packed or uncompressed entry, valid until the next call.
   * Throws MalformedEntryError if the packing is invalid.
   */
  wordsOf(payload: Uint8Array): Uint32Array {
    const packed = asEntryWords(payload);
    if (((packed[EntryWord.subBatchCount] ?? 0) & PACKED) === 0) return packed;
    const length = packed[FULL_LENGTH_AT] ?? 0;
    if (length < ENTRY_HEADER_WORDS || length * WORD_BYTES > ENTRY_BYTES_MAX) malformed();
    if (this.#buffer.length < length) this.#buffer = new Uint32Array(length);
    const full = this.#buffer.subarray(0, length);
    copyWords(packed, 0, full, 0, ENTRY_HEADER_WORDS);
    full[EntryWord.subBatchCount]! &= ~PACKED;
    unpackBody(packed, full);
    return full;
  }
}

function unpackBody(packed: Uint32Array, full: Uint32Array): void {
  let from = BODY_AT;
  let before = -1;
  for (let to = ENTRY_HEADER_WORDS; to < full.length;) {
    if (from + SUB_BATCH_HEADER_WORDS > packed.length) malformed();
    const { words, count, first, stride } = recordsOf(packed, from);
    const end = to + words;
    const isWithin = count === 0 || first + (count - 1) * stride + RECORD_WORDS <= words;
    if (end > full.length || !isWithin) malformed();
    for (let i = 0, start = to + first; i < count; i += 1, start += stride) {
      while (to < start) full[to++] = packed[from++]!;
      if (before < 0) copyRecord(NO_RECORD, 0, full, start);
      else full.copyWithin(start, before, before + RECORD_WORDS);
      for (let mask = packed[from++]! | 0; mask !== 0; mask &= mask - 1) {
        full[start + lowestBit(mask)] = packed[from++]!;
      }
      before = start;
      to += RECORD_WORDS;
    }
    // Copy the rest of the log command, after its account or transfer records. It is not
    // compressed.
    if (to < end) full.set(packed.subarray(from, from + end - to), to);
    from += end - to;
    to = end;
  }
  if (from !== packed.length) malformed();
}

/**
 * Where the account or transfer records are in a log command that is `words` long: `count` of them,
 * `stride` words apart, from word `first`.
 */
interface Records {
  readonly words: number;
  readonly count: number;
  readonly first: number;
  readonly stride: number;
}

function recordsOf(entry: Uint32Array, at: number): Records {
  const kind = subBatchKindOf(entry, at);
  const words = SUB_BATCH_HEADER_WORDS + entry[at + SubBatchWord.bodyWords]!;
  const count = entry[at + SubBatchWord.count]!;
  if (kind === SubBatchKind.decide) {
    const first = SUB_BATCH_HEADER_WORDS + DECIDE_HEADER_WORDS + DecideItemWord.record;
    return { words, count, first, stride: DECIDE_ITEM_WORDS };
  }
  const hasRecords = kind === SubBatchKind.createTransfers || kind === SubBatchKind.createAccounts;
  const first = SUB_BATCH_HEADER_WORDS;
  return { words, count: hasRecords ? count : 0, first, stride: RECORD_WORDS };
}

function recordStarts(full: Uint32Array): number[] {
  const starts: number[] = [];
  for (let at = ENTRY_HEADER_WORDS; at < full.length;) {
    const { words, count, first, stride } = recordsOf(full, at);
    for (let i = 0; i < count; i += 1) starts.push(at + first + i * stride);
    at += words;
  }
  return starts;
}

/**
 * Returns a mask whose bit i is set if word i of the two records differs. Branch-free, because the
 * CPU could not predict the branches.
 */
function differences(a: Uint32Array, aAt: number, b: Uint32Array, bAt: number): number {
  let mask = 0;
  for (let word = 0; word < RECORD_WORDS; word += 1) {
    const bits = a[aAt + word]! ^ b[bAt + word]!;
    mask |= ((bits | (~bits + 1)) >>> 31) << word;
  }
  return mask;
}

function lowestBit(mask: number): number {
  return 31 - Math.clz32(mask & (~mask + 1));
}

function bitCount(mask: number): number {
  let count = 0;
  for (let rest = mask; rest !== 0; rest &= rest - 1) count += 1;
  return count;
}

function malformed(): never {
  throw new MalformedEntryError('malformed entry: its packed words do not fit together');
}
