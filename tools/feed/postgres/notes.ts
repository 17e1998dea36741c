import type { TransferEvent } from '../../../client/index.ts';
import { noteColumnsOf } from '../note-columns.ts';
import type { EventRun } from '../target.ts';

/**
 * Returns the SQL that upserts transfers' remittance information (notes). It takes them as a JSON
 * array, in the SQL parameter numbered `parameter`.
 *
 * An erased note leaves a tombstone row. A transfer between 2 units is delivered once by each, and
 * a copy that arrives after the erasure must not bring the text back.
 */
export function notesStatement(schema: string, parameter: number): string {
  return `
    insert into ${schema}.notes as stored
    select id, note_timestamp, note_erased, note_reference, note_text, note_party_name,
      note_party_account, note_metadata::jsonb, note_value_day
    from json_to_recordset($${parameter}::json) as given (id numeric, note_timestamp bigint,
      note_erased boolean, note_reference text, note_text text, note_party_name text,
      note_party_account text, note_metadata text, note_value_day date)
    where exists (table fence)
    on conflict (id, "timestamp") do update
    set erased = true, reference = null, "text" = null, party_name = null, party_account = null,
      metadata = null, value_day = coalesce(stored.value_day, excluded.value_day)
    where excluded.erased or stored.erased`;
}

/**
 * Returns the remittance information (notes) of the transfers in `runs` as a JSON array. Each note
 * appears once, because one statement may change a row only once, and is erased if any of its
 * occurrences is.
 */
export function notesJson(runs: readonly EventRun[]): string {
  const notes = new Map<
    string,
    { readonly note_erased: boolean; readonly note_value_day: unknown }
  >();
  for (const event of runs.flatMap(({ events }) => events)) {
    const note = noteColumnsOf(event);
    if (note === null) continue;
    const id = `${event.kind === 'note_erased' ? event.transferId : (event as TransferEvent).transfer.id}`;
    const key = `${id}/${note.note_timestamp}`;
    const before = notes.get(key);
    const row = { id, ...note, note_timestamp: `${note.note_timestamp}` };
    const note_value_day = note.note_value_day ?? before?.note_value_day ?? null;
    notes.set(key, { ...(before?.note_erased === true ? before : row), note_value_day });
  }
  return JSON.stringify([...notes.values()]);
}
