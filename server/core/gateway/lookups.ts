import {
  AccountWord,
  PendingState,
  RECORD_WORDS,
  RowKind,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import { omitsAccount } from '../../../ledger/provisional-refusal.ts';
import { otherUnitOf, resolves, rowKindOf } from '../../../ledger/row-kind.ts';
import { creditHome, debitHome, isSpreadId } from '../../../ledger/spread.ts';
import { copy, equal } from '../../../ledger/u128.ts';
import { RequestKind } from '../peers/messages.ts';
import type { RouterDone } from '../peers/router.ts';
import { scatterGather } from '../peers/scatter-gather.ts';
import { ArchivedError } from '../reads/archived.ts';
import { ARCHIVED_KIND } from '../reads/look-ups.ts';
import { rowTimestampOf } from '../reads/row.ts';
import { concat } from '../words.ts';
import type { GatewayDone, RequestHandle } from './api.ts';
import { handleOfAll } from './api.ts';
import type { ReadContext } from './context.ts';
import { addBalances, unitsOfParts } from './spread-parts.ts';
import { WaitingRead } from './waiting-read.ts';

/**
 * The stored account or transfer for each id of a lookup, by the id's index in the request.
 * Undefined if it was not found.
 */
type RowsById = (Uint32Array | undefined)[];

/**
 * A stored transfer, with the unit that returned it. A cross-unit transfer is stored in both of its
 * units: the debit side in one, the credit side in the other.
 */
export interface UnitRow {
  readonly unit: number;
  readonly row: Uint32Array;
}

type SidesById = readonly (readonly UnitRow[])[];

const PENDING_ID = TransferWord.pendingId;

/**
 * Looks up accounts by id in the units that own them. For an account that is sharded over all
 * units, it sums the balances of all shards.
 */
export function findAccounts(
  context: ReadContext,
  ids: Uint32Array,
  count: number,
  done: GatewayDone,
): RequestHandle {
  const sent: RequestHandle[] = [];
  const all = Array.from({ length: count }, (_, i) => i);
  const byUnit = Map.groupBy(all, (i) => context.unitOf(ids, i * 4));
  const found: RowsById = new Array(count).fill(undefined);
  const parts: RowsById[] = [];
  let waiting = 0;
  const ask = (unit: number, positions: readonly number[], into: RowsById) => {
    const picked = pickIds(ids, positions);
    waiting += 1;
    sent.push(
      context.router.request(unit, RequestKind.lookupAccounts, picked, (_outcome, accounts) => {
        storeRows(into, positions, ids, accounts, RECORD_WORDS);
        waiting -= 1;
        if (waiting > 0) return;
        for (const part of parts) addParts(found, part);
        done(null, join(found));
      }),
    );
  };
  for (const [unit, positions] of byUnit) ask(unit, positions, found);
  const spread = [...byUnit.values()].flat().filter((i) => isSpreadId(ids, i * 4));
  if (spread.length === 0) return handleOfAll(sent);
  for (const unit of unitsOfParts(context)) {
    const part: RowsById = [];
    parts.push(part);
    ask(unit, spread, part);
  }
  return handleOfAll(sent);
}

/**
 * Looks up transfers by id in one round, and returns each as stored in its debit account's unit. An
 * id does not identify a unit, so all units must answer. If some ids are archived, `done` gets an
 * ArchivedError together with the other transfers.
 */
export function findHomeRows(
  context: ReadContext,
  ids: Uint32Array,
  count: number,
  done: GatewayDone,
): RequestHandle {
  return findSides(context, ids, count, (sides, archived) => {
    const found = sides.map((own, i) => homeOf(own) ?? unarchivedOf(own, archived[i]!));
    done(errorOf(found, archived), join(found));
  });
}

/**
 * Looks up transfers by id, and finds a cross-unit transfer as soon as either unit has booked it,
 * so the result is never behind either account's statement.
 *
 * If only the credit unit has booked a transfer, the lookup is retried until the debit unit has
 * too, because the debit sides decide between transfers that share an id. At the time limit it
 * returns the credit side. The credit side of a post or void can't be read by id, so for those it
 * then fails.
 */
export class AgreedTransferLookup implements RequestHandle {
  readonly #context: ReadContext;
  readonly #ids: Uint32Array;
  readonly #found: RowsById;
  readonly #archived: (readonly UnitRow[])[] = [];
  readonly #done: GatewayDone;
  #sent: RequestHandle;
  /**
   * Indexes of the ids that must be looked up again: cross-unit transfers that the credit account's
   * unit has booked, and the debit account's unit has not yet.
   */
  #unsettled: readonly number[] = [];
  /**
   * The timer and time limit for repeating the lookup while a cross-unit transfer is booked on only
   * one side. Null until that first happens.
   */
  #waiting: WaitingRead | null = null;

  constructor(
    context: ReadContext,
    ids: Uint32Array,
    count: number,
    done: GatewayDone,
    sent?: Uint32Array,
  ) {
    this.#context = context;
    this.#ids = ids;
    this.#found = new Array(count).fill(undefined);
    this.#done = done;
    this.#sent = this.#ask(
      Array.from({ length: count }, (_, i) => i),
      ids,
      sent && { ...context, units: () => unitsOfTransfers(context, sent) },
    );
  }

  cancel(): void {
    this.#sent.cancel();
    this.#waiting?.cancel();
  }

  #ask(
    positions: readonly number[],
    ids: Uint32Array,
    context: ReadContext = this.#context,
  ): RequestHandle {
    return findSides(context, ids, positions.length, (all, archived) => {
      const unsettled: number[] = [];
      const open: { position: number; pendingId: Uint32Array }[] = [];
      all.forEach((sides, i) => {
        const position = positions[i]!;
        const home = homeOf(sides);
        const ahead = sides.find((side) => isAheadOfHome(side, sides))?.row;
        const post = sides.find(({ row }) => isFar(row) && resolves(row))?.row;
        this.#found[position] = home === undefined ? ahead : withFarState(home, sides);
        this.#archived[position] = archived[i]!;
        if (ahead !== undefined && ahead !== unarchivedOf(sides, archived[i]!))
          unsettled.push(position);
        else if (post !== undefined && home === undefined)
          open.push({ position, pendingId: post.subarray(PENDING_ID, PENDING_ID + 4) });
      });
      if (open.length === 0) {
        this.#settle(unsettled);
        return;
      }
      // The credit unit has booked an unfinished post or void only if it shows the pending transfer
      // as resolved.
      const pendingIds = concat(open.map(({ pendingId }) => pendingId));
      this.#sent = findSides(this.#context, pendingIds, open.length, (pendings) => {
        const shown = open.filter((_, i) => pendings[i]!.some(({ row }) => isPostedOrVoided(row)));
        this.#settle([...unsettled, ...shown.map(({ position }) => position)]);
      });
    });
  }

  #settle(unsettled: readonly number[]): void {
    this.#unsettled = unsettled;
    if (unsettled.length === 0) {
      this.#answer();
      return;
    }
    this.#waiting ??= new WaitingRead(
      this.#context,
      () => 'a unit to book its side of a post or void that another unit has booked',
      (error) => {
        this.#sent.cancel();
        if (this.#unsettled.every((position) => this.#found[position])) this.#answer();
        else this.#done(error, new Uint32Array(0));
      },
    );
    this.#waiting.afterPause(() => {
      this.#sent = this.#ask(unsettled, pickIds(this.#ids, unsettled));
    });
  }

  #answer(): void {
    this.#waiting?.cancel();
    this.#done(errorOf(this.#found, this.#archived), join(this.#found));
  }
}

