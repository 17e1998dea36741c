import { type Note, TransferFlag } from '../../client/index.ts';
import type { FedEvent } from './target.ts';

/**
 * Columns for a transfer's note (remittance information). A feed with `--notes` adds them to the
 * rows of transfers that have a note, and of note erasures.
 */
export interface NoteColumns {
  /** The transfer's own timestamp, which together with the row's `id` identifies the note. */
  readonly note_timestamp: bigint;
  readonly note_erased: boolean;
  readonly note_reference: string | null;
  readonly note_text: string | null;
  readonly note_party_name: string | null;
  readonly note_party_account: string | null;
  /** The note's metadata pairs as a JSON object in text form, or null if it has none. */
  readonly note_metadata: string | null;
  readonly note_value_day: string | null;
}

export const NOTE_TEXT_COLUMNS = [
  'note_reference',
  'note_text',
  'note_party_name',
  'note_party_account',
  'note_metadata',
  'note_value_day',
] as const;

/**
 * Returns the columns for an event's transfer note or note erasure, or null if it has neither. A
 * pending transfer's note is not repeated for its post, void or expiry, because an erasure names
 * only the pending transfer and would miss such a copy.
 */
export function noteColumnsOf(event: FedEvent): NoteColumns | null {
  if (event.kind === 'note_erased') return columnsOf(event.transferTimestamp, { erased: true });
  if (event.kind === 'account_created' || event.kind === 'expired') return null;
  const { note, flags, timestamp } = event.transfer;
  return note === undefined || (flags & TransferFlag.noted) === 0
    ? null
    : columnsOf(timestamp, note);
}

function columnsOf(timestamp: bigint, note: Note): NoteColumns {
  return {
    note_timestamp: timestamp,
    note_erased: note.erased === true,
    note_reference: note.reference ?? null,
    note_text: note.text ?? null,
    note_party_name: note.partyName ?? null,
    note_party_account: note.partyAccount ?? null,
    note_metadata: note.metadata === undefined ? null : JSON.stringify(note.metadata),
    note_value_day: note.valueDay ?? null,
  };
}
