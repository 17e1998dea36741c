import { CrossingKind } from '../layout.ts';
import { InternalStatus, TransferStatus as S } from '../status.ts';
import { limitStatus, overflowStatus } from './oracle-amounts.ts';
import { burnIfTransient } from './oracle-chains.ts';
import { clearingFor, needClearing } from './oracle-clearing.ts';
import { compareTransfer, inherited } from './oracle-exists.ts';
import { AccountBit, Flag, has, TIMESTAMP_MAX } from './oracle-flags.ts';
import { CLOSED_IDS_FROM, isResolution, type Open, type OracleLedger } from './oracle-ledger.ts';
import { homeAccount, unitsOf } from './oracle-spread.ts';
import { statusBeforeExists, statusOfFields } from './oracle-transfers.ts';
import {
  settleResolution,
  statusOfFields as statusOfResolution,
  tryResolve,
} from './oracle-two-phase.ts';
import { type DecideItem, type OracleResult, plain } from './oracle-types.ts';
import type { AccountFields, TransferFields } from './records.ts';

const SECOND_NS = 1_000_000_000n;
const LINKED = 1 << 0;
const { created, linked_event_failed, linked_event_chain_open } = S;
const NEVER =
  Flag.balancingDebit |
  Flag.balancingCredit |
  Flag.closingDebit |
  Flag.closingCredit |
  Flag.imported;

/** Splits events of a request, or items of a decide, into chains. */
export function chainsOf<T>(all: readonly T[], flagsOf: (one: T) => number): T[][] {
  const chains: T[][] = [];
  let open = false;
  for (const one of all) {
    if (open) chains.at(-1)!.push(one);
    else chains.push([one]);
    open = (flagsOf(one) & LINKED) !== 0;
  }
  return chains;
}

/** Returns the home of the first member, then all other units that the chain touches, ascending. */
function routeOf(ledger: OracleLedger, members: readonly TransferFields[]): number[] {
  const [first, ...all] = members.flatMap((member) => unitsOf(ledger.ownerOf, member));
  const others = [...new Set(all)].filter((unit) => unit !== first);
  return [first!, ...others.sort((a, b) => a - b)];
}

/** Begins a chain in its first unit. */
export function beginOverUnits(
  ledger: OracleLedger,
  members: readonly TransferFields[],
  at: bigint,
  imported: boolean,
): OracleResult[] {
  const records = members.map((member, i) => ({ ...member, timestamp: at + BigInt(i) }));
  const { failed, result, next, clearings } = attempt(ledger, records, at, members, imported);
  return records.map((record, i) => {
    const time = at + BigInt(i);
    if (failed === i) {
      burnIfTransient(ledger, result!.status, record.id, time);
      return result!;
    }
    if (failed !== null) return plain(linked_event_failed, time);
    if (next === undefined) return plain(created, time);
    const sequence = open(ledger, next, record, clearings[i]!, time, null);
    return plain(InternalStatus.crossing_opened, time, next, sequence);
  });
}

/** Decides a chain in a unit that another one has asked. */
export function decideOverUnits(
  ledger: OracleLedger,
  homeUnit: number,
  items: readonly DecideItem[],
  at: bigint,
): OracleResult[] {
  const answers = items.map(({ sequence }, i) => earlierAnswer(ledger, homeUnit, sequence, at, i));
  if (answers[0] !== null) return answers as OracleResult[];
  const records = items.map(({ record }) => record);
  const { failed, result, next, clearings } = attempt(ledger, records, at, null);
  return items.map(({ sequence, record }, i) => {
    const time = at + BigInt(i);
    if (next !== undefined && failed === null) {
      const askedBy = { unit: homeUnit, sequence };
      const own = open(ledger, next, record, clearings[i]!, time, askedBy);
      return plain(InternalStatus.crossing_opened, time, next, own);
    }
    const waits = result?.status === InternalStatus.in_flight;
    const own = waits ? InternalStatus.chain_gives_way : result?.status;
    const status = failed === null ? created : failed === i ? own! : linked_event_failed;
    burnIfTransient(ledger, status, record.id, time);
    ledger.decided.set(`${homeUnit}/${sequence}`, { status, timestamp: time });
    return plain(status, time, homeUnit, sequence);
  });
}

/**
 * Opens a member's crossing. A resolution tells the ledger of its pending transfer, where the unit
 * knows it.
 */
function open(
  ledger: OracleLedger,
  next: number,
  record: TransferFields,
  clearing: bigint | null,
  time: bigint,
  askedBy: Asked | null,
): bigint {
  const isHere = ledger.touches(record);
  const pending =
    ledger.transfers.get(record.pendingId) ??
    ledger.open.find(({ record: { id } }) => id === record.pendingId)?.record;
  const told = isResolution(record) && isHere ? { ...record, ledger: pending!.ledger } : record;
  const more = [told, false, askedBy, null, clearing] as const;
  const sequence = ledger.openCrossing(next, CrossingKind.chain, ...more);
  if (clearing !== null) needClearing(ledger, record.ledger, clearing, time);
  return sequence;
}

