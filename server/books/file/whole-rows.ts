import { TRANSFER_ROW_WORDS, TransferRowWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { BLOCK_ROWS_MAX, HEADER_WORDS, WIDTH_BYTE } from './row-block.ts';
import { ROW_COUNT, WHOLE_ROW_BYTES } from './stored-row.ts';

// These queries give the views each transfer's row whole, in whichever form it is stored. They work
// in two steps. The first gives for each row its `words`, and the `places` that they have there. The
// second puts the words in order. Like the views, the text must never change.

/** SQLite would otherwise repeat a subquery's columns wherever they are named, hundreds of times. */
export const ONCE = 'LIMIT -1 OFFSET 0';

const ALL_BYTES = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte)).toString('hex');
/**
 * `bytes.b` holds all byte values in order, so `instr(b, x) - 1` is the number that the byte x
 * stands for.
 */
export const WITH_BYTES = `WITH bytes(b) AS (SELECT x'${ALL_BYTES}')`;

const HEADER_BYTES = HEADER_WORDS * WORD_BYTES;
/** No books have rows without these bytes, but the views provide for them. */
const [GAP_BYTE, SHORT_ROW_BYTES] = [56, 96];
const IS_BLOCK = `length(row) > ${WHOLE_ROW_BYTES}`;
/** A block of one row has the width 0, for which `unicode` gives NULL. */
const WIDTH_BYTES = `(ifnull(unicode(substr(row, ${WIDTH_BYTE + 1}, 1)), 0) * ${WORD_BYTES})`;
const SHARED_BYTES = `(${TRANSFER_ROW_WORDS * WORD_BYTES} - ${WIDTH_BYTES})`;

/** Gives the SQL for a table with the column `i`. */
export function numbersBelow(count: number): string {
  return `(WITH RECURSIVE n(i) AS
      (VALUES (0) UNION ALL SELECT i + 1 FROM n WHERE i < ${count - 1}) SELECT i FROM n)`;
}

const NUMBERS = numbersBelow(BLOCK_ROWS_MAX);

/** A row that is stored by itself has its words in order, and no places. */
const WORDS_AND_PLACES = `transfer_row.timestamp AS key,
      CASE WHEN ${IS_BLOCK} THEN substr(row, 1, ${TRANSFER_ROW_WORDS}) END AS places,
      CAST(CASE WHEN ${IS_BLOCK} THEN substr(row, ${HEADER_BYTES + 1}, ${SHARED_BYTES})
          || substr(row, ${HEADER_BYTES + 1} + ${SHARED_BYTES} + i * ${WIDTH_BYTES}, ${WIDTH_BYTES})
        WHEN length(row) = ${SHORT_ROW_BYTES} THEN substr(row, 1, ${GAP_BYTE})
          || zeroblob(${WHOLE_ROW_BYTES - SHORT_ROW_BYTES}) || substr(row, ${GAP_BYTE + 1})
        ELSE row END AS BLOB) AS words`;

/** Gives the SQL for bytes of one word of a block's row. */
function cut(word: number, byte: number, count: number): string {
  const end = `unicode(substr(places, ${word + 1}, 1)) * ${WORD_BYTES}`;
  return `substr(words, ${end} - ${WORD_BYTES - 1 - byte}, ${count})`;
}

function timestampOfBlock(): string {
  const bytes = Array.from({ length: 2 * WORD_BYTES }, (_, byte) => {
    const word = TransferRowWord.rowTimestamp + Math.floor(byte / WORD_BYTES);
    return `((instr(b, ${cut(word, byte % WORD_BYTES, 1)}) - 1) << ${8 * byte})`;
  });
  return bytes.join(' + ');
}

const TIMESTAMP = `CASE WHEN places IS NULL THEN key ELSE ${timestampOfBlock()} END`;
const WORDS = Array.from({ length: TransferRowWord.crc }, (_, word) => cut(word, 0, WORD_BYTES));
const ROW = `CASE WHEN places IS NULL THEN words ELSE CAST(${WORDS.join(' || ')} AS BLOB) END`;

/** This query gives `timestamp` and `row`, as a table of whole rows does. */
export const ALL_ROWS = `${WITH_BYTES}
    SELECT ${TIMESTAMP} AS timestamp, ${ROW} AS row
    FROM (SELECT ${WORDS_AND_PLACES}
      FROM transfer_row CROSS JOIN ${NUMBERS} WHERE i < ${ROW_COUNT} ${ONCE})
    CROSS JOIN bytes ${ONCE}`;

/** This query gives the columns of pending_row and `row`, and reads no other blocks than theirs. */
export const PENDING_ROWS = `SELECT timestamp, state, deadline, resolved, ${ROW} AS row
    FROM (SELECT pending_row.*, ${WORDS_AND_PLACES}
      FROM pending_row CROSS JOIN transfer_row ON transfer_row.timestamp =
        (SELECT min(timestamp) FROM transfer_row WHERE timestamp >= pending_row.timestamp)
      CROSS JOIN ${NUMBERS} WHERE i < ${ROW_COUNT} ${ONCE})
    CROSS JOIN bytes WHERE timestamp = ${TIMESTAMP} ${ONCE}`;
