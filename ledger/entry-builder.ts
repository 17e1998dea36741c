import type { DigestSample } from './comparison.ts';
import { packHalves } from './fields.ts';
import type { Horizon } from './horizon.ts';
import { InvariantError, invariant } from './invariant.ts';
import {
  COMPARE_WORDS,
  COMPLETE_EPOCH_WORD,
  COMPLETE_ITEM_WORDS,
  DECIDE_EPOCH_WORD,
  DECIDE_HEADER_WORDS,
  DECIDE_ITEM_WORDS,
  DecideItemWord,
  ENTRY_BYTES_MAX,
  ENTRY_HEADER_WORDS,
  EntryWord,
  EXPIRE_ITEM_WORDS,
  KEYS_WORDS,
  PRIORITY_ITEM_WORDS,
  RECORD_WORDS,
  RuleVersion,
  SEAL_WORDS,
  SLOT_COUNT,
  SUB_BATCH_HEADER_WORDS,
  SubBatchFlag,
  SubBatchKind,
  SubBatchWord,
  WORD_BYTES,
} from './layout.ts';
import { ERASURE_WORDS } from './note.ts';
import { writeSafeU64, writeU64 } from './words.ts';

/** Assembles sub-batches into the payload of one Raft log entry. */
export class EntryBuilder {
  #subBatches: Uint32Array[] = [];
  #words = ENTRY_HEADER_WORDS;

  get byteLength(): number {
    return this.#words * WORD_BYTES;
  }

  /** Appends a sub-batch, including its header. It must not change until `finish` has copied it. */
  add(subBatch: Uint32Array): void {
    this.#subBatches.push(subBatch);
    this.#words += subBatch.length;
  }