/** Returns what the unit has said before, or what it says to all that comes too late. */
export function earlierAnswer(
  ledger: OracleLedger,
  homeUnit: number,
  sequence: bigint,
  at: bigint,
  i: number,
): OracleResult | null {
  const time = at + BigInt(i);
  if (sequence <= ledger.forgottenThrough(homeUnit)) {
    return plain(InternalStatus.decision_forgotten, time, homeUnit, sequence);
  }
  const open = [...ledger.open, ...ledger.openAccounts].find(
    ({ askedBy }) => askedBy?.unit === homeUnit && askedBy.sequence === sequence,
  );
  if (open !== undefined) {
    return plain(InternalStatus.crossing_opened, time, open.farUnit, open.sequence);
  }
  const decided = ledger.decided.get(`${homeUnit}/${sequence}`);
  return decided ? plain(decided.status, decided.timestamp, homeUnit, sequence) : null;
}

interface Attempt {
  /** This member has failed. */
  readonly failed: number | null;
  readonly result: OracleResult | null;
  /** This unit is to be asked next. */
  readonly next: number | undefined;
  /** The members are on these clearing accounts here, if on any. */
  readonly clearings: readonly (bigint | null)[];
}

/**
 * Tries the chain. Only in the last unit anything stays of it. `asked` are the events as they came,
 * in the first unit; else null.
 */
function attempt(
  ledger: OracleLedger,
  records: readonly TransferFields[],
  at: bigint,
  asked: readonly TransferFields[] | null,
  imported = false,
): Attempt {
  const route = routeOf(ledger, records);
  const next = route[route.indexOf(ledger.unit) + 1];
  const before = new Map<bigint, TransferFields>();
  const clearings: (bigint | null)[] = [];
  ledger.beginChain();
  for (const [i, record] of records.entries()) {
    const time = at + BigInt(i);
    const clearing = legOf(ledger, record, time);
    clearings.push(clearing?.id ?? null);
    const isOpen = i === records.length - 1 && (record.flags & LINKED) !== 0;
    const earlier = before.get(record.pendingId);
    const result = isOpen
      ? plain(linked_event_chain_open, time)
      : ((asked === null ? null : first(ledger, asked[i]!, i, time, imported)) ??
        known(ledger, record, before, time) ??
        (asked === null ? null : refusal(statusOfRecord(record), time)) ??
        refusal(here(ledger, record, earlier, clearing, route, time), time));
    if (result !== null) {
      ledger.rollBackChain();
      return { failed: i, result, next: undefined, clearings };
    }
    // Only the first unit looks at members that have no account in it.
    if (asked === null) continue;
    const isHere = isResolution(record) && ledger.touches(record);
    before.set(
      record.id,
      isHere ? inherited(record, ledger.transfers.get(record.pendingId)!) : record,
    );
  }
  if (next === undefined) ledger.keepChain();
  else ledger.rollBackChain();
  return { failed: null, result: null, next, clearings };
}

function statusOfRecord(record: TransferFields): number | null {
  if (!isResolution(record)) return statusOfFields(record);
  const isNamed = [record.debit, record.credit].every((id) => id > 0n && id < CLOSED_IDS_FROM);
  return statusOfResolution(record) ?? (isNamed ? null : S.pending_transfer_not_found);
}

function refusal(status: number | null, time: bigint): OracleResult | null {
  return status === null ? null : plain(status, time);
}

function first(
  ledger: OracleLedger,
  event: TransferFields,
  i: number,
  time: bigint,
  imported: boolean,
): OracleResult | null {
  if (has(event, NEVER)) return plain(S.crossing_chain_unsupported, time);
  const early = statusBeforeExists(event, { timestamp: time, imported, balances: false });
  if (early !== null) return plain(early, time);
  const home = homeAccount(event);
  const isAccount = home > 0n && home < CLOSED_IDS_FROM;
  const isOthers = i === 0 && isAccount && ledger.ownerOf(home) !== ledger.unit;
  return isOthers ? plain(InternalStatus.wrong_unit, time) : null;
}

function known(
  ledger: OracleLedger,
  record: TransferFields,
  before: ReadonlyMap<bigint, TransferFields>,
  time: bigint,
): OracleResult | null {
  const { id } = record;
  if (ledger.isOpen(id)) return plain(InternalStatus.in_flight, time);
  const same = ledger.transfers.get(id) ?? before.get(id);
  if (same !== undefined) {
    const status = compareTransfer(
      record,
      same,
      ledger.transfers.get(record.pendingId) ?? before.get(record.pendingId),
    );
    return plain(status, status === S.exists ? same.timestamp : time);
  }
  return ledger.burnt.has(id) ? plain(S.id_already_failed, time) : null;
}

