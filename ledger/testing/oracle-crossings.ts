import { CrossingKind } from '../layout.ts';
import { InternalStatus, TransferStatus as S } from '../status.ts';
import {
  leastOf,
  limitStatus,
  overflowStatus,
  restToCredit,
  restToDebit,
} from './oracle-amounts.ts';
import { burnIfTransient } from './oracle-chains.ts';
import { settleOverUnits } from './oracle-chains-over-units.ts';
import { clearingFor, needClearing } from './oracle-clearing.ts';
import { compareTransfer } from './oracle-exists.ts';
import { AccountBit, Flag, has, TIMESTAMP_MAX } from './oracle-flags.ts';
import type { Open, OracleLedger } from './oracle-ledger.ts';
import { reopen } from './oracle-two-phase.ts';
import {
  type Batch,
  balancesOf,
  type DecideItem,
  type OracleEvent,
  type OracleResult,
  plain,
} from './oracle-types.ts';
import type { AccountFields, TransferFields } from './records.ts';

const SECOND_NS = 1_000_000_000n;

/** A crossing starts at the debit side, or where the credit side is balanced there. */
function sidesOf(event: TransferFields, own: bigint, clearing: bigint, starts: boolean) {
  const ownIsCredit = has(event, Flag.balancingCredit) === starts;
  return ownIsCredit ? { debit: clearing, credit: own } : { debit: own, credit: clearing };
}

/**
 * Tests all rules of the side that the crossing starts at, then reserves the amount against the
 * clearing account.
 */
export function reserve(
  ledger: OracleLedger,
  event: TransferFields,
  own: AccountFields,
  otherUnit: number,
  at: bigint,
  batch: Batch,
): OracleResult {
  const refuse = (status: number) => plain(status, at);
  if (own.ledger !== event.ledger) return refuse(S.transfer_must_have_the_same_ledger_as_accounts);
  const isCredit = has(event, Flag.balancingCredit);
  const imported = importedStatus(ledger, event, own, isCredit);
  if (imported !== null) return refuse(imported);
  const seen = ledger.seenOf(own);
  if (has(seen, AccountBit.closed)) {
    return refuse(isCredit ? S.credit_account_already_closed : S.debit_account_already_closed);
  }
  const most = [event.amount];
  if (isCredit) most.push(restToCredit(seen));
  else if (has(event, Flag.balancingDebit)) most.push(restToDebit(seen));
  const amount = leastOf(most);
  const clearing = clearingFor(ledger, event.ledger, otherUnit, isCredit, amount, at);
  const seenClearing = ledger.seenOf(clearing);
  const [debitSide, creditSide] = isCredit ? [seenClearing, seen] : [seen, seenClearing];
  const overflow = overflowStatus(debitSide, creditSide, amount, has(event, Flag.pending));
  if (overflow !== null) return refuse(overflow);
  if (at + BigInt(event.timeout) * SECOND_NS > TIMESTAMP_MAX) return refuse(S.overflows_timeout);
  const limit = limitStatus(debitSide, creditSide, amount);
  if (limit !== null) return refuse(limit);
  needClearing(ledger, event.ledger, clearing.id, at);
  if (isEarmarked(event)) {
    const record = {
      ...event,
      amount,
      timestamp: has(event, Flag.imported) ? event.timestamp : at,
    };
    const more = [record, batch.balances, null, event.amount, clearing.id] as const;
    const sequence = ledger.openCrossing(otherUnit, CrossingKind.earmarked, ...more);
    const opened = plain(InternalStatus.crossing_opened, at, otherUnit, sequence);
    return batch.balances ? shown(ledger, opened, own.id, isCredit) : opened;
  }
  const { debit, credit } = sidesOf(event, own.id, clearing.id, true);
  ledger.move(debit, credit, { pending: amount, posted: 0n });
  if (has(event, isCredit ? Flag.closingCredit : Flag.closingDebit)) ledger.setClosed(own.id, true);
  const record = { ...event, amount, timestamp: at };
  const kind = CrossingKind.transfer;
  const { balances } = batch;
  const more = [record, balances, null, null, clearing.id] as const;
  const sequence = ledger.openCrossing(otherUnit, kind, ...more);
  const requested = event.amount;
  const hold = { kind: 'hold', timestamp: at, record, debit, credit, requested } as const;
  ledger.addEvent({ ...hold, pending: null });
  const opened = plain(InternalStatus.crossing_opened, at, otherUnit, sequence);
  return batch.balances ? shown(ledger, opened, own.id, isCredit) : opened;
}

