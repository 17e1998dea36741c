import { join } from 'node:path';
import { type ServiceError, status } from '@grpc/grpc-js';
import { AccessLog } from '../../../proto/evenkeel/v1/access_log_pb.ts';
import type { GrpcCalls } from '../../system/net/server-calls.ts';
import { ACCESS_LOG_FOLDER, type ChainName, splitLines } from './format.ts';
import { PAGE_MS_MAX } from './limits.ts';
import { type LinesPage, readPage } from './segments.ts';

/** Read access to one server's access log, either over gRPC or from its data folder. */
export interface LogSource {
  readonly server: number;
  /** Reads one page of a hash chain. Lines older than `fromMs` may be omitted. */
  page(chain: ChainName, pageToken: string, fromMs: number): Promise<LinesPage>;
}

/** Thrown for a server whose release has no access log. */
export class NoAccessLog extends Error {
  override readonly name = 'NoAccessLog';
  override readonly message = 'its release keeps no access log';
}

export function serverSource(server: number, address: string, calls: GrpcCalls): LogSource {
  const { readAccessLog, listNotedHeads } = AccessLog.method;
  return {
    server,
    page: async (name, pageToken, fromMs) => {
      const request = { chain: name.replace('noted-', ''), pageToken };
      const timestampMin = BigInt(fromMs) * 1_000_000n;
      try {
        return name.startsWith('noted-')
          ? await calls.call(address, listNotedHeads, request, PAGE_MS_MAX)
          : await calls.call(address, readAccessLog, { ...request, timestampMin }, PAGE_MS_MAX);
      } catch (error) {
        const { code, details, message } = error as Error & Partial<ServiceError>;
        if (code === status.UNIMPLEMENTED) throw new NoAccessLog();
        throw new Error(details ?? message, { cause: error });
      }
    },
  };
}

export function folderSource(server: number, dataFolder: string): LogSource {
  return {
    server,
    page: (chain, pageToken, fromMs) =>
      readPage(join(dataFolder, ACCESS_LOG_FOLDER, chain), pageToken, fromMs),
  };
}

export async function* linesOf(
  source: LogSource,
  chain: ChainName,
  fromMs = 0,
): AsyncGenerator<Buffer> {
  let pageToken = '';
  do {
    const { lines, nextPageToken } = await source.page(chain, pageToken, fromMs);
    yield* splitLines(Buffer.from(lines.buffer, lines.byteOffset, lines.length));
    pageToken = nextPageToken;
  } while (pageToken !== '');
}
