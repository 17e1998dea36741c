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

/**
 * Assembles the payload of one Raft log entry from several encoded commands (sub-batches), such as
 * clients' requests.
 */
export class EntryBuilder {
  #subBatches: Uint32Array[] = [];
  #words = ENTRY_HEADER_WORDS;

  get byteLength(): number {
    return this.#words * WORD_BYTES;
  }

  /**
   * Appends an encoded command (sub-batch), including its header. It is copied only when the entry
   * is finished, and must not change before.
   */
  add(subBatch: Uint32Array): void {
    this.#subBatches.push(subBatch);
    this.#words += subBatch.length;
  }

  /**
   * Returns the log entry's payload and resets the builder. The entry's first event gets
   * `timestamp` (ns), and each further one 1 ns more.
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
 * Encodes the log command that creates the first `count` accounts of `records`. `flags` are
 * SubBatchFlag bits.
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
  /** What the other unit is asked to apply: a new transfer, an expiry and so on (CrossingKind). */
  readonly kind: number;
  /** The transfer or account record, with the timestamp that the originating unit gave it. */
  readonly record: Uint32Array;
}

/**
 * Encodes the log command by which `homeUnit` asks another unit to commit or refuse the cross-unit
 * transfers that it has prepared. It also reports that its transfers up to the sequence number
 * `finished` (u64) are complete, so that the other unit can forget those decisions.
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
  /**
   * The other unit's decision on the cross-unit transfer: the status `created`, or why it did not
   * book it.
   */
  readonly status: number;
  /**
   * Number of the latest cluster-wide snapshot that the other unit had taken when it answered.
   * @default 0
   */
  readonly epoch?: number;
  /**
   * The amount (u128) that the other unit booked, if it could be less than was requested. @default
   * 0
   */
  readonly amount?: Uint32Array;
}

/**
 * Encodes the log command that commits or aborts this unit's prepared cross-unit transfers, as the
 * other unit `farUnit` has decided them.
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

/**
 * Encodes the log command that expires pending transfers. `items` names them, as returned by
 * `Machine.dueTimeouts`.
 */
export function expireSubBatch(items: Uint32Array): Uint32Array {
  return itemsSubBatch(SubBatchKind.expire, items, EXPIRE_ITEM_WORDS);
}

export function prioritiesSubBatch(items: readonly number[]): Uint32Array {
  return itemsSubBatch(SubBatchKind.priorities, items, PRIORITY_ITEM_WORDS);
}

/**
 * Encodes the log command that erases transfers' remittance information (notes). Each item has a
 * transfer's id, timestamp and ledger, and the reason.
 */
export function eraseNotesSubBatch(items: Uint32Array): Uint32Array {
  return itemsSubBatch(SubBatchKind.eraseNotes, items, ERASURE_WORDS);
}

/**
 * Encodes the log command that detects diverged replicas: each compares its running hash of results
 * at `index` with the leader's (`a`, `b`).
 */
export function compareSubBatch({ index, a, b }: DigestSample): Uint32Array {
  const words = subBatch(SubBatchKind.compare, 0, COMPARE_WORDS, 0, 0);
  writeSafeU64(words, SUB_BATCH_HEADER_WORDS, index);
  words[SUB_BATCH_HEADER_WORDS + 2] = a;
  words[SUB_BATCH_HEADER_WORDS + 3] = b;
  return words;
}

/**
 * Encodes the log command that makes a unit record its balances for the cluster-wide snapshot
 * number `epoch`, which is at least 1.
 */
export function sealSubBatch(epoch: number): Uint32Array {
  const words = subBatch(SubBatchKind.seal, 1, SEAL_WORDS, 0, 0);
  words[SUB_BATCH_HEADER_WORDS] = epoch;
  return words;
}

/**
 * Encodes the log command that rotates the audit log's signing key. `body` has the key's
 * generation, the new public key and the old key's signature.
 */
export function keysSubBatch(body: Uint32Array): Uint32Array {
  invariant(body.length === KEYS_WORDS, 'a key has a wrong length');
  return itemsSubBatch(SubBatchKind.keys, body, KEYS_WORDS);
}

export function horizonSubBatch(horizon: Horizon): Uint32Array {
  const words = subBatch(SubBatchKind.horizon, 0, horizon.words.length, 0, 0);
  words.set(horizon.words, SUB_BATCH_HEADER_WORDS);
  return words;
}

/**
 * Encodes the first command of a unit's log, which stores the sharding: `slots` maps each hash slot
 * to the unit that owns it.
 */
export function unitInitSubBatch(unit: number, slots: Uint16Array): Uint32Array {
  invariant(slots.length === SLOT_COUNT, 'a slot table has a wrong size');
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
