import { randomBytes } from 'node:crypto';
import { CutFile } from '../../ledger/backup/cut.ts';
import type { CutAbout } from '../../server/audit/export/cut-about.ts';
import { INDEX_FILE } from './cut-index.ts';

/** The name of a cut's folder tells this, so that a listing is enough to choose among cuts. */
export interface NamedCut extends Pick<CutAbout, 'fromEpoch' | 'epoch' | 'time'> {
  readonly folder: string;
  readonly isEncrypted: boolean;
  /** The folder has a base (base.ts) at this cut, and of the cut only the small files. */
  readonly isBase: boolean;
}

/** A cut is wanted by its epoch, as the last one up to a time, or as the newest if this is null. */
export type CutPoint = { readonly epoch: number } | { readonly timeNs: bigint } | null;

const FOLDER =
  /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d\.\d{3})Z-epochs-(\d+)-(\d+)(-base)?-[0-9a-f]+(-encrypted)?$/;
const NS_PER_MS = 1_000_000n;
export const BASE_FILE = 'base.json';

export function nameOf({
  time,
  fromEpoch,
  epoch,
}: Pick<CutAbout, 'time' | 'fromEpoch' | 'epoch'>): string {
  return `${time.replace(/[-:]/g, '')}-epochs-${fromEpoch}-${epoch}`;
}

/**
 * Runs that overlap may get the same cut from two servers, with other signatures. So each run has a
 * folder of its own. Releases that can't encrypt don't take the name of an encrypted cut for that of
 * a cut, so they refuse its place instead of adding plaintext to it. Nor do those without bases take
 * the name of a base for one. Of two bases at one cut, the later has the greater name.
 */
export function newFolderOf(about: CutAbout, isEncrypted: boolean, isBase = false): string {
  const kind = isBase ? `base-${Date.now().toString(16)}` : '';
  return `${nameOf(about)}-${kind}${randomBytes(4).toString('hex')}${isEncrypted ? '-encrypted' : ''}`;
}

/** Gives the file that a run writes when all others are stored and checked. */
export function lastFileOf({ isEncrypted, isBase }: NamedCut): string {
  if (isEncrypted) return INDEX_FILE;
  return isBase ? BASE_FILE : CutFile.manifest;
}

/** Gives the cuts and bases among the names in a place, oldest first. A base comes before its cut. */
export function cutsNamed(names: readonly string[]): NamedCut[] {
  const cuts = names.flatMap((folder) => {
    const [, year, month, day, hour, minute, second, from, to, base, mark] =
      FOLDER.exec(folder) ?? [];
    if (to === undefined) return [];
    const time = `${year}-${month}-${day}T${hour}:${minute}:${second}Z`;
    const [isEncrypted, isBase] = [mark !== undefined, base !== undefined];
    return { folder, time, fromEpoch: Number(from), epoch: Number(to), isEncrypted, isBase };
  });
  return cuts.sort(
    (a, b) =>
      a.epoch - b.epoch || Number(b.isBase) - Number(a.isBase) || (a.folder < b.folder ? -1 : 1),
  );
}

export function isUpTo({ epoch, time }: NamedCut, point: CutPoint): boolean {
  if (point === null) return true;
  if ('epoch' in point) return epoch === point.epoch;
  return BigInt(Date.parse(time)) * NS_PER_MS <= point.timeNs;
}
