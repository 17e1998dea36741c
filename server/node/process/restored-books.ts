import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { AuditKeys } from '../../audit/signing/keys.ts';
import { booksFile } from '../../books/file/connection.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { ServerConfig } from '../../system/config/config.ts';

/**
 * Throws `restored_books_missing` if a founder of a restored cluster has no books. Two such servers
 * would be a quorum, and would begin an empty bank.
 */
export function assertRestoredBooks(config: ServerConfig, keys: AuditKeys): void {
  const { dataDir, server } = config;
  if (!keys.isRestored || config.join) return;
  const folder = join(dataDir, 'books');
  // Units may have moved away from a server that has run, which leaves the folder of their books.
  const hasRun = existsSync(folder) && existsSync(join(dataDir, 'log'));
  if (hasRun || existsSync(booksFile(folder, 1))) return;
  const text = `restored_books_missing: this cluster was restored from a backup, but ${dataDir} has no books; move there the data folder that 'evenkeel restore' made for server ${server}. If that server has run before, run 'evenkeel member replace ${server}'`;
  throw new EvenkeelError('restored_books_missing', text);
}
