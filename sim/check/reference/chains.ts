import { CrossingKind, Leg, TransferFlag, TransferWord } from '../../../ledger/layout.ts';
import { InternalStatus, TransferStatus as S } from '../../../ledger/status.ts';
import { type Account, exceedsCredits, exceedsDebits } from './accounts.ts';
import { amountAt, BeyondReference, flagsAt, idKey, isZeroId, SECOND_NS } from './fields.ts';
import { holdAccount, settleAccount, tryAccount, unitsOfAccount } from './new-accounts.ts';
import { bookEnd, statusOfEnd, statusOfEndFields, statusOfFields } from './rules.ts';
import type { Open, ReferenceState } from './state.ts';
import { existsStatus, type Transfer } from './transfers.ts';

const W = TransferWord;
const F = TransferFlag;
const ENDS = F.postPendingTransfer | F.voidPendingTransfer;
const ALLOWED = F.linked | F.pending | ENDS;

/** A member stands as it came in its entry. */
export interface Member {
  /** The record is that of a transfer, or of a new account if this is CrossingKind.account. */
  readonly kind: number;
  readonly words: Uint32Array;
  readonly at: number;
}

/** A unit asks for a chain by a sequence for each member. */
export interface Asking {
  readonly home: number;
  readonly sequences: readonly number[];
}

/** The first member's own unit is asked first, then the others by number. */
export function routeOf(state: ReferenceState, members: readonly Member[]): number[] {
  const touched = new Set<number>();
  for (const { kind, words, at } of members) {
    const isAccount = kind === CrossingKind.account;
    const units = isAccount ? unitsOfAccount(state, words, at) : state.unitsOf(words, at);
    for (const unit of units) touched.add(unit);
  }
  const [first] = touched;
  touched.delete(first!);
  return [first!, ...[...touched].sort((a, b) => a - b)];
}

/** Books the member if nothing in this unit speaks against it. The caller takes a chain back. */
export function tryMember(state: ReferenceState, member: Member, isFirst: boolean): number {
  const { kind, words, at } = member;
  const status =
    kind === CrossingKind.account
      ? tryAccount(state, words, at)
      : tryTransfer(state, words, at, isFirst);
  // The first unit lets its client wait. No other unit does, or two chains could wait for each
  // other.
  const givesWay = status === InternalStatus.in_flight && !isFirst;
  return givesWay ? InternalStatus.gives_way : status;
}

function tryTransfer(
  state: ReferenceState,
  words: Uint32Array,
  at: number,
  isFirst: boolean,
): number {
  if (isFirst) {
    if ((flagsAt(words, at) & ~ALLOWED) !== 0) return S.crossing_chain_unsupported;
    if ((words[at + W.timestamp]! | words[at + W.timestamp + 1]!) !== 0) {
      return S.timestamp_must_be_zero;
    }
    if (isZeroId(words, at)) return S.id_must_not_be_zero;
  }
  if (state.openIds.has(idKey(words, at))) return InternalStatus.in_flight;
  const known = state.transfers.find(words, at);
  if (known === 'burnt') return S.id_already_failed;
  if (known !== null) {
    const status = existsStatus(words, at, known);
    if (status === S.exists) {
      state.outcome.timestampLo = known.timestampLo;
      state.outcome.timestampHi = known.timestampHi;
    }
    return status;
  }
  const fields = isFirst ? statusOfRecord(words, at) : null;
  if (fields !== null) return fields;
  return isEnd(words, at)
    ? statusOfEndHere(state, words, at, isFirst)
    : statusHere(state, words, at, isFirst);
}

function isEnd(words: Uint32Array, at: number): boolean {
  return (flagsAt(words, at) & ENDS) !== 0;
}

function statusOfRecord(words: Uint32Array, at: number): number | null {
  if (!isEnd(words, at)) return statusOfFields(words, at);
  // The gateway has found both accounts, if there is such a pending transfer.
  const isUnnamed =
    isZeroId(words, at + W.debitAccountId) || isZeroId(words, at + W.creditAccountId);
  return statusOfEndFields(words, at) ?? (isUnnamed ? S.pending_transfer_not_found : null);
}

function isHere(state: ReferenceState, { words, at }: Pick<Member, 'words' | 'at'>): boolean {
  return state.unitsOf(words, at).includes(state.unit);
}

/** This unit may have a side of the pending transfer that is ended. */
function statusOfEndHere(
  state: ReferenceState,
  words: Uint32Array,
  at: number,
  isFirst: boolean,
): number {
  if (!isHere(state, { words, at })) return S.created;
  const pendingKey = idKey(words, at + W.pendingId);
  if (state.openIds.has(pendingKey)) return InternalStatus.in_flight;
  const pending = state.transfers.find(words, at + W.pendingId);
  if (pending === null || pending === 'burnt') return S.pending_transfer_not_found;
  if (state.untold.has(pendingKey)) return InternalStatus.in_flight;
  if (pending.state === 'none') return S.pending_transfer_not_pending;
  const end = { words, at, ...timeOf(state, words, at, isFirst) };
  const status = statusOfEnd(state, end, pending);
  if (status !== null) return status;
  bookEnd(state, end, pending);
  return S.created;
}

function statusHere(
  state: ReferenceState,
  words: Uint32Array,
  at: number,
  isFirst: boolean,
): number {
  const sides = sidesOf(state, words, at);
  if (sides === null) return S.created;
  const [debit, credit] = sides;
  if (debit === null) return S.debit_account_not_found;
  if (credit === null) return S.credit_account_not_found;
  const ledger = words[at + W.ledger];
  if (debit.ledger !== ledger || credit.ledger !== ledger) {
    throw new BeyondReference('a chain over units in more than one ledger');
  }
  if (debit.closed) return S.debit_account_already_closed;
  if (credit.closed) return S.credit_account_already_closed;
  const amount = amountAt(words, at + W.amount);
  if (exceedsCredits(debit, amount)) return S.exceeds_credits;
  if (exceedsDebits(credit, amount)) return S.exceeds_debits;
  const own = timeOf(state, words, at, isFirst);
  book(state, { kind: CrossingKind.chain, words, at, amount, ...own }, [debit, credit]);
  return S.created;
}

