import { closeSync, ftruncateSync, openSync, readFileSync, writeSync } from 'node:fs';

/** What a disk may do to a page (docs/concepts/guarantees.md). */
export const DAMAGES = ['flipped', 'zeroed', 'cut off', 'stale', 'misplaced'] as const;
export type Damage = (typeof DAMAGES)[number];

/** SQLite's header of a page and its first pointers to rows lie within so many bytes. */
const HEAD_BYTES = 16;

export interface PageDamage {
  readonly kind: Damage;
  /** The page begins at this byte of the file. */
  readonly offset: number;
  readonly pageBytes: number;
  /** Pages lie this far apart, if there is something between them. */
  readonly stride?: number;
  /** Former contents of the file. A page that none of them has was zeros. */
  readonly older: readonly Buffer[];
  /** A misplaced page may also have been meant for one of these files. */
  readonly others?: readonly Buffer[];
  /** Draws a whole number from 0 up to, but not including, `end`. */
  below(end: number): number;
}

/** Damages one page in place. The result is false if the file stays as it was. */
export function damagePage(file: string, damage: PageDamage): boolean {
  const { kind, offset, pageBytes } = damage;
  const bytes = readFileSync(file);
  const page = bytes.subarray(offset, offset + pageBytes);
  if (page.length === 0) return false;
  const wrong = Buffer.alloc(page.length);
  wrongPage(bytes, page, damage)?.copy(wrong);
  const fd = openSync(file, 'r+');
  if (kind === 'cut off') ftruncateSync(fd, offset);
  else writeSync(fd, wrong, 0, wrong.length, offset);
  closeSync(fd);
  return kind === 'cut off' || !wrong.equals(page);
}

/** Gives undefined for a page of zeros. */
function wrongPage(bytes: Buffer, page: Buffer, damage: PageDamage): Buffer | undefined {
  const { kind, offset, stride = damage.pageBytes, older, others = [] } = damage;
  const pick = <T>(all: readonly T[]): T | undefined => all[damage.below(all.length || 1)];
  const pageOf = (from: Buffer, at = offset): Buffer => from.subarray(at, at + page.length);
  if (kind === 'stale')
    return pick(older.map((old) => pageOf(old)).filter((old) => !old.equals(page)));
  if (kind === 'misplaced') {
    // The same page of a similar file is the hardest to tell from the right one.
    const anywhere = (offset % stride) + damage.below(Math.ceil(bytes.length / stride)) * stride;
    return pick([pageOf(bytes, anywhere), ...others.map((other) => pageOf(other))]);
  }
  if (kind !== 'flipped') return undefined;
  // Most bytes of a page may be unused, so those that mean something are preferred.
  const used = [...page.keys()].filter((at) => page[at] !== 0);
  const at = pick([damage.below(HEAD_BYTES), pick(used) ?? 0, damage.below(page.length)])!;
  const flipped = Buffer.from(page);
  flipped[at]! ^= 1 << damage.below(8);
  return flipped;
}
