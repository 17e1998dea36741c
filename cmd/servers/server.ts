import { logVerbosity, setLogVerbosity } from '@grpc/grpc-js';
import type { Command } from 'commander';
import { EvenkeelError } from '../../server/core/error.ts';
import type { LogLine } from '../../server/core/log-line.ts';
import { ServerProcess } from '../../server/node/process/server-process.ts';
import { loadConfig } from '../../server/system/config/config.ts';
import { createLogger } from '../../server/system/text/logger.ts';
import { guardWallClock } from '../../server/system/wall-clock.ts';
import { EXIT_FAILED, EXIT_SUPERSEDED } from '../../tools/terminal/exit.ts';
import { type ConfigFlags, withConfig } from './config-options.ts';

interface Flags extends ConfigFlags {
  readonly supervised?: true;
}

/** Adds `server`, which runs one server of a cluster in this process. */
export function register(program: Command): void {
  const command = program
    .command('server')
    .option(
      '--supervised',
      'stop when stdin closes, so that the server ends with its parent process',
    );
  withConfig(command).action(run);
}

async function run({ config: file, supervised, ...settings }: Flags): Promise<void> {
  // The parent shows what this server is waiting for.
  const tell = (waitsFor: string) => {
    if (supervised === true) process.stdout.write(`${JSON.stringify({ waitsFor })}\n`);
  };
  tell('opens its log and books');
  const config = loadConfig(file, settings);
  const write = createLogger(`${config.zone}-${config.server}`);
  let isOpening = true;
  const log: LogLine = (level, text, fields) => {
    write(level, text, fields);
    // Another program may have locked the books, for example.
    if (isOpening && level === 'warn') tell(text);
  };
  // The log lines of grpc-js are no JSON, and quote callers. It also throws or reports its
  // failures.
  setLogVerbosity(logVerbosity.NONE);
  const fatal = (error: Error): never => {
    // An error of our own says all that is needed. For any other the stack helps.
    const text = error instanceof EvenkeelError ? error.message : (error.stack ?? error.message);
    log('error', 'stopping at once', { error: text });
    process.exit(isSuperseded(error) ? EXIT_SUPERSEDED : EXIT_FAILED);
  };
  let stopping = false;
  const stop = async (why: string): Promise<void> => {
    if (stopping) return;
    stopping = true;
    log('info', 'stopping', { why });
    // A server that is still opening leads nothing, and may be waiting for a lock without end.
    if (!isOpening) await server.stop();
    process.exit(0);
  };
  process.on('SIGTERM', () => void stop('SIGTERM'));
  // A terminal sends Ctrl-C to all of its processes. A supervised server leaves it to its parent.
  process.on('SIGINT', () => void (supervised === true || stop('SIGINT')));
  guardWallClock(config.limits.clockJumpSeconds * 1_000, log);
  const server = await ServerProcess.start(config, log, fatal).catch((error: Error) => {
    if (isSuperseded(error)) fatal(error);
    throw error;
  });
  isOpening = false;
  // An error that escapes a callback means a broken invariant as well. The handler is set only now,
  // because errors of the start are reported in another way.
  process.on('uncaughtException', fatal);
  log('info', 'listening', { address: server.address });
  if (supervised === true) {
    process.stdin.resume();
    process.stdin.on('end', () => void stop('the parent has gone'));
    process.stdin.on('error', () => void stop('the parent has gone'));
  }
  await server.ready(tell);
  process.stdout.write(`${JSON.stringify({ ready: true, address: server.address })}\n`);
}

function isSuperseded(error: Error): boolean {
  return error instanceof EvenkeelError && error.code === 'superseded';
}
