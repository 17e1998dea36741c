import { zstdCompressSync } from 'node:zlib';
import { CutFile } from '../../../ledger/backup/cut.ts';
import type { BooksChunk } from '../../../server/core/books/snapshot.ts';
import type { FileStore, StoreReader } from '../../../server/system/store/store.ts';
import { chunksFile, encodeChunks } from '../base.ts';
import type { BackupCut } from '../cut.ts';
import { ENCRYPTED_SUFFIX, encodeIndex, INDEX_FILE } from '../cut-index.ts';
import { BASE_FILE, newFolderOf } from '../folder-names.ts';
import type { Recipients } from '../keys.ts';

/**
 * Writes the folder of a base backup, which counts only once `finish` has written its last file.
 */
export class BaseWriter {
  readonly folder: string;
  readonly #store: FileStore;
  readonly #cut: BackupCut;
  readonly #recipients: Recipients | undefined;
  readonly #paths: string[] = [];

  constructor(store: FileStore, cut: BackupCut, recipients: Recipients | undefined) {
    this.folder = newFolderOf(cut.about, recipients !== undefined, true);
    this.#store = store;
    this.#cut = cut;
    this.#recipients = recipients;
  }

  /**
   * Creates the folder by writing its first file, so that a concurrent job that erases personal
   * data from the backup notices this run.
   */
  begin(): Promise<void> {
    return this.#put(CutFile.manifest, this.#cut.texts.manifest);
  }

  putChunks(unit: number, number: number, chunks: readonly BooksChunk[]): Promise<void> {
    return this.#put(chunksFile(unit, number), zstdCompressSync(encodeChunks(chunks)));
  }

  /**
   * Completes the full (base) backup. Copies the metadata of the increment at which it is made from
   * `files`, and writes `manifest` as base.json. An encrypted base also gets a plaintext
   * index.json, which lists `readers`, the public keys whose owners can decrypt the whole backup.
   */
  async finish(
    files: StoreReader,
    manifest: Uint8Array,
    readers: readonly string[],
  ): Promise<void> {
    const cut = this.#cut;
    for (const path of cut.files.keys()) {
      if (!/-\d+\.zst$/.test(path)) await this.#put(path, await cut.get(files, path));
    }
    await this.#put(BASE_FILE, manifest);
    if (this.#recipients === undefined) return;
    await this.#store.put(`${this.folder}/${INDEX_FILE}`, encodeIndex(cut, readers, this.#paths));
  }

  async #put(path: string, bytes: Uint8Array): Promise<void> {
    this.#paths.push(path);
    const suffix = this.#recipients === undefined ? '' : ENCRYPTED_SUFFIX;
    const content = (await this.#recipients?.encrypt(bytes)) ?? bytes;
    await this.#store.put(`${this.folder}/${path}${suffix}`, content);
  }
}

export interface BaseListeners {
  /** Progress callback. It may throw to cancel the work. */
  readonly onProgress: (done: number, total: number) => void;
  readonly onWarning: (text: string) => void;
}
