import { readdirSync, readFileSync } from 'node:fs';

/** What the threads of Evenkeel's servers have used. CPU time is user and system time. */
export interface ThreadUsage {
  readonly logicUs: number;
  readonly booksUs: number;
  readonly auditUs: number;
  readonly flushUs: number;
  /** The collector, the compiler and Node's pool count here, and the workers of 0.2.0 and before. */
  readonly restUs: number;
  /** The thread of the books has handed this much to the kernel: write-ahead log and checkpoints. */
  readonly booksWrittenBytes: number;
}

/** The keys are the names that a server gives its workers, which Linux shows. */
const WORKERS: Readonly<Record<string, keyof ThreadUsage>> = {
  books: 'booksUs',
  audit: 'auditUs',
  'log-flush': 'flushUs',
};

/** Sums up the living threads of these processes. */
export function threadUsageOf(pids: readonly number[]): ThreadUsage {
  const usage = { ...threadUsageBy(() => 0) };
  for (const pid of pids) {
    for (const task of readdirSync(`/proc/${pid}/task`)) {
      const read = (file: string): string => readOfLiving(`/proc/${pid}/task/${task}/${file}`);
      const part = Number(task) === pid ? 'logicUs' : (WORKERS[read('comm').trim()] ?? 'restUs');
      // The first number is the time on a core, in ns.
      usage[part] += Number(read('schedstat').split(' ')[0]) / 1_000;
      if (part === 'booksUs') {
        usage.booksWrittenBytes += Number(/^wchar: (\d+)/m.exec(read('io'))?.[1] ?? 0);
      }
    }
  }
  return usage;
}

/** Makes a usage field by field. */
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

/** A thread may end at any time, and a kernel may keep no counts of I/O. */
function readOfLiving(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ESRCH') return '';
    throw error;
  }
}
