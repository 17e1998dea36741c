/**
 * No result may rest on undecided money. A transfer or chain between units takes effect at the
 * moment at which its last unit decides it, and the units before that learn of it later. So while a
 * crossing is open, an event may come before it or after it, and it may yet fail. The event runs
 * only if its result is the same in all these cases, and if it leaves the crossing's result as it
 * was found. Otherwise it does nothing, and its gateway sends it again. That makes the order of
 * decisions a serial order.
 *
 * This is escrow locking: open crossings give each account's room a lower and an upper bound
 * (state/earmarks.ts), and an event that fits the lower one, or exceeds the upper one, is decided.
 * Earlier events of the same request that are not finished widen the bounds too (earlier.ts).
 */

import { BLOCKING } from '../block.ts';
import {
  Earlier,
  EXPONENT_MAX,
  exponentIn,
  joinHints,
  kindIn,
  ORDINARY_BITS_MAX,
} from '../earlier.ts';
import { hasAny, highHalf, lowHalf, RESOLVING } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { AccountFlag, TransferFlag, TransferWord } from '../layout.ts';
import { accountFlagsAt, HotWord } from '../state/account-store.ts';
import { EarmarkWord } from '../state/earmarks.ts';
import { EXCLUSIVE, olderBy, ticketOf } from '../state/priorities.ts';
import type { LedgerState } from '../state/state.ts';
import { InternalStatus, TransferStatus } from '../status.ts';
import { isSmall, smallValue, toBigInt } from '../u128.ts';

const F = TransferFlag;
const E = EarmarkWord;
const U128_END = 1n << 128n;

/** Where the rules find what concerns the debit side of a transfer, or its credit side. */
interface Side {
  readonly isDebit: boolean;
  /** These are words of HotWord. `funds` is what the other side has posted. */
  readonly pending: number;
  readonly posted: number;
  readonly funds: number;
  /** These are words of EarmarkWord. */
  readonly lowers: number;
  readonly raises: number;
  readonly floors: number;
  /** This is an AccountFlag, and the others are of TransferFlag. */
  readonly limit: number;
  readonly balancing: number;
  readonly closing: number;
  readonly blocking: number;
}

export const DEBIT: Side = {
  isDebit: true,
  pending: HotWord.debitsPending,
  posted: HotWord.debitsPosted,
  funds: HotWord.creditsPosted,
  lowers: E.lowersDebitRoom,
  raises: E.raisesDebitRoom,
  floors: E.debitFloors,
  limit: AccountFlag.debitsMustNotExceedCredits,
  balancing: F.balancingDebit,
  closing: F.closingDebit,
  blocking: BLOCKING,
};
export const CREDIT: Side = {
  isDebit: false,
  pending: HotWord.creditsPending,
  posted: HotWord.creditsPosted,
  funds: HotWord.debitsPosted,
  lowers: E.lowersCreditRoom,
  raises: E.raisesCreditRoom,
  floors: E.creditFloors,
  limit: AccountFlag.creditsMustNotExceedDebits,
  balancing: F.balancingCredit,
  closing: F.closingCredit,
  blocking: 0,
};

/**
 * Tells whether a transfer with these flags, which would book the amount at `at`, must wait. Either
 * account may be a clearing account or NO_ACCOUNT. If it balances, `state.asked` has its own amount.
 */
export function mustWait(
  state: LedgerState,
  flags: number,
  debit: AccountHandle,
  credit: AccountHandle,
  amount: Uint32Array,
  at: number,
): boolean {
  const { earlier } = state;
  return (
    state.isSerializable &&
    (waitsOn(state, debit, DEBIT, lowHalf(earlier), flags, amount, at) ||
      waitsOn(state, credit, CREDIT, highHalf(earlier), flags, amount, at))
  );
}