/** The first unit gives the member its time. */
function timeOf(state: ReferenceState, words: Uint32Array, at: number, isFirst: boolean) {
  const { time, timestampLo, timestampHi } = state.now;
  if (isFirst) return { time, timestampLo, timestampHi };
  return {
    time: state.times.at(words, at + W.timestamp),
    timestampLo: words[at + W.timestamp]!,
    timestampHi: words[at + W.timestamp + 1]!,
  };
}

/**
 * A clearing account stands for an account of another unit. Null means that this unit has nothing
 * to do with the transfer.
 */
function sidesOf(
  state: ReferenceState,
  words: Uint32Array,
  at: number,
): [Account | null, Account | null] | null {
  const units = state.unitsOf(words, at);
  if (!units.includes(state.unit)) return null;
  const [debit, credit] = [W.debitAccountId, W.creditAccountId].map((word, side) =>
    units[side] === state.unit
      ? state.accounts.find(words, at + word)
      : state.clearing(words[at + W.ledger]!, units[side]!),
  );
  return [debit!, credit!];
}

function book(state: ReferenceState, of: Open, accounts: readonly [Account, Account]): void {
  const { words, at, amount, time } = of;
  const [debitUnit, creditUnit] = state.unitsOf(words, at);
  const isWhole = debitUnit === creditUnit;
  const isFar = debitUnit !== state.unit;
  const isPending = (flagsAt(words, at) & F.pending) !== 0;
  const timeout = words[at + W.timeout]!;
  state.addTransfer({
    ...of,
    pending: null,
    state: isPending ? 'pending' : 'none',
    deadline: isPending && timeout > 0 && !isFar ? time + timeout * SECOND_NS : Infinity,
    crossed: isWhole ? null : { otherUnit: isFar ? debitUnit : creditUnit, isFar },
  });
  const leg = isWhole ? Leg.both : isFar ? Leg.far : Leg.home;
  state.addRow(leg, of, accounts, amount, isPending ? [amount, 0] : [0, amount]);
}

/** All of the chain fits here, so what it will move is earmarked, and the next unit is asked. */
export function openMember(
  state: ReferenceState,
  { kind, words, at }: Member,
  next: number,
  asking: Asking | null,
  i: number,
): number {
  const { timestampLo, timestampHi } = state.now;
  const own = timeOf(state, words, at, asking === null);
  const isAccount = kind === CrossingKind.account;
  const amount = isAccount ? 0 : amountAt(words, at + W.amount);
  const askedBy = asking && { home: asking.home, sequence: asking.sequences[i]! };
  const open: Open = { kind, words, at, amount, ...own, askedBy };
  state.openCrossing(next, open);
  if (isAccount) holdAccount(state, words, at);
  else holdTransfer(state, open);
  if (askedBy !== null) {
    const { unit, sequence } = state.outcome;
    const status = InternalStatus.crossing_opened;
    const decision = { status, timestampLo, timestampHi, own: { unit, sequence } };
    state.decisionsOf(askedBy.home).set(askedBy.sequence, decision);
  }
  return InternalStatus.crossing_opened;
}

function holdTransfer(state: ReferenceState, open: Open): void {
  const { words, at, amount } = open;
  state.openIds.add(idKey(words, at));
  // What a post or void ends stays reserved, and nobody else ends it.
  if (!isEnd(words, at)) earmark(state, open, amount);
  else if (isHere(state, open)) state.untold.add(idKey(words, at + W.pendingId));
}

/** The amount counts as pending from now on; a negative one ends that. */
export function earmark(
  state: ReferenceState,
  { words, at }: Pick<Member, 'words' | 'at'>,
  amount: number,
): void {
  const sides = sidesOf(state, words, at);
  if (sides === null) return;
  sides[0]!.debitsEarmarked += amount;
  sides[1]!.creditsEarmarked += amount;
}

function settleEnd(state: ReferenceState, open: Open, status: number): void {
  if (!isHere(state, open)) return;
  const pendingId = open.at + W.pendingId;
  state.untold.delete(idKey(open.words, pendingId));
  if (status !== S.created) return;
  bookEnd(state, open, state.transfers.find(open.words, pendingId) as Transfer);
}

/**
 * The chain is decided, so the member is booked, or was never there. `booked` may be less than was
 * earmarked.
 */
export function settleMember(
  state: ReferenceState,
  open: Open,
  status: number,
  booked = open.amount,
): void {
  const { kind, askedBy } = open;
  if (kind === CrossingKind.account) settleAccount(state, open, status);
  else settleTransfer(state, open, status, booked);
  if (askedBy == null) return;
  const { timestampLo, timestampHi } = state.now;
  state.decisionsOf(askedBy.home).set(askedBy.sequence, { status, timestampLo, timestampHi });
}

function settleTransfer(state: ReferenceState, open: Open, status: number, booked: number): void {
  const { words, at, amount } = open;
  state.openIds.delete(idKey(words, at));
  if (isEnd(words, at)) settleEnd(state, open, status);
  else {
    earmark(state, open, -amount);
    const sides = sidesOf(state, words, at);
    if (status === S.created && sides !== null) {
      book(state, { ...open, amount: booked }, [sides[0]!, sides[1]!]);
    }
  }
  state.burnIfTransient(status, words, at);
}
