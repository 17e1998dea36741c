import type { Database } from 'better-sqlite3';

/**
 * Bytes of an SQLite file in used and in free pages. Deleting rows doesn't shrink the file: SQLite
 * reuses the free pages.
 */
export interface PageUsage {
  readonly usedBytes: number;
  readonly freeBytes: number;
}

export function pagesOf(database: Database): PageUsage {
  const sql = `SELECT (page_count - freelist_count) * page_size AS usedBytes,
    freelist_count * page_size AS freeBytes
    FROM pragma_page_count, pragma_freelist_count, pragma_page_size`;
  return database.prepare(sql).get() as PageUsage;
}
