import { closeSync, ftruncateSync, openSync, readFileSync, writeSync } from 'node:fs';

/**
 * Kinds of disk fault that tests and the simulator can inject into a page
 * (docs/concepts/guarantees.md).
 */
export const DAMAGES = ['flipped', 'zeroed', 'cut off', 'stale', 'misplaced'] as const;
export type DamageKind = (typeof DAMAGES)[number];

/** Number of leading bytes of an SQLite page that hold its header and first cell pointers. */
const HEAD_BYTES = 16;

export interface PageDamage {
  readonly kind: DamageKind;
  /** Byte offset of the page in the file. */
  readonly offset: number;
  readonly pageBytes: number;
  /** Distance in bytes between the starts of consecutive pages. Defaults to `pageBytes`. */
  readonly stride?: number;
  /**
   * Earlier contents of the file, from which the fault 'stale' (a lost write) takes its page. If
   * none has a different page there, zeros are used.
   */
  readonly older: readonly Buffer[];
  /**
   * Contents of other files, from which the fault 'misplaced' (a misdirected write) may take its
   * page.
   */
  readonly others?: readonly Buffer[];
  /** Returns a random integer from 0 to `end` - 1. */
  below(end: number): number;
}

/** Injects a fault into one page of a file, in place. Returns false if the file did not change. */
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

/** Returns the faulty content to write over a page, or undefined for all zeros. */
function wrongPage(bytes: Buffer, page: Buffer, damage: PageDamage): Buffer | undefined {
  const { kind, offset, stride = damage.pageBytes, older, others = [] } = damage;
  const pick = <T>(all: readonly T[]): T | undefined => all[damage.below(all.length || 1)];
  const pageOf = (from: Buffer, at = offset): Buffer => from.subarray(at, at + page.length);
  if (kind === 'stale')
    return pick(older.map((old) => pageOf(old)).filter((old) => !old.equals(page)));
  if (kind === 'misplaced') {
    // The page at the same offset of a similar file is the hardest to detect.
    const anywhere = (offset % stride) + damage.below(Math.ceil(bytes.length / stride)) * stride;
    return pick([pageOf(bytes, anywhere), ...others.map((other) => pageOf(other))]);
  }
  if (kind !== 'flipped') return undefined;
  // Prefer header and non-zero bytes, because most of a page may be unused.
  const used = [...page.keys()].filter((at) => page[at] !== 0);
  const at = pick([damage.below(HEAD_BYTES), pick(used) ?? 0, damage.below(page.length)])!;
  const flipped = Buffer.from(page);
  flipped[at]! ^= 1 << damage.below(8);
  return flipped;
}
