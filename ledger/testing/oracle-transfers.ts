import { InternalStatus, TransferStatus as S } from '../status.ts';
import {
  leastOf,
  limitStatus,
  overflowStatus,
  restToCredit,
  restToDebit,
} from './oracle-amounts.ts';
import { reserve } from './oracle-crossings.ts';
import { compareTransfer } from './oracle-exists.ts';
import { AccountBit, Flag, has, TIMESTAMP_MAX, TRANSFER_FLAGS, U128_MAX } from './oracle-flags.ts';
import { CLOSED_IDS_FROM, type OracleLedger } from './oracle-ledger.ts';
import { homeAccount, isSpread, unitsOf } from './oracle-spread.ts';
import { resolvePending } from './oracle-two-phase.ts';
import { type Batch, type Evaluated, type OracleResult, plain } from './oracle-types.ts';
import type { AccountFields, TransferFields } from './records.ts';

const SECOND_NS = 1_000_000_000n;

/**
 * The rules of create_transfers are in the order of its list. The caller burns the id where that is
 * due.
 */
export function createTransfer(
  ledger: OracleLedger,
  event: TransferFields,
  at: bigint,
  batch: Batch,
  isLinked: boolean,
): Evaluated {
  const refuse = (status: number) => ({ result: plain(status, at), shows: null });
  const isResolving = has(event, Flag.post | Flag.void);
  if (ownerOf(ledger, event, isLinked) !== ledger.unit) {
    return refuse(InternalStatus.wrong_unit);
  }
  const early = statusBeforeExists(event, batch);
  if (early !== null) return refuse(early);
  if (ledger.isOpen(event.id)) return refuse(InternalStatus.in_flight);
  const known = ledger.transfers.get(event.id);
  if (known !== undefined) {
    const isUntold = known.pendingId !== 0n && ledger.isUntold(known.pendingId);
    if (isUntold) return refuse(InternalStatus.in_flight);
    const status = compareTransfer(event, known, ledger.transfers.get(event.pendingId));
    if (status !== S.exists) return refuse(status);
    return { result: plain(status, known.timestamp), shows: batch.balances ? known : null };
  }
  if (ledger.burnt.has(event.id)) return refuse(S.id_already_failed);
  const timestamp = has(event, Flag.imported) ? event.timestamp : at;
  const status = isResolving
    ? resolvePending(ledger, event, at, timestamp, batch.balances, isLinked)
    : newTransfer(ledger, event, at, timestamp, batch, isLinked);
  if (typeof status !== 'number') return { result: status, shows: null };
  if (status !== S.created) return refuse(status);
  const record = ledger.transfers.get(event.id)!;
  return { result: plain(status, timestamp), shows: batch.balances ? record : null };
}

/**
 * A post or void that names no account of its home belongs to whoever gets it. In a chain so does
 * one with an id there that no account can have.
 */
function ownerOf(ledger: OracleLedger, event: TransferFields, isLinked: boolean): number {
  const home = homeAccount(event);
  if (isLinked && (home === 0n || home >= CLOSED_IDS_FROM)) return ledger.unit;
  const isResolving = has(event, Flag.post | Flag.void);
  if (isResolving && home === 0n) return ledger.unit;
  const [debitUnit, creditUnit] = unitsOf(ledger.ownerOf, event);
  return !isResolving && !isLinked && has(event, Flag.balancingCredit) ? creditUnit : debitUnit;
}

export function statusBeforeExists(event: TransferFields, batch: Batch): number | null {
  const { timestamp, id } = event;
  const imported = has(event, Flag.imported);
  if (batch.imported && !imported) return S.imported_event_expected;
  if (!batch.imported && imported) return S.imported_event_not_expected;
  if (!imported && timestamp !== 0n) return S.timestamp_must_be_zero;
  if (imported && (timestamp === 0n || timestamp > TIMESTAMP_MAX)) {
    return S.imported_event_timestamp_out_of_range;
  }
  if (imported && timestamp >= batch.timestamp) return S.imported_event_timestamp_must_not_advance;
  if ((event.flags & ~TRANSFER_FLAGS) !== 0) return S.reserved_flag;
  if (id === 0n) return S.id_must_not_be_zero;
  if (id === U128_MAX) return S.id_must_not_be_int_max;
  return null;
}

