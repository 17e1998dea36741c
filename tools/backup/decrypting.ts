import type { Files, Store } from '../../server/system/store/store.ts';
import { getFile } from './cut.ts';
import { ENCRYPTED_ENDING, INDEX_FILE, parseIndex } from './cut-index.ts';
import { changed, cutShort, encrypted } from './errors.ts';
import { type Identities, shortKey } from './keys.ts';

/** age adds 16 bytes to each 64 KiB, and up to 2 KB for each recipient. */
const AGE_BYTES_MAX = 1 << 20;

/**
 * Gives the files of the encrypted cuts up to the one in `folder` under their plain names. Reading
 * throws `backup_encrypted`, `backup_changed` and `backup_cut_short`.
 */
export function decrypting(store: Store, folder: string, identities?: Identities): Files {
  const locked = async (what: string) => {
    const { readers } = parseIndex(folder, await getFile(store, `${folder}/${INDEX_FILE}`));
    const keys = readers.map(shortKey).join(' or ');
    return encrypted(what, `give --identity with the secret key of ${keys}`);
  };
  return {
    async get(plainPath, bytesMax = Number.POSITIVE_INFINITY) {
      if (identities === undefined) throw await locked(`${store.name} is encrypted`);
      const path = `${plainPath}${ENCRYPTED_ENDING}`;
      const bytes = await store.get(path, bytesMax + AGE_BYTES_MAX);
      if (bytes === null) throw cutShort(`${path} is missing`);
      const plain = await identities.decrypt(bytes).catch((error: Error) => {
        throw changed(`${path} can't be decrypted: ${error.message}`, error);
      });
      if (plain !== null) return Buffer.from(plain.buffer, plain.byteOffset, plain.length);
      throw await locked(
        `${path} is encrypted to none of the identities, or its header is corrupt`,
      );
    },
  };
}