/** Tests the unit's own accounts by all rules, and books the transfer if they allow it. */
function here(
  ledger: OracleLedger,
  record: TransferFields,
  earlier: TransferFields | undefined,
  clearing: AccountFields | null,
  route: readonly number[],
  time: bigint,
): number | null {
  const { unit } = ledger;
  const [debitUnit, creditUnit] = unitsOf(ledger.ownerOf, record);
  if (debitUnit !== unit && creditUnit !== unit) return null;
  if (isResolution(record)) return tryResolve(ledger, record, time, earlier);
  const debit = debitUnit === unit ? ledger.seen(record.debit) : ledger.seenOf(clearing!);
  if (debit === undefined) return S.debit_account_not_found;
  const credit = creditUnit === unit ? ledger.seen(record.credit) : ledger.seenOf(clearing!);
  if (credit === undefined) return S.credit_account_not_found;
  if (debit.ledger !== record.ledger || credit.ledger !== record.ledger) {
    const other = debitUnit === unit ? creditUnit : debitUnit;
    const otherWasFirst = other === unit || route.indexOf(other) < route.indexOf(unit);
    return debit.ledger !== credit.ledger && otherWasFirst
      ? S.accounts_must_have_the_same_ledger
      : S.transfer_must_have_the_same_ledger_as_accounts;
  }
  if (has(debit, AccountBit.closed)) return S.debit_account_already_closed;
  if (has(credit, AccountBit.closed)) return S.credit_account_already_closed;
  const overflow = overflowStatus(debit, credit, record.amount, has(record, Flag.pending));
  if (overflow !== null) return overflow;
  if (record.timestamp + BigInt(record.timeout) * SECOND_NS > TIMESTAMP_MAX) {
    return S.overflows_timeout;
  }
  const limit = limitStatus(debit, credit, record.amount);
  if (limit !== null) return limit;
  book(ledger, record, clearing?.id ?? null, time);
  return null;
}

/**
 * Returns the clearing account that a new transfer is to be on here, if one of its accounts is in
 * another unit.
 */
function legOf(ledger: OracleLedger, record: TransferFields, time: bigint): AccountFields | null {
  const units = unitsOf(ledger.ownerOf, record);
  const other = units.find((unit) => unit !== ledger.unit);
  if (isResolution(record) || other === undefined || !units.includes(ledger.unit)) return null;
  return clearingFor(ledger, record.ledger, other, other === units[0], record.amount, time);
}

function book(
  ledger: OracleLedger,
  record: TransferFields,
  clearing: bigint | null,
  time: bigint,
): void {
  if (clearing !== null) needClearing(ledger, record.ledger, clearing, time);
  const { id, amount, timeout, timestamp } = record;
  const [debitUnit, creditUnit] = unitsOf(ledger.ownerOf, record);
  const isHome = debitUnit === ledger.unit;
  const isWhole = debitUnit === creditUnit;
  const debit = isHome ? record.debit : clearing!;
  const credit = creditUnit === ledger.unit ? record.credit : clearing!;
  const isPending = has(record, Flag.pending);
  ledger.move(debit, credit, {
    pending: isPending ? amount : 0n,
    posted: isPending ? 0n : amount,
  });
  ledger.addTransfer(record);
  const side = isHome ? 'home' : 'far';
  if (isPending) {
    const deadline = timeout === 0 || !isHome ? null : timestamp + BigInt(timeout) * SECOND_NS;
    const otherUnit = isHome ? creditUnit : debitUnit;
    ledger.addPending(
      record,
      deadline,
      time,
      isWhole ? null : { side, otherUnit, clearing: clearing! },
    );
  }
  ledger.addEvent({
    kind: isWhole ? 'transfer' : side,
    isChained: true,
    timestamp: time,
    record,
    debit,
    credit,
    requested: amount,
    pending: isPending ? { id, state: 'pending' } : null,
  });
}

/** The answer has come to an open member: it is booked, or was never there. */
export function settleOverUnits(
  ledger: OracleLedger,
  { record, askedBy, clearing }: Pick<Open, 'record' | 'askedBy' | 'clearing'>,
  status: number,
  at: bigint,
): void {
  const isBooked = status === created && ledger.touches(record);
  if (isBooked && isResolution(record)) settleResolution(ledger, record, at);
  else if (isBooked) book(ledger, record, clearing, at);
  burnIfTransient(ledger, status, record.id, at);
  if (askedBy === null) return;
  ledger.decided.set(`${askedBy.unit}/${askedBy.sequence}`, { status, timestamp: at });
}

/** A unit has asked for an open crossing, by its own sequence. */
export interface Asked {
  readonly unit: number;
  readonly sequence: bigint;
}
