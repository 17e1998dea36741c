import type { Database } from 'better-sqlite3';
import { BooksDamage } from './damage.ts';
import type { Value } from './hash.ts';
import { TABLE_NAMES, type TableName } from './layouts.ts';
import { Nodes, RootWord } from './nodes.ts';
import { prepared } from './prepared.ts';
import { Table } from './table.ts';

/**
 * SQLite believes its pages. One that is corrupt, stale or misplaced can hide a row or bring an old
 * one back, and no checksum within a row shows that. So each table and index has a Merkle tree with
 * the key and the checksum of every row (tree.ts). The trees hang from one root (nodes.ts), and change
 * in the same transaction as their tables.
 *
 * A read asks the tree which rows there are, and SQLite must then give exactly those (table.ts). A
 * write puts into the tree what was meant to be stored, never what is read back. So a read gives what
 * was written, "not found" included, or throws `BooksDamage`. No result may rest on other SQL.
 *
 * The root must fit the row of `meta`. If both are stale, the books are behind the log, which a start
 * sees, or behind `indexMin`.
 */

const STATE = 'SELECT words, crc, applied_index FROM checksum_node, meta WHERE number = 0';

const connections = new WeakMap<Database, Tables>();

/** The tables of the books, as one connection sees them. */
export class Tables {
  /** The books are known to have the log's entries up to here. */
  indexMin = 0;
  readonly database: Database;
  readonly nodes: Nodes;
  readonly #tables = new Map<TableName, Table>();
  #isInside = false;
  /** These two were last found to fit each other. */
  #fitting: { readonly root: unknown; readonly meta: unknown } | null = null;

  constructor(database: Database) {
    this.database = database;
    this.nodes = new Nodes(database);
  }

  get(name: TableName): Table {
    if (!this.#tables.has(name)) this.#tables.set(name, new Table(this, name));
    return this.#tables.get(name)!;
  }

  /**
   * Runs `work` on one state of the file, and saves the trees after it. Each method of a table does
   * this by itself, but many are faster in one call. A caller who has begun the transaction must roll
   * it back after an error.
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

  /** Makes all trees anew: those of these tables from their rows as they are, and the others empty. */
  *build(names: readonly TableName[] = TABLE_NAMES): Generator<TableName> {
    const crc = this.database.prepare('SELECT crc FROM meta').pluck().get() as Value;
    this.nodes.clear(TABLE_NAMES.length);
    // There is no root to check until it has the row of `meta`.
    this.#isInside = true;
    try {
      this.get('meta').list(1, crc);
      this.nodes.save();
    } finally {
      this.#isInside = false;
    }
    for (const name of names) for (const _ of this.get(name).listAll()) yield name;
  }

  /** Reads all rows of all tables and indexes, and yields between two transactions. */
  *check(): Generator<void> {
    for (const name of TABLE_NAMES) yield* this.get(name).check();
  }

  #openRoot(): void {
    const { database, nodes } = this;
    const [words, meta, index] = (prepared(database, STATE).raw().get() ?? []) as Value[];
    nodes.open(words);
    const root = nodes.root[RootWord.checksum];
    if (root !== this.#fitting?.root || meta !== this.#fitting?.meta) this.get('meta').rows();
    this.#fitting = { root, meta };
    if (Number(index) >= this.indexMin) return;
    throw new BooksDamage(database.name, 'meta', `the commit of entry ${this.indexMin} is lost`);
  }
}

export function tablesOf(database: Database): Tables {
  if (!connections.has(database)) connections.set(database, new Tables(database));
  return connections.get(database)!;
}

export function tableOf(database: Database, name: TableName): Table {
  return tablesOf(database).get(name);
}
