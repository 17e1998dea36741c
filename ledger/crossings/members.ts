import { hintsOf, kindOfItem, type SubBatch } from '../entry.ts';
import { flagsOfItem, hasAny, isLinked, lowHalf, ticketOfItem } from '../fields.ts';
import {
  CrossingKind,
  DECIDE_DOUBT_WORD,
  DECIDE_HEADER_WORDS,
  DECIDE_ITEM_WORDS,
  DecideItemWord,
  HintWord,
  OpenFlag,
  RECORD_WORDS,
  SubBatchFlag,
  SubBatchKind,
  TransferWord,
} from '../layout.ts';
import { balances } from '../row-kind.ts';
import { copy } from '../u128.ts';
import { readSafeU64 } from '../words.ts';

export { isLinked };

/** These flags pass from one unit to the next. The others are each unit's own. */
const PASSED_ON = OpenFlag.doomed | OpenFlag.otherLedger | OpenFlag.guessed;
const NO_AMOUNTS = new Uint32Array(0);

/** A chain lies in an entry as records that are `stride` words apart. */
export interface Members {
  /** The kind is CrossingKind.chain or CrossingKind.account. */
  readonly kind: number;
  readonly words: Uint32Array;
  /** The first record is at this word. */
  readonly at: number;
  readonly stride: number;
  readonly count: number;
  /** The first member is event number `event` of its entry. */
  readonly event: number;
  /** These are the chain's hints (HintWord). */
  readonly ticket: number;
  readonly doubt: number;
  readonly earlier: Int32Array;
  /** Each member has these bits of OpenFlag, and its leg is on this clearing account here. */
  readonly flags: Uint8Array;
  readonly clearings: Uint8Array;
  /**
   * If any member balances, each has a u128 in both: what it is to move as far as is known, and what
   * it has asked for.
   */
  readonly amounts: Uint32Array;
  readonly requested: Uint32Array;
}

/** Reads the chain that begins with event `first` of a gateway's sub-batch. */
export function requestedMembers(
  subBatch: SubBatch,
  words: Uint32Array,
  first: number,
  event: number,
): Members {
  const isAccounts = subBatch.kind === SubBatchKind.createAccounts;
  const kind = isAccounts ? CrossingKind.account : CrossingKind.chain;
  const at = subBatch.bodyAt + first * RECORD_WORDS;
  const hints = hintsOf(subBatch);
  const ticket = hints === 0 ? 0 : lowHalf(words[hints + HintWord.ticket]!);
  const doubt = hints === 0 ? 0 : words[hints + HintWord.doubt]!;
  const left = subBatch.count - first;
  const members = membersAt(kind, words, at, RECORD_WORDS, left, event + first, ticket, doubt);
  if (hints === 0) return members;
  const earlier = hints + HintWord.earlier + first;
  members.earlier.set(words.subarray(earlier, earlier + members.count));
  const amounts = hints + HintWord.earlier + subBatch.count + first * 4;
  takeAmounts(subBatch, words, amounts, members.amounts);
  return members;
}

/** Reads the chain that begins with item `first` of a `decide`. */
export function askedMembers(
  subBatch: SubBatch,
  words: Uint32Array,
  first: number,
  event: number,
): Members {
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
    hasAny(subBatch.flags, SubBatchFlag.hints) ? words[subBatch.bodyAt + DECIDE_DOUBT_WORD]! : 0,
  );
  for (let i = 0, at = item; i < members.count; i += 1, at += DECIDE_ITEM_WORDS) {
    members.flags[i] = flagsOfItem(words, at) & PASSED_ON;
    members.earlier[i] = words[at + DecideItemWord.earlier]!;
  }
  const amounts = items + subBatch.count * DECIDE_ITEM_WORDS + first * 4;
  takeAmounts(subBatch, words, amounts, members.requested);
  return members;
}

/** Returns the sequence of a member that another unit has sent. */
export function sequenceOf({ words, at, stride }: Members, member: number): number {
  return readSafeU64(words, at + member * stride - DecideItemWord.record + DecideItemWord.sequence);
}

/** The chain ends with the first of `countMax` records that isn't linked. */
function membersAt(
  kind: number,
  words: Uint32Array,
  at: number,
  stride: number,
  countMax: number,
  event: number,
  ticket: number,
  doubt: number,
): Members {
  let count = 1;
  while (count < countMax && isLinked(words, at + (count - 1) * stride)) count += 1;
  let amounts = NO_AMOUNTS;
  for (let i = 0; i < count && kind === CrossingKind.chain; i += 1) {
    if (!balances(words, at + i * stride)) continue;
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
    doubt,
    earlier: new Int32Array(count),
    flags: new Uint8Array(count),
    clearings: new Uint8Array(count),
    amounts,
    requested: amounts === NO_AMOUNTS ? amounts : amounts.slice(),
  };
}

function takeAmounts({ flags }: SubBatch, words: Uint32Array, at: number, into: Uint32Array): void {
  if (hasAny(flags, SubBatchFlag.amounts)) into.set(words.subarray(at, at + into.length));
}
