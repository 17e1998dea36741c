import { JOIN_VECTORS_FLAG } from '../../server/audit/thread/lanes.ts';

// A server passes hundreds of megabytes of buffers a second through a small heap. By their defaults
// V8 answers that with a full collection for every 64 MiB, and glibc gives each large buffer back to
// the kernel. Both read their settings only when a process starts.

const V8_FLAGS = [
  '--initial-old-space-size=256',
  '--min-semi-space-size=16',
  // Little survives a minor collection, and on a busy machine helpers would only be waited for.
  '--no-parallel-scavenge',
  // After a busy spell V8 would make requests in the old space from then on. Each would keep all
  // that it points to alive, which makes minor collections twice as long.
  '--no-allocation-site-pretenuring',
];
/** A Node that doesn't know a flag doesn't start, so these are given only where they were tried. */
const V8_FLAGS_OF_NODE_26 = [
  '--external-memory-accounted-in-global-limit',
  // Thousands of lukewarm functions would keep the optimising compiler busy for minutes.
  '--invocation-count-for-turbofan=20000',
];
const MALLOC = ['hugetlb=1', `mmap_threshold=${32 << 20}`, `trim_threshold=${128 << 20}`];

/** Whoever sizes the heap by these flags keeps all settings as they are. */
const SIZES_HEAP = /--(initial|min|max)[-_](old[-_]space|semi[-_]space|heap)[-_]size/;

type Start = Pick<NodeJS.Process, 'execArgv' | 'env' | 'version' | 'arch'>;
type Settings = Pick<Start, 'execArgv' | 'env'>;

/** Gives Node's flags and the environment for a server, or null if the process is to stay as it is. */
export function nodeSettings({ execArgv, env, version, arch }: Start): Settings | null {
  const given = [...execArgv, env.NODE_OPTIONS].join(' ');
  if (SIZES_HEAP.test(given) || /--inspect|--permission/.test(given)) return null;
  const tunables = MALLOC.map((setting) => `glibc.malloc.${setting}`).join(':');
  const isNode26 = version.startsWith('v26.');
  return {
    execArgv: [
      ...V8_FLAGS,
      ...(isNode26 ? V8_FLAGS_OF_NODE_26 : []),
      ...(isNode26 && arch === 'x64' ? [JOIN_VECTORS_FLAG] : []),
      ...execArgv,
    ],
    env: { GLIBC_TUNABLES: tunables, ...env },
  };
}

/** Starts this program again in place: the process keeps its id, stdin, stdout and stderr. */
export function restartWithNodeSettings(): void {
  const settings = nodeSettings(process);
  // The channel to a parent that has forked this process would be lost.
  if (settings === null || process.platform !== 'linux' || process.channel !== undefined) return;
  const { execPath, argv } = process;
  process.execve?.(execPath, [execPath, ...settings.execArgv, ...argv.slice(1)], settings.env);
}
