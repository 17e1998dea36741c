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
}

export interface ListedCut extends NamedCut {
  /** A run that broke off has not written the cut's last file. */
  readonly isFinished: boolean;
}

/** A cut is wanted by its epoch, as the last one up to a time, or as the newest if this is null. */
export type CutPoint = { readonly epoch: number } | { readonly timeNs: bigint } | null;

const FOLDER =
  /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d\.\d{3})Z-epochs-(\d+)-(\d+)-[0-9a-f]+(-encrypted)?$/;
const NS_PER_MS = 1_000_000n;

export function nameOf({ time, fromEpoch, epoch }: CutAbout): string {
  return `${time.replace(/[-:]/g, '')}-epochs-${fromEpoch}-${epoch}`;
}

/**
 * Runs that overlap may get the same cut from two servers, with other signatures. So each run has a
 * folder of its own. Releases that can't encrypt don't take the name of an encrypted cut for that of
 * a cut, so they refuse its place instead of adding plaintext to it.
 */
export function newFolderOf(about: CutAbout, isEncrypted: boolean): string {
  return `${nameOf(about)}-${randomBytes(4).toString('hex')}${isEncrypted ? '-encrypted' : ''}`;
}

/** Gives the file that a run writes when all others are stored and checked. */
export function lastFileOf({ isEncrypted }: NamedCut): string {
  return isEncrypted ? INDEX_FILE : CutFile.manifest;
}

/** Gives the cuts among the names in a place, oldest first. */
export function cutsNamed(names: readonly string[]): NamedCut[] {
  const cuts = names.flatMap((folder) => {
    const [, year, month, day, hour, minute, second, from, to, mark] = FOLDER.exec(folder) ?? [];
    if (to === undefined) return [];
    const time = `${year}-${month}-${day}T${hour}:${minute}:${second}Z`;
    const isEncrypted = mark !== undefined;
    return { folder, time, fromEpoch: Number(from), epoch: Number(to), isEncrypted };
  });
  return cuts.sort((a, b) => a.epoch - b.epoch);
}

/** Lists the cuts, oldest first. Throws `backup_foreign` if the place holds other things instead. */
export async function listCuts(store: Store): Promise<ListedCut[]> {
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

/**
 * Throws `no_cut`, or `backup_cut_short` if the wanted cut is not whole. Nobody must get older books
 * than were asked for without knowing it.
 */
export function chooseCut(store: Store, cuts: readonly ListedCut[], point: CutPoint): ListedCut {
  const isWanted = ({ epoch, time }: ListedCut) => {
    if (point === null) return true;
    if ('epoch' in point) return epoch === point.epoch;
    return BigInt(Date.parse(time)) * NS_PER_MS <= point.timeNs;
  };
  const cut = cuts.findLast(isWanted);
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
 * Gives the cuts that lead from the beginning of the books to this one. Runs that overlapped have
 * left branches, of which one is enough. Throws `backup_cut_short` if `finished` has a gap.
 */
export function chainTo(finished: readonly NamedCut[], last: NamedCut): NamedCut[] {
  const alike = finished.filter(({ isEncrypted }) => isEncrypted === last.isEncrypted);
  const whole = new Map(alike.map((cut) => [cut.epoch, cut]));
  const chain = [last];
  for (let cut = last; cut.fromEpoch > 0; chain.push(cut)) {
    const before = cut.fromEpoch < cut.epoch ? whole.get(cut.fromEpoch) : undefined;
    if (before === undefined) {
      const what = `${cut.folder} continues from epoch ${cut.fromEpoch}, and that cut is missing or incomplete`;
      throw cutShort(what, PUT_BACK);
    }
    cut = before;
  }
  return chain.reverse();
}