/** An open crossing relies on the account as it is, so not even an expiry may change it. */
export function isPinned(
  { earmarks, isSerializable }: LedgerState,
  handle: AccountHandle,
): boolean {
  return (
    isSerializable && (earmarks.count(handle, E.closers) | earmarks.count(handle, E.sweeps)) > 0
  );
}

/** Returns the status of a transfer whose account is not here: an open chain may be creating it. */
export function statusOfMissing(
  state: LedgerState,
  record: Uint32Array,
  at: number,
  isDebit: boolean,
): number {
  const id = at + (isDebit ? TransferWord.debitAccountId : TransferWord.creditAccountId);
  if (state.isSerializable && state.comingAccounts.has(record, id)) return InternalStatus.undecided;
  return isDebit ? TransferStatus.debit_account_not_found : TransferStatus.credit_account_not_found;
}

function waitsOn(
  state: LedgerState,
  handle: AccountHandle,
  side: Side,
  hinted: number,
  flags: number,
  amount: Uint32Array,
  at: number,
): boolean {
  if (handle === NO_ACCOUNT) return false;
  const { accounts, earmarks, priorities } = state;
  const place = accounts.wordOf(handle, HotWord.earmarks);
  const hint = joinHints(hinted, state.deferred.hintOf(handle));
  if ((place | hint) === 0 || accounts.isClearing(handle)) return false;
  const priority = earmarks.words[place + E.priority]!;
  const isNewer = priority !== 0 && olderBy(priority, ticketOf(state)) > 0;
  if (isNewer && (state.prepares || hasAny(priority, EXCLUSIVE))) return true;
  const waits =
    !isPlainlyDecided(state, handle, side, hint, flags, amount, at) &&
    isUndecided(state, handle, side, hint, flags, toBigInt(amount, at));
  // An event that follows others of its request has no use for a turn before those are finished.
  if (waits && hint === 0) priorities.claim(handle, ticketOf(state));
  if (!waits && priority !== 0 && !isNewer) priorities.served.add(handle);
  return waits;
}

/** Spares ordinary transfers of ordinary amounts the arithmetic of `isUndecided`. */
function isPlainlyDecided(
  { accounts, earmarks: { words } }: LedgerState,
  handle: AccountHandle,
  side: Side,
  hint: number,
  flags: number,
  amount: Uint32Array,
  at: number,
): boolean {
  const page = accounts.pageOf(handle);
  const row = accounts.offsetOf(handle);
  const place = page[row + HotWord.earmarks]!;
  const accountFlags = accountFlagsAt(page, row);
  const unusual =
    (flags & (side.balancing | side.closing | side.blocking | RESOLVING)) |
    (accountFlags & AccountFlag.closed) |
    (words[place + E.closers]! | words[place + E.sweeps]! | words[place + side.floors]!) |
    (page[row + side.pending + 3]! | page[row + side.posted + 3]! | amount[at + 3]!) |
    (words[place + side.lowers + 3]! | words[place + side.lowers + 4]!);
  if (unusual !== 0 || kindIn(hint) === Earlier.exclusive) return false;
  const limited = limitedSide(accountFlags);
  if (limited === null) return true;
  const exponent = exponentIn(hint, limited.isDebit);
  if (limited !== side && exponent === 0) return true;
  const [pending, posted] = [row + limited.pending, row + limited.posted];
  const [funds, lowers] = [row + limited.funds, place + limited.lowers];
  const areSmall = isSmall(page, funds) && isSmall(words, lowers) && isSmall(amount, at);
  if (!areSmall || words[lowers + 4] !== 0 || exponent > 52) return false;
  if (!isSmall(page, posted) || !isSmall(page, pending)) return false;
  const room = smallValue(page, funds) - smallValue(page, posted) - smallValue(page, pending);
  const needed = (limited === side ? smallValue(amount, at) : 0) + (exponent && 2 ** exponent);
  return room - smallValue(words, lowers) >= needed;
}

