import { createHash } from 'node:crypto';
import {
  ACCOUNT_ROW_WORDS,
  AccountWord,
  DECISION_ROW_WORDS,
  OPEN_ROW_WORDS,
  RowKind,
} from '../../ledger/layout.ts';
import { rowKindOf } from '../../ledger/row-kind.ts';
import { toBigInt } from '../../ledger/u128.ts';
import { BaseReader } from '../../server/books/file/base.ts';
import { CheckedFile } from '../../server/books/file/checked-file.ts';
import { openToRead } from '../../server/books/file/connection.ts';
import { eventChunks } from '../../server/books/read/events.ts';
import { readAccounts, readSmallTable } from '../../server/books/read/image-reader.ts';
import { converting } from '../../server/books/upgrade/convert.ts';
import { rowChunks } from '../../server/books/verify/chunk.ts';
import { rowsOf } from '../../server/core/codec/read-responses.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';
import { booksFilesOf } from './books-files.ts';

export interface BooksCheck {
  readonly replicasEqual: boolean;
  readonly debitsEqualCredits: boolean;
  readonly acknowledgedLost: number;
  readonly duplicates: number;
}

/** The high 64 bits of the id of every clearing account. */
const CLEARING_PARTY = 2n ** 64n - 1n;

/**
 * SQL queries whose results must be equal on all replicas of a unit. They omit what may differ: the
 * applied Raft index, which also advances while the cluster is idle, and the secondary indexes,
 * whose layout depends on when each server wrote to SQLite. The entries of the account history
 * index are still compared, through `row_sum`.
 */
const TABLES = [
  'SELECT id, timestamp, burnt FROM transfer_id WHERE burnt <> 0 ORDER BY id',
  'SELECT timestamp, state, deadline, resolved FROM pending_row ORDER BY timestamp',
  'SELECT timestamp, amount FROM requested_row ORDER BY timestamp',
  'SELECT row_sum FROM meta',
  'SELECT other_unit, row FROM channel ORDER BY other_unit',
  'SELECT epoch, part, row FROM seal ORDER BY epoch, part',
] as const;

/**
 * Checks the SQLite books of a stopped cluster: that all servers have identical content, that
 * debits equal credits in each unit and over all customer accounts, that no `acknowledged` transfer
 * id is missing, and that no id is booked twice.
 */
export function checkBooks(
  cluster: Pick<LocalCluster, 'servers' | 'units'>,
  acknowledged: readonly bigint[],
): BooksCheck {
  const replicas = cluster.servers.map((server) =>
    readReplica(booksFilesOf(server, cluster.units)),
  );
  const lost = replicas.map(({ seen }) => acknowledged.filter((id) => !seen.has(id)).length);
  const doubled = replicas.map(
    ({ seen }) => [...seen.values()].filter((times) => times > 1).length,
  );
  return {
    replicasEqual: replicas.every((replica) => replica.digest === replicas[0]!.digest),
    debitsEqualCredits: replicas.every((replica) => replica.balanced),
    acknowledgedLost: Math.max(0, ...lost),
    duplicates: Math.max(0, ...doubled),
  };
}

/** Summary of one server's SQLite books, over all units. */
interface ReplicaBooks {
  readonly digest: string;
  readonly balanced: boolean;
  /**
   * Number of times that each transfer id is booked. The credit-side row of a cross-unit transfer
   * is not counted.
   */
  readonly seen: Map<bigint, number>;
}

function readReplica(files: readonly string[]): ReplicaBooks {
  const digest = createHash('sha256');
  const seen = new Map<bigint, number>();
  let balanced = true;
  let externalDebits = 0n;
  for (const file of files) {
    // The readers hide the storage block boundaries, which may differ between replicas.
    const opened = new CheckedFile(file, { open: converting(openToRead) });
    const books = opened.database;
    for (const row of accountsOf(opened)) digest.update(row);
    digest.update(readSmallTable(opened, 'opened', OPEN_ROW_WORDS));
    digest.update(readSmallTable(opened, 'decision', DECISION_ROW_WORDS));
    const archived = new BaseReader(books).base?.eventCount ?? 0;
    for (const events of eventChunks(opened, archived)) digest.update(events);
    for (const sql of TABLES) {
      for (const row of books.prepare(sql).raw().safeIntegers().iterate() as Iterable<unknown[]>) {
        for (const value of row)
          digest.update(Buffer.isBuffer(value) ? value : `${String(value)};`);
      }
    }
    const sums = sumAccounts(opened);
    balanced &&= sums.posted === 0n && sums.pending === 0n;
    externalDebits += sums.external;
    for (const { rows } of rowChunks(opened)) {
      digest.update(rows);
      countTransfers(rows, seen);
    }
    books.close();
  }
  // Each unit balances by itself only with its clearing accounts. Without them, only the sum over
  // all units is 0.
  balanced &&= externalDebits === 0n;
  return { digest: digest.digest('hex'), balanced, seen };
}

/**
 * Returns a unit's debits minus its credits: posted, pending, and posted without the clearing
 * accounts.
 */
function sumAccounts(file: CheckedFile): { posted: bigint; pending: bigint; external: bigint } {
  let posted = 0n;
  let pending = 0n;
  let external = 0n;
  for (const row of accountsOf(file)) {
    const debits =
      toBigInt(row, AccountWord.debitsPosted) - toBigInt(row, AccountWord.creditsPosted);
    posted += debits;
    pending += toBigInt(row, AccountWord.debitsPending) - toBigInt(row, AccountWord.creditsPending);
    if (toBigInt(row, AccountWord.id) >> 64n !== CLEARING_PARTY) external += debits;
  }
  return { posted, pending, external };
}

function countTransfers(rows: Uint32Array, seen: Map<bigint, number>): void {
  for (const row of rowsOf(rows)) {
    // Skip the credit side of a cross-unit transfer, and the higher row kinds, which are not
    // transfers.
    if (rowKindOf(row) >= RowKind.creditSide) continue;
    const id = toBigInt(row, 0);
    seen.set(id, (seen.get(id) ?? 0) + 1);
  }
}

function* accountsOf(file: CheckedFile): Generator<Uint32Array> {
  for (const chunk of readAccounts(file, () => {})) yield* rowsOf(chunk, ACCOUNT_ROW_WORDS);
}
