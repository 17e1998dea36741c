import { Leg, RECORD_WORDS, TRANSFER_ROW_WORDS, TransferRowWord } from '../../../ledger/layout.ts';
import { clearsDebit, otherUnitOf, resolves } from '../../../ledger/leg.ts';
import { concat } from '../words.ts';
import { withPendingState } from './row.ts';
import type { MachineReads, Source } from './source.ts';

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
  for (const [i, found] of findTransfers(source, ids).entries()) {
    const open = found === 'open' ? machine.progress.findOpen(ids, i * 4) : null;
    if (found instanceof Uint32Array) rows.push(found);
    else if (open !== null && resolves(open)) rows.push(farRowOf(open));
  }
  return concat(withPendingState(machine, rows));
}

function farRowOf(record: Uint32Array): Uint32Array {
  const row = new Uint32Array(TRANSFER_ROW_WORDS);
  row.set(record);
  row[TransferRowWord.leg] = Leg.far;
  return row;
}

/** An answer of locateTransfers has this bit if the id is burnt in that unit. */
export const LOCATED_BURNT = 1 << 16;

/**
 * Gives a word for each id: the home unit of its transfer, or of one that is on its way, as far as
 * this unit knows; 0 if it knows none.
 */
export function locateTransfers(source: Source, ids: Uint32Array): Uint32Array {
  const { unit } = source.machine;
  const words = findTransfers(source, ids).map((found) => {
    if (found === null) return 0;
    if (found === 'burnt') return LOCATED_BURNT | unit;
    return found === 'open' || !clearsDebit(found) ? unit : otherUnitOf(found);
  });
  return Uint32Array.from(words);
}

/** Gives what memory knows for each id, or else what the books know. */
export function findTransfers(
  { machine, books }: Source,
  ids: Uint32Array,
): (Uint32Array | 'burnt' | 'open' | null)[] {
  const found: (Uint32Array | 'burnt' | 'open' | null)[] = [];
  const missing: number[] = [];
  for (let i = 0; i < ids.length; i += 4) {
    const resident = machine.findResidentTransfer(ids, i);
    if (resident === null) missing.push(i / 4);
    found.push(resident);
  }
  if (missing.length === 0) return found;
  const inBooks = books.lookUp(concat(missing.map((i) => ids.subarray(i * 4, i * 4 + 4))));
  missing.forEach((i, position) => {
    found[i] = inBooks[position] === 'archived' ? null : inBooks[position]!;
  });
  return found;
}