/**
 * Returns the units that could have booked these transfer records: all units, if one is a post or
 * void that omits an account.
 */
function unitsOfTransfers(context: ReadContext, records: Uint32Array): readonly number[] {
  const units = new Set<number>();
  for (let at = 0; at < records.length; at += RECORD_WORDS) {
    if (omitsAccount(records, at)) return context.units();
    units.add(context.unitOf(records, debitHome(records, at)));
    units.add(context.unitOf(records, creditHome(records, at)));
  }
  return context.units().filter((unit) => units.has(unit));
}

/**
 * Asks all units for the transfers with these ids. For each id, `done` gets what the units store (a
 * cross-unit transfer has one side in each of two units), in order of unit, and separately
 * placeholders for archived transfers.
 */
export function findSides(
  context: ReadContext,
  ids: Uint32Array,
  count: number,
  done: (sides: SidesById, archived: SidesById) => void,
): RequestHandle {
  const units = context.units();
  const ask = (unit: number, answered: RouterDone) =>
    context.router.request(unit, RequestKind.lookupTransfers, ids, answered);
  const sent = scatterGather(units, ask, (replies) => {
    const all = sidesIn(units, replies, ids, count);
    for (const sides of all)
      if (sides.length > 1 && homesOf(sides).length > 1) context.countReusedId?.();
    done(
      all.map((sides) => sides.filter(({ row }) => rowKindOf(row) !== ARCHIVED_KIND)),
      all.map((sides) => sides.filter(({ row }) => rowKindOf(row) === ARCHIVED_KIND)),
    );
  });
  return handleOfAll(sent);
}

