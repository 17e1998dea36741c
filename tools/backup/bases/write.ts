import { zstdCompressSync } from 'node:zlib';
import { CutFile } from '../../../ledger/backup/cut.ts';
import { Erasures } from '../../../ledger/backup/notes.ts';
import type { BooksChunk } from '../../../server/core/books/copy.ts';
import type { Files, Store } from '../../../server/node/store/store.ts';
import { type Base, chunksFile, chunksIn, encodeChunks, erasing } from '../base.ts';
import type { Chain } from '../chain.ts';
import type { Cut } from '../cut.ts';
import { ENCRYPTED_ENDING, encodeIndex, INDEX_FILE } from '../cut-index.ts';
import { BASE_FILE, newFolderOf } from '../cuts.ts';
import { foreign, noBase } from '../errors.ts';
import type { Recipients } from '../keys.ts';
import { lastCut } from '../last-cut.ts';

/** Writes the folder of a base, which counts only once `finish` has written its last file. */
export class BaseWriter {
  readonly folder: string;
  readonly #store: Store;
  readonly #cut: Cut;
  readonly #recipients: Recipients | undefined;
  readonly #paths: string[] = [];

  constructor(store: Store, cut: Cut, recipients: Recipients | undefined) {
    this.folder = newFolderOf(cut.about, recipients !== undefined, true);
    this.#store = store;
    this.#cut = cut;
    this.#recipients = recipients;
  }

  putChunks(unit: number, number: number, chunks: readonly BooksChunk[]): Promise<void> {
    return this.#put(chunksFile(unit, number), zstdCompressSync(encodeChunks(chunks)));
  }

  /** `files` has the cut, and `readers` are those of `LastCut`. */
  async finish(files: Files, manifest: Uint8Array, readers: readonly string[]): Promise<void> {
    const cut = this.#cut;
    for (const path of cut.files.keys()) {
      if (!/-\d+\.zst$/.test(path)) await this.#put(path, await cut.get(files, path));
    }
    await this.#put(CutFile.manifest, cut.texts.manifest);
    await this.#put(BASE_FILE, manifest);
    if (this.#recipients === undefined) return;
    await this.#store.put(`${this.folder}/${INDEX_FILE}`, encodeIndex(cut, readers, this.#paths));
  }

  async #put(path: string, bytes: Uint8Array): Promise<void> {
    this.#paths.push(path);
    const ending = this.#recipients === undefined ? '' : ENCRYPTED_ENDING;
    const content = (await this.#recipients?.encrypt(bytes)) ?? bytes;
    await this.#store.put(`${this.folder}/${path}${ending}`, content);
  }
}

/**
 * Begins a new place with the base of a chain, and leaves out the texts that its cuts have erased.
 * Throws `no_base`, `backup_foreign` for a place with cuts, and as the chain does.
 */
export async function copyBase(
  chain: Chain,
  store: Store,
  recipients: Recipients | undefined,
  { onProgress, onWarning }: Listeners,
): Promise<Base> {
  const { base } = chain;
  if (base === null) {
    const what = `the newest cut in ${chain.place.store.name} has no horizon whose base is there`;
    throw noBase(what, 'name a base with --from. A cluster that has archived nothing needs none');
  }
  const { before, readers } = await lastCut(store, recipients?.keys ?? []);
  if (before !== null && before.cluster !== '')
    throw foreign(`${store.name} has cuts already`, 'copy the base to a new place');
  const lists = await chain.erasures(onWarning);
  const writer = new BaseWriter(store, base.cut, recipients);
  let done = 0;
  for (const [i, { size }] of base.cut.about.units.entries()) {
    const erasures = new Erasures(size, lists[i]);
    const isGone = (note: Uint32Array): boolean => erasures.cover(note, size - 1);
    let number = 0;
    for await (const file of base.filesOf(i + 1)) {
      const chunks = chunksIn(file).map((chunk) => erasing(chunk, isGone));
      await writer.putChunks(i + 1, ++number, chunks);
      onProgress(done, base.cut.records);
    }
    done += size;
  }
  await writer.finish(base.files, base.text, readers);
  return base;
}

export interface Listeners {
  /** This may throw, which ends the work. */
  readonly onProgress: (done: number, total: number) => void;
  readonly onWarning: (text: string) => void;
}
