/**
 * In a consistent snapshot of all units (cut), a cross-unit transaction may be booked in only some
 * of its units. A transfer or linked chain takes effect when the last unit on its route decides it.
 * This file computes per-account adjustments: they add what is missing of the transactions that
 * have taken effect within the snapshot, and remove what is visible of those that have not.
 */
import { crossingKindOf, isEarmarking } from '../crossing-kind.ts';
import { flagsOf } from '../fields.ts';
import {
  CrossingKind,
  DECISION_ROW_WORDS,
  DecisionRowWord,
  OPEN_ROW_WORDS,
  OpenRowWord,
  RECORD_WORDS,
  TransferFlag,
  TransferWord,
} from '../layout.ts';
import { balancesBoth, startsAtCredit } from '../row-kind.ts';
import { creditHome, debitHome } from '../spread.ts';
import type { Seal } from '../state/seals.ts';
import { u128Words } from '../u128.ts';
import { readSafeU64, readU64 } from '../words.ts';

/** Returns the unit of the account whose id is at that offset. */
export type UnitOf = (words: Uint32Array, at: number) => number;

/** The 4 balances of an account, or their totals over several accounts, in minor units. */
export interface BalanceSums {
  debitsPending: bigint;
  debitsPosted: bigint;
  creditsPending: bigint;
  creditsPosted: bigint;
}

/**
 * An adjustment to one account's balances in a cluster-wide snapshot, so that a cross-unit transfer
 * that was in flight counts on both sides or on neither. The amounts are to be added, and may be
 * negative.
 */
export interface CutAdjustment extends Readonly<BalanceSums> {
  /**
   * The unit (shard) that holds the account to adjust. If the account's balance is split over all
   * units, the unit whose portion is adjusted.
   */
  readonly unit: number;
  readonly accountId: bigint;
  readonly side: 'debit' | 'credit';
  /** The unit of the transfer's other account. May equal `unit`. */
  readonly otherUnit: number;
  readonly ledger: number;
}

/**
 * The packed row of a cross-unit transfer that was in flight at a snapshot, with the unit that was
 * waiting for its outcome.
 */
export interface OpenRow {
  readonly unit: number;
  readonly row: Uint32Array;
}

type Side = CutAdjustment['side'];
type Change = { readonly pending: bigint; readonly posted: bigint };

const F = TransferFlag;
/** The special amount (the u128 maximum) that means "post the whole pending amount". */
const ALL = 2n ** 128n - 1n;

/**
 * Returns the adjustments after which the balances of a cluster-wide snapshot show each cross-unit
 * transaction either completely or not at all. `seals` has each unit's recorded state at that
 * snapshot, from unit 1 on.
 */
export function settleCut(seals: readonly Seal[], unitOf: UnitOf): CutAdjustment[] {
  const decisionOf = decisionsIn(seals);
  const settlements: CutAdjustment[] = [];
  for (const open of openRows(seals)) {
    const kind = crossingKindOf(open.row);
    const decided = decisionOf(open);
    if (kind === CrossingKind.transfer) {
      const record = recordOf(open.row, null);
      const side = startsAtCredit(record) ? 'credit' : 'debit';
      settlements.push(settlementOf(record, side, ofHold(record, decided !== null), unitOf));
    } else if (isEarmarking(kind)) {
      if (decided === null) continue;
      const record = recordOf(open.row, decided);
      for (const side of ['debit', 'credit'] as const) {
        if (unitOfSide(record, side, unitOf) !== open.unit) continue;
        settlements.push(settlementOf(record, side, ofBooking(open.row, record), unitOf));
      }
    } else if (decided === null) {
      // This unit has already booked a post, void or expiry, which the credit account's unit can't
      // refuse.
      const record = recordOf(open.row, null);
      settlements.push(settlementOf(record, 'credit', ofBooking(open.row, record), unitOf));
    }
  }
  return settlements;
}

export function* openRows(seals: readonly Seal[]): Generator<OpenRow> {
  for (const [i, { opened }] of seals.entries()) {
    for (let at = 0; at < opened.length; at += OPEN_ROW_WORDS) {
      yield { unit: i + 1, row: opened.subarray(at, at + OPEN_ROW_WORDS) };
    }
  }
}

/**
 * A cross-unit transfer takes effect when the last of the units that it passes through books it.
 * Returns a function that tells whether this has happened to an in-flight transfer, within a
 * snapshot of all units (`seals`).
 * Its result is null if not, which includes a refusal. Otherwise it is the booked amount for a
 * balancing transfer that both accounts' balances limit, and 0 for any other.
 */