function sidesIn(
  units: readonly number[],
  replies: readonly Uint32Array[],
  ids: Uint32Array,
  count: number,
): UnitRow[][] {
  const sides = Array.from({ length: count }, (): UnitRow[] => []);
  replies.forEach((rows, i) => {
    for (let position = 0, at = 0; position < count && at < rows.length; position += 1) {
      if (!equal(rows, at, ids, position * 4)) continue;
      sides[position]!.push({ unit: units[i]!, row: rows.subarray(at, at + TRANSFER_ROW_WORDS) });
      at += TRANSFER_ROW_WORDS;
    }
  });
  return sides;
}

/**
 * Of the stored transfers with one id, returns those that include the debit side. That leaves one
 * for each distinct transfer, because it drops the credit unit's half of a cross-unit transfer.
 */
export function homesOf(sides: readonly UnitRow[]): UnitRow[] {
  return sides.filter(({ row }) => rowKindOf(row) <= RowKind.debitSide);
}

/**
 * Of the stored transfers with one id, returns the oldest that includes the debit side, or
 * undefined. Units that share no account can each book a transfer with the same id, and the choice
 * must not depend on which unit answers first.
 */
function homeOf(sides: readonly UnitRow[]): Uint32Array | undefined {
  let first: Uint32Array | undefined;
  for (const { row } of sides) {
    if (isFar(row)) continue;
    if (first === undefined || rowTimestampOf(row) < rowTimestampOf(first)) first = row;
  }
  return first;
}

/**
 * Returns the credit side of a cross-unit transfer whose debit side is already archived, or
 * undefined. The two are booked at different times, so archiving can take one and leave the other.
 */
function unarchivedOf(
  sides: readonly UnitRow[],
  archived: readonly UnitRow[],
): Uint32Array | undefined {
  return sides.find(({ row }) => isFar(row) && !resolves(row) && otherSideOf(row, archived))?.row;
}

function errorOf(found: Readonly<RowsById>, archived: SidesById): ArchivedError | null {
  const positions = [...found.keys()].filter((i) => !found[i] && archived[i]!.length > 0);
  if (positions.length === 0) return null;
  return new ArchivedError(rowTimestampOf(archived[positions[0]!]![0]!.row), positions);
}

/**
 * Whether this is the credit row of a cross-unit transfer, other than a post or void, whose debit
 * unit has not booked it yet.
 */
