import { existsSync } from 'node:fs';
import { setImmediate as nextIteration } from 'node:timers/promises';
import Sqlite, { type Database } from 'better-sqlite3';
import { isCorruptBooks } from '../../core/books/corruption.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { LogLine } from '../../core/log-line.ts';
import { BooksCorruption } from '../file/checksums/corruption-error.ts';
import { isLocked, openingError } from '../file/connection.ts';
import { isCorruption } from '../file/corruption.ts';
import { nextGeneration, removeGeneration } from '../file/generation.ts';
import { assertIdentity } from '../file/schema.ts';
import { lockedText, prepareToOpen } from '../file/wait-for-locks.ts';
import { AddedObject } from '../upgrade/old-schema.ts';
import { assertFreeSpace, planConversion } from '../upgrade/plan.ts';
import type { UpgradeSteps } from '../upgrade/steps.ts';
import { convertInPlace } from './convert-in-place.ts';

const PROGRESS_MS = 5_000;

interface Owner {
  readonly clusterId: string;
  readonly server: number;
  readonly hasPeers: boolean;
}

/**
 * Converts a server's SQLite files from older formats at startup. `recovered` lists those whose
 * leftover WAL is already recovered. The previous release can't open converted files, so
 * identities, schemas and free space are checked before any file is changed.
 * Returns the corrupt files, each with its problem. They stay unchanged, and the server fetches
 * them from other replicas. A server without peers throws instead.
 */
export async function convertAtStart(
  files: readonly string[],
  recovered: ReadonlySet<string>,
  { clusterId, server, hasPeers }: Owner,
  log: LogLine,
): Promise<ReadonlyMap<string, string>> {
  const corrupt = new Map<string, string>();
  const onError = (file: string, error: unknown): void => {
    const isRepairable = hasPeers && isCorruptBooks(error) && !(error.cause instanceof AddedObject);
    if (!isRepairable) throw error;
    corrupt.set(file, (error.cause instanceof BooksCorruption ? error.cause : error).message);
  };
  const plan = planConversion([...recovered], openDefault, onError);
  for (const { file, meta } of plan.books) {
    const unit = Number(/(\d+)\.sqlite$/.exec(file)![1]);
    // Without Merkle trees, a misplaced page of another unit looks the same as that unit's file.
    if (hasPeers && meta.clusterId === clusterId && meta.unit !== unit)
      corrupt.set(file, `${file}: table meta is that of unit ${meta.unit}`);
    else assertIdentity(meta, file, unit, clusterId);
  }
  assertFreeSpace(plan, `free some space, or ${replaceHint(server)}`);
  for (const file of plan.books.length > 0 ? files.filter(existsSync) : []) {
    try {
      if (!recovered.has(file)) prepareToOpen(file);
    } catch (error) {
      onError(file, openingError(file, error));
    }
  }
  for (const file of recovered) removeOldSnapshot(nextGeneration(file));
  if (plan.books.length === 0) return corrupt;
  const { books, seconds } = plan;
  log('info', 'converting the books of an earlier release', { units: books.length, seconds });
  const startMs = performance.now();
  let loggedMs = startMs;
  const areLong = (seconds * 1_000) / books.length > PROGRESS_MS;
  for (const [i, { file, meta }] of books.entries()) {
    if (corrupt.has(file)) continue;
    try {
      for (const { step, done, total } of onceUnlocked(file, log)) {
        // Yield to the event loop, so that a signal can stop the server.
        await nextIteration();
        // A step without a total reports only its start.
        if (performance.now() - loggedMs < PROGRESS_MS && !(areLong && total === 0)) continue;
        loggedMs = performance.now();
        const percent = total > 0 ? `, ${Math.floor((100 * done) / total)} %` : '';
        const text = `converts the books of unit ${meta.unit} (${i + 1} of ${books.length}): ${step}${percent}`;
        log('warn', text, { unit: meta.unit });
      }
    } catch (error) {
      onError(file, failure(file, server, error));
    }
  }
  log('info', 'the books are converted', { ms: Math.round(performance.now() - startMs) });
  return corrupt;
}

/**
 * Converts a file, retrying while another program has it locked. SQLite waits some seconds for a
 * lock, so this neither spins nor floods the log.
 */
function* onceUnlocked(file: string, log: LogLine): UpgradeSteps {
  for (;;) {
    try {
      return yield* convertInPlace(file);
    } catch (error) {
      if (!isLocked(error)) throw error;
      log('warn', lockedText(file));
      yield { step: 'waiting for a lock', done: 0, total: 0 };
    }
  }
}

export function replaceHint(server: number): string {
  return `move the data aside and run 'evenkeel member replace ${server}', which fetches the books from other servers`;
}

/**
 * Opens a file read-write with default settings. A read-only connection would leave WAL files
 * behind.
 */
function openDefault(file: string): Database {
  return new Sqlite(file);
}

/**
 * Deletes a partly received snapshot file if it has an older format or is corrupt, so that it is
 * fetched anew.
 */
function removeOldSnapshot(generation: string): void {
  if (!existsSync(generation)) return;
  try {
    if (planConversion([generation], openDefault).books.length === 0) return;
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
  }
  removeGeneration(generation);
}

function failure(file: string, server: number, error: unknown): EvenkeelError {
  const { code, message } = error as { code?: unknown; message: string };
  const [errorCode, remedy] =
    code === 'SQLITE_FULL'
      ? ['disk_full', 'free some space, or ']
      : isCorruption(error as Error)
        ? ['books_rotten', '']
        : ['disk_failed', 'check the disk and start again, or '];
  const text = `${errorCode}: ${file} can't be converted: ${message.replace(`${file}: `, '')}; ${remedy}${replaceHint(server)}`;
  return new EvenkeelError(errorCode, text, { cause: error });
}
