import { NoteWord } from '../../../ledger/note.ts';
import { CURSOR_BYTES_MAX } from '../feed/cursor.ts';
import type { FeedEvent } from '../feed/event.ts';
import { putU64 } from '../words.ts';
import {
  ACCOUNT_BYTES_MAX,
  BALANCES_BYTES_MAX,
  TRANSFER_BYTES_MAX,
  writeAccount,
  writeBalances,
  writeTransfer,
} from './records.ts';
import { ProtoWriter } from './writer.ts';

const EVENT_BYTES_MAX =
  3 +
  2 +
  9 +
  (2 + CURSOR_BYTES_MAX) +
  ACCOUNT_BYTES_MAX +
  2 * TRANSFER_BYTES_MAX +
  18 +
  2 +
  2 * BALANCES_BYTES_MAX +
  2 * ACCOUNT_BYTES_MAX;

const Tag = {
  kind: 0x08,
  timestamp: 0x11,
  cursor: 0x1a,
  account: 0x22,
  transfer: 0x2a,
  requestedAmount: 0x32,
  pendingTransfer: 0x3a,
  side: 0x40,
  debitAccount: 0x4a,
  creditAccount: 0x52,
  debitAccountRecord: 0x5a,
  creditAccountRecord: 0x62,
  transferId: 0x6a,
  transferTimestamp: 0x71,
  ledger: 0x78,
} as const;

const CAUGHT_UP_TAG = 0x10;
const CURSOR_TAG = 0x1a;

/** Encodes change-feed events as a WatchEventsResponse. */
export function encodeEvents(
  events: readonly FeedEvent[],
  isCaughtUp = false,
  cursor: Uint8Array | null = null,
): Buffer {
  let noteBytes = 0;
  for (const { note, pendingNote } of events)
    noteBytes += (note?.byteLength ?? 0) + (pendingNote?.byteLength ?? 0);
  const writer = new ProtoWriter(
    events.length * EVENT_BYTES_MAX + noteBytes + 4 + CURSOR_BYTES_MAX,
  );
  const timestamp = new Uint32Array(2);
  for (const event of events) {
    const start = writer.open(0x0a);
    putU64(timestamp, 0, event.timestamp);
    writer.uint32(Tag.kind, event.kind);
    writer.fixed64(Tag.timestamp, timestamp, 0);
    writer.bytesField(Tag.cursor, event.cursor);
    writeRecord(writer, Tag.account, event.account);
    if (event.transfer !== null) writeTransfer(writer, Tag.transfer, event.transfer, 0, event.note);
    if (event.requested !== null) writer.u128Set(Tag.requestedAmount, event.requested, 0);
    if (event.pending !== null)
      writeTransfer(writer, Tag.pendingTransfer, event.pending, 0, event.pendingNote);
    writer.uint32(Tag.side, event.side);
    writeSide(writer, Tag.debitAccount, event.debitBalances);
    writeSide(writer, Tag.creditAccount, event.creditBalances);
    writeRecord(writer, Tag.debitAccountRecord, event.debitAccount);
    writeRecord(writer, Tag.creditAccountRecord, event.creditAccount);
    if (event.erasure !== undefined) {
      writer.u128(Tag.transferId, event.erasure, NoteWord.id);
      writer.fixed64(Tag.transferTimestamp, event.erasure, NoteWord.timestamp);
      writer.uint32(Tag.ledger, event.erasure[NoteWord.ledger]!);
    }
    writer.close(start);
  }
  writer.uint32(CAUGHT_UP_TAG, Number(isCaughtUp));
  if (cursor !== null) writer.bytesField(CURSOR_TAG, cursor);
  return writer.finish();
}

function writeRecord(writer: ProtoWriter, tag: number, account: Uint32Array | null): void {
  if (account !== null) writeAccount(writer, tag, account, 0, false);
}

/**
 * Writes the balances of one side of a transfer, even if all are 0. Writes nothing for null, which
 * stands for an account in another unit.
 */
function writeSide(writer: ProtoWriter, tag: number, balances: Uint32Array | null): void {
  if (balances !== null) writeBalances(writer, tag, balances, 0);
}
