import { isChainMember } from './crossing-kind.ts';
import { hasAny, highHalf, isLinked, lowHalf, subBatchFlagsOf, subBatchKindOf } from './fields.ts';
import { HORIZON_WORDS } from './horizon.ts';
import {
  COMPARE_WORDS,
  COMPLETE_ITEM_WORDS,
  CrossingKind,
  DECIDE_HEADER_WORDS,
  DECIDE_ITEM_WORDS,
  DecideItemWord,
  ENTRY_BYTES_MAX,
  ENTRY_HEADER_WORDS,
  EntryWord,
  EVENTS_PER_REQUEST_MAX,
  EXPIRE_ITEM_WORDS,
  HintWord,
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
  UNIT_MAX,
  WORD_BYTES,
} from './layout.ts';
import {
  ERASURE_WORDS,
  isErased,
  isNoted,
  NOTE_CONTENT_BYTES_MAX,
  NoteWord,
  noteEnd,
} from './note.ts';
import { isZeroU64, readU64 } from './words.ts';

/** A log entry does not parse. If the entry is committed, the process must stop. */
export class MalformedEntryError extends Error {
  override readonly name = 'MalformedEntryError';
}

/** Exclusive bound on the high word of a sequence number, so that a double holds it exactly. */
const SEQUENCE_HIGH_END = 1 << 21;

/**
 * The parsed header of a sub-batch, which is one command within a log entry: a client's accounts or
 * transfers, or an internal step such as expiring transfers.
 */
export interface SubBatch {
  readonly kind: number;
  readonly flags: number;
  readonly count: number;
  /**
   * For a command of the two-phase commit between units (shards), the number of the other unit. For
   * the command that initialises a unit, that unit's number. Otherwise 0.
   */
  readonly unit: number;
  /** Word offset of the sub-batch's body in the entry's payload. */
  readonly bodyAt: number;
}

export interface LedgerEntry {
  readonly ruleVersion: number;
  /** Low 32 bits of the timestamp (ns) that the entry's first event gets. */
  readonly timestampLo: number;
  readonly timestampHi: number;
  /**
   * Number of accounts, transfers and other operations in the log entry. Each takes one timestamp.
   */
  readonly eventCount: number;
  readonly subBatches: readonly SubBatch[];
}

/**
 * Parses and validates the structure of a log entry. Throws MalformedEntryError if it is invalid.
 * The contents of its records are checked only when it is applied.
 */
export function readEntry(payload: Uint32Array): LedgerEntry {
  if (payload.length < ENTRY_HEADER_WORDS) malformed('it has no whole header');
  if (payload.byteLength > ENTRY_BYTES_MAX) malformed(`it has ${payload.byteLength} bytes`);
  const ruleVersion = payload[EntryWord.ruleVersion]!;
  if (ruleVersion < RuleVersion.first || ruleVersion > RuleVersion.last)
    malformed(
      `its rule version is ${ruleVersion}, known are ${RuleVersion.first} to ${RuleVersion.last}`,
    );
  const subBatches: SubBatch[] = [];
  let eventCount = 0;
  let at = ENTRY_HEADER_WORDS;
  for (let i = 0; i < payload[EntryWord.subBatchCount]!; i += 1) {
    const subBatch = readSubBatch(payload, at);
    if (ruleVersion < RuleVersion.serializable && isSerializable(subBatch)) {
      malformed(`rule version ${ruleVersion} has no hints and no turns`);
    }
    if (ruleVersion < RuleVersion.notes && concernsNotes(subBatch)) {
      malformed(`rule version ${ruleVersion} has no notes`);
    }
    if (ruleVersion < RuleVersion.overdrawing && hasAny(subBatch.flags, SubBatchFlag.overdrawing)) {
      malformed(`rule version ${ruleVersion} has no overdrawing`);
    }
    if (ruleVersion < RuleVersion.horizon && subBatch.kind === SubBatchKind.horizon) {
      malformed(`rule version ${ruleVersion} has no horizon`);
    }
    subBatches.push(subBatch);
    eventCount += subBatch.count;
    at += SUB_BATCH_HEADER_WORDS + payload[at + SubBatchWord.bodyWords]!;
  }
  if (at !== payload.length) malformed(`its sub-batches end at word ${at} of ${payload.length}`);
  const first = readU64(payload, EntryWord.timestamp);
  if (first === 0n || first + BigInt(eventCount) >= 1n << 63n) {
    malformed(`its timestamps from ${first} on are out of range`);
  }
  return {
    ruleVersion,
    timestampLo: payload[EntryWord.timestamp]!,
    timestampHi: payload[EntryWord.timestamp + 1]!,
    eventCount,
    subBatches,
  };
}

