import type { BundlePart } from '../../../../ledger/audit/bundle/request.ts';
import { kindAt } from '../../../../ledger/audit/log.ts';
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  RECORD_KIND,
} from '../../../../ledger/audit-layout.ts';
import { TransferWord } from '../../../../ledger/layout.ts';
import { readU64 } from '../../../../ledger/words.ts';
import { entriesOf, type LoggedUnit, saltedEntries } from '../log/entries.ts';
import type { LogFolder } from './log-folder.ts';
import { idAt } from './scope.ts';

/** Proves that a transfer is in the log of a unit. Yields nothing if the unit doesn't have it. */
export function* exportTransfer(
  logged: LoggedUnit,
  log: LogFolder,
  transfer: bigint,
): Generator<BundlePart> {
  const row = logged.rowOf(transfer);
  if (row === null) return;
  for (const { first, records } of entriesOf(logged, logged.store.leafBefore(row), log.size)) {
    for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
      const time = readU64(records, at + AuditRecordWord.time);
      if (time > row) return;
      if (time !== row || kindAt(records, at) !== RECORD_KIND.transfer) continue;
      if (idAt(records, at + AuditRecordWord.body + TransferWord.id) !== transfer) continue;
      const leaf = first + at / AUDIT_RECORD_WORDS;
      const record = records.slice(at, at + AUDIT_RECORD_WORDS);
      yield log.entry('transfer-0', saltedEntries(logged, leaf, record), leaf);
    }
  }
}
