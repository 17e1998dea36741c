import type { Backup } from '../backup.ts';
import { BackupCut, getFile } from '../cut.ts';
import { ENCRYPTED_SUFFIX } from '../cut-index.ts';
import { decompress } from '../decompress.ts';
import { backupForeign } from '../errors.ts';
import type { NamedCut } from '../folder-names.ts';

/** The backup, clusters and ledgers in which transfers' remittance texts (notes) may be erased. */
export interface EraseScope {
  readonly backup: Backup;
  /**
   * The clusters that the backup's increments may belong to. Any other is refused, because it may
   * have used the same transfer ids.
   */
  readonly clusterIds: readonly string[];
  readonly isAllowed: (ledger: number) => boolean;
  /** Progress callback, called before each folder. It may throw to cancel the work. */
  readonly onFolder: (done: number, total: number) => void;
}

/**
 * Yields, decompressed, every increment's files of one kind and every base backup's snapshot files.
 * It visits all folders, because interrupted and overlapping runs leave texts of notes too. Throws
 * `backup_foreign`, and the errors of reading a backup.
 */
export async function* scanFiles(
  { backup, clusterIds, onFolder }: EraseScope,
  kind: 'block' | 'notes',
): AsyncGenerator<{ named: NamedCut; storedPath: string; words: Uint32Array }> {
  const { store, folders } = backup;
  const wanted = new RegExp(`/(unit-\\d+/(?:${kind}|books)-\\d+\\.zst)(?:\\${ENCRYPTED_SUFFIX})?$`);
  for (const [i, named] of folders.all.entries()) {
    onFolder(i, folders.all.length);
    const files = backup.filesOf(named);
    const cut = (await folders.isFinished(named)) ? await BackupCut.read(files, named) : null;
    if (cut !== null && !clusterIds.includes(cut.about.cluster)) {
      const todo = `if this cluster was restored or promoted from it, give --former-cluster ${cut.about.cluster}`;
      throw backupForeign(`${named.folder} is of another cluster`, todo);
    }
    for (const storedPath of await store.list(named.folder)) {
      const [, path] = wanted.exec(storedPath) ?? [];
      if (path === undefined) continue;
      const bytes = cut?.files.has(path)
        ? await cut.get(files, path)
        : await getFile(files, `${named.folder}/${path}`);
      yield { named, storedPath, words: decompress(storedPath, bytes) };
    }
  }
}
