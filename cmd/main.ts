import { enableCompileCache } from 'node:module';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';

// The ledger's state machine calls many small functions. Raising V8's inlining limits lets it apply
// 10 % more transfers. V8 reads these flags only once code is hot, so they can be set here.
setFlagsFromString('--max-inlined-bytecode-size-cumulative=3000');
setFlagsFromString('--max-inlined-bytecode-size=800');

// DNS lookups may take half of libuv's thread pool, by default 2 of 4 threads. With 8, the names of
// 4 servers are looked up at once, and 4 threads remain for files. libuv reads this at the pool's
// first use, or when a server re-executes itself.
process.env.UV_THREADPOOL_SIZE ??= '8';

// Compilation takes half of a server's start-up time, so cache the compiled code for restarts. The
// cache is per user: an installed package may be read-only, and anyone who can write to the cache
// controls what code runs.
const folder = userCache();
if (folder !== null) enableCompileCache(join(folder, 'evenkeel'));
// A debugger attaches to this process, so don't move the work into a child.
const isDebugged = /--inspect/.test([...process.execArgv, process.env.NODE_OPTIONS].join(' '));
if (process.pid === 1 && !isDebugged) {
  const { runAsChild } = await import('./pid-one.ts');
  runAsChild();
} else if (process.argv[2] === 'server') {
  const { restartWithNodeSettings } = await import('./servers/node-settings.ts');
  restartWithNodeSettings();
  const { compileInBackground } = await import('../server/system/priority.ts');
  compileInBackground();
  const { serverMain } = await import('../package/server-bundle.ts');
  await import(serverMain().href);
} else {
  const { main } = await import('./program.ts');
  await main();
}

function userCache(): string | null {
  try {
    return process.env.XDG_CACHE_HOME || join(homedir(), '.cache');
  } catch {
    return null; // the user has no home folder
  }
}
