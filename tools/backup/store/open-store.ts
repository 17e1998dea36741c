import { EvenkeelError } from '../../../server/core/error.ts';
import { FolderStore, type Readers } from './folder-store.ts';
import type { SharedStore } from './store.ts';

const S3_URL = /^s3:\/\/([^/]+)\/?(.*?)\/*$/;
const ANY_URL = /^[a-z][a-z0-9+.-]+:\/\//i;

/** `place` is a folder, or s3://BUCKET/PREFIX. Throws `bad_store` for any other URL. */
export async function openStore(
  place: string,
  signal: AbortSignal,
  readers?: Readers,
): Promise<SharedStore> {
  const [, bucket, prefix] = S3_URL.exec(place) ?? [];
  if (bucket !== undefined) {
    // The client is large, and no other command needs it.
    const { S3Store } = await import('./s3-store.ts');
    return new S3Store(bucket, prefix!, signal);
  }
  if (place !== '' && !ANY_URL.test(place)) return new FolderStore(place, readers);
  const text = `bad_store: '${place}' is no place for a backup; name a folder, or s3://BUCKET/PREFIX`;
  throw new EvenkeelError('bad_store', text);
}
