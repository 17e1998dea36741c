import { readdirSync, readFileSync } from 'node:fs';

/**
 * CPU time (user and system) of Evenkeel's servers by kind of thread, in µs. `logicUs` is the main
 * thread.
 */
export interface ThreadUsage {
  readonly logicUs: number;
  readonly booksUs: number;
  readonly auditUs: number;
  readonly flushUs: number;
  /**
   * CPU time of all remaining threads: garbage collector, compiler and Node's pool, and the unnamed
   * workers of release 0.2.0 and earlier.
   */
  readonly restUs: number;
  /** Bytes that the books thread has passed to write calls: SQLite's WAL and checkpoints. */
  readonly booksWrittenBytes: number;
}

/** Maps a worker thread's name, as Linux shows it, to the field that counts its CPU time. */
const WORKERS: Readonly<Record<string, keyof ThreadUsage>> = {
  books: 'booksUs',
  audit: 'auditUs',
  'log-flush': 'flushUs',
};

/** Sums the usage of all threads of these processes that are still alive, from /proc. */
export function threadUsageOf(pids: readonly number[]): ThreadUsage {
  const usage = { ...threadUsageBy(() => 0) };
  for (const pid of pids) {
    for (const task of readdirSync(`/proc/${pid}/task`)) {
      const read = (file: string): string => readIfAlive(`/proc/${pid}/task/${task}/${file}`);
      const part = Number(task) === pid ? 'logicUs' : (WORKERS[read('comm').trim()] ?? 'restUs');
      // The first field of schedstat is the time on a CPU, in ns.
      usage[part] += Number(read('schedstat').split(' ')[0]) / 1_000;
      if (part === 'booksUs') {
        usage.booksWrittenBytes += Number(/^wchar: (\d+)/m.exec(read('io'))?.[1] ?? 0);
      }
    }
  }
  return usage;
}

/** Builds a `ThreadUsage` by calling `of` for each field. */
export function threadUsageBy(of: (field: keyof ThreadUsage) => number): ThreadUsage {
  return {
    logicUs: of('logicUs'),
    booksUs: of('booksUs'),
    auditUs: of('auditUs'),
    flushUs: of('flushUs'),
    restUs: of('restUs'),
    booksWrittenBytes: of('booksWrittenBytes'),
  };
}

/**
 * Reads a thread's /proc file. Returns '' if the thread has exited, or if the kernel keeps no such
 * counters.
 */
function readIfAlive(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ESRCH') return '';
    throw error;
  }
}
