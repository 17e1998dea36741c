import { join } from 'node:path';
import { ACCESS_LOG_FOLDER, type ChainName, splitLines } from './format.ts';
import { type Page, readPage } from './segments.ts';

/** The access log of one server, for readers: from the server itself, or from its data folder. */
export interface Source {
  readonly server: number;
  /** Lines from before `fromMs` may be left out. */
  page(chain: ChainName, pageToken: string, fromMs: number): Promise<Page>;
}

/** The server is of a release that has no access log. */
export class NoAccessLog extends Error {
  override readonly name = 'NoAccessLog';
  override readonly message = 'its release keeps no access log';
}

export function folderSource(server: number, dataFolder: string): Source {
  return {
    server,
    page: (chain, pageToken, fromMs) =>
      readPage(join(dataFolder, ACCESS_LOG_FOLDER, chain), pageToken, fromMs),
  };
}

export async function* linesOf(
  source: Source,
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
