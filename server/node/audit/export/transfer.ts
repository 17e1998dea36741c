import { kindAt } from '../../../../ledger/audit/log.ts';
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  RECORD_KIND,
} from '../../../../ledger/audit-layout.ts';
import { TransferWord } from '../../../../ledger/layout.ts';
import { readU64 } from '../../../../ledger/words.ts';
import type { Reach } from '../log/base.ts';
import { entriesOf, type LoggedUnit, saltedEntries } from '../log/entries.ts';
import { idAt, wordsOfId } from './scope.ts';

/** Finds the entry of a transfer among the first `size` leaves of a unit's log. Gives the base instead if the transfer may lie behind it. */
export function findTransfer(
  logged: LoggedUnit,
  size: number,
  transfer: bigint,
): { readonly leaf: number; readonly entry: Uint8Array } | Reach | null {
  const row = logged.rowOf(transfer);
  const base = logged.store.base();
  if (row === null) return base?.horizon.retires(wordsOfId(transfer), 0) ? base.reach : null;
  if (base !== null && row <= base.seal.cursor.row) return base.reach;
  for (const { first, records } of entriesOf(logged, logged.store.leafBefore(row), size)) {
    for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
      const time = readU64(records, at + AuditRecordWord.time);
      if (time > row) return null;
      if (time !== row || kindAt(records, at) !== RECORD_KIND.transfer) continue;
      if (idAt(records, at + AuditRecordWord.body + TransferWord.id) !== transfer) continue;
      const leaf = first + at / AUDIT_RECORD_WORDS;
      const record = records.slice(at, at + AUDIT_RECORD_WORDS);
      return { leaf, entry: saltedEntries(logged, leaf, record) };
    }
  }
  return null;
}