/**
 * Such a transfer is earmarked, not reserved: its amount, or the time of its row, is not known
 * until the other unit has answered.
 */
function isEarmarked(event: TransferFields): boolean {
  return has(event, Flag.imported) || balancesBoth(event);
}

function balancesBoth(event: TransferFields): boolean {
  return has(event, Flag.balancingDebit) && has(event, Flag.balancingCredit);
}

/** Tests the time of an imported transfer, for one of its accounts. */
function importedStatus(
  ledger: OracleLedger,
  event: TransferFields,
  own: AccountFields,
  isCredit: boolean,
): number | null {
  if (!has(event, Flag.imported)) return null;
  if (ledger.regresses(event.timestamp)) return S.imported_event_timestamp_must_not_regress;
  if (event.timestamp <= own.timestamp) {
    return isCredit
      ? S.imported_event_timestamp_must_postdate_credit_account
      : S.imported_event_timestamp_must_postdate_debit_account;
  }
  return event.timeout === 0 ? null : S.imported_event_timeout_must_be_zero;
}

function shown(ledger: OracleLedger, result: OracleResult, own: bigint, isCredit: boolean) {
  const balances = balancesOf(ledger.accounts.get(own)!);
  return isCredit ? { ...result, credit: balances } : { ...result, debit: balances };
}

/**
 * Decides a crossing in the other unit. The same attempt gets the same answer; but what can't be
 * followed yet has none.
 */
export function decide(
  ledger: OracleLedger,
  homeUnit: number,
  { sequence, kind, record }: DecideItem,
  at: bigint,
  balances: boolean,
): OracleResult {
  const key = `${homeUnit}/${sequence}`;
  if (sequence <= ledger.forgottenThrough(homeUnit)) {
    return plain(InternalStatus.decision_forgotten, at, homeUnit, sequence);
  }
  let decided = ledger.decided.get(key);
  if (decided === undefined) {
    const status =
      kind === CrossingKind.transfer || kind === CrossingKind.earmarked
        ? farOutcome(ledger, homeUnit, record, at)
        : follow(ledger, kind, record, at);
    if (status === InternalStatus.in_flight) return plain(status, at, homeUnit, sequence);
    const isBooked = status === S.created;
    decided = { status, timestamp: isBooked ? ledger.lastEventTime : at };
    if (isBooked && kind === CrossingKind.earmarked && balancesBoth(record)) {
      decided = { ...decided, booked: ledger.transfers.get(record.id)!.amount };
    }
    ledger.decided.set(key, decided);
    burnIfTransient(ledger, decided.status, record.id, at);
  }
  const { booked } = decided;
  const result =
    booked === undefined
      ? plain(decided.status, decided.timestamp, homeUnit, sequence)
      : { ...plain(decided.status, 0n), booked };
  if (!balances || decided.status !== S.created) return result;
  const isNew = kind === CrossingKind.transfer || kind === CrossingKind.earmarked;
  const isDebit = isNew && has(record, Flag.balancingCredit);
  return shown(ledger, result, isDebit ? record.debit : record.credit, !isDebit);
}

