import { TRANSFER_ROW_WORDS, TransferRowWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { BLOCK_ROWS_MAX, HEADER_WORDS, WIDTH_BYTE } from './row-block.ts';
import { ROW_COUNT, WHOLE_ROW_BYTES } from './stored-row.ts';

// SQL with which the views unpack each transfer row, whether it is stored in a block or alone. Step
// 1 yields each row's `words` and their positions (`places`). Step 2 puts the words in order. The
// text is part of the stored schema, and must never change.

/**
 * Suffix that keeps SQLite from flattening a subquery. It would otherwise repeat the subquery's
 * expressions at each use, hundreds of times.
 */
export const ONCE = 'LIMIT -1 OFFSET 0';

const ALL_BYTES = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte)).toString('hex');
/**
 * A common table expression whose `bytes.b` holds all 256 byte values in order, so that `instr(b,
 * x) - 1` is the numeric value of the byte x.
 */
export const WITH_BYTES = `WITH bytes(b) AS (SELECT x'${ALL_BYTES}')`;

const HEADER_BYTES = HEADER_WORDS * WORD_BYTES;
/**
 * A 96-byte short form of a stored transfer, which omits a run of zeros at byte 56. No file has
 * such rows, but the SQL views decode them, and the views' text is part of the file format.
 */
const [GAP_BYTE, SHORT_ROW_BYTES] = [56, 96];
const IS_BLOCK = `length(row) > ${WHOLE_ROW_BYTES}`;
/**
 * SQL for the number of bytes that a block of transfers stores per transfer (the rest is common to
 * all). `ifnull` is needed because `unicode` returns NULL for the 0 of a one-row block.
 */
const WIDTH_BYTES = `(ifnull(unicode(substr(row, ${WIDTH_BYTE + 1}, 1)), 0) * ${WORD_BYTES})`;
const SHARED_BYTES = `(${TRANSFER_ROW_WORDS * WORD_BYTES} - ${WIDTH_BYTES})`;

/** Returns a subquery whose column `i` counts from 0 to `count` - 1. */
export function numbersBelow(count: number): string {
  return `(WITH RECURSIVE n(i) AS
      (VALUES (0) UNION ALL SELECT i + 1 FROM n WHERE i < ${count - 1}) SELECT i FROM n)`;
}

const NUMBERS = numbersBelow(BLOCK_ROWS_MAX);

/**
 * SQL select list that extracts transfer `i` from a stored block. `words` is its 32-bit words,
 * those common to the block first, and `places` maps each field to its position in `words`.
 * `places` is NULL for a transfer stored alone, whose words are in order.
 */
const WORDS_AND_PLACES = `transfer_row.timestamp AS key,
      CASE WHEN ${IS_BLOCK} THEN substr(row, 1, ${TRANSFER_ROW_WORDS}) END AS places,
      CAST(CASE WHEN ${IS_BLOCK} THEN substr(row, ${HEADER_BYTES + 1}, ${SHARED_BYTES})
          || substr(row, ${HEADER_BYTES + 1} + ${SHARED_BYTES} + i * ${WIDTH_BYTES}, ${WIDTH_BYTES})
        WHEN length(row) = ${SHORT_ROW_BYTES} THEN substr(row, 1, ${GAP_BYTE})
          || zeroblob(${WHOLE_ROW_BYTES - SHORT_ROW_BYTES}) || substr(row, ${GAP_BYTE + 1})
        ELSE row END AS BLOB) AS words`;

/**
 * Returns SQL for `count` bytes, from byte `byte`, of 32-bit word number `word` of a packed
 * transfer. The SQL column `words` has the words out of order, and `places` has the position of
 * each.
 */
function bytesAt(word: number, byte: number, count: number): string {
  const end = `unicode(substr(places, ${word + 1}, 1)) * ${WORD_BYTES}`;
  return `substr(words, ${end} - ${WORD_BYTES - 1 - byte}, ${count})`;
}

function timestampOfBlock(): string {
  const bytes = Array.from({ length: 2 * WORD_BYTES }, (_, byte) => {
    const word = TransferRowWord.rowTimestamp + Math.floor(byte / WORD_BYTES);
    return `((instr(b, ${bytesAt(word, byte % WORD_BYTES, 1)}) - 1) << ${8 * byte})`;
  });
  return bytes.join(' + ');
}

const TIMESTAMP = `CASE WHEN places IS NULL THEN key ELSE ${timestampOfBlock()} END`;
const WORDS = Array.from({ length: TransferRowWord.crc }, (_, word) =>
  bytesAt(word, 0, WORD_BYTES),
);
const ROW = `CASE WHEN places IS NULL THEN words ELSE CAST(${WORDS.join(' || ')} AS BLOB) END`;

/** Query that unpacks the table transfer_row into one `timestamp` and `row` per transfer row. */
export const ALL_ROWS = `${WITH_BYTES}
    SELECT ${TIMESTAMP} AS timestamp, ${ROW} AS row
    FROM (SELECT ${WORDS_AND_PLACES}
      FROM transfer_row CROSS JOIN ${NUMBERS} WHERE i < ${ROW_COUNT} ${ONCE})
    CROSS JOIN bytes ${ONCE}`;

/**
 * Query that returns each pending transfer's state columns with its unpacked transfer `row`. It
 * reads only the blocks that contain pending transfers.
 */
export const PENDING_ROWS = `SELECT timestamp, state, deadline, resolved, ${ROW} AS row
    FROM (SELECT pending_row.*, ${WORDS_AND_PLACES}
      FROM pending_row CROSS JOIN transfer_row ON transfer_row.timestamp =
        (SELECT min(timestamp) FROM transfer_row WHERE timestamp >= pending_row.timestamp)
      CROSS JOIN ${NUMBERS} WHERE i < ${ROW_COUNT} ${ONCE})
    CROSS JOIN bytes WHERE timestamp = ${TIMESTAMP} ${ONCE}`;