function decisionsIn(seals: readonly Seal[]): (open: OpenRow) => bigint | null {
  const booked = new Map<string, bigint>();
  for (const [i, { decisions }] of seals.entries()) {
    for (let at = 0; at < decisions.length; at += DECISION_ROW_WORDS) {
      const requester = decisions[at + DecisionRowWord.homeUnit]!;
      const key = keyOf(requester, i + 1, decisions, at + DecisionRowWord.sequence);
      booked.set(key, u128At(decisions, at + DecisionRowWord.amount));
    }
  }
  const passedOn = new Map<string, string>();
  for (const open of openRows(seals)) {
    const requester = open.row[OpenRowWord.requester]!;
    if (requester === 0) continue;
    passedOn.set(
      keyOf(requester, open.unit, open.row, OpenRowWord.requesterSequence),
      ownKeyOf(open),
    );
  }
  return (open) => {
    let key = ownKeyOf(open);
    while (passedOn.has(key)) key = passedOn.get(key)!;
    return booked.get(key) ?? null;
  };
}

function ownKeyOf({ unit, row }: OpenRow): string {
  return keyOf(unit, row[OpenRowWord.farUnit]!, row, OpenRowWord.sequence);
}

function keyOf(requester: number, target: number, words: Uint32Array, sequenceAt: number): string {
  return `${requester}/${target}/${readSafeU64(words, sequenceAt)}`;
}

/**
 * Returns a copy of the in-flight cross-unit transfer in `row`, with the amount that is actually
 * booked in place of the requested one. `decided` is the amount recorded by the unit that decides
 * the transfer, or null if that unit has not booked it.
 */
function recordOf(row: Uint32Array, decided: bigint | null): Uint32Array {
  const record = row.slice(OpenRowWord.record, OpenRowWord.record + RECORD_WORDS);
  const flags = flagsOf(record);
  const takesAll =
    (flags & F.voidPendingTransfer) !== 0 ||
    ((flags & F.postPendingTransfer) !== 0 && u128At(record, TransferWord.amount) === ALL);
  if (takesAll) {
    record.set(row.subarray(OpenRowWord.released, OpenRowWord.released + 4), TransferWord.amount);
  } else if (
    decided !== null &&
    crossingKindOf(row) === CrossingKind.earmarked &&
    balancesBoth(record)
  ) {
    record.set(u128Words(decided), TransferWord.amount);
  }
  return record;
}

/**
 * While a cross-unit transfer is in flight, the unit that started it shows the amount as pending on
 * its account. Returns the correction to that account's balances. If the transfer has taken effect
 * (`counts`), the amount moves to posted, unless the client asked for a pending transfer. If it has
 * not, the pending amount is removed.
 */
function ofHold(record: Uint32Array, counts: boolean): Change {
  const amount = u128At(record, TransferWord.amount);
  if (!counts) return { pending: -amount, posted: 0n };
  const posted = (flagsOf(record) & F.pending) === 0 ? amount : 0n;
  return { pending: -posted, posted };
}

/**
 * Returns the change to pending and posted balances that an in-flight cross-unit transfer will make
 * on an account whose unit has not booked it yet.
 */
function ofBooking(row: Uint32Array, record: Uint32Array): Change {
  const flags = flagsOf(record);
  const amount = u128At(record, TransferWord.amount);
  const pending = -u128At(row, OpenRowWord.released);
  if (crossingKindOf(row) === CrossingKind.expiry || (flags & F.voidPendingTransfer) !== 0) {
    return { pending, posted: 0n };
  }
  if ((flags & F.postPendingTransfer) !== 0) return { pending, posted: amount };
  if ((flags & F.pending) === 0) return { pending: 0n, posted: amount };
  return { pending: amount, posted: 0n };
}

function settlementOf(
  record: Uint32Array,
  side: Side,
  { pending, posted }: Change,
  unitOf: UnitOf,
): CutAdjustment {
  const isDebit = side === 'debit';
  return {
    unit: unitOfSide(record, side, unitOf),
    accountId: u128At(record, isDebit ? TransferWord.debitAccountId : TransferWord.creditAccountId),
    side,
    otherUnit: unitOfSide(record, isDebit ? 'credit' : 'debit', unitOf),
    ledger: record[TransferWord.ledger]!,
    debitsPending: isDebit ? pending : 0n,
    debitsPosted: isDebit ? posted : 0n,
    creditsPending: isDebit ? 0n : pending,
    creditsPosted: isDebit ? 0n : posted,
  };
}

function unitOfSide(record: Uint32Array, side: Side, unitOf: UnitOf): number {
  return unitOf(record, side === 'debit' ? debitHome(record, 0) : creditHome(record, 0));
}

export function u128At(words: Uint32Array, at: number): bigint {
  return readU64(words, at) | (readU64(words, at + 2) << 64n);
}
