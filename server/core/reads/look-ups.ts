import {
  RECORD_WORDS,
  RowKind,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
} from '../../../ledger/layout.ts';
import { clearsDebit, otherUnitOf, resolves } from '../../../ledger/row-kind.ts';
import { concat, putU64 } from '../words.ts';
import type { MachineReads, Source } from './source.ts';

/** A row with this leg says that the id is archived, and has the horizon's time as its row timestamp. */
export const ARCHIVED_KIND = 0xff;

type Found = Uint32Array | 'burnt' | 'open' | 'archived' | null;

/** The records of the accounts found, in the order of the ids. */
export function lookupAccounts(machine: MachineReads, ids: Uint32Array): Uint32Array {
  const found = new Uint32Array((ids.length / 4) * RECORD_WORDS);
  let at = 0;
  for (let i = 0; i < ids.length; i += 4) {
    const handle = machine.findAccount(ids, i);
    if (handle < 0) continue;
    machine.readAccount(handle, found, at);
    at += RECORD_WORDS;
  }
  return found.slice(0, at);
}

/**
 * The rows of the transfers found, in the order of the ids. Memory is searched before the books.
 *
 * The far side of a post or void can't be found by its id. A unit in which one is open gives a far
 * row in its place, so that the gateway knows to look further. Older gateways skip all far rows.
 */
export function lookupTransfers(source: Source, ids: Uint32Array): Uint32Array {
  const { machine } = source;
  const rows: Uint32Array[] = [];
  for (const [i, found] of findUnarchived(source, ids).entries()) {
    const open = found === 'open' ? machine.progress.findOpen(ids, i * 4) : null;
    if (found instanceof Uint32Array) rows.push(found);
    else if (open !== null && resolves(open)) rows.push(farRowOf(open));
    else if (found === 'archived') rows.push(archivedRowOf(machine, ids, i * 4));
  }
  return concat(rows);
}

export function archivedRowOf(
  { horizon }: MachineReads,
  ids: Uint32Array,
  at: number,
): Uint32Array {
  const row = new Uint32Array(TRANSFER_ROW_WORDS);
  row.set(ids.subarray(at, at + 4));
  row[TransferRowWord.kind] = ARCHIVED_KIND;
  putU64(row, TransferRowWord.rowTimestamp, horizon!.time);
  return row;
}

function farRowOf(record: Uint32Array): Uint32Array {
  const row = new Uint32Array(TRANSFER_ROW_WORDS);
  row.set(record);
  row[TransferRowWord.kind] = RowKind.creditSide;
  return row;
}

/** An answer of locateTransfers has this bit if the id is burnt in that unit. */
export const LOCATED_FAILED = 1 << 16;
/** It has this one if that unit has archived the id's transfer. */
export const LOCATED_ARCHIVED = 2 << 16;

/**
 * Gives a word for each id: the home unit of its transfer, or of one that is on its way, as far as
 * this unit knows; 0 if it knows none.
 */
export function locateTransfers(source: Source, ids: Uint32Array): Uint32Array {
  const { unit, horizon } = source.machine;
  const words = findUnarchived(source, ids).map((found, i) => {
    if (found === null) return 0;
    if (found === 'archived') return horizon!.retires(ids, i * 4) ? 0 : LOCATED_ARCHIVED | unit;
    if (found === 'burnt') return LOCATED_FAILED | unit;
    return found === 'open' || !clearsDebit(found) ? unit : otherUnitOf(found);
  });
  return Uint32Array.from(words);
}

/**
 * Gives rows with their present state. An id is `archived` if its row is, or if it is retired and has
 * no row, whatever the books still hold.
 */
export function findUnarchived(source: Source, ids: Uint32Array): Found[] {
  const { machine } = source;
  const { horizon } = machine;
  return findTransfers(source, ids).map((found, i) => {
    if (!(found instanceof Uint32Array)) {
      return found !== 'open' && horizon?.retires(ids, i * 4) ? 'archived' : found;
    }
    const state = machine.pendingStateOf(found);
    found[TransferRowWord.pendingState] = state;
    return horizon?.archives(found, 0, state) ? 'archived' : found;
  });
}

/** Gives what memory knows for each id, or else what the books know. */
export function findTransfers({ machine, books }: Source, ids: Uint32Array): Found[] {
  const found: Found[] = [];
  const missing: number[] = [];
  for (let i = 0; i < ids.length; i += 4) {
    const resident = machine.findResidentTransfer(ids, i);
    if (resident === null) missing.push(i / 4);
    found.push(resident);
  }
  if (missing.length === 0) return found;
  const inBooks = books.lookUp(concat(missing.map((i) => ids.subarray(i * 4, i * 4 + 4))));
  missing.forEach((i, position) => {
    found[i] = inBooks[position]!;
  });
  return found;
}
