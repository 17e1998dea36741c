import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { PAGE_BYTES } from '../../server/books/file/connection.ts';
import { nextGeneration } from '../../server/books/file/generation.ts';
import { DAMAGES, damagePage } from '../../server/books/file/page-damage.ts';
import type { Random } from '../world/random.ts';

/** Number of earlier versions kept of each file, from which stale pages are injected. */
const OLDER_MAX = 4;
/**
 * Byte offset of the first page in a SQLite WAL, and the distance between pages. Damage avoids the
 * frame headers in between: they have random salts, so a run that copied them would not be
 * reproducible. SQLite drops a frame with a corrupt header just as it drops one with a corrupt
 * page.
 */
const WAL = { first: 32 + 24, stride: 24 + PAGE_BYTES };
const TRIES_MAX = 20;

/**
 * Injects page damage into the SQLite files of one replica. Keeps earlier versions of the files, so
 * that it can also bring back stale pages.
 */
export class BadDisk {
  readonly #file: string;
  readonly #older = new Map<string, Buffer[]>();

  constructor(file: string) {
    this.#file = file;
  }

  /**
   * Saves the current contents of the files as a source of stale pages. Call it before pages are
   * overwritten.
   */
  remember(): void {
    for (const file of this.#files)
      this.#older.set(
        file,
        [...(this.#older.get(file) ?? []), readFileSync(file)].slice(-OLDER_MAX),
      );
  }

  /**
   * Damages a random page of a random file in a random way. `neighbours` are the paths of the other
   * units' books on this disk, from which a misdirected write can come.
   */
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
    const current = realpathSync(this.#file);
    const all = [current, `${current}-wal`, nextGeneration(this.#file)];
    return all.filter((file) => existsSync(file) && statSync(file).size >= WAL.stride);
  }
}
