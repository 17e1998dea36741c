import { randomBytes } from 'node:crypto';
import { CutFile } from '../../ledger/backup/cut.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { CutAbout } from '../../server/node/audit/export/cut-about.ts';
import type { Store } from '../../server/node/store/store.ts';
import { INDEX_FILE } from './cut-index.ts';
import { cutShort, foreign, PUT_BACK } from './errors.ts';

/** The name of a cut's folder tells this, so that a listing is enough to choose among cuts. */
export interface NamedCut extends Pick<CutAbout, 'fromEpoch' | 'epoch' | 'time'> {
  readonly folder: string;
  readonly isEncrypted: boolean;
  /** The folder has a base (base.ts) at this cut, and of the cut only the small files. */
  readonly isBase: boolean;
}

export interface ListedCut extends NamedCut {
  /** A run that broke off has not written the cut's last file. */
  readonly isFinished: boolean;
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

/** Lists the cuts and bases, oldest first. Throws `backup_foreign` if the place holds other things instead. */
export async function listFolders(store: Store): Promise<ListedCut[]> {
  const paths = new Set(await store.list());
  const names = [...new Set([...paths].map((path) => path.split('/', 1)[0]!))];
  const cuts = cutsNamed(names).map((cut) => ({
    ...cut,
    isFinished: paths.has(`${cut.folder}/${lastFileOf(cut)}`),
  }));
  const other = names.find((name) => !name.startsWith('.'));
  if (cuts.length === 0 && other !== undefined) {
    throw foreign(
      `${store.name} holds '${other}', and no backup`,
      'name the place of a backup, or a new one',
    );
  }
  return cuts.sort((a, b) => a.epoch - b.epoch || Number(a.isFinished) - Number(b.isFinished));
}

export async function listCuts(store: Store): Promise<ListedCut[]> {
  return (await listFolders(store)).filter(({ isBase }) => !isBase);
}

export function isUpTo({ epoch, time }: NamedCut, point: CutPoint): boolean {
  if (point === null) return true;
  if ('epoch' in point) return epoch === point.epoch;
  return BigInt(Date.parse(time)) * NS_PER_MS <= point.timeNs;
}

/**
 * Throws `no_cut`, or `backup_cut_short` if the wanted cut is not whole. Nobody must get older books
 * than were asked for without knowing it.
 */
export function chooseCut(store: Store, cuts: readonly ListedCut[], point: CutPoint): ListedCut {
  const cut = cuts.findLast((one) => isUpTo(one, point));
  if (cut === undefined) {
    const [first] = cuts;
    const text =
      first === undefined
        ? `${store.name} holds no backup; 'evenkeel backup' makes one`
        : `${store.name} has no such cut; its first is of ${first.time}, and 'evenkeel backup --list' shows all`;
    throw new EvenkeelError('no_cut', `no_cut: ${text}`);
  }
  if (cut.isFinished) return cut;
  const before = cuts.findLast(({ isFinished, epoch }) => isFinished && epoch < cut.epoch);
  throw cutShort(
    `the cut of ${cut.time} has no ${lastFileOf(cut)}: the backup run was interrupted or is under way, or files were lost since`,
    before === undefined
      ? 'there is no complete one before it'
      : `--to ${before.epoch} selects the complete one before it, of ${before.time}`,
  );
}

/**
 * Gives the cuts that lead to this one, from as far back as there is no gap. Runs that overlapped
 * have left branches, of which one is enough.
 */
export function lineTo(finished: readonly NamedCut[], last: NamedCut): NamedCut[] {
  const alike = finished.filter((cut) => !cut.isBase && cut.isEncrypted === last.isEncrypted);
  const whole = new Map(alike.map((cut) => [cut.epoch, cut]));
  const line: NamedCut[] = [];
  for (let cut = last.isBase ? undefined : last; cut !== undefined; ) {
    line.push(cut);
    cut = cut.fromEpoch < cut.epoch ? whole.get(cut.fromEpoch) : undefined;
  }
  return line.reverse();
}

/** Gives the bases among `all` from which cuts lead to this one, oldest first. */
export function basesTo(all: readonly NamedCut[], last: NamedCut): NamedCut[] {
  const epochs = new Set([last.epoch, ...lineTo(all, last).map(({ fromEpoch }) => fromEpoch)]);
  return all.filter(({ isBase, epoch }) => isBase && epochs.has(epoch));
}

/** Gives the cuts that lead from an epoch to this cut. Throws `backup_cut_short` for a gap. */
export function chainTo(finished: readonly NamedCut[], last: NamedCut, from = 0): NamedCut[] {
  const chain = lineTo(finished, last).filter(({ epoch }) => epoch > from);
  const reached = chain[0]?.fromEpoch ?? last.epoch;
  if (reached === from) return chain;
  const what = `${(chain[0] ?? last).folder} continues from epoch ${reached}, and that cut is missing or incomplete`;
  const base = basesTo(finished, last).find(({ epoch }) => epoch > from);
  throw cutShort(
    what,
    base ? `put it back, or do without the records up to it: --from ${base.epoch}` : PUT_BACK,
  );
}
