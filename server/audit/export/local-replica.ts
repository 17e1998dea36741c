import { statSync } from 'node:fs';
import { join } from 'node:path';
import { booksFile } from '../../books/file/connection.ts';
import type { EvenkeelError } from '../../core/error.ts';
import type { BooksSource } from '../log/base.ts';
import { blameOf, type CorruptionReport } from '../log/corruption.ts';
import { storeFile } from '../log/store.ts';
import { type UnitReplicas, unavailable } from './holders.ts';
import { type LogsLocation, openUnit } from './open-logs.ts';
import { coveredEpoch } from './period.ts';
import { serveRequest } from './serve-request.ts';
import type { CrossingsOf, UnitRequest, UnitStream } from './unit-requests.ts';

/**
 * How often an export polls the local replica for a signed checkpoint that covers the requested
 * snapshot, before it gives up. A follower gets the checkpoint shortly after the leader.
 */
const POLLS_MAX = 40;
const POLL_MS = 50;

interface LocalServer extends Pick<UnitReplicas, 'pause'> {
  readonly crossings: CrossingsOf;
  /** Throws if the export was cancelled. Called before each batch of records. */
  assertWanted(): void;
  found(finding: CorruptionReport): void;
}

/**
 * Serves an export's request from this running server's replica of `unit`. Throws `unavailable` if
 * there is no replica, if it lags or is corrupt, or if it is removed, replaced or archived before
 * the response is complete.
 */
export function* requestLocal(
  place: LogsLocation,
  unit: number,
  request: UnitRequest,
  server: LocalServer,
): UnitStream {
  const files = [storeFile(place.dataDir, unit), booksFile(join(place.dataDir, 'books'), unit)];
  const inodes = () => files.map((file) => statSync(file, { throwIfNoEntry: false })?.ino);
  const before = inodes();
  const assertKept = () => {
    if (inodes().every((inode, i) => inode !== undefined && inode === before[i])) return;
    throw unavailable(`its replica of unit ${unit} is gone`);
  };
  for (let polls = 0; polls < POLLS_MAX; polls += 1, server.pause(POLL_MS)) {
    let logged: ReturnType<typeof openUnit> | undefined;
    let horizon: number | undefined;
    try {
      logged = openUnit(place, unit);
      horizon = logged.source.base()?.epoch;
      if (coveredEpoch(logged.store) < request.epoch) continue;
      const books = logged.source;
      const source: BooksSource = {
        base: () => books.base(),
        read(after, limit) {
          server.assertWanted();
          return books.read(after, limit);
        },
      };
      const result = yield* serveRequest({ ...logged, source }, request, server.crossings);
      assertKept();
      return result;
    } catch (error) {
      assertKept();
      server.assertWanted();
      if ((error as EvenkeelError).code === 'archived' && logged?.source.base()?.epoch !== horizon)
        throw unavailable(`it has archived records of unit ${unit} meanwhile`);
      const failure = reportCorruption(error as Error, unit, server);
      // The files of a new replica can't be opened at first.
      throw logged === undefined ? unavailable(failure.message) : failure;
    } finally {
      logged?.close();
    }
  }
  throw unavailable(`it has no checkpoint of unit ${unit} over epoch ${request.epoch} yet`);
}

/**
 * If the error may mean a corrupt file, reports it to the server and returns `unavailable`, so that
 * the caller tries another replica. Otherwise returns the error unchanged.
 */
export function reportCorruption(
  error: Error,
  log: number,
  server: Pick<LocalServer, 'found'>,
): Error {
  // An error without a code is not a refusal: it means that the audit log's file and the unit's
  // database contradict each other.
  const what = blameOf(error) ?? ('code' in error ? null : 'suspect');
  if (what === null) return error;
  server.found({ log, what, message: error.message });
  return unavailable(`its files of audit log ${log} can't be used: ${error.message}`);
}
