import { type Note, TransferFlag } from '../../client/index.ts';
import type { FedEvent } from './target.ts';

/**
 * The text columns for a transfer's remittance information (note). Each is null if the note doesn't
 * have that field.
 */
export const NOTE_TEXT_COLUMNS = [
  'note_reference',
  'note_text',
  'note_party_name',
  'note_party_account',
  // The note's metadata pairs as a JSON object in text form.
  'note_metadata',
  'note_value_day',
] as const;

type NoteTextColumn = (typeof NOTE_TEXT_COLUMNS)[number];

/**
 * Columns for a transfer's note (remittance information). A feed with `--notes` adds them to the
 * rows of transfers that have a note, and of note erasures.
 */
export interface NoteColumns extends Readonly<Record<NoteTextColumn, string | null>> {
  /** The transfer's own timestamp, which together with the row's `id` identifies the note. */
  readonly note_timestamp: bigint;
  readonly note_erased: boolean;
}

/**
 * Returns the columns for an event's remittance information (note) or its erasure, or null if it
 * has neither. A pending transfer's note is not repeated for its post, void or expiry, because an
 * erasure names only the pending transfer and would miss such a copy.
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