function isUndecided(
  state: LedgerState,
  handle: AccountHandle,
  side: Side,
  hint: number,
  flags: number,
  amount: bigint,
): boolean {
  const { accounts, earmarks } = state;
  const count = (word: number) => earmarks.count(handle, word);
  const accountFlags = accountFlagsAt(accounts.pageOf(handle), accounts.offsetOf(handle));
  const isResolution = hasAny(flags, RESOLVING);
  const isQuiet = count(E.sides) === 0 && hint === 0;
  if (kindIn(hint) === Earlier.exclusive || count(E.closers) > 0) return true;
  if (count(E.sweeps) > 0 && amount > 0n) return true;
  // A block must not overtake what has passed this account, nor a lift let earlier events in.
  if (hasAny(flags, side.blocking)) return isResolution ? hint !== 0 : !isQuiet;
  if (count(E.sweeps) > 0 && isResolution) return true;
  if (hasAny(accountFlags, AccountFlag.closed)) {
    // A void that opens the account again must not let earlier events in.
    if (hasAny(flags, F.voidPendingTransfer)) return !isQuiet;
    return count(E.sides) > 0 || kindIn(hint) === Earlier.voids;
  }
  if (hasAny(flags, side.closing) && !isQuiet) return true;

  // The event must not make room for earlier ones that would not have had it.
  const limited = limitedSide(accountFlags);
  const makesRoom = isResolution || (limited !== side && !hasAny(flags, F.pending));
  if (limited !== null && makesRoom && exponentIn(hint, limited.isDebit) !== 0) {
    if (boundsOf(state, handle, limited, hint).least < 0n) return true;
  }
  if (isResolution) return false;

  const { least, most, used } = boundsOf(state, handle, side, hint);
  if (count(E.sides) > 0 && used + amount >= U128_END) return true;
  if (hint !== 0 && (used + amount) >> BigInt(ORDINARY_BITS_MAX) > 0n) return true;
  if (hasAny(flags, side.balancing)) {
    const asked = toBigInt(state.asked, 0);
    if (within(least, asked) !== within(most, asked)) return true;
  }
  if (amount === 0n || amount <= least) return false;
  if (limited !== side) return count(side.floors) > 0;
  // An overdrawing debit passes in any case, but would take the room that others were found to have.
  return side.isDebit && hasAny(flags, F.overdrawing) ? !isQuiet : amount <= most;
}

interface Bounds {
  /** However open crossings and earlier events end, the side's room is between these two. */
  readonly least: bigint;
  readonly most: bigint;
  /** Its pending and posted amounts together become no more than this by open crossings. */
  readonly used: bigint;
}

function boundsOf(
  { accounts, earmarks: { words } }: LedgerState,
  handle: AccountHandle,
  side: Side,
  hint: number,
): Bounds {
  const page = accounts.pageOf(handle);
  const row = accounts.offsetOf(handle);
  const place = page[row + HotWord.earmarks]!;
  const booked = toBigInt(page, row + side.pending) + toBigInt(page, row + side.posted);
  const used = booked + toBigInt(words, place + side.lowers, 5);
  const funds = toBigInt(page, row + side.funds);
  const exponent = exponentIn(hint, side.isDebit);
  const earlier =
    exponent === EXPONENT_MAX ? U128_END : exponent === 0 ? 0n : 1n << BigInt(exponent);
  const isRaised = exponentIn(hint, !side.isDebit) !== 0 || kindIn(hint) !== Earlier.plain;
  const most = isRaised ? U128_END : funds - booked + toBigInt(words, place + side.raises, 5);
  return { least: funds - used - earlier, most, used };
}

/** An account has one limit at most. */
function limitedSide(accountFlags: number): Side | null {
  if (hasAny(accountFlags, DEBIT.limit)) return DEBIT;
  return hasAny(accountFlags, CREDIT.limit) ? CREDIT : null;
}

/** A balancing transfer books this much of that room. */
function within(room: bigint, asked: bigint): bigint {
  if (room < 0n) return 0n;
  return room < asked ? room : asked;
}
