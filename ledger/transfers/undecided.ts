/**
 * Escrow locking: no result may depend on an in-flight transfer, which may still commit or abort.
 *
 * A transfer or linked chain between units takes effect when its last unit decides it, and the
 * earlier units learn of that later. So while it is in flight, another transfer may come before or
 * after it, and it may still fail. That other transfer runs only if its result is the same in all
 * these cases, and if it does not invalidate the checks that the in-flight one has passed.
 * Otherwise it has no effect, and its sender retries it. That makes the order of decisions a serial
 * order.
 *
 * In-flight transfers give each account's available balance (headroom) a lower and an upper bound
 * (state/earmarks.ts). A transfer that fits the lower bound, or exceeds the upper one, need not
 * wait. The request's earlier, unfinished transfers widen the bounds too (dependencies.ts).
 */

import { BLOCKING } from '../block.ts';
import {
  DependencyKind,
  EXPONENT_MAX,
  exponentIn,
  hintKindIn,
  joinHints,
  ORDINARY_BITS_MAX,
} from '../dependencies.ts';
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

/**
 * The offsets and flags for the debit or the credit side of a transfer, so that one function can
 * handle either.
 */
interface Side {
  readonly isDebit: boolean;
  /** Word offset, in an account, of its pending debits (for the debit side) or pending credits. */
  readonly pending: number;
  readonly posted: number;
  /**
   * Word offset, in an account, of the balance that limits this side: posted credits for debits,
   * and posted debits for credits.
   */
  readonly funds: number;
  /**
   * Word offset, in an account's reservations, of the total by which in-flight cross-unit transfers
   * may lower the amount available to this side.
   */
  readonly lowers: number;
  readonly raises: number;
  readonly floors: number;
  /** The AccountFlag that limits this side. The fields below are TransferFlag bits. */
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
  lowers: E.lowersDebitHeadroom,
  raises: E.raisesDebitHeadroom,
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
  lowers: E.lowersCreditHeadroom,
  raises: E.raisesCreditHeadroom,
  floors: E.creditFloors,
  limit: AccountFlag.creditsMustNotExceedDebits,
  balancing: F.balancingCredit,
  closing: F.closingCredit,
  blocking: 0,
};

/**
 * Whether a transfer must wait, because its result could depend on an in-flight cross-unit transfer
 * or an earlier one of its request, or because an account is reserved for an older request. It
 * would book the u128 at `at` of `amount`. Either account may be a clearing account or NO_ACCOUNT.
 * If the amount is capped at a balance, `state.wanted` must hold the requested amount.
 */
export function mustWait(
  state: LedgerState,
  flags: number,
  debit: AccountHandle,
  credit: AccountHandle,
  amount: Uint32Array,
  at: number,
): boolean {
  const { dependencies } = state;
  return (
    state.isSerializable &&
    (waitsOn(state, debit, DEBIT, lowHalf(dependencies), flags, amount, at) ||
      waitsOn(state, credit, CREDIT, highHalf(dependencies), flags, amount, at))
  );
}

/**
 * Whether an in-flight cross-unit transfer needs the account to stay as it is, so that not even an
 * expiry may change it. Such a transfer closes, reopens or freezes the account, or takes its whole
 * available balance.
 */
export function isPinned(
  { earmarks, isSerializable }: LedgerState,
  handle: AccountHandle,
): boolean {
  return (
    isSerializable && (earmarks.count(handle, E.closers) | earmarks.count(handle, E.sweeps)) > 0
  );
}

/**
 * Returns the status for a transfer whose debit or credit account should be in this unit but is
 * missing: not found, or `undecided` (retry later) if an in-flight chain across units may be
 * creating it.
 */
export function statusOfMissing(
  state: LedgerState,
  record: Uint32Array,
  at: number,
  isDebit: boolean,
): number {
  const id = at + (isDebit ? TransferWord.debitAccountId : TransferWord.creditAccountId);
  if (state.isSerializable && state.claimedAccounts.has(record, id))
    return InternalStatus.undecided;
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
  const slot = accounts.wordOf(handle, HotWord.earmarks);
  const hint = joinHints(hinted, state.deferred.hintOf(handle));
  if ((slot | hint) === 0 || accounts.isClearing(handle)) return false;
  const priority = earmarks.words[slot + E.priority]!;
  const isNewer = priority !== 0 && olderBy(priority, ticketOf(state)) > 0;
  if (isNewer && (state.prepares || hasAny(priority, EXCLUSIVE))) return true;
  const waits =
    !isClearlyDecided(state, handle, side, hint, flags, amount, at) &&
    isUndecided(state, handle, side, hint, flags, toBigInt(amount, at));
  // Ask the leader to reserve the account for this request, unless its own earlier transfers are
  // unfinished: then that would not help.
  if (waits && hint === 0) priorities.claim(handle, ticketOf(state));
  if (!waits && priority !== 0 && !isNewer) priorities.served.add(handle);
  return waits;
}

/**
 * Fast check, without BigInt, that one side of an ordinary transfer has the same result however the
 * in-flight transfers on its account end. False means only that the exact check is needed.
 */
