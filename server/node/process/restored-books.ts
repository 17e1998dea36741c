import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { AuditKeys } from '../../audit/signing/keys.ts';
import { booksFile } from '../../books/file/connection.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { ServerConfig } from '../../system/config/config.ts';

/**
 * Throws `restored_books_missing` if a founding server of a cluster restored from a backup has no
 * database files. Two such servers would form a quorum, and start an empty bank.
 */
export function assertRestoredBooks(config: ServerConfig, keys: AuditKeys): void {
  const { dataDir, server } = config;
  if (!keys.isRestored || config.join) return;
  const folder = join(dataDir, 'books');
  // A server that has run keeps its books folder even if all its units have moved away.
  const hasRun = existsSync(folder) && existsSync(join(dataDir, 'log'));
  if (hasRun || existsSync(booksFile(folder, 1))) return;
  const text = `restored_books_missing: this cluster was restored from a backup, but ${dataDir} has no books; move there the data folder that 'evenkeel restore' made for server ${server}. If that server has run before, run 'evenkeel member replace ${server}'`;
  throw new EvenkeelError('restored_books_missing', text);
}
