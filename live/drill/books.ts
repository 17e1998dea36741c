import { BooksReader } from '../../server/books/read/reader.ts';
import type { CheckedBooks, CheckResult } from '../../sim/check/index.ts';
import { unitsUpTo } from '../../sim/plan/cluster.ts';
import { booksFilesOf, type ClusterBooks, verifyFiles } from '../checks/books-files.ts';

/** Name, in drill reports, of the check that recomputes all SQLite books from their rows. */
export const RECOMPUTED = 'books true to their own rows';

/**
 * Opens the SQLite books of every real server, and presents them in the form that the simulator's
 * safety checks expect.
 */
export class LiveBooks {
  readonly world: CheckedBooks['world'];
  readonly #readers: readonly BooksReader[];

  constructor({ servers, units, holds }: ClusterBooks) {
    const readers: BooksReader[] = [];
    this.#readers = readers;
    const hosts = servers.map((server) => ({
      id: server.id,
      server: {
        units: booksFilesOf(server, units).flatMap((file, i) => {
          if (holds?.(server.id, i + 1) === false) return [];
          const reader = new BooksReader(file);
          readers.push(reader);
          const { index, digest, lastTimestamp } = reader.image();
          return {
            unit: i + 1,
            machine: { index, digest, lastTimestamp },
            books: {
              load: () => reader.image(),
              index: () => reader.index(),
              lookUp: (ids: Uint32Array) => reader.lookUp(ids),
              scan: (query: Parameters<BooksReader['scan']>[0]) => reader.scan(query),
            },
          };
        }),
      },
    }));
    this.world = { topology: { units }, hosts };
  }

  /**
   * Whether all replicas of each unit were at the same log index when their files were opened, and
   * still are.
   */
  get isQuiet(): boolean {
    const all = this.world.hosts.flatMap(({ server }) => server!.units);
    const indexes = new Map(all.map(({ unit, machine }) => [unit, machine.index]));
    return all.every(
      ({ unit, machine, books }) =>
        books.index() === machine.index && machine.index === indexes.get(unit),
    );
  }

  close(): void {
    for (const reader of this.#readers) reader.close();
  }
}

/**
 * Runs the check that recomputes the stopped cluster's SQLite books from their rows, and returns
 * its findings.
 */
export function checkRecomputed(cluster: ClusterBooks): CheckResult {
  const findings = verifyFiles(cluster).map((text) => ({ check: RECOMPUTED, text }));
  const { servers, units, holds } = cluster;
  const held = servers.flatMap(({ id }) =>
    unitsUpTo(units).filter((unit) => holds?.(id, unit) !== false),
  );
  return { findings, checked: held.length };
}
