import type { SharedStore } from '../../../server/system/store/store.ts';
import { assertParentExists, openStore } from '../../backup/store/open-store.ts';
import { FeedError, type FeedErrorCode } from '../error.ts';
import { type EventRun, type OpenTarget, runEnd } from '../target.ts';
import { filesOf } from './files.ts';
import { draftsOf, Lake } from './lake.ts';

/**
 * Events per write, halved for a feed with notes. Larger batches would produce larger files, but
 * the feed holds two batches in memory.
 */
const BATCH_EVENTS = 200_000;

/** The feed's error code for each file system or S3 error that a retry would not fix. */
const PERMANENT: Readonly<Record<string, FeedErrorCode>> = {
  EACCES: 'access_denied',
  EPERM: 'access_denied',
  AccessDenied: 'access_denied',
  InvalidAccessKeyId: 'access_denied',
  SignatureDoesNotMatch: 'access_denied',
  ENOTDIR: 'other_form',
  EISDIR: 'other_form',
  NotImplemented: 'other_form',
  NoSuchBucket: 'unknown_target',
  InvalidBucketName: 'unknown_target',
};

/**
 * Returns the opener for a Parquet target, which writes files partitioned by day and ledger under
 * `location`/FEED_NAME. `location` is a folder or s3://BUCKET/PREFIX. Events are batched for up to
 * `gatherMs`, to keep the number of files low.
 */
export function parquetTarget(location: string, { gatherMs }: { gatherMs: number }): OpenTarget {
  return async (source) => {
    const closing = new AbortController();
    const store = await storeAt(location, source.feedName, closing.signal);
    const close = async () => {
      closing.abort();
      store.close();
    };
    try {
      const lake = await Lake.open(store, source);
      const { positions, after } = lake.stored;
      const write = async (runs: readonly EventRun[]) => {
        const files = await filesOf(runs, source);
        const moved = new Map(runs.map((run) => [run.unit, runEnd(run)]));
        await lake.write(files, moved).catch((error: unknown) => Promise.reject(classify(error)));
      };
      const batchEvents = source.notes === true ? BATCH_EVENTS / 2 : BATCH_EVENTS;
      return { positions, after, batchEvents, gatherMs, write, close };
    } catch (error) {
      await close();
      throw classify(error);
    }
  };
}

async function storeAt(
  location: string,
  feedName: string,
  signal: AbortSignal,
): Promise<SharedStore> {
  try {
    assertParentExists(location);
    return await openStore(location, signal, { drafts: draftsOf(feedName) });
  } catch (error) {
    const { code, message } = error as Error & { code?: string };
    if (code !== 'bad_store') throw error;
    throw new FeedError('unknown_target', message.replace(/^bad_store: /, ''), { cause: error });
  }
}

/**
 * Converts a permanent failure of the store into a `FeedError`, and returns any other error
 * unchanged.
 */
function classify(error: unknown): unknown {
  if (!(error instanceof Error) || !(error.cause instanceof Error)) return error;
  const code = PERMANENT[(error.cause as NodeJS.ErrnoException).code ?? error.cause.name];
  if (code === undefined) return error;
  return new FeedError(code, error.message.replace(/^store_failed: /, ''), { cause: error });
}
