import { type Note, type Transfer, TransferFlag } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { ApiError } from '../cluster/console-client.ts';
import { html, type Markup } from '../parts/html.ts';
import type { Column } from '../parts/table.ts';
import { badge, facts, section, userText } from '../parts/widgets.ts';

/**
 * Timeout for reading transfers with their notes (remittance data). A note may be stored in a unit
 * that is down, and its transfer should be shown anyway.
 */
export const NOTES_MS_MAX = 8_000;

/**
 * Calls `read` with transfer notes requested. If that times out or a unit is unavailable, calls it
 * again without notes.
 */
export async function tryWithNotes<Result>(
  signal: AbortSignal,
  read: (notes: boolean, signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const timed = AbortSignal.any([signal, AbortSignal.timeout(NOTES_MS_MAX)]);
  try {
    return await read(true, timed);
  } catch (error) {
    const isDown = timed.aborted || (error instanceof ApiError && error.code === 'unavailable');
    if (signal.aborted || !isDown) throw error;
    return read(false, signal);
  }
}

export function noteColumn<Row>(transferOf: (row: Row) => Transfer): Column<Row> {
  return { name: 'Note', isOptional: true, cell: (row) => briefNote(transferOf(row)) };
}

/**
 * Renders a transfer's note for a table cell: its text, with the other fields below. Metadata is
 * only counted.
 */
export function briefNote(transfer: Transfer): Markup {
  const { note } = transfer;
  if (note === undefined) return isUnread(transfer) && badge('warn', 'note not available');
  const pairs = Object.keys(note.metadata).length;
  const details = [
    note.reference !== '' && referenceLink(note),
    userText(note.partyName),
    userText(note.partyAccount),
    note.valueDay !== '' && `value day ${note.valueDay}`,
    pairs > 0 && `${pairs} ${pairs === 1 ? 'pair' : 'pairs'} of metadata`,
  ].filter(Boolean);
  return html`<div class="words">
    ${note.erased ? badge('quiet', 'note erased') : userText(note.text)}
    ${note.archived && badge('quiet', 'note archived')}
    <div class="about">${details.map((one, i) => [i > 0 && ' · ', one])}</div>
  </div>`;
}

export function noteSection(transfer: Transfer): Markup {
  const { note, flags } = transfer;
  if (note === undefined) {
    const text = 'The note cannot be read now, because its unit does not answer.';
    return isUnread(transfer) && section('Note', html`<p class="note warn">${text}</p>`);
  }
  const pairs = Object.entries(note.metadata);
  return section(
    'Note',
    !(flags & TransferFlag.NOTED) &&
      html`<p class="quiet">This is the note of its pending transfer.</p>`,
    note.erased && html`<p class="note">The note was erased.</p>`,
    note.archived && html`<p class="note">The note is archived.</p>`,
    facts([
      ['Text', userText(note.text)],
      ['Reference', note.reference === '' ? null : referenceLink(note)],
      ['Other party', userText(note.partyName)],
      ['Their account', userText(note.partyAccount)],
      ['Value day', note.valueDay || null],
    ]),
    pairs.length > 0 &&
      html`<h3 class="small">Metadata</h3><dl class="facts">
        ${pairs.map(([key, value]) => html`<div><dt>${userText(key)}</dt><dd>${userText(value)}</dd></div>`)}
      </dl>`,
  );
}

function isUnread({ note, flags }: Transfer): boolean {
  return note === undefined && (flags & TransferFlag.NOTED) !== 0;
}

function referenceLink({ reference }: Note): Markup {
  const query = new URLSearchParams({ by: 'reference', value: reference });
  const label = reference.trim() === '' ? 'blank reference' : undefined;
  return html`<a href="#/find?${query}" aria-label=${label}>${userText(reference)}</a>`;
}
