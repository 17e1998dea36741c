import { BooksReader } from '../../server/books/read/reader.ts';
import type { CheckedBooks, CheckResult } from '../../sim/check/index.ts';
import { booksFilesOf, verifyFiles } from '../checks/books-files.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';

/** The name of the check that works all books out from their rows. */
export const VERIFIED = 'books true to their own rows';

type Books = Pick<LocalCluster, 'servers' | 'units'>;

/** Reads the books of every server from their files, as anyone can, for the simulator's checks. */
export class LiveBooks {
  readonly world: CheckedBooks['world'];
  readonly #readers: readonly BooksReader[];

  constructor({ servers, units }: Books) {
    const readers: BooksReader[] = [];
    this.#readers = readers;
    const hosts = servers.map((server) => ({
      id: server.id,
      server: {
        units: booksFilesOf(server, units).map((file, i) => {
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

  /** True if all copies stood at the same entry when they were opened, and still do. */
  get isQuiet(): boolean {
    const first = this.world.hosts[0]!.server!.units;
    return this.world.hosts.every(({ server }) =>
      server!.units.every(
        ({ machine, books }, i) =>
          books.index() === machine.index && machine.index === first[i]!.machine.index,
      ),
    );
  }

  close(): void {
    for (const reader of this.#readers) reader.close();
  }
}

/** Works all books of the stopped cluster out from their rows. */
export function verified(cluster: Books): CheckResult {
  const findings = verifyFiles(cluster).map((text) => ({ check: VERIFIED, text }));
  return { findings, made: cluster.servers.length * cluster.units };
}
