import { existsSync } from 'node:fs';
import { dirname, isAbsolute } from 'node:path';
import { badStore, type SharedStore } from '../../../server/system/store/store.ts';
import { FolderStore, type StoreReaders } from './folder-store.ts';
import { whyNotLocal } from './local-path.ts';

const S3_URL = /^s3:\/\/([^/@]+)(?:\/(.*?))?\/*$/;
const BUCKET_FORM = 'A bucket is written s3://BUCKET/PREFIX';

/**
 * Opens the file store at `location`: a local folder, or s3://BUCKET/PREFIX. Throws `bad_store` for
 * any other address.
 */
export async function openStore(
  location: string,
  signal: AbortSignal,
  readers?: StoreReaders,
): Promise<SharedStore> {
  const [, bucket, prefix = ''] = S3_URL.exec(location) ?? [];
  if (bucket !== undefined) {
    // Imported lazily, because the S3 client is large.
    const { S3Store } = await import('../../../server/system/store/s3-store.ts');
    const { s3Settings } = await import('../../../server/system/store/s3-settings.ts');
    return new S3Store(bucket, prefix, await s3Settings(), signal);
  }
  const why = location === '' ? 'the place is empty; name a folder' : whyNotLocal(location);
  if (why !== null) throw badStore(`${why}. ${BUCKET_FORM}`);
  return new FolderStore(location, readers, signal);
}

/**
 * Throws `bad_store` if the parent of an absolute path is missing, as when a volume is not mounted.
 * A writer would otherwise create it on the wrong disk.
 */
export function assertParentExists(location: string): void {
  if (!isAbsolute(location) || existsSync(dirname(location))) return;
  const what = `${dirname(location)} does not exist, so a volume may be missing`;
  throw badStore(`${what}; mount it, or make that folder first`);
}
