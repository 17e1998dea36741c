import { toBase64 } from '../../../ledger/audit/base64.ts';
import { Frontier } from '../../../ledger/audit/frontier.ts';
import { Hasher } from '../../../ledger/audit/hasher.ts';
import { CutFile } from '../../../ledger/backup/cut.ts';
import { BackupErasures } from '../../../ledger/backup/notes.ts';
import type { CutAbout } from '../../../server/audit/export/cut-about.ts';
import type { FileStore } from '../../../server/system/store/store.ts';
import { type FetchCut, UNIT_FILE, wholeFiles } from '../add-cut.ts';
import { type BaseBackup, chunksIn, eraseTexts } from '../base.ts';
import type { BackupChain } from '../chain.ts';
import { type BackupCut, fromBase64, parseCutAbout } from '../cut.ts';
import { decompress } from '../decompress.ts';
import { backupForeign, cutShort, noBase } from '../errors.ts';
import type { Recipients } from '../keys.ts';
import { lastCut } from '../last-cut.ts';
import { type BaseListeners, BaseWriter } from './write.ts';

export interface CopyBaseOptions extends BaseListeners {
  /**
   * Fetches an increment from the cluster that will back up to the new location, to learn which
   * remittance texts (notes) were erased recently. Undefined if the user named no cluster.
   */
  readonly ask?: FetchCut | undefined;
}

/**
 * Starts a new backup in `store` with a copy of the chain's base (full) backup. Remittance texts
 * (notes) that later increments or the cluster have erased are left out.
 * Throws `no_base`, `backup_foreign` (the store already has increments, or the cluster has a
 * different history), and the errors of reading the chain and of `ask`.
 */
export async function copyBase(
  chain: BackupChain,
  store: FileStore,
  recipients: Recipients | undefined,
  options: CopyBaseOptions,
): Promise<BaseBackup> {
  const { base } = chain;
  const { onProgress, onWarning } = options;
  if (base === null) {
    const what = `the newest cut in ${chain.backup.store.name} has no horizon, or the base at its horizon is missing`;
    throw noBase(what, 'name a base with --from. A cluster that has archived nothing needs none');
  }
  const { before, readers } = await lastCut(store, recipients?.keys ?? []);
  if (before !== null && before.cluster !== '')
    throw backupForeign(`${store.name} has cuts already`, 'copy the base to a new place');
  const lists = await chain.erasures(onWarning);
  const later = (await hasTexts(base)) ? await laterErasures(base, chain.last, options) : [];
  const writer = new BaseWriter(store, base.cut, recipients);
  await writer.begin();
  let done = 0;
  for (const [i, { size }] of base.cut.about.units.entries()) {
    const erasures = new BackupErasures(size, [...lists[i]!, ...(later[i] ?? [])]);
    const isGone = (note: Uint32Array): boolean => erasures.erases(note, size - 1);
    let number = 0;
    for await (const file of base.filesOf(i + 1)) {
      const chunks = chunksIn(file).map((chunk) => eraseTexts(chunk, isGone));
      await writer.putChunks(i + 1, ++number, chunks);
      onProgress(done, base.cut.records);
    }
    done += size;
  }
  await writer.finish(base.files, base.text, readers);
  return base;
}

async function hasTexts(base: BaseBackup): Promise<boolean> {
  for (let unit = 1; unit <= base.about.units.length; unit += 1) {
    for await (const file of base.filesOf(unit)) {
      for (const chunk of chunksIn(file))
        if (eraseTexts(chunk, () => true).rows.length < chunk.rows.length) return true;
    }
  }
  return false;
}

/**
 * Asks the cluster, for each unit, which remittance texts (notes) it erased after `last`, the old
 * backup's final increment. Without a cluster it warns, and returns none.
 */
async function laterErasures(
  base: BaseBackup,
  last: BackupCut,
  { ask, onWarning }: CopyBaseOptions,
): Promise<Uint32Array[][]> {
  if (ask === undefined) {
    onWarning(
      `no cluster is named, so the copy keeps the texts of notes that were erased after ${last.about.time}; to leave them out, give --servers and copy to an empty place`,
    );
    return [];
  }
  try {
    return await erasuresAfter(last, last.about.cluster, ask);
  } catch (error) {
    if (!/\b(backup_foreign|bad_range): /.test((error as Error).message)) throw error;
    // A cluster rebuilt after a disaster shares the base backup, but perhaps not the increments
    // after it.
    return erasuresAfter(base.cut, '', ask);
  }
}

/**
 * Requests the backup increment that would follow this one, and returns only each unit's lists of
 * note erasures.
 */
async function erasuresAfter(
  { about }: BackupCut,
  clusterId: string,
  ask: FetchCut,
): Promise<Uint32Array[][]> {
  const lists = about.units.map((): Uint32Array[] => []);
  const stream = ask({ clusterId, fromEpoch: about.epoch, withSettings: false, willConfirm: true });
  for await (const { path, bytes } of wholeFiles(stream)) {
    if (path === CutFile.manifest) return lists;
    if (path === CutFile.about && !continues(parseCutAbout('the new cut', bytes), about)) {
      const what = `the cluster's books don't continue from the cut of ${about.time}`;
      throw backupForeign(what, 'name the cluster that will back up to the new place');
    }
    const [, unit, kind] = UNIT_FILE.exec(path) ?? [];
    if (kind === 'erasures') lists[Number(unit) - 1]?.push(decompress(path, bytes));
  }
  throw cutShort('the server ended its list of erasures early', 'copy the base again');
}

function continues(next: CutAbout, before: CutAbout): boolean {
  const hasher = new Hasher();
  return next.units.every(({ saltKey, fromSize, frontier }, i) => {
    const start = new Frontier(hasher, fromBase64(saltKey), fromSize, frontier.map(fromBase64));
    return toBase64(start.root()) === before.units[i]?.root;
  });
}
