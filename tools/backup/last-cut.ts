import type { Store } from '../../server/system/store/store.ts';
import { Cut, getFile } from './cut.ts';
import { type CutEnd, INDEX_FILE, parseIndex } from './cut-index.ts';
import { lastFileOf, type NamedCut } from './cuts.ts';
import { cutShort, encrypted, otherRecipients, PUT_BACK } from './errors.ts';
import { Folders } from './folders.ts';
import { shortKey } from './keys.ts';

export interface LastCut {
  /**
   * This is null if the backup has no whole cut yet. A base names no cluster, for a restored or
   * promoted one continues from the base of the former.
   */
  readonly before: (CutEnd & { readonly time: string }) | null;
  /** These of the new cut's recipients can decrypt all earlier cuts too. */
  readonly readers: readonly string[];
}

/**
 * Finds the cut from which a run goes on, and refuses a run that would spoil the backup.
 * `recipients` is empty for a run that does not encrypt.
 *
 * A backup may have 100,000 cuts, and the old ones may be archived. So only the last one is read,
 * and the names of the others show whether one is missing. `Chain.verify` checks their files.
 */
export async function lastCut(store: Store, recipients: readonly string[]): Promise<LastCut> {
  // Whatever removes files by their age takes the first cut first, and may leave its folder.
  const folders = await Folders.of(store, ({ isBase, fromEpoch }) => !isBase && fromEpoch > 0);
  assertSameKind(store, folders.all, recipients.length > 0);
  for (const last of folders.all.toReversed()) {
    const paths = await pathsIfFinished(store, last);
    if (paths === null) continue;
    // Cuts before a base may be gone.
    if ((await folders.findOnLine(last, (one) => one.isBase)) === undefined)
      await folders.chainTo(last);
    const { folder, time, isBase } = last;
    const endOf = ({ cluster, epoch, units }: CutEnd) => {
      return { cluster: isBase ? '' : cluster, epoch, units, time };
    };
    const assertThere = (files: Iterable<string>) => {
      const lost = [...files].find((path) => !paths.has(`${folder}/${path}`));
      if (lost !== undefined) throw cutShort(`${folder}/${lost} is missing`, PUT_BACK);
    };
    if (last.isEncrypted) {
      const index = parseIndex(folder, await getFile(store, `${folder}/${INDEX_FILE}`));
      assertThere(index.files);
      return { before: endOf(index), readers: commonReaders(store, index.readers, recipients) };
    }
    const cut = await Cut.read(store, last);
    if (!isBase) assertThere(cut.files.keys());
    await cut.verify(null);
    return { before: endOf(cut.about), readers: [] };
  }
  return { before: null, readers: recipients };
}

/** Cuts that broke off count too, for they hold books as well. */
function assertSameKind(store: Store, cuts: readonly NamedCut[], encrypts: boolean): void {
  if (cuts.every(({ isEncrypted }) => isEncrypted === encrypts)) return;
  if (encrypts) {
    const what = `${store.name} holds cuts that are not encrypted`;
    throw otherRecipients(what, 'begin the encrypted backup in a new place');
  }
  const what = `${store.name} is encrypted, and does not accept an unencrypted cut`;
  throw encrypted(what, 'give --recipient or --recipients-file');
}

/** The keys are never taken from the place: whoever may write there could add their own. */
function commonReaders(
  store: Store,
  former: readonly string[],
  recipients: readonly string[],
): string[] {
  const readers = recipients.filter((key) => former.includes(key));
  if (readers.length > 0) return readers;
  throw otherRecipients(
    `none of the recipients can decrypt the earlier cuts in ${store.name}, so none could restore it`,
    `keep ${former.map(shortKey).join(' or ')} among them, or begin a new backup in another place`,
  );
}

async function pathsIfFinished(store: Store, cut: NamedCut): Promise<Set<string> | null> {
  const paths = new Set(await store.list(cut.folder));
  return paths.has(`${cut.folder}/${lastFileOf(cut)}`) ? paths : null;
}
