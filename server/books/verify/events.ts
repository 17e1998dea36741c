import { RECORD_KIND, SealBodyWord } from '../../../ledger/audit-layout.ts';
import {
  AccountWord,
  EVENT_ROW_WORDS,
  EventRowWord,
  FailedIdRowWord,
} from '../../../ledger/layout.ts';
import type { BooksBase } from '../../core/books/base.ts';
import { addSums, burntSum, eventsSum } from '../../core/books/sum.ts';
import { u64At } from '../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import type { BooksMeta } from '../file/schema.ts';
import { eventChunks } from '../read/events.ts';
import type { VerifiedAccounts } from './accounts.ts';
import { differ, mustEqual } from './difference.ts';
import { NoteCheck } from './notes.ts';

const TABLE = 'event';
const FAILED_ID_WORDS = FailedIdRowWord.timestamp + 4;

/**
 * Verifies the unarchived audit events: they must be complete, without gaps and in booking order.
 * What they record must match the stored accounts, failed transfer ids, balance snapshots, key
 * rotations and remittance notes. Returns the sum of their checksums.
 */
export function checkEvents(
  file: CheckedFile,
  meta: BooksMeta,
  base: BooksBase | null,
  accounts: VerifiedAccounts,
): number {
  let sum = 0;
  let failed = 0;
  let {
    accountCount = 0,
    sealEpoch: epoch = 0,
    keyGeneration = 0,
    eventCount: count = 0,
  } = base ?? {};
  const notes = new NoteCheck(file, count);
  for (const row of eventRows(file, count)) {
    count += 1;
    sum = addSums(sum, eventsSum(row));
    if (row[EventRowWord.chunk] !== 0) continue;
    notes.check(row);
    const body = row.subarray(EventRowWord.body);
    switch (row[EventRowWord.kind]) {
      case RECORD_KIND.account: {
        const handle = accounts.find(body, AccountWord.id);
        mustEqual(TABLE, `row ${count} account`, accountCount, handle);
        accountCount += 1;
        break;
      }
      case RECORD_KIND.burnt:
        failed = addSums(failed, burntSum(body.subarray(0, FAILED_ID_WORDS)));
        break;
      case RECORD_KIND.seal:
        mustEqual(TABLE, `row ${count} epoch before`, epoch, body[SealBodyWord.after]!);
        epoch = body[SealBodyWord.epoch]!;
        break;
      case RECORD_KIND.keys:
        keyGeneration += 1;
        mustEqual(TABLE, `row ${count} generation`, keyGeneration, body[0]!);
        break;
    }
  }
  mustEqual('meta', 'event_count', count, meta.eventCount);
  mustEqual(TABLE, 'accounts', accounts.count, accountCount);
  // With archiving the sums can't be compared: some failed ids outlive their events, and a retired
  // one may be deleted before its event.
  if (base === null) mustEqual(TABLE, 'sum of burnt ids', meta.burntSum, failed);
  mustEqual('meta', 'epoch', epoch, meta.epoch);
  mustEqual('meta', 'key_generation', keyGeneration, meta.keyGeneration);
  notes.finish();
  return sum;
}

/**
 * Yields each stored row of audit events after the sequence number `after`. It checks that
 * timestamps don't decrease, and that an event that spans several rows has them all.
 */
function* eventRows(file: CheckedFile, after: number): Generator<Uint32Array> {
  let before: Uint32Array = new Uint32Array(EVENT_ROW_WORDS);
  let sequence = BigInt(after);
  for (const rows of eventChunks(file, after)) {
    for (let at = 0; at < rows.length; at += EVENT_ROW_WORDS) {
      const row = rows.subarray(at, at + EVENT_ROW_WORDS);
      sequence += 1n;
      checkOrder(before, row, sequence);
      yield row;
      before = row;
    }
  }
  checkEnd(before, sequence);
}

function checkOrder(before: Uint32Array, row: Uint32Array, sequence: bigint): void {
  const time = u64At(row, EventRowWord.rowTimestamp);
  const earliest = u64At(before, EventRowWord.rowTimestamp);
  if (time < earliest) differ(TABLE, `row ${sequence}`, `one at or after row ${earliest}`, time);
  const part = row[EventRowWord.chunk]!;
  if (part === 0) checkEnd(before, sequence - 1n);
  else mustEqual(TABLE, `row ${sequence} part`, before[EventRowWord.chunk]! + 1, part);
}

/** Checks that `row` is the last part of its event, which may span several rows. */
function checkEnd(row: Uint32Array, sequence: bigint): void {
  if (u64At(row, EventRowWord.sequence) === 0n) return;
  const last = row[EventRowWord.chunks]! - 1;
  mustEqual(TABLE, `row ${sequence} last part`, last, row[EventRowWord.chunk]!);
}