function farOutcome(
  ledger: OracleLedger,
  homeUnit: number,
  record: TransferFields,
  at: bigint,
): number {
  const isDebit = has(record, Flag.balancingCredit);
  const ownId = isDebit ? record.debit : record.credit;
  if (ledger.ownerOf(ownId) !== ledger.unit) return InternalStatus.wrong_unit;
  // A chain waits for nobody here.
  const isChains = ({ kind, record: { id } }: Open) =>
    kind === CrossingKind.chain && id === record.id;
  if (ledger.open.some(isChains)) return InternalStatus.in_flight;
  const isNew = (kind: number) => kind === CrossingKind.transfer || kind === CrossingKind.earmarked;
  const open = ledger.open.find(
    ({ kind, record: { id } }) => isNew(kind) && id === record.id,
  )?.record;
  const known = open ?? ledger.transfers.get(record.id);
  if (known !== undefined)
    return compareTransfer(record, known, ledger.transfers.get(record.pendingId));
  if (ledger.burnt.has(record.id)) return S.id_already_failed;
  const own = ledger.seen(ownId);
  if (own === undefined) return isDebit ? S.debit_account_not_found : S.credit_account_not_found;
  if (own.ledger !== record.ledger) return S.accounts_must_have_the_same_ledger;
  if (has(record, Flag.imported) && record.timestamp >= at) {
    return S.imported_event_timestamp_must_not_advance;
  }
  const imported = importedStatus(ledger, record, own, !isDebit);
  if (imported !== null) return imported;
  if (has(own, AccountBit.closed)) {
    return isDebit ? S.debit_account_already_closed : S.credit_account_already_closed;
  }
  const isPending = has(record, Flag.pending);
  const amount = balancesBoth(record) ? leastOf([record.amount, restToDebit(own)]) : record.amount;
  const clearing = clearingFor(ledger, record.ledger, homeUnit, !isDebit, amount, at);
  const seenClearing = ledger.seenOf(clearing);
  const [debitSide, creditSide] = isDebit ? [own, seenClearing] : [seenClearing, own];
  const status =
    overflowStatus(debitSide, creditSide, amount, isPending) ??
    limitStatus(debitSide, creditSide, amount);
  if (status !== null) return status;
  needClearing(ledger, record.ledger, clearing.id, at);
  bookSide(ledger, homeUnit, clearing.id, { ...record, amount }, amount, isDebit, at);
  return S.created;
}

/** Books the transfer in one of its two units, where nothing of it was pending. */
function bookSide(
  ledger: OracleLedger,
  otherUnit: number,
  clearing: bigint,
  record: TransferFields,
  requested: bigint,
  isDebit: boolean,
  at: bigint,
): void {
  const { id, amount } = record;
  const isPending = has(record, Flag.pending);
  const own = isDebit ? record.debit : record.credit;
  const [debit, credit] = isDebit ? [own, clearing] : [clearing, own];
  const moved = isPending ? { pending: amount, posted: 0n } : { pending: 0n, posted: amount };
  ledger.move(debit, credit, moved);
  if (has(record, isDebit ? Flag.closingDebit : Flag.closingCredit)) ledger.setClosed(own, true);
  ledger.addTransfer(record);
  const kind = isDebit ? 'home' : 'far';
  const timestamp = ledger.rowTime(record, at);
  if (isPending) {
    const crossed = { side: kind, otherUnit, clearing } as const;
    ledger.addPending(record, deadlineOf(record, kind), timestamp, crossed);
  }
  const pending = isPending ? ({ id, state: 'pending' } as const) : null;
  ledger.addEvent({ kind, timestamp, record, debit, credit, requested, pending });
}

/** A pending transfer expires in its home unit alone. */
function deadlineOf({ timeout, timestamp }: TransferFields, side: 'home' | 'far'): bigint | null {
  return timeout === 0 || side === 'far' ? null : timestamp + BigInt(timeout) * SECOND_NS;
}

