import { enableCompileCache } from 'node:module';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';

// The functions of the ledger machine call many small ones. With more inlining than by default they
// apply a tenth more transfers. The compiler reads these flags once code is hot.
setFlagsFromString('--max-inlined-bytecode-size-cumulative=3000');
setFlagsFromString('--max-inlined-bytecode-size=800');

// Compiling its own code takes half of a server's start, and a server that comes back should not
// have to do that. The cache is the user's own: an installed package may be read-only, and whoever
// writes to the cache decides what runs.
const folder = userCache();
if (folder !== null) enableCompileCache(join(folder, 'evenkeel'));
// A debugger is attached to this process, and not to a child.
const isDebugged = /--inspect/.test([...process.execArgv, process.env.NODE_OPTIONS].join(' '));
if (process.pid === 1 && !isDebugged) {
  const { runAsChild } = await import('./process-one.ts');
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
    return null; // a user without a home
  }
}