function isAheadOfHome({ row }: UnitRow, sides: readonly UnitRow[]): boolean {
  return isFar(row) && !resolves(row) && otherSideOf(row, sides) === undefined;
}

/**
 * Brings the status of a cross-unit pending transfer up to date. The credit account's unit books a
 * post or void before the debit account's unit does. If it has, this returns a copy of `home`, the
 * debit side, marked as posted or voided. Otherwise it returns `home`.
 */
function withFarState(home: Uint32Array, sides: readonly UnitRow[]): Uint32Array {
  const { pendingState } = TransferRowWord;
  if (home[pendingState] !== PendingState.pending) return home;
  const far = otherSideOf(home, sides);
  return far !== undefined && isPostedOrVoided(far)
    ? home.with(pendingState, far[pendingState]!)
    : home;
}

/** Whether one unit has posted or voided a cross-unit pending transfer, and the other has not yet. */
export function isResolvedOnOneSide(sides: readonly UnitRow[]): boolean {
  return sides.some(({ row }) => withFarState(row, sides) !== row);
}

function otherSideOf(row: Uint32Array, sides: readonly UnitRow[]): Uint32Array | undefined {
  return sides.find(({ unit }) => unit === otherUnitOf(row))?.row;
}

function isFar(row: Uint32Array): boolean {
  return rowKindOf(row) === RowKind.creditSide;
}

function isPostedOrVoided(row: Uint32Array): boolean {
  const state = row[TransferRowWord.pendingState];
  return state === PendingState.posted || state === PendingState.voided;
}

/**
 * Replaces the record of each account that is sharded over all units by one with the balances
 * summed over its shards. Returns the lookups that this needs. If it needs none, `done` is called
 * at once.
 */
export function addSpreadParts(
  context: ReadContext,
  records: readonly Uint32Array[],
  done: (records: readonly Uint32Array[]) => void,
): RequestHandle[] {
  const spread = records.filter((record) => isSpreadId(record, AccountWord.id));
  if (spread.length === 0) {
    done(records);
    return [];
  }
  const ids = concat(spread.map((record) => record.subarray(AccountWord.id, AccountWord.id + 4)));
  const lookup = findAccounts(context, ids, spread.length, (_error, sums) => {
    const summed = new Map(
      spread.map((record, i) => [record, sums.subarray(i * RECORD_WORDS, (i + 1) * RECORD_WORDS)]),
    );
    done(records.map((record) => summed.get(record) ?? record));
  });
  return [lookup];
}

/**
 * For accounts that are sharded over all units, adds the balances of one unit's shards (`parts`) to
 * the sums in `found`. An account that its owning unit does not have stays not found.
 */
function addParts(found: RowsById, parts: RowsById): void {
  const { debitsPending } = AccountWord;
  parts.forEach((part, position) => {
    const sum = found[position]?.slice();
    if (part === undefined || sum === undefined) return;
    addBalances(sum, debitsPending, part, debitsPending);
    found[position] = sum;
  });
}

function pickIds(ids: Uint32Array, positions: readonly number[]): Uint32Array {
  const picked = new Uint32Array(positions.length * 4);
  for (const [i, position] of positions.entries()) copy(ids, position * 4, picked, i * 4);
  return picked;
}

/**
 * Stores a unit's rows in `found`, at the indexes of their ids. Each row begins with its id, and
 * the rows are in the order of `positions`, without the ids that were not found.
 */
function storeRows(
  found: RowsById,
  positions: readonly number[],
  ids: Uint32Array,
  rows: Uint32Array,
  rowWords: number,
): void {
  let at = 0;
  for (const position of positions) {
    if (at >= rows.length) return;
    if (!equal(rows, at, ids, position * 4)) continue;
    found[position] = rows.subarray(at, at + rowWords);
    at += rowWords;
  }
}

function join(found: Readonly<RowsById>): Uint32Array {
  return concat(found.filter((row) => row !== undefined));
}
