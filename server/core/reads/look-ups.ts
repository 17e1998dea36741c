import {
  RECORD_WORDS,
  RowKind,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
} from '../../../ledger/layout.ts';
import { clearsDebit, otherUnitOf, resolves } from '../../../ledger/row-kind.ts';
import { concat, putU64 } from '../words.ts';
import type { MachineReads, ReadSource } from './source.ts';

/**
 * The row kind (`TransferRowWord.kind`) of the placeholder that a look-up returns for an archived
 * transfer. The placeholder has only the id and, as its booking time, the time up to which
 * transfers are archived.
 */
export const ARCHIVED_KIND = 0xff;

type LookupResult = Uint32Array | 'burnt' | 'open' | 'archived' | null;

/** Returns the packed records of those accounts that exist, in the order of the ids. */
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
 * Returns the packed transfers that this unit has for these ids, in their order. An archived one
 * gets a placeholder.
 * So does a post or void of a cross-unit pending transfer that is still in flight here, with the
 * kind `creditSide`. The other unit may have booked it already but can't find it by id, so this
 * makes the gateway look further. Older gateways skip such rows.
 */
export function lookupTransfers(source: ReadSource, ids: Uint32Array): Uint32Array {
  const { machine } = source;
  const rows: Uint32Array[] = [];
  for (const [i, found] of findUnarchived(source, ids).entries()) {
    const open = found === 'open' ? machine.progress.findOpen(ids, i * 4) : null;
    if (found instanceof Uint32Array) rows.push(found);
    else if (open !== null && resolves(open)) rows.push(creditRowOf(open));
    else if (found === 'archived') rows.push(archivedRowOf(machine, ids, i * 4));
  }
  return concat(rows);
}

/** Returns the placeholder row that reports the id at `ids[at]` as archived. */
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

function creditRowOf(record: Uint32Array): Uint32Array {
  const row = new Uint32Array(TRANSFER_ROW_WORDS);
  row.set(record);
  row[TransferRowWord.kind] = RowKind.creditSide;
  return row;
}

/**
 * Set in a result of `locateTransfers` if that unit remembers the id as failed (a tombstone), so
 * that it can never succeed.
 */
export const LOCATED_FAILED = 1 << 16;
/** Set in a result of `locateTransfers` if that unit has archived the id's transfer. */
export const LOCATED_ARCHIVED = 2 << 16;

/**
 * Returns for each id the unit that owns its transfer, booked or still in flight, as far as this
 * unit knows, or 0 if unknown. LOCATED_FAILED or LOCATED_ARCHIVED may be or-ed in.
 */
export function locateTransfers(source: ReadSource, ids: Uint32Array): Uint32Array {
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
 * Looks up transfers by id, with their current pending state. It returns `archived` for a transfer
 * that the archiving cut-off covers, even if this replica has not deleted it yet. It also does so
 * for an id without a transfer whose embedded time is too old for a new one.
 */
export function findUnarchived(source: ReadSource, ids: Uint32Array): LookupResult[] {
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

/** Looks up transfers by id, in memory and then in SQLite, without regard to archiving. */
export function findTransfers({ machine, books }: ReadSource, ids: Uint32Array): LookupResult[] {
  const found: LookupResult[] = [];
  const missing: number[] = [];
  for (let i = 0; i < ids.length; i += 4) {
    const resident = machine.findResidentTransfer(ids, i);
    if (resident === null) missing.push(i / 4);
    found.push(resident);
  }
  if (missing.length === 0) return found;
  const stored = books.lookUp(concat(missing.map((i) => ids.subarray(i * 4, i * 4 + 4))));
  missing.forEach((i, position) => {
    found[i] = stored[position]!;
  });
  return found;
}
