import { DAMAGES, type DamageKind } from '../../../server/books/file/page-damage.ts';
import { BLOCK_BYTES } from '../../../server/core/log/format.ts';
import type { SimDisk } from '../../world/disk.ts';
import type { Random } from '../../world/random.ts';

interface Page {
  readonly name: string;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** Damages a random page of the log's files: flipped, zeroed, cut off, stale or overwritten. */
export function corruptLog(disk: SimDisk, random: Random): void {
  const page = drawPage(disk, random);
  if (page !== null) damagePage(disk, page, random.pick(DAMAGES), random);
}

export function damagePage(disk: SimDisk, page: Page, how: DamageKind, random: Random): void {
  const { name, offset, bytes } = page;
  const usedBytes = 1 + bytes.findLastIndex((byte) => byte !== 0);
  const file = disk.fileAt(name, offset);
  if (how === 'flipped') file.flipBit(offset + random.below(usedBytes), random.below(8));
  else if (how === 'zeroed') file.replacePage(offset, new Uint8Array(0));
  else if (how === 'cut off') file.truncate(offset);
  else if (how === 'stale') file.replacePage(offset, random.pick(file.olderPages(offset)));
  else file.replacePage(offset, (drawPage(disk, random) ?? page).bytes);
}

/** Returns the pages of a file that aren't all zeros. */
export function pagesOf(disk: SimDisk, name: string): Page[] {
  const file = disk.peek(name);
  const pages: Page[] = [];
  for (let offset = 0; offset < file.length; offset += BLOCK_BYTES) {
    const bytes = file.subarray(offset, offset + BLOCK_BYTES);
    if (bytes.some((byte) => byte !== 0)) pages.push({ name, offset, bytes });
  }
  return pages;
}

/**
 * Picks a page to damage, favouring the newest segment and both ends of a file. Returns null if it
 * finds none.
 */
function drawPage(disk: SimDisk, random: Random): Page | null {
  const names = disk.list();
  const newest = names.findLast((name) => name.endsWith('.seg'));
  if (newest === undefined) return null;
  const pages = pagesOf(disk, random.chance(0.5) ? newest : random.pick(names));
  if (pages.length === 0) return null;
  return random.pick(random.pick([pages, pages.slice(0, 3), pages.slice(-1)]));
}
