import { WORD_BYTES } from '../../../ledger/layout.ts';
import { NoteForm, NoteWord } from '../../../ledger/note.ts';
import { CONTENT_BYTE, TRAILER_WORDS } from './note-tables.ts';
import { bigEndianHex, integer } from './views.ts';
import { ONCE, WITH_BYTES } from './whole-rows.ts';

// SQL for the view `note`. A note's content is a protobuf message whose fields are in order and
// shorter than 2^14 bytes. The view strips one field after another off the front of the column
// `rest`. Its text is part of the stored schema, and must never change.

const TEXTS = ['reference', 'text', 'party_name', 'party_account'];

const byteOf = (blob: string, at: number): string => `(instr(b, substr(${blob}, ${at}, 1)) - 1)`;
const isLong = (blob: string): string => `(substr(${blob}, 2, 1) >= x'80')`;
const lengthOf = (blob: string): string =>
  `(${byteOf(blob, 2)} + iif(${isLong(blob)}, (${byteOf(blob, 3)} - 1) * 128, 0))`;
/** SQL for the value of the length-delimited protobuf field with which `blob` begins. */
const fieldOf = (blob: string): string => `substr(${blob}, 3 + ${isLong(blob)}, ${lengthOf(blob)})`;
/** SQL for the bytes of `blob` after its first protobuf field. */
const after = (blob: string): string => `substr(${blob}, 3 + ${isLong(blob)} + ${lengthOf(blob)})`;

function hasField(blob: string, number: number): string {
  return `substr(${blob}, 1, 1) = x'${(number * 8 + 2).toString(16).padStart(2, '0')}'`;
}

const METADATA = `(WITH RECURSIVE pairs(more) AS (SELECT rest WHERE ${hasField('rest', 5)}
        UNION ALL SELECT ${after('more')} FROM pairs WHERE length(${after('more')}) > 0)
      SELECT nullif(json_group_object(CAST(${fieldOf('pair')} AS TEXT),
          iif(length(value) > 0, CAST(${fieldOf('value')} AS TEXT), '')), '{}')
      FROM (SELECT pair, ${after('pair')} AS value
        FROM (SELECT ${fieldOf('more')} AS pair FROM pairs ${ONCE}) ${ONCE}))`;

/**
 * Returns SQL that splits each block of notes into one `row` per note. The recursion handles only
 * offsets, one block at a time, so that SQLite writes no erasable text to a temporary file.
 */
function noteRows(): string {
  const byte = (at: string, i: number): string =>
    `(instr(b, substr(row, ${at} + ${NoteWord.contentBytes * WORD_BYTES + i}, 1)) - 1)`;
  const size = (at: string): string =>
    `${CONTENT_BYTE - 1} + (${byte(at, 0)} + 256 * ${byte(at, 1)} + 3) / 4 * 4`;
  const places = `WITH RECURSIVE places(at) AS (SELECT 1 UNION ALL SELECT at + ${size('at')}
        FROM places WHERE at + ${size('at')} <= length(row) - ${TRAILER_WORDS * WORD_BYTES})
      SELECT json_group_array(at) FROM places`;
  return `SELECT substr(row, place.value, ${size('place.value')}) AS row, b
    FROM note_row CROSS JOIN bytes CROSS JOIN json_each((${places})) AS place ${ONCE}`;
}

/**
 * Returns the CREATE VIEW statement for `note`, which decodes transfer notes into columns. Missing
 * texts are NULL, and `metadata` is a JSON object.
 */
export function noteView(): string {
  const word = (at: number): string => integer(at, 4);
  let rows = `SELECT ${integer(NoteWord.sequence, 8)} AS sequence,
      ${integer(NoteWord.timestamp, 8)} AS timestamp, row, b,
      substr(row, ${CONTENT_BYTE}, ${word(NoteWord.contentBytes)}) AS rest
    FROM (${noteRows()}) ${ONCE}`;
  for (const [i, name] of TEXTS.entries()) {
    const has = hasField('rest', i + 1);
    rows = `SELECT ${['sequence, timestamp, row, b', ...TEXTS.slice(0, i)].join(', ')},
      iif(${has}, CAST(${fieldOf('rest')} AS TEXT), NULL) AS ${name},
      iif(${has}, ${after('rest')}, rest) AS rest
    FROM (${rows}) ${ONCE}`;
  }
  return `CREATE VIEW note AS
    ${WITH_BYTES}
    SELECT ${bigEndianHex(NoteWord.id)} AS id, timestamp, ${TEXTS.join(', ')},
      ${METADATA} AS metadata,
      iif(day = 0, NULL, printf('%04d-%02d-%02d', day / 10000, day / 100 % 100, day % 100)) AS value_day,
      ${integer(NoteWord.form, 2)} = ${NoteForm.erased} AS erased, sequence
    FROM (SELECT *, ${word(NoteWord.valueDay)} AS day FROM (${rows}) ${ONCE})`;
}
