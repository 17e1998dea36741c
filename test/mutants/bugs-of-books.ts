import type { SwarmBug } from './bug.ts';

/** These bugs lie in the storage engine, which the swarm runs on real files. */
export const BOOKS_SWARM_BUGS: readonly SwarmBug[] = [
  {
    name: 'merge-skips-open-blocks',
    fault: 'A slice of a merge loses the entries of blocks that reach beyond its end.',
    in: 'RunWriter.#take',
    find: ', ...partial]',
    replace: ']',
    quick: true,
  },
  {
    name: 'kept-row-unindexed',
    fault: 'Pruning deletes the state and the index entries of a row that stays.',
    in: 'pruneSteps',
    find: '&& !stored.at(timestamp)',
    replace: '',
    plans: 'horizons',
  },
  {
    name: 'old-balances-over-snapshot',
    fault: "A replica's own newest balances stay, and hide those that a snapshot brings.",
    in: 'SnapshotWriter.#clearMutable',
    find: "[...MUTABLE, 'account_block']",
    replace: '[...MUTABLE]',
    plans: 'horizons',
  },
  {
    name: 'blocks-of-accounts-not-copied',
    fault:
      'A replica that took its transfers as they are stored does not know which accounts are blocked.',
    in: 'SnapshotWriter.#addBlocks',
    find: 'block.hasBits(TransferWord.codeAndFlags, BLOCKING << 16)',
    replace: 'false',
    notes: true,
    firstSeed: 9,
  },
  {
    name: 'pages-believed',
    fault: 'A read takes the rows that SQLite gives, without comparing them with their tree.',
    in: 'CheckedTable.rows',
    find: 'row && this.#isRow(row, words, at)',
    replace: 'true',
    plans: 'disks',
    firstSeed: 30,
  },
];
