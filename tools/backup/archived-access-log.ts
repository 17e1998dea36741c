import type { LogSource } from '../../server/api/access-log/source.ts';
import type { FileStore } from '../../server/system/store/store.ts';
import { ACCESS_LOG_ARCHIVE } from './access-log.ts';
import { ENCRYPTED_SUFFIX } from './cut-index.ts';
import { backupEncrypted } from './errors.ts';
import type { Identities } from './keys.ts';

/** Returns a source for each server whose access log is archived in a backup, including former servers. */
export async function archivedSources(
  store: FileStore,
  identities: Identities | undefined,
): Promise<LogSource[]> {
  const read = async (path: string): Promise<Uint8Array> => {
    const bytes = (await store.get(path))!;
    const plain = path.endsWith(ENCRYPTED_SUFFIX) ? await identities?.decrypt(bytes) : bytes;
    if (plain) return plain;
    throw backupEncrypted(`${path} is encrypted`, 'give --identity with its secret key');
  };
  const paths = (await store.list(ACCESS_LOG_ARCHIVE)).filter((path) =>
    /\.jsonl(\.age)?$/.test(path),
  );
  const byServer = Map.groupBy(paths.sort(), (path) => Number(/server-(\d+)/.exec(path)?.[1]));
  // Each file is one page, and its index is the page's token. Only the chain `calls` is archived.
  return [...byServer].map(([server, files]) => ({
    server,
    page: async (chain, pageToken) => {
      if (chain !== 'calls') return { lines: new Uint8Array(), nextPageToken: '' };
      const next = Number(pageToken) + 1;
      return {
        lines: await read(files[next - 1]!),
        nextPageToken: next < files.length ? `${next}` : '',
      };
    },
  }));
}