/** Creates an ordinary transfer, which is no post or void. */
function newTransfer(
  ledger: OracleLedger,
  event: TransferFields,
  at: bigint,
  timestamp: bigint,
  batch: Batch,
  isLinked: boolean,
): number | OracleResult {
  const status = statusOfFields(event);
  if (status !== null) return status;
  const debit = ledger.accounts.get(event.debit);
  const [debitUnit, creditUnit] = unitsOf(ledger.ownerOf, event);
  if (debit === undefined && debitUnit === ledger.unit) return S.debit_account_not_found;
  const credit = ledger.accounts.get(event.credit);
  if (credit === undefined && creditUnit === ledger.unit) return S.credit_account_not_found;
  if (debit === undefined || credit === undefined) {
    if (isLinked) return InternalStatus.not_across_units;
    const startsAtCredit = has(event, Flag.balancingCredit);
    const own = startsAtCredit ? credit : debit;
    if (own === undefined) return InternalStatus.wrong_unit;
    return reserve(ledger, event, own, startsAtCredit ? debitUnit : creditUnit, at, batch);
  }
  const seen = [ledger.seenOf(debit), ledger.seenOf(credit)] as const;
  const amount = balancedAmount(event, ...seen);
  const late = statusOfAccounts(ledger, event, ...seen, timestamp, amount);
  if (late !== null) return late;
  book(ledger, { ...event, amount, timestamp }, event.amount);
  return S.created;
}

export function statusOfFields(event: TransferFields): number | null {
  const { debit, credit } = event;
  if (debit === 0n) return S.debit_account_id_must_not_be_zero;
  if (debit >= CLOSED_IDS_FROM) return S.debit_account_id_must_not_be_int_max;
  if (credit === 0n) return S.credit_account_id_must_not_be_zero;
  if (credit >= CLOSED_IDS_FROM) return S.credit_account_id_must_not_be_int_max;
  if (debit === credit) return S.accounts_must_be_different;
  if (event.pendingId !== 0n) return S.pending_id_must_be_zero;
  const isPending = has(event, Flag.pending);
  if (event.timeout !== 0 && !isPending) return S.timeout_reserved_for_pending_transfer;
  if (has(event, Flag.closingDebit | Flag.closingCredit) && !isPending) {
    return S.closing_transfer_must_be_pending;
  }
  if (event.ledger === 0) return S.ledger_must_not_be_zero;
  if (event.code === 0) return S.code_must_not_be_zero;
  const ofDebit = isSpread(debit) ? Flag.balancingDebit | Flag.closingDebit : 0;
  const ofCredit = isSpread(credit) ? Flag.balancingCredit | Flag.closingCredit : 0;
  return has(event, ofDebit | ofCredit) ? S.spread_account_must_not_balance_or_close : null;
}

function statusOfAccounts(
  ledger: OracleLedger,
  event: TransferFields,
  debit: AccountFields,
  credit: AccountFields,
  timestamp: bigint,
  amount: bigint,
): number | null {
  if (debit.ledger !== credit.ledger) return S.accounts_must_have_the_same_ledger;
  if (debit.ledger !== event.ledger) return S.transfer_must_have_the_same_ledger_as_accounts;
  if (has(event, Flag.imported)) {
    if (ledger.regresses(timestamp)) return S.imported_event_timestamp_must_not_regress;
    if (timestamp <= debit.timestamp) {
      return S.imported_event_timestamp_must_postdate_debit_account;
    }
    if (timestamp <= credit.timestamp) {
      return S.imported_event_timestamp_must_postdate_credit_account;
    }
    if (event.timeout !== 0) return S.imported_event_timeout_must_be_zero;
  }
  if (has(debit, AccountBit.closed)) return S.debit_account_already_closed;
  if (has(credit, AccountBit.closed)) return S.credit_account_already_closed;
  const overflow = overflowStatus(debit, credit, amount, has(event, Flag.pending));
  if (overflow !== null) return overflow;
  if (timestamp + BigInt(event.timeout) * SECOND_NS > TIMESTAMP_MAX) return S.overflows_timeout;
  return limitStatus(debit, credit, amount);
}

/** Returns what is left to the account's limit, and never less than 0. */
function balancedAmount(event: TransferFields, debit: AccountFields, credit: AccountFields) {
  const most: bigint[] = [event.amount];
  if (has(event, Flag.balancingDebit)) most.push(restToDebit(debit));
  if (has(event, Flag.balancingCredit)) most.push(restToCredit(credit));
  return leastOf(most);
}

function book(ledger: OracleLedger, record: TransferFields, requested: bigint): void {
  const { id, debit, credit, amount, timestamp } = record;
  const isPending = has(record, Flag.pending);
  ledger.move(debit, credit, {
    pending: isPending ? amount : 0n,
    posted: isPending ? 0n : amount,
  });
  if (has(record, Flag.closingDebit)) ledger.setClosed(debit, true);
  if (has(record, Flag.closingCredit)) ledger.setClosed(credit, true);
  ledger.addTransfer(record);
  if (isPending) {
    const deadline = timestamp + BigInt(record.timeout) * SECOND_NS;
    ledger.addPending(record, record.timeout === 0 ? null : deadline);
  }
  const pending = isPending ? ({ id, state: 'pending' } as const) : null;
  ledger.addEvent({ kind: 'transfer', timestamp, record, debit, credit, requested, pending });
}
