import type { FileStore } from '../../server/system/store/store.ts';
import { BackupCut, getFile } from './cut.ts';
import { type CutEnd, INDEX_FILE, parseIndex } from './cut-index.ts';
import { backupEncrypted, cutShort, otherRecipients, PUT_BACK } from './errors.ts';
import { lastFileOf, type NamedCut } from './folder-names.ts';
import { CutFolders } from './folders.ts';
import { shortKey } from './keys.ts';

/** Where the next backup run continues. */
export interface LastCut {
  /**
   * Where the backup ends so far: the size and Merkle root of each audit log in its newest finished
   * folder. Null if there is none. If that folder is a full (base) backup, `cluster` is '', which
   * lets any cluster continue it: one that was rebuilt after a disaster has a new id.
   */
  readonly before: (CutEnd & { readonly time: string }) | null;
  /** The new increment's public keys (recipients) that can also decrypt all earlier increments. */
  readonly readers: readonly string[];
  /** The public keys that can decrypt the backup so far, but not the new increment. */
  readonly droppedRecipients?: readonly string[];
}

/**
 * Finds the increment (cut) from which a backup run continues. Throws if the run would spoil the
 * backup: it has a gap, or its encryption does not match. `recipients` is empty for a run that does
 * not encrypt.
 * A backup may have 100,000 increments, the old ones in cold storage, so only the last is read, and
 * the names of the others show whether one is missing. `BackupChain.verify` checks their files.
 */
export async function lastCut(store: FileStore, recipients: readonly string[]): Promise<LastCut> {
  // Check the first cut's files: a cleanup by age deletes those first, and may leave the folder.
  const folders = await CutFolders.of(store, ({ isBase, fromEpoch }) => !isBase && fromEpoch > 0);
  assertSameKind(store, folders.all, recipients.length > 0);
  for (const last of folders.all.toReversed()) {
    const paths = await pathsIfFinished(store, last);
    if (paths === null) continue;
    // Cuts before a base may have been deleted.
    if ((await folders.findAncestor(last, (one) => one.isBase)) === undefined)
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
      const readers = commonReaders(store, index.readers, recipients);
      const droppedRecipients = index.readers.filter((key) => !readers.includes(key));
      return { before: endOf(index), readers, droppedRecipients };
    }
    const cut = await BackupCut.read(store, last);
    if (!isBase) assertThere(cut.files.keys());
    await cut.verify(null);
    return { before: endOf(cut.about), readers: [] };
  }
  return { before: null, readers: recipients };
}

/**
 * Throws if a run would mix encrypted and plaintext increments. Unfinished increments count too,
 * because they also hold records.
 */
function assertSameKind(store: FileStore, cuts: readonly NamedCut[], encrypts: boolean): void {
  if (cuts.every(({ isEncrypted }) => isEncrypted === encrypts)) return;
  if (encrypts) {
    const what = `${store.name} holds cuts that are not encrypted`;
    throw otherRecipients(what, 'begin the encrypted backup in a new place');
  }
  const what = `${store.name} is encrypted, and does not accept an unencrypted cut`;
  throw backupEncrypted(what, 'give --recipient or --recipients-file');
}

/**
 * Returns the `recipients` that can also decrypt the earlier increments, and throws if there are
 * none. Keys are never taken from the backup, because anyone who can write there could add their
 * own.
 */
function commonReaders(
  store: FileStore,
  previous: readonly string[],
  recipients: readonly string[],
): string[] {
  const readers = recipients.filter((key) => previous.includes(key));
  if (readers.length > 0) return readers;
  throw otherRecipients(
    `none of the recipients can decrypt the earlier cuts in ${store.name}, so none could restore it`,
    `keep ${previous.map(shortKey).join(' or ')} among them, or begin a new backup in another place`,
  );
}

async function pathsIfFinished(store: FileStore, cut: NamedCut): Promise<Set<string> | null> {
  const paths = new Set(await store.list(cut.folder));
  return paths.has(`${cut.folder}/${lastFileOf(cut)}`) ? paths : null;
}
