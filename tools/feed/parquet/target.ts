import type { SharedStore } from '../../../server/system/store/store.ts';
import { assertParentExists, openStore } from '../../backup/store/open-store.ts';
import { FeedError, type FeedErrorCode } from '../error.ts';
import { endOf, type OpenTarget, type Run } from '../target.ts';
import { filesOf } from './files.ts';
import { draftsOf, Lake } from './lake.ts';

/** Larger batches would give larger files, but the feed holds two of them in memory. Notes halve them. */
const BATCH_EVENTS = 200_000;

/** Waiting doesn't mend these errors of a file system or of S3. */
const FINAL: Readonly<Record<string, FeedErrorCode>> = {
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
 * Writes Parquet files by day and ledger into the folder of the feed's name within `place`, which
 * is a folder or s3://BUCKET/PREFIX. Events wait for `gatherMs` at most, so that files are few.
 */
export function parquetTarget(place: string, { gatherMs }: { gatherMs: number }): OpenTarget {
  return async (source) => {
    const closing = new AbortController();
    const store = await storeAt(place, source.feedName, closing.signal);
    const close = async () => {
      closing.abort();
      store.close();
    };
    try {
      const lake = await Lake.open(store, source);
      const { positions, after } = lake.stored;
      const write = async (runs: readonly Run[]) => {
        const files = await filesOf(runs, source);
        const moved = new Map(runs.map((run) => [run.unit, endOf(run)]));
        await lake.write(files, moved).catch((error: unknown) => Promise.reject(named(error)));
      };
      const batchEvents = source.notes === true ? BATCH_EVENTS / 2 : BATCH_EVENTS;
      return { positions, after, batchEvents, gatherMs, write, close };
    } catch (error) {
      await close();
      throw named(error);
    }
  };
}

async function storeAt(place: string, feedName: string, signal: AbortSignal): Promise<SharedStore> {
  try {
    assertParentExists(place);
    return await openStore(place, signal, { drafts: draftsOf(feedName) });
  } catch (error) {
    const { code, message } = error as Error & { code?: string };
    if (code !== 'bad_store') throw error;
    throw new FeedError('unknown_target', message.replace(/^bad_store: /, ''), { cause: error });
  }
}

/** Turns a failure of the store that will last into a `FeedError`. */
function named(error: unknown): unknown {
  if (!(error instanceof Error) || !(error.cause instanceof Error)) return error;
  const code = FINAL[(error.cause as NodeJS.ErrnoException).code ?? error.cause.name];
  if (code === undefined) return error;
  return new FeedError(code, error.message.replace(/^store_failed: /, ''), { cause: error });
}
