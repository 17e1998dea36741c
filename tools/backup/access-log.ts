import { AccessLog, type AccessLogFile } from '../../proto/evenkeel/v1/access_log_pb.ts';
import { PAGE_MS_MAX } from '../../server/api/access-log/limits.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { GrpcCalls } from '../../server/system/net/server-calls.ts';
import type { FileStore } from '../../server/system/store/store.ts';
import { ENCRYPTED_SUFFIX } from './cut-index.ts';
import type { Recipients } from './keys.ts';

/** The folder of a backup that holds the servers' access logs. */
export const ACCESS_LOG_ARCHIVE = 'access-log';

/** A server whose access log is to be backed up. */
export interface LoggingServer {
  readonly id: number;
  readonly address: string;
  readonly calls: GrpcCalls;
  readonly signal?: AbortSignal;
}

/**
 * Allowed form of an access-log file's name. It keeps a server from writing outside its folder in
 * the backup.
 */
const FILE_NAME = /^\d{15}-[0-9a-f]{16}\.jsonl$/;

/**
 * Copies a server's finished access-log files that the backup does not have yet, and only then lets
 * the server delete old ones. Returns the number of files copied. Throws `store_failed`,
 * `access_log_failed` and RPC errors.
 */
export async function addAccessLog(
  store: FileStore,
  recipients: Recipients | undefined,
  server: LoggingServer,
): Promise<number> {
  const { id, address, calls } = server;
  const trim = (storedThrough: string) =>
    calls.call(address, AccessLog.method.trimAccessLog, { storedThrough }, PAGE_MS_MAX);
  const folder = `${ACCESS_LOG_ARCHIVE}/server-${id}`;
  const suffix = recipients === undefined ? '' : ENCRYPTED_SUFFIX;
  const stored = new Set(await store.names(folder));
  const { files } = await trim('');
  const missing = files.filter(({ name }) => !stored.has(`${name}${suffix}`));
  for (const file of missing) {
    server.signal?.throwIfAborted();
    const bytes = await read(server, file);
    await store.put(`${folder}/${file.name}${suffix}`, (await recipients?.encrypt(bytes)) ?? bytes);
  }
  if (files.length > 0) await trim(files.at(-1)!.name);
  return missing.length;
}

async function read({ address, calls }: LoggingServer, file: AccessLogFile): Promise<Buffer> {
  const pages: Uint8Array[] = [];
  let [pageToken, leftBytes] = [file.pageToken, Number(file.sizeBytes)];
  while (leftBytes > 0 && pageToken !== '') {
    const request = { chain: 'calls', pageToken };
    const page = await calls.call(address, AccessLog.method.readAccessLog, request, PAGE_MS_MAX);
    pages.push(page.lines);
    [pageToken, leftBytes] = [page.nextPageToken, leftBytes - page.lines.length];
  }
  if (leftBytes === 0 && FILE_NAME.test(file.name)) return Buffer.concat(pages);
  const text =
    "access_log_failed: a file does not match the server's list of its files; run 'evenkeel access log --verify'";
  throw new EvenkeelError('access_log_failed', text);
}