function isSerializable({ kind, flags }: SubBatch): boolean {
  return kind === SubBatchKind.priorities || hasAny(flags, SubBatchFlag.hints);
}

/**
 * Returns the word offset of a batch of transfers' scheduling data: the request's age, and what its
 * earlier, unfinished transfers may still debit or credit. 0 if the batch has none.
 */
export function hintsOf({ flags, count, bodyAt }: SubBatch): number {
  return hasAny(flags, SubBatchFlag.hints) ? bodyAt + count * RECORD_WORDS : 0;
}

/**
 * Whether a log command carries or erases transfers' remittance information (notes), which older
 * rule versions don't support.
 */
export function concernsNotes({ kind, flags }: Pick<SubBatch, 'kind' | 'flags'>): boolean {
  return kind === SubBatchKind.eraseNotes || hasAny(flags, SubBatchFlag.notes);
}

/**
 * Whether a log command with this kind and these flags may create accounts that can still be
 * refused when memory is full. False if it only adds the local sub-balances of sharded accounts,
 * which another unit has already accepted.
 */
export function mayAddAccounts(kind: number, flags: number): boolean {
  const isRequested = kind === SubBatchKind.createAccounts && !hasAny(flags, SubBatchFlag.parts);
  return isRequested || kind === SubBatchKind.decide;
}

/**
 * Returns the word offset of the remittance information (notes) at the end of a batch of transfers.
 * The batch must have some.
 */
export function notesOf({ kind, count, flags, bodyAt }: SubBatch): number {
  return bodyAt + bodyWordsOf(kind, count, flags);
}

/**
 * Returns what kind of operation (CrossingKind) another unit asks this one to commit, in the
 * request item at `at`.
 */
export function kindOfItem(words: Uint32Array, at: number): number {
  return words[at + DecideItemWord.kind]! & 0xff;
}

/**
 * Validates an encoded command (sub-batch) from another server before it enters the log. Returns
 * what is wrong with it, or null if it is well formed.
 */
export function subBatchProblem(words: Uint32Array): string | null {
  try {
    readSubBatch(words, 0);
    return null;
  } catch (error) {
    if (error instanceof MalformedEntryError) return error.message;
    throw error;
  }
}

/**
 * Returns the version of the ledger's rules under which a log entry is applied, or 0 if the payload
 * is empty. Every release stores it in the first word.
 */
export function ruleVersionOf(payload: Uint8Array): number {
  return asEntryWords(payload.subarray(0, WORD_BYTES))[EntryWord.ruleVersion] ?? 0;
}

export function eventCount(payload: Uint32Array): number {
  return readEntry(payload).eventCount;
}

/** Returns an entry's payload as words: a view if the bytes are aligned, otherwise a copy. */
export function asEntryWords(payload: Uint8Array): Uint32Array {
  if (payload.byteLength % WORD_BYTES !== 0) malformed(`it has ${payload.byteLength} bytes`);
  const { buffer, byteOffset, byteLength } = payload;
  if (byteOffset % WORD_BYTES === 0) {
    return new Uint32Array(buffer, byteOffset, byteLength / WORD_BYTES);
  }
  return new Uint32Array(payload.slice().buffer);
}

