import { AccountWord, RECORD_WORDS } from '../../../ledger/layout.ts';
import { slotOf } from '../../../ledger/slot.ts';
import { isSpreadId } from '../../../ledger/spread.ts';
import { isHighHalfMax } from '../../../ledger/u128.ts';
import { READ_SCAN_ACCOUNTS_MAX } from '../limits.ts';
import { u64At } from '../words.ts';
import { boundsOf, FilterBit, FilterWord, hasBit, meetsShared, scopeOf } from './filter.ts';
import { collectPage, packPage } from './page.ts';
import type { MachineReads } from './source.ts';

/**
 * A page of the unit's accounts: the page header and records. Clearing accounts are left out,
 * because their ids have a meaning only within a unit. A spread account is listed by the unit that
 * its id belongs to.
 */
export function queryAccounts(machine: MachineReads, filter: Uint32Array): Uint32Array {
  const reversed = hasBit(filter, FilterBit.reversed);
  const { from, to } = boundsOf(filter);
  let first = machine.firstAccountFrom(from);
  let end = machine.firstAccountFrom(to + 1n);
  const scope = scopeOf(filter);
  const isWanted = (record: Uint32Array) =>
    isOwn(machine, record) && meetsShared(filter, record) && (scope?.hasAccount(record, 0) ?? true);
  const page = collectPage(
    {
      limit: filter[FilterWord.limit]!,
      next: (max) => {
        const count = Math.min(max, end - first);
        const records = Array.from({ length: count }, (_, i) =>
          recordOf(machine, reversed ? end - 1 - i : first + i),
        );
        if (reversed) end -= count;
        else first += count;
        return records;
      },
      pick: (record) => (isWanted(record) ? record : null),
      timestampOf: (record) => u64At(record, AccountWord.timestamp),
    },
    READ_SCAN_ACCOUNTS_MAX,
  );
  return packPage(page);
}

function isOwn(machine: MachineReads, record: Uint32Array): boolean {
  if (isHighHalfMax(record, AccountWord.id)) return false;
  return !isSpreadId(record, AccountWord.id) || machine.owns(slotOf(record, AccountWord.id));
}

function recordOf(machine: MachineReads, handle: number): Uint32Array {
  const record = new Uint32Array(RECORD_WORDS);
  machine.readAccount(handle, record, 0);
  return record;
}
