import { Hasher } from '../audit/hasher.ts';
import { AuditLog } from '../audit/log.ts';
import { MemoryHashes } from '../audit/memory-hashes.ts';
import { AUDIT_RECORD_WORDS } from '../audit-layout.ts';
import { balancesOf } from './commands.ts';
import type { MemoryBooks } from './memory-books.ts';
import { unpackAccount } from './records.ts';
import { RecordsReplay } from './records-replay.ts';
import { same } from './same.ts';

const hasher = new Hasher();
const LIMIT = 300;

/**
 * Checks a unit's audit log against its books: the records must replay to exactly its accounts, and
 * each seal's totals must match the records before it.
 */
export class AuditCheck {
  readonly #replay = new RecordsReplay();
  readonly #log = new AuditLog(
    {
      saltKey: new Uint8Array(32),
      hashes: new MemoryHashes(),
      hasher,
    },
    null,
  );

  follow(books: MemoryBooks): void {
    for (;;) {
      const batch = books.readAudit(this.#log.cursor, LIMIT);
      if (batch.records.length === 0) break;
      if (batch.records.length > LIMIT * AUDIT_RECORD_WORDS) throw new Error('a batch is too long');
      this.#replay.apply(batch.records);
      this.#log.append(batch);
    }
    const accounts = [...books.image().accounts].map((row) => unpackAccount(row, 0));
    const expected = accounts.map((account) => [account.id, balancesOf(account)]);
    same([...this.#replay.accounts], expected, 'balances replayed from the audit log');
  }
}