function readSubBatch(payload: Uint32Array, at: number): SubBatch {
  const bodyAt = at + SUB_BATCH_HEADER_WORDS;
  if (bodyAt > payload.length) malformed(`a sub-batch header at word ${at} is cut off`);
  const kind = subBatchKindOf(payload, at);
  const flags = subBatchFlagsOf(payload, at);
  const count = payload[at + SubBatchWord.count]!;
  const unit = payload[at + SubBatchWord.unit]!;
  if (count > EVENTS_PER_REQUEST_MAX) malformed(`a sub-batch has ${count} events`);
  const isClients = kind === SubBatchKind.createAccounts || kind === SubBatchKind.createTransfers;
  const takesHints = kind === SubBatchKind.createTransfers || kind === SubBatchKind.decide;
  const hasHints = takesHints && hasAny(flags, SubBatchFlag.hints);
  const knownFlags =
    (hasHints ? SubBatchFlag.hints | SubBatchFlag.amounts | SubBatchFlag.notes : 0) |
    SubBatchFlag.balances |
    (isClients ? SubBatchFlag.imported : 0) |
    (isClients ? SubBatchFlag.overUnits : 0) |
    (kind === SubBatchKind.createTransfers
      ? SubBatchFlag.long | SubBatchFlag.notes | SubBatchFlag.overdrawing
      : 0) |
    (kind === SubBatchKind.createAccounts ? SubBatchFlag.parts : 0) |
    (mayAddAccounts(kind, flags) ? SubBatchFlag.memoryFull : 0) |
    (kind === SubBatchKind.complete ? SubBatchFlag.amounts : 0);
  if (hasAny(flags, ~knownFlags)) malformed(`a sub-batch has the flags ${flags}`);
  let bodyWords = bodyWordsOf(kind, count, flags);
  if (kind === SubBatchKind.createTransfers && hasAny(flags, SubBatchFlag.notes)) {
    bodyWords = endOfNotes(payload, bodyAt, count, bodyAt + bodyWords) - bodyAt;
  }
  if (payload[at + SubBatchWord.bodyWords] !== bodyWords || bodyAt + bodyWords > payload.length) {
    malformed(`a body of kind ${kind} with ${count} events does not have ${bodyWords} words`);
  }
  const isLocal =
    isClients ||
    kind === SubBatchKind.expire ||
    kind === SubBatchKind.compare ||
    kind === SubBatchKind.seal ||
    kind === SubBatchKind.keys ||
    kind === SubBatchKind.priorities ||
    kind === SubBatchKind.horizon ||
    kind === SubBatchKind.eraseNotes;
  const unitFits = isLocal ? unit === 0 : unit > 0 && unit <= UNIT_MAX;
  if (!unitFits) malformed(`a sub-batch of kind ${kind} names unit ${unit}`);
  if (kind === SubBatchKind.compare && (count !== 0 || flags !== 0))
    malformed('a comparison has events or flags');
  if (kind === SubBatchKind.horizon && (count !== 0 || flags !== 0))
    malformed('a horizon has events or flags');
  if (kind === SubBatchKind.seal && (count !== 1 || flags !== 0 || payload[bodyAt] === 0))
    malformed('a request for a seal has no epoch, flags, or another count than 1');
  if (kind === SubBatchKind.keys && (count !== 1 || flags !== 0))
    malformed('a key has flags, or another count than 1');
  if (kind === SubBatchKind.unitInit) {
    if (count !== 0 || flags !== 0) malformed('a unitInit has events or flags');
    if (slotsAt(payload, bodyAt).includes(0)) malformed('a slot belongs to the registry');
  }
  if (kind === SubBatchKind.decide) {
    if (payload[bodyAt + 1]! >= SEQUENCE_HIGH_END) malformed('a finished sequence is out of range');
    checkSequences(payload, bodyAt + DECIDE_HEADER_WORDS, count, DECIDE_ITEM_WORDS);
    checkCrossingKinds(payload, bodyAt + DECIDE_HEADER_WORDS, count);
  }
  if (kind === SubBatchKind.complete) {
    checkSequences(payload, bodyAt, count, COMPLETE_ITEM_WORDS);
  }
  return { kind, flags, count, unit, bodyAt };
}

