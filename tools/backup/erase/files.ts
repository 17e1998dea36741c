import { Cut, getFile } from '../cut.ts';
import { ENCRYPTED_ENDING } from '../cut-index.ts';
import type { NamedCut } from '../cuts.ts';
import { foreign } from '../errors.ts';
import type { Place } from '../place.ts';
import { unpack } from '../unpack.ts';

/** Says where notes are to be erased. */
export interface Scope {
  readonly place: Place;
  /** Another cluster may have used the same ids, so each cut must be of one of these. */
  readonly clusterIds: readonly string[];
  readonly isAllowed: (ledger: number) => boolean;
  /** Is told of each folder, and may throw, which ends the work. */
  readonly onFolder: (done: number, total: number) => void;
}

/**
 * Yields all cuts' files of one kind, and all bases' books. Runs that broke off or overlapped have left
 * texts too, so this goes by no chain. Throws `backup_foreign`, and what reading a cut throws.
 */
export async function* filesIn(
  { place, clusterIds, onFolder }: Scope,
  kind: 'block' | 'notes',
): AsyncGenerator<{ named: NamedCut; storedPath: string; words: Uint32Array }> {
  const { store, folders } = place;
  const wanted = new RegExp(`/(unit-\\d+/(?:${kind}|books)-\\d+\\.zst)(?:\\${ENCRYPTED_ENDING})?$`);
  for (const [i, named] of folders.all.entries()) {
    onFolder(i, folders.all.length);
    const files = place.filesOf(named);
    const cut = (await folders.isFinished(named)) ? await Cut.read(files, named) : null;
    if (cut !== null && !clusterIds.includes(cut.about.cluster)) {
      const todo = `if this cluster was restored or promoted from it, give --former-cluster ${cut.about.cluster}`;
      throw foreign(`${named.folder} is of another cluster`, todo);
    }
    for (const storedPath of await store.list(named.folder)) {
      const [, path] = wanted.exec(storedPath) ?? [];
      if (path === undefined) continue;
      const bytes = cut?.files.has(path)
        ? await cut.get(files, path)
        : await getFile(files, `${named.folder}/${path}`);
      yield { named, storedPath, words: unpack(storedPath, bytes) };
    }
  }
}
