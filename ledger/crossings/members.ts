import { hintsOf, kindOfItem, type SubBatch } from '../entry.ts';
import { flagsOfItem, hasAny, isLinked, lowHalf, ticketOfItem } from '../fields.ts';
import {
  CrossingKind,
  DECIDE_HEADER_WORDS,
  DECIDE_ITEM_WORDS,
  DECIDE_PROVISIONAL_WORD,
  DecideItemWord,
  HintWord,
  OpenFlag,
  RECORD_WORDS,
  SubBatchFlag,
  SubBatchKind,
  TransferWord,
} from '../layout.ts';
import { isBalancing } from '../row-kind.ts';
import { copy } from '../u128.ts';
import { readSafeU64 } from '../words.ts';

/**
 * The flags of an in-flight linked transfer that are forwarded with it to the next unit. Its other
 * flags are local to each unit.
 */
const PASSED_ON = OpenFlag.confirming | OpenFlag.otherLedger | OpenFlag.guessed;
const NO_AMOUNTS = new Uint32Array(0);

/**
 * The transfers or accounts (members) of one atomic linked chain that spans units: their records in
 * a log entry, `stride` words apart, and this unit's working state for each.
 */
export interface ChainMembers {
  /** CrossingKind.chain for transfers, or CrossingKind.account for new accounts. */
  readonly kind: number;
  readonly words: Uint32Array;
  /** Offset of the first record in `words`. */
  readonly at: number;
  readonly stride: number;
  readonly count: number;
  /** Index of the chain's first transfer or account among all operations of its log entry. */
  readonly event: number;
  /**
   * The request's age: a 16-bit time at which a unit first saw it. Older requests go first on
   * contended accounts. 0: the request is new.
   */
  readonly ticket: number;
  /**
   * Nonzero if one unit has already refused the chain, which is now only checked for a refusal of
   * higher precedence. Packs that first refusal's status, unit and index in the chain.
   */
  readonly provisional: number;
  /**
   * For each transfer of the chain, packed bounds on what the request's earlier, unfinished
   * transfers may still debit or credit to its accounts.
   */
  readonly dependencies: Int32Array;
  /**
   * For each transfer of the chain, the flags (OpenFlag) that are stored with it while it is in
   * flight.
   */
  readonly flags: Uint8Array;
  /**
   * For each transfer of the chain, the number of the local clearing account that takes its side in
   * another unit.
   */
  readonly clearings: Uint8Array;
  /**
   * For each transfer that is capped at an account's balance, the amount (u128) that it is
   * currently assumed to move. Indexed like the chain, and empty if it has no such transfer.
   */
  readonly amounts: Uint32Array;
  /**
   * For each transfer that is capped at an account's balance, the amount (u128) that the client
   * requested. Indexed like the chain, and empty if it has no such transfer.
   */
  readonly requested: Uint32Array;
}

/**
 * Parses the linked chain that starts at record `first` of a client's batch, and spans units.
 * `event` is the index of the batch's first record among all operations of the log entry.
 */
export function requestedMembers(
  subBatch: SubBatch,
  words: Uint32Array,
  first: number,
  event: number,
): ChainMembers {
  const isAccounts = subBatch.kind === SubBatchKind.createAccounts;
  const kind = isAccounts ? CrossingKind.account : CrossingKind.chain;
  const at = subBatch.bodyAt + first * RECORD_WORDS;
  const hints = hintsOf(subBatch);
  const ticket = hints === 0 ? 0 : lowHalf(words[hints + HintWord.ticket]!);
  const provisional = hints === 0 ? 0 : words[hints + HintWord.provisional]!;
  const left = subBatch.count - first;
  const members = membersAt(
    kind,
    words,
    at,
    RECORD_WORDS,
    left,
    event + first,
    ticket,
    provisional,
  );
  if (hints === 0) return members;
  const dependencies = hints + HintWord.dependencies + first;
  members.dependencies.set(words.subarray(dependencies, dependencies + members.count));
  const amounts = hints + HintWord.dependencies + subBatch.count + first * 4;
  takeAmounts(subBatch, words, amounts, members.amounts);
  return members;
}

/**
 * Parses the linked chain that starts at item `first` of a batch that another unit has forwarded.
 * `event` is the index of the batch's first item among all operations of the log entry.
 */
export function forwardedMembers(
  subBatch: SubBatch,
  words: Uint32Array,
  first: number,
  event: number,
): ChainMembers {
  const items = subBatch.bodyAt + DECIDE_HEADER_WORDS;
  const item = items + first * DECIDE_ITEM_WORDS;
  const members = membersAt(
    kindOfItem(words, item),
    words,
    item + DecideItemWord.record,
    DECIDE_ITEM_WORDS,
    subBatch.count - first,
    event + first,
    ticketOfItem(words, item),
    hasAny(subBatch.flags, SubBatchFlag.hints)
      ? words[subBatch.bodyAt + DECIDE_PROVISIONAL_WORD]!
      : 0,
  );
  for (let i = 0, at = item; i < members.count; i += 1, at += DECIDE_ITEM_WORDS) {
    members.flags[i] = flagsOfItem(words, at) & PASSED_ON;
    members.dependencies[i] = words[at + DecideItemWord.dependencies]!;
  }
  const amounts = items + subBatch.count * DECIDE_ITEM_WORDS + first * 4;
  takeAmounts(subBatch, words, amounts, members.requested);
  return members;
}

/**
 * Returns the sequence number under which the previous unit forwarded item `member` of a linked
 * chain, and expects its decision. Only for chains that came from another unit.
 */
export function sequenceOf({ words, at, stride }: ChainMembers, member: number): number {
  return readSafeU64(words, at + member * stride - DecideItemWord.record + DecideItemWord.sequence);
}

/**
 * Reads a chain from the record at `at` up to the first record that is not linked, or `countMax`
 * records.
 */
function membersAt(
  kind: number,
  words: Uint32Array,
  at: number,
  stride: number,
  countMax: number,
  event: number,
  ticket: number,
  provisional: number,
): ChainMembers {
  let count = 1;
  while (count < countMax && isLinked(words, at + (count - 1) * stride)) count += 1;
  let amounts = NO_AMOUNTS;
  for (let i = 0; i < count && kind === CrossingKind.chain; i += 1) {
    if (!isBalancing(words, at + i * stride)) continue;
    if (amounts === NO_AMOUNTS) amounts = new Uint32Array(count * 4);
    copy(words, at + i * stride + TransferWord.amount, amounts, i * 4);
  }
  return {
    kind,
    words,
    at,
    stride,
    count,
    event,
    ticket,
    provisional,
    dependencies: new Int32Array(count),
    flags: new Uint8Array(count),
    clearings: new Uint8Array(count),
    amounts,
    requested: amounts === NO_AMOUNTS ? amounts : amounts.slice(),
  };
}

function takeAmounts({ flags }: SubBatch, words: Uint32Array, at: number, into: Uint32Array): void {
  if (hasAny(flags, SubBatchFlag.amounts)) into.set(words.subarray(at, at + into.length));
}