function bodyWordsOf(kind: number, count: number, flags: number): number {
  const amounts = hasAny(flags, SubBatchFlag.amounts) ? count * 4 : 0;
  const hints = hasAny(flags, SubBatchFlag.hints) ? HintWord.dependencies + count : 0;
  switch (kind) {
    case SubBatchKind.unitInit:
      return SLOT_COUNT / 2;
    case SubBatchKind.createAccounts:
    case SubBatchKind.createTransfers:
      return count * RECORD_WORDS + hints + amounts;
    case SubBatchKind.decide:
      return DECIDE_HEADER_WORDS + count * DECIDE_ITEM_WORDS + amounts;
    case SubBatchKind.complete:
      return count * COMPLETE_ITEM_WORDS + amounts;
    case SubBatchKind.expire:
      return count * EXPIRE_ITEM_WORDS;
    case SubBatchKind.compare:
      return COMPARE_WORDS;
    case SubBatchKind.seal:
      return SEAL_WORDS;
    case SubBatchKind.keys:
      return KEYS_WORDS;
    case SubBatchKind.priorities:
      return count * PRIORITY_ITEM_WORDS;
    case SubBatchKind.eraseNotes:
      return count * ERASURE_WORDS;
    case SubBatchKind.horizon:
      return HORIZON_WORDS;
    default:
      return malformed(`a sub-batch is of kind ${kind}`);
  }
}

function endOfNotes(payload: Uint32Array, records: number, count: number, first: number): number {
  let at = first;
  for (let i = 0; i < count; i += 1) {
    if (!isNoted(payload, records + i * RECORD_WORDS)) continue;
    const fits = payload[at + NoteWord.contentBytes]! <= NOTE_CONTENT_BYTES_MAX;
    if (!fits || isErased(payload, at)) malformed('a note is missing, or too long');
    at = noteEnd(payload, at);
  }
  return at;
}

/**
 * Decodes the table at `at` that maps each hash slot to the unit that owns it, stored as
 * little-endian u16.
 */
export function slotsAt(payload: Uint32Array, at: number): Uint16Array {
  const slots = new Uint16Array(SLOT_COUNT);
  for (let slot = 0; slot < SLOT_COUNT; slot += 1) {
    const word = payload[at + (slot >>> 1)]!;
    slots[slot] = slot % 2 === 0 ? lowHalf(word) : highHalf(word);
  }
  return slots;
}

/** Throws unless each item begins with a sequence number from 1 to 2^53 - 1. */
function checkSequences(payload: Uint32Array, from: number, count: number, itemWords: number) {
  for (let i = 0, at = from; i < count; i += 1, at += itemWords) {
    const isSequence = !isZeroU64(payload, at) && payload[at + 1]! < SEQUENCE_HIGH_END;
    if (!isSequence) malformed('a sequence is out of range');
  }
}

function checkCrossingKinds(payload: Uint32Array, from: number, count: number): void {
  for (let i = 0, at = from; i < count; i += 1, at += DECIDE_ITEM_WORDS) {
    const kind = kindOfItem(payload, at);
    if (kind > CrossingKind.account) malformed(`a crossing is of kind ${kind}`);
    const goesOn = isChainMember(kind) && isLinked(payload, at + DecideItemWord.record);
    const isCut = i === count - 1 || kindOfItem(payload, at + DECIDE_ITEM_WORDS) !== kind;
    if (goesOn && isCut) malformed('a chain is cut off');
  }
}

function malformed(text: string): never {
  throw new MalformedEntryError(`malformed entry: ${text}`);
}
