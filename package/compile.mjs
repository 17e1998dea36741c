import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { bootstrap } from '../scripts/bootstrap.mjs';

const TSC = fileURLToPath(new URL('../node_modules/typescript/bin/tsc', import.meta.url));

export function hasCompiler() {
  return existsSync(TSC);
}

/**
 * Runs tsc on a project, after installing the dependencies if tsc is missing. Exits the process if
 * compilation fails.
 */
export async function compile(configUrl) {
  if (!hasCompiler()) await bootstrap();
  const args = [TSC, '--project', fileURLToPath(configUrl)];
  if (spawnSync(process.execPath, args, { stdio: 'inherit' }).status !== 0) process.exit(1);
}
