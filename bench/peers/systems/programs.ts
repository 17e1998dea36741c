import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { SupervisedChild } from '../../../live/cluster/supervised-child.ts';
import { serverExited } from '../../server-exit.ts';
import type { Site } from './system.ts';

/**
 * Runs a program to completion and returns its trimmed stdout. Rejects if it fails or `signal` is
 * aborted.
 */
export async function outputOf(
  [file, ...args]: readonly string[],
  signal?: AbortSignal,
): Promise<string> {
  return (await promisify(execFile)(file!, args, { cwd: '/', signal })).stdout.trim();
}

/**
 * Starts the server process of a compared system, and returns its pid. It gets `stopSignal` when
 * the benchmark ends; an earlier exit fails the benchmark.
 */
export function serve(
  site: Site,
  name: string,
  command: readonly string[],
  stopSignal: NodeJS.Signals,
): number {
  site.signal.throwIfAborted();
  const child = new SupervisedChild(command, logFileOf(site, name));
  void child.exited.then((exit) => {
    if (!site.signal.aborted) site.fail(serverExited(name, exit, logFileOf(site, name)));
  });
  site.defer(() => {
    child.kill(stopSignal);
    return child.exited;
  });
  if (child.pid === 0) throw new Error(`${name} could not be started by ${command[0]}`);
  return child.pid;
}

export function logFileOf(site: Site, name: string): string {
  return join(site.folder, `${name}.log`);
}

/**
 * Awaits the import of a compared system's client package, which is no dependency of Evenkeel. If
 * it is missing, throws an error that says how to install it.
 */
export async function clientPackage<T>(loading: Promise<T>, name: string): Promise<T> {
  try {
    return await loading;
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'ERR_MODULE_NOT_FOUND') throw cause;
    const text = `this peer needs its client: run 'npm install ${name}' where evenkeel is installed`;
    throw new RangeError(text, { cause });
  }
}