  /**
   * Returns the entry's payload and resets the builder. `timestamp` (ns) is that of the first
   * event.
   */
  finish(timestamp: bigint, ruleVersion: number = RuleVersion.last): Uint8Array {
    if (this.byteLength > ENTRY_BYTES_MAX) {
      throw new InvariantError(`an entry of ${this.byteLength} bytes is too long for the log`);
    }
    const words = new Uint32Array(this.#words);
    words[EntryWord.ruleVersion] = ruleVersion;
    words[EntryWord.subBatchCount] = this.#subBatches.length;
    writeU64(words, EntryWord.timestamp, timestamp);
    let at = ENTRY_HEADER_WORDS;
    for (const subBatch of this.#subBatches) {
      words.set(subBatch, at);
      at += subBatch.length;
    }
    this.#subBatches = [];
    this.#words = ENTRY_HEADER_WORDS;
    return new Uint8Array(words.buffer);
  }
}

/**
 * Builds a sub-batch that creates the first `count` account records. `flags` are SubBatchFlag bits.
 */
export function createAccountsSubBatch(
  records: Uint32Array,
  count: number,
  flags = 0,
): Uint32Array {
  return recordsSubBatch(SubBatchKind.createAccounts, records, count, flags);
}

export function createTransfersSubBatch(
  records: Uint32Array,
  count: number,
  flags = 0,
): Uint32Array {
  return recordsSubBatch(SubBatchKind.createTransfers, records, count, flags);
}

export interface DecideItem {
  readonly sequenceLo: number;
  readonly sequenceHi: number;
  /** A CrossingKind. */
  readonly kind: number;
  /** The transfer or account record, with the timestamp that the originating unit gave it. */
  readonly record: Uint32Array;
}

/**
 * Builds the sub-batch that asks the deciding (far) unit to book or refuse cross-unit transfers
 * from `homeUnit`. It also acknowledges all sequences up to `finished` (u64), so that their
 * decisions can be forgotten.
 */
export function decideSubBatch(
  homeUnit: number,
  finishedLo: number,
  finishedHi: number,
  items: readonly DecideItem[],
  flags = 0,
  epoch = 0,
): Uint32Array {
  const bodyWords = DECIDE_HEADER_WORDS + items.length * DECIDE_ITEM_WORDS;
  const words = subBatch(SubBatchKind.decide, items.length, bodyWords, homeUnit, flags);
  let at = SUB_BATCH_HEADER_WORDS;
  words[at] = finishedLo;
  words[at + 1] = finishedHi;
  words[at + DECIDE_EPOCH_WORD] = epoch;
  at += DECIDE_HEADER_WORDS;
  for (const { sequenceLo, sequenceHi, kind, record } of items) {
    words[at + DecideItemWord.sequence] = sequenceLo;
    words[at + DecideItemWord.sequence + 1] = sequenceHi;
    words[at + DecideItemWord.kind] = kind;
    words.set(record.subarray(0, RECORD_WORDS), at + DecideItemWord.record);
    at += DECIDE_ITEM_WORDS;
  }
  return words;
}

export interface CompleteItem {
  readonly sequenceLo: number;
  readonly sequenceHi: number;
  /** The status that the deciding (far) unit returned. */
  readonly status: number;
  /** The deciding unit's snapshot epoch when it answered. @default 0 */
  readonly epoch?: number;
  /** The amount (u128) that the deciding unit booked, if it reported one. @default 0 */
  readonly amount?: Uint32Array;
}

/**
 * Builds the sub-batch that applies the decisions of `farUnit` to this unit's open cross-unit
 * transfers.
 */
export function completeSubBatch(
  farUnit: number,
  items: readonly CompleteItem[],
  flags = 0,
): Uint32Array {
  const hasAmounts = items.some(({ amount }) => amount !== undefined);
  const amountsAt = SUB_BATCH_HEADER_WORDS + items.length * COMPLETE_ITEM_WORDS;
  const bodyWords = items.length * (COMPLETE_ITEM_WORDS + (hasAmounts ? 4 : 0));
  const allFlags = flags | (hasAmounts ? SubBatchFlag.amounts : 0);
  const words = subBatch(SubBatchKind.complete, items.length, bodyWords, farUnit, allFlags);
  for (let i = 0; hasAmounts && i < items.length; i += 1) {
    const { amount } = items[i]!;
    if (amount !== undefined) words.set(amount, amountsAt + i * 4);
  }
  let at = SUB_BATCH_HEADER_WORDS;
  for (const { sequenceLo, sequenceHi, status, epoch = 0 } of items) {
    words[at] = sequenceLo;
    words[at + 1] = sequenceHi;
    words[at + 2] = status;
    words[at + COMPLETE_EPOCH_WORD] = epoch;
    at += COMPLETE_ITEM_WORDS;
  }
  return words;
}

/** Builds the sub-batch that expires pending transfers. `items` come from `Machine.dueTimeouts`. */
export function expireSubBatch(items: Uint32Array): Uint32Array {
  return itemsSubBatch(SubBatchKind.expire, items, EXPIRE_ITEM_WORDS);
}

export function prioritiesSubBatch(items: readonly number[]): Uint32Array {
  return itemsSubBatch(SubBatchKind.priorities, items, PRIORITY_ITEM_WORDS);
}

/** Builds the sub-batch that erases transfer notes. Each item has ERASURE_WORDS words. */
export function eraseNotesSubBatch(items: Uint32Array): Uint32Array {
  return itemsSubBatch(SubBatchKind.eraseNotes, items, ERASURE_WORDS);
}

/**
 * Builds the sub-batch that makes each replica compare its execution digest with the leader's
 * sample (`Machine.digestSample`).
 */
export function compareSubBatch({ index, a, b }: DigestSample): Uint32Array {
  const words = subBatch(SubBatchKind.compare, 0, COMPARE_WORDS, 0, 0);
  writeSafeU64(words, SUB_BATCH_HEADER_WORDS, index);
  words[SUB_BATCH_HEADER_WORDS + 2] = a;
  words[SUB_BATCH_HEADER_WORDS + 3] = b;
  return words;
}

/**
 * Builds the sub-batch that makes a unit seal (snapshot its balances at) `epoch`, which is at least
 * 1.
 */
export function sealSubBatch(epoch: number): Uint32Array {
  const words = subBatch(SubBatchKind.seal, 1, SEAL_WORDS, 0, 0);
  words[SUB_BATCH_HEADER_WORDS] = epoch;
  return words;
}

/**
 * Builds the sub-batch that rotates the audit log's signing key. `body` has the generation, the new
 * public key and the old key's signature.
 */
export function keysSubBatch(body: Uint32Array): Uint32Array {
  invariant(body.length === KEYS_WORDS, 'a key has another length');
  return itemsSubBatch(SubBatchKind.keys, body, KEYS_WORDS);
}

export function horizonSubBatch(horizon: Horizon): Uint32Array {
  const words = subBatch(SubBatchKind.horizon, 0, horizon.words.length, 0, 0);
  words.set(horizon.words, SUB_BATCH_HEADER_WORDS);
  return words;
}

/** Builds a unit's first sub-batch. `slots` maps each hash slot to the unit that owns it. */
export function unitInitSubBatch(unit: number, slots: Uint16Array): Uint32Array {
  invariant(slots.length === SLOT_COUNT, 'a slot table is short');
  const words = subBatch(SubBatchKind.unitInit, 0, SLOT_COUNT / 2, unit, 0);
  for (let slot = 0; slot < SLOT_COUNT; slot += 1) {
    const at = SUB_BATCH_HEADER_WORDS + (slot >>> 1);
    words[at] = words[at]! | (slots[slot]! << (slot % 2 === 0 ? 0 : 16));
  }
  return words;
}

function itemsSubBatch(kind: number, items: ArrayLike<number>, itemWords: number): Uint32Array {
  const words = subBatch(kind, items.length / itemWords, items.length, 0, 0);
  words.set(items, SUB_BATCH_HEADER_WORDS);
  return words;
}

function recordsSubBatch(
  kind: number,
  records: Uint32Array,
  count: number,
  flags: number,
): Uint32Array {
  const words = subBatch(kind, count, count * RECORD_WORDS, 0, flags);
  words.set(records.subarray(0, count * RECORD_WORDS), SUB_BATCH_HEADER_WORDS);
  return words;
}

function subBatch(
  kind: number,
  count: number,
  bodyWords: number,
  unit: number,
  flags: number,
): Uint32Array {
  const words = new Uint32Array(SUB_BATCH_HEADER_WORDS + bodyWords);
  words[SubBatchWord.kindAndFlags] = packHalves(kind, flags);
  words[SubBatchWord.count] = count;
  words[SubBatchWord.bodyWords] = bodyWords;
  words[SubBatchWord.unit] = unit;
  return words;
}
