import type { Database } from 'better-sqlite3';
import { BooksCorruption } from './corruption-error.ts';
import type { SqlValue } from './hash.ts';
import { TABLE_NAMES, type TableName } from './layouts.ts';
import { NodeStore, RootWord } from './nodes.ts';
import { prepared } from './prepared.ts';
import { CheckedTable } from './table.ts';

/**
 * Merkle trees over SQLite tables. SQLite trusts its pages, so a corrupt, stale or misplaced one
 * can hide a row or bring back an old one, which no checksum within a row reveals. So each table
 * and index has a Merkle tree with the key and checksum of every row (tree.ts). The trees share one
 * root (nodes.ts), and change in the same transaction as their tables.
 *
 * A read asks the tree which rows exist, and SQLite must return exactly those (table.ts). A write
 * puts into the tree what was meant to be stored, never what is read back. So a read returns what
 * was written, "not found" included, or throws `BooksCorruption`. No result may depend on SQL that
 * bypasses the trees.
 *
 * The root must match the row of `meta`. If both are stale, the file is behind the Raft log, which
 * is detected at startup, or behind `indexMin`.
 */

const STATE = 'SELECT words, crc, applied_index FROM checksum_node, meta WHERE number = 0';

const connections = new WeakMap<Database, CheckedTables>();

/**
 * One connection's access to the tables of a unit's SQLite file, verified by their Merkle trees.
 */
export class CheckedTables {
  /**
   * Raft log index that the file is known to have committed. An older state of the file is reported
   * as corruption (a lost write).
   */
  indexMin = 0;
  readonly database: Database;
  readonly nodes: NodeStore;
  readonly #tables = new Map<TableName, CheckedTable>();
  #isInside = false;
  /**
   * The Merkle root's checksum and the `meta` row's CRC-32 that were last verified to match. The
   * check is skipped while both stay unchanged.
   */
  #verified: { readonly root: unknown; readonly meta: unknown } | null = null;

  constructor(database: Database) {
    this.database = database;
    this.nodes = new NodeStore(database);
  }

  get(name: TableName): CheckedTable {
    if (!this.#tables.has(name)) this.#tables.set(name, new CheckedTable(this, name));
    return this.#tables.get(name)!;
  }

  /**
   * Runs `work` in one transaction, and then saves the Merkle trees. Calls may nest. Every table
   * method uses it, but grouping many in one call is faster. If the caller began the transaction,
   * it must roll back after an error.
   */
  atomically<T>(work: () => T): T {
    if (this.#isInside) return work();
    const { database } = this;
    const isOwn = !database.inTransaction;
    if (isOwn) prepared(database, 'BEGIN').run();
    this.#isInside = true;
    try {
      this.#openRoot();
      const result = work();
      this.nodes.save();
      if (isOwn) prepared(database, 'COMMIT').run();
      return result;
    } finally {
      this.#isInside = false;
      if (isOwn && database.inTransaction) prepared(database, 'ROLLBACK').run();
    }
  }

  /**
   * Rebuilds the Merkle trees: from the current rows for `meta` and the tables in `names`, and
   * empty for all others. Yields the table's name after each batch of rows.
   */
  *build(names: readonly TableName[] = TABLE_NAMES): Generator<TableName> {
    const crc = this.database.prepare('SELECT crc FROM meta').pluck().get() as SqlValue;
    this.nodes.clear(TABLE_NAMES.length);
    // Skip the check of the root, which can't pass until it covers the row of `meta`.
    this.#isInside = true;
    try {
      this.get('meta').track(1, crc);
      this.nodes.save();
    } finally {
      this.#isInside = false;
    }
    for (const name of names) for (const _ of this.get(name).trackAll()) yield name;
  }

  /**
   * Verifies all tables and indexes against their Merkle trees, and yields between transactions.
   */
  *check(): Generator<void> {
    for (const name of TABLE_NAMES) yield* this.get(name).check();
  }

  #openRoot(): void {
    const { database, nodes } = this;
    const [words, meta, index] = (prepared(database, STATE).raw().get() ?? []) as SqlValue[];
    nodes.open(words);
    const root = nodes.root[RootWord.checksum];
    if (root !== this.#verified?.root || meta !== this.#verified?.meta) this.get('meta').rows();
    this.#verified = { root, meta };
    if (Number(index) >= this.indexMin) return;
    throw new BooksCorruption(
      database.name,
      'meta',
      `the commit of entry ${this.indexMin} is lost`,
    );
  }
}

export function tablesOf(database: Database): CheckedTables {
  if (!connections.has(database)) connections.set(database, new CheckedTables(database));
  return connections.get(database)!;
}

export function tableOf(database: Database, name: TableName): CheckedTable {
  return tablesOf(database).get(name);
}
