import type { Database } from 'better-sqlite3';

/** Gives whole rows the short form wherever they can have it, as formats 11 and 12 may store them. */
export function shortenRows(database: Database): void {
  database.exec(`UPDATE transfer_row SET row = CAST(substr(row, 1, 56) || substr(row, 113) AS BLOB)
    WHERE length(row) = 152 AND substr(row, 57, 56) = zeroblob(56)`);
}