function isClearlyDecided(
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
  const slot = page[row + HotWord.earmarks]!;
  const accountFlags = accountFlagsAt(page, row);
  const unusual =
    (flags & (side.balancing | side.closing | side.blocking | RESOLVING)) |
    (accountFlags & AccountFlag.closed) |
    (words[slot + E.closers]! | words[slot + E.sweeps]! | words[slot + side.floors]!) |
    (page[row + side.pending + 3]! | page[row + side.posted + 3]! | amount[at + 3]!) |
    (words[slot + side.lowers + 3]! | words[slot + side.lowers + 4]!);
  if (unusual !== 0 || hintKindIn(hint) === DependencyKind.exclusive) return false;
  const limited = limitedSide(accountFlags);
  if (limited === null) return true;
  const exponent = exponentIn(hint, limited.isDebit);
  if (limited !== side && exponent === 0) return true;
  const [pending, posted] = [row + limited.pending, row + limited.posted];
  const [funds, lowers] = [row + limited.funds, slot + limited.lowers];
  const areSmall = isSmall(page, funds) && isSmall(words, lowers) && isSmall(amount, at);
  if (!areSmall || words[lowers + 4] !== 0 || exponent > 52) return false;
  if (!isSmall(page, posted) || !isSmall(page, pending)) return false;
  const headroom = smallValue(page, funds) - smallValue(page, posted) - smallValue(page, pending);
  const needed = (limited === side ? smallValue(amount, at) : 0) + (exponent && 2 ** exponent);
  return headroom - smallValue(words, lowers) >= needed;
}

/**
 * The exact check whether one side of a transfer must wait, because it and an unfinished transfer
 * on the account could change each other's results. Unfinished transfers are the in-flight
 * cross-unit ones, and earlier ones of the same request. `hint` packs upper bounds on the amounts
 * of the latter.
 */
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
  if (hintKindIn(hint) === DependencyKind.exclusive || count(E.closers) > 0) return true;
  if (count(E.sweeps) > 0 && amount > 0n) return true;
  // A freeze must not overtake transfers that have passed this account's checks, and lifting one
  // must not let the request's earlier transfers pass.
  if (hasAny(flags, side.blocking)) return isResolution ? hint !== 0 : !isQuiet;
  if (count(E.sweeps) > 0 && isResolution) return true;
  if (hasAny(accountFlags, AccountFlag.closed)) {
    // A void that reopens the account must wait for unfinished earlier transfers, which must still
    // find it closed.
    if (hasAny(flags, F.voidPendingTransfer)) return !isQuiet;
    return count(E.sides) > 0 || hintKindIn(hint) === DependencyKind.voids;
  }
  if (hasAny(flags, side.closing) && !isQuiet) return true;

  // This transfer must not provide funds to the request's earlier transfers, which would otherwise
  // be refused.
  const limited = limitedSide(accountFlags);
  const addsHeadroom = isResolution || (limited !== side && !hasAny(flags, F.pending));
  if (limited !== null && addsHeadroom && exponentIn(hint, limited.isDebit) !== 0) {
    if (boundsOf(state, handle, limited, hint).least < 0n) return true;
  }
  if (isResolution) return false;

  const { least, most, used } = boundsOf(state, handle, side, hint);
  if (count(E.sides) > 0 && used + amount >= U128_END) return true;
  if (hint !== 0 && (used + amount) >> BigInt(ORDINARY_BITS_MAX) > 0n) return true;
  if (hasAny(flags, side.balancing)) {
    const wanted = toBigInt(state.wanted, 0);
    if (capped(least, wanted) !== capped(most, wanted)) return true;
  }
  if (amount === 0n || amount <= least) return false;
  if (limited !== side) return count(side.floors) > 0;
  // An overdrawing debit always passes, but would take funds that unfinished transfers rely on.
  return side.isDebit && hasAny(flags, F.overdrawing) ? !isQuiet : amount <= most;
}

interface Bounds {
  /**
   * Lower bound on the amount that the account can still be debited (or credited), however its
   * unfinished transfers end. `most` is the upper bound.
   */
  readonly least: bigint;
  readonly most: bigint;
  /**
   * Upper bound on the account's pending plus posted debits (or credits), if all in-flight
   * cross-unit transfers commit. Used to rule out overflow.
   */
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
  const slot = page[row + HotWord.earmarks]!;
  const booked = toBigInt(page, row + side.pending) + toBigInt(page, row + side.posted);
  const used = booked + toBigInt(words, slot + side.lowers, 5);
  const funds = toBigInt(page, row + side.funds);
  const exponent = exponentIn(hint, side.isDebit);
  const preceding =
    exponent === EXPONENT_MAX ? U128_END : exponent === 0 ? 0n : 1n << BigInt(exponent);
  const isRaised =
    exponentIn(hint, !side.isDebit) !== 0 || hintKindIn(hint) !== DependencyKind.ordinary;
  const most = isRaised ? U128_END : funds - booked + toBigInt(words, slot + side.raises, 5);
  return { least: funds - used - preceding, most, used };
}

/** Returns the side on which the account has a balance limit, or null. It can't have both. */
function limitedSide(accountFlags: number): Side | null {
  if (hasAny(accountFlags, DEBIT.limit)) return DEBIT;
  return hasAny(accountFlags, CREDIT.limit) ? CREDIT : null;
}

/**
 * Returns what a transfer that is capped at a balance books: `wanted`, but at most the available
 * amount (`headroom`), and at least 0.
 */
function capped(headroom: bigint, wanted: bigint): bigint {
  if (headroom < 0n) return 0n;
  return headroom < wanted ? headroom : wanted;
}
