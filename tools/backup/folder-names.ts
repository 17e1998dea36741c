import { randomBytes } from 'node:crypto';
import { CutFile } from '../../ledger/backup/cut.ts';
import { NS_PER_MS } from '../../proto/time.ts';
import type { CutAbout } from '../../server/audit/export/cut-about.ts';
import { INDEX_FILE } from './cut-index.ts';

/**
 * What the name of a backup folder says about its increment (cut) or base backup. A directory
 * listing is thus enough to choose one.
 */
export interface NamedCut extends Pick<CutAbout, 'fromEpoch' | 'epoch' | 'time'> {
  readonly folder: string;
  readonly isEncrypted: boolean;
  /**
   * Whether the folder holds a base (full) backup, not an increment. It has the metadata files of
   * the increment at which it was made, but not its records.
   */
  readonly isBase: boolean;
}

/**
 * Selects a backup increment (cut): by the number of the snapshot at which it ends (epoch), as the
 * last one up to a time, or with null the newest.
 */
export type CutPoint = { readonly epoch: number } | { readonly timeNs: bigint } | null;

const FOLDER =
  /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d\.\d{3})Z-epochs-(\d+)-(\d+)(-base)?-[0-9a-f]+(-encrypted)?$/;
export const BASE_FILE = 'base.json';

export function cutName({
  time,
  fromEpoch,
  epoch,
}: Pick<CutAbout, 'time' | 'fromEpoch' | 'epoch'>): string {
  return `${time.replace(/[-:]/g, '')}-epochs-${fromEpoch}-${epoch}`;
}

/**
 * Returns a new folder name for a backup increment (cut) or base backup.
 * - Each run gets a folder of its own, because overlapping runs may fetch one cut from two servers,
 *   with different signatures.
 * - Releases without encryption or bases don't recognize such names. They thus refuse an encrypted
 *   backup instead of adding plaintext, and never mistake a base for a cut.
 * - Of two bases at one cut, the later sorts last.
 */
export function newFolderOf(about: CutAbout, isEncrypted: boolean, isBase = false): string {
  const kind = isBase ? `base-${Date.now().toString(16)}` : '';
  return `${cutName(about)}-${kind}${randomBytes(4).toString('hex')}${isEncrypted ? '-encrypted' : ''}`;
}

/**
 * Returns the name of the file that marks a backup folder as finished. It is written after all
 * others are stored and verified.
 */
export function lastFileOf({ isEncrypted, isBase }: NamedCut): string {
  if (isEncrypted) return INDEX_FILE;
  return isBase ? BASE_FILE : CutFile.manifest;
}

/**
 * Parses the folder names of a backup, and returns its increments (cuts) and base backups, oldest
 * first. A base sorts before the cut of its epoch.
 */
export function parseFolderNames(names: readonly string[]): NamedCut[] {
  const cuts = names.flatMap((folder) => {
    const [, year, month, day, hour, minute, second, from, to, base, suffix] =
      FOLDER.exec(folder) ?? [];
    if (to === undefined) return [];
    const time = `${year}-${month}-${day}T${hour}:${minute}:${second}Z`;
    const [isEncrypted, isBase] = [suffix !== undefined, base !== undefined];
    return { folder, time, fromEpoch: Number(from), epoch: Number(to), isEncrypted, isBase };
  });
  return cuts.sort(
    (a, b) =>
      a.epoch - b.epoch || Number(b.isBase) - Number(a.isBase) || (a.folder < b.folder ? -1 : 1),
  );
}

/**
 * Whether a backup increment matches `point`: it has exactly that epoch, or is no later than that
 * time. All match null.
 */
export function isUpTo({ epoch, time }: NamedCut, point: CutPoint): boolean {
  if (point === null) return true;
  if ('epoch' in point) return epoch === point.epoch;
  return BigInt(Date.parse(time)) * NS_PER_MS <= point.timeNs;
}
