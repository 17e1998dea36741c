import { EvenkeelError } from '../error.ts';
import { CHECK_BYTES, isChecksumRight, putChecksum } from '../reads/checksum.ts';
import { TIMESTAMP_MAX } from '../reads/source.ts';

/**
 * How far a feed has come in its unit: the timestamps of the last account and of the last row that
 * it has passed. Each of the two only ascends, but an imported account may be older than a row
 * before it.
 */
export interface FeedPosition {
  readonly account: bigint;
  readonly row: bigint;
}

/** A cursor is version, unit, both timestamps, and a check. */
const VERSION = 2;
export const CURSOR_BYTES = 1 + 2 + 8 + 8 + CHECK_BYTES;
/** Older servers write and read cursors without the check. */
const UNCHECKED = 1;
const UNCHECKED_BYTES = CURSOR_BYTES - CHECK_BYTES;

/** `checked` says that all servers take cursors with a check. */
export function encodeCursor(
  unit: number,
  { account, row }: FeedPosition,
  checked: boolean,
): Uint8Array {
  const bytes = new Uint8Array(checked ? CURSOR_BYTES : UNCHECKED_BYTES);
  const view = new DataView(bytes.buffer);
  bytes[0] = checked ? VERSION : UNCHECKED;
  view.setUint16(1, unit);
  view.setBigUint64(3, account);
  view.setBigUint64(11, row);
  if (checked) putChecksum(bytes);
  return bytes;
}

/** Throws EvenkeelError if the bytes are no cursor of this unit. */
export function decodeCursor(unit: number, bytes: Uint8Array): FeedPosition {
  const isChecked = bytes[0] === VERSION;
  if (!isChecked && bytes[0] !== UNCHECKED) throw refused('not from this release');
  const length = isChecked ? CURSOR_BYTES : UNCHECKED_BYTES;
  if (bytes.length !== length || (isChecked && !isChecksumRight(bytes))) throw refused(DAMAGED);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (view.getUint16(1) !== unit) throw refused(`of unit ${view.getUint16(1)}`);
  const [account, row] = [view.getBigUint64(3), view.getBigUint64(11)];
  if (account > TIMESTAMP_MAX || row > TIMESTAMP_MAX) throw refused(DAMAGED);
  return { account, row };
}

const DAMAGED = 'damaged; resume after the timestamp of the last event instead';

function refused(why: string): EvenkeelError {
  return new EvenkeelError('invalid_request', `cursor: ${why}`);
}
