import type { FileStore, StoreReader } from '../../server/system/store/store.ts';
import { getFile } from './cut.ts';
import { ENCRYPTED_SUFFIX, INDEX_FILE, parseIndex } from './cut-index.ts';
import { backupChanged, backupEncrypted, cutShort } from './errors.ts';
import { type Identities, shortKey } from './keys.ts';

/**
 * Allowance for the overhead of age encryption: 16 bytes per 64 KiB, and up to 2 KB per recipient.
 */
const AGE_BYTES_MAX = 1 << 20;

/**
 * Returns a view of an encrypted backup that decrypts its files, under their names without `.age`.
 * The index in `folder` supplies the keys that error messages suggest. Reads throw
 * `backup_encrypted`, `backup_changed` and `backup_cut_short`.
 */
export function decryptedFiles(
  store: FileStore,
  folder: string,
  identities?: Identities,
): StoreReader {
  const locked = async (what: string) => {
    const { readers } = parseIndex(folder, await getFile(store, `${folder}/${INDEX_FILE}`));
    const keys = readers.map(shortKey).join(' or ');
    return backupEncrypted(what, `give --identity with the secret key of ${keys}`);
  };
  return {
    async get(plainPath, bytesMax = Number.POSITIVE_INFINITY) {
      if (identities === undefined) throw await locked(`${store.name} is encrypted`);
      const path = `${plainPath}${ENCRYPTED_SUFFIX}`;
      const bytes = await store.get(path, bytesMax + AGE_BYTES_MAX);
      if (bytes === null) throw cutShort(`${path} is missing`);
      const plain = await identities.decrypt(bytes).catch((error: Error) => {
        throw backupChanged(`${path} can't be decrypted: ${error.message}`, error);
      });
      if (plain !== null) return Buffer.from(plain.buffer, plain.byteOffset, plain.length);
      throw await locked(
        `${path} is encrypted to none of the identities, or its header is corrupt`,
      );
    },
  };
}
