import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { PAGE_BYTES } from '../../server/books/file/connection.ts';
import { nextGeneration } from '../../server/books/file/generation.ts';
import { DAMAGES, damagePage } from '../../server/books/file/page-damage.ts';
import type { Random } from '../world/random.ts';

/** So many former contents of each file are kept. */
const OLDER_MAX = 4;
/**
 * Pages lie like this in a WAL. The headers between them have random salts, so a run that copied
 * them would not repeat. SQLite drops a frame with a damaged header as it does one with a damaged page.
 */
const WAL = { first: 32 + 24, stride: 24 + PAGE_BYTES };
const TRIES_MAX = 20;

/** The disk under one unit's books, which remembers what their files held. */
export class BadDisk {
  readonly #file: string;
  readonly #older = new Map<string, Buffer[]>();

  constructor(file: string) {
    this.#file = file;
  }

  /** Call this before pages are overwritten. */
  remember(): void {
    for (const file of this.#files)
      this.#older.set(
        file,
        [...(this.#older.get(file) ?? []), readFileSync(file)].slice(-OLDER_MAX),
      );
  }

  /** Damages any page of any file in any way. `neighbours` are the other books on the disk. */
  damage(random: Random, neighbours: readonly string[]): void {
    const kind = random.pick(DAMAGES);
    for (let tries = 0; tries < TRIES_MAX && this.#files.length > 0; tries += 1) {
      const file = random.pick(this.#files);
      const isWal = file.endsWith('-wal');
      const { first, stride } = isWal ? WAL : { first: 0, stride: PAGE_BYTES };
      const hasChanged = damagePage(file, {
        kind,
        offset: first + stride * random.below(Math.floor(statSync(file).size / stride)),
        pageBytes: PAGE_BYTES,
        stride,
        older: this.#older.get(file) ?? [],
        others: isWal ? [] : neighbours.map((other) => readFileSync(other)),
        below: (end) => random.below(end),
      });
      if (hasChanged) return;
    }
  }

  get #files(): string[] {
    const inForce = realpathSync(this.#file);
    const all = [inForce, `${inForce}-wal`, nextGeneration(this.#file)];
    return all.filter((file) => existsSync(file) && statSync(file).size >= WAL.stride);
  }
}