/** What the home unit has decided of a pending transfer is done here too. */
function follow(ledger: OracleLedger, kind: number, record: TransferFields, at: bigint): number {
  const isExpiry = kind === CrossingKind.expiry;
  const id = isExpiry ? record.id : record.pendingId;
  if (ledger.isOpen(id)) return InternalStatus.in_flight;
  const pending = ledger.pendings.get(id)!;
  const { credit, amount } = pending.record;
  const { clearing } = pending.crossed!;
  const isPost = !isExpiry && has(record, Flag.post);
  ledger.move(clearing, credit, { pending: -amount, posted: isPost ? record.amount : 0n });
  if (!isPost) reopen(ledger, pending);
  const state = isExpiry ? 'expired' : isPost ? 'posted' : 'voided';
  ledger.resolve(pending, state);
  const step = isExpiry ? 'farExpiry' : 'far';
  const time = isExpiry ? at : ledger.rowTime(record, at);
  addStep(ledger, step, time, isExpiry ? pending.record : record, clearing, credit, { id, state });
  return S.created;
}

/**
 * Completes a crossing where it started: posts what was reserved, or gives it back. What a pending
 * transfer reserved stays so.
 */
export function complete(
  ledger: OracleLedger,
  farUnit: number,
  sequence: bigint,
  status: number,
  at: bigint,
  balances: boolean,
  booked?: bigint,
): OracleResult {
  const place = ledger.open.findIndex(
    (open) => open.farUnit === farUnit && open.sequence === sequence,
  );
  if (place < 0) return plain(InternalStatus.already_complete, at, farUnit, sequence);
  const [open] = ledger.open.splice(place, 1) as [Open];
  const { record } = open;
  if (open.kind === CrossingKind.chain) settleOverUnits(ledger, open, status, at);
  else if (open.kind === CrossingKind.earmarked) settleEarmarked(ledger, open, status, booked, at);
  else if (open.kind === CrossingKind.transfer) settle(ledger, open, status, at);
  const result = plain(status, record.timestamp, farUnit, sequence);
  if (status !== S.created || !balances || !open.wantsBalances) return result;
  const isNew = open.kind === CrossingKind.transfer || open.kind === CrossingKind.earmarked;
  const isCredit = isNew && has(record, Flag.balancingCredit);
  return shown(ledger, result, isCredit ? record.credit : record.debit, isCredit);
}

/** Only now anything is booked; of what balances both sides so much as the other unit has. */
function settleEarmarked(
  ledger: OracleLedger,
  { farUnit, record, requested, clearing }: Open,
  status: number,
  booked: bigint | undefined,
  at: bigint,
): void {
  if (status !== S.created) {
    burnIfTransient(ledger, status, record.id, at);
    return;
  }
  const amount = balancesBoth(record) ? booked! : record.amount;
  const isDebit = !has(record, Flag.balancingCredit);
  bookSide(ledger, farUnit, clearing!, { ...record, amount }, requested!, isDebit, at);
}

function settle(ledger: OracleLedger, open: Open, status: number, at: bigint): void {
  const { farUnit, record } = open;
  const clearing = open.clearing!;
  const { id, amount } = record;
  const isCredit = has(record, Flag.balancingCredit);
  const own = isCredit ? record.credit : record.debit;
  const { debit, credit } = sidesOf(record, own, clearing, true);
  if (status !== S.created) {
    ledger.move(debit, credit, { pending: -amount, posted: 0n });
    if (has(record, isCredit ? Flag.closingCredit : Flag.closingDebit)) {
      ledger.setClosed(own, false);
    }
    addStep(ledger, 'release', at, record, debit, credit, null);
    burnIfTransient(ledger, status, id, at);
    return;
  }
  ledger.addTransfer(record);
  const side = isCredit ? 'far' : 'home';
  if (has(record, Flag.pending)) {
    ledger.addPending(record, deadlineOf(record, side), at, { side, otherUnit: farUnit, clearing });
    addStep(ledger, side, at, record, debit, credit, { id, state: 'pending' });
  } else {
    ledger.move(debit, credit, { pending: -amount, posted: amount });
    addStep(ledger, side, at, record, debit, credit, null);
  }
}

function addStep(
  ledger: OracleLedger,
  kind: OracleEvent['kind'],
  timestamp: bigint,
  record: TransferFields,
  debit: bigint,
  credit: bigint,
  pending: OracleEvent['pending'],
): void {
  const requested = record.amount;
  ledger.addEvent({ kind, timestamp, record, debit, credit, requested, pending });
}
