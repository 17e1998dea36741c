import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, fstatSync, openSync, readFileSync, writeSync } from 'node:fs';

/** Number of lines from the end of the log file that an error message quotes. */
const TAIL_LINES = 12;

/**
 * Watchdog shell script that kills process $1 after this process has ended in any way, which closes
 * the script's stdin. A server normally stops by itself when its own stdin closes. One that hangs
 * or is suspended by SIGSTOP can't, and is killed after 5 s.
 */
const WATCHDOG = `trap "" INT; read _; i=0
while kill -0 "$1" 2>/dev/null; do
  i=$((i+1)); if [ $i -gt 50 ]; then kill -9 "$1"; break; fi; sleep 0.1
done`;

export interface ChildExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/**
 * A child process that reports its startup as JSON lines on stdout: `"waitsFor"` while it waits,
 * then `"ready": true`. All other output goes to the log file. The child exits with this process,
 * because its stdin closes.
 */
export class SupervisedChild {
  readonly pid: number;
  /** Resolves when the child reports that it is ready. Rejects if it exits first. */
  readonly ready: Promise<void>;
  readonly exited: Promise<ChildExit>;
  readonly #child: ChildProcess;
  #waitsFor: string | null = null;

  constructor(command: readonly string[], logFile: string) {
    const [file, ...args] = command as [string, ...string[]];
    const logFd = openSync(logFile, 'a');
    const logStart = fstatSync(logFd).size;
    const child = spawn(file, args, { stdio: ['pipe', 'pipe', logFd], env: childEnvironment() });
    this.#child = child;
    const exit = Promise.withResolvers<ChildExit>();
    const ready = Promise.withResolvers<void>();
    this.exited = exit.promise;
    this.ready = ready.promise;
    // Avoid an unhandled rejection: a caller that doesn't await readiness still sees `exited`.
    this.ready.catch(() => {});
    // Ignore a broken pipe to a process that has ended.
    child.stdin?.on('error', () => {});
    if (child.pid === undefined) {
      child.on('error', (error) => {
        closeSync(logFd);
        ready.reject(error);
        exit.resolve({ code: null, signal: null });
      });
      this.pid = 0;
      return; // A watchdog for pid 0 would kill the whole process group.
    }
    this.pid = child.pid;
    const watchdog = spawn('/bin/sh', ['-c', WATCHDOG, 'sh', String(child.pid)], {
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    watchdog.on('error', () => {}); // Without a shell, a hung server outlives a killed parent.
    watchdog.stdin?.on('error', () => {});
    child.on('error', () => {}); // A signal may be sent after the child has exited.
    readLines(child, (line) => {
      const { ready: isReady, waitsFor } = reportIn(line);
      if (isReady === true) ready.resolve();
      else if (typeof waitsFor === 'string') this.#waitsFor = waitsFor;
      else writeSync(logFd, `${line}\n`);
    });
    // 'close' comes after the last line of output, unlike 'exit'.
    child.on('close', (code, signal) => {
      watchdog.kill('SIGKILL');
      closeSync(logFd);
      ready.reject(
        new Error(
          `${describeExit({ code, signal })} before it was ready:\n${logTail(logFile, logStart)}`,
        ),
      );
      exit.resolve({ code, signal });
    });
  }

  /** The child's latest report of why it is not ready. Null before its first report. */
  get waitsFor(): string | null {
    return this.#waitsFor;
  }

  /** Sends a signal to the child. Returns false if it has already exited. */
  kill(signal: NodeJS.Signals): boolean {
    return (
      this.#child.exitCode === null && this.#child.signalCode === null && this.#child.kill(signal)
    );
  }
}

export function describeExit({ code, signal }: ChildExit): string {
  return signal === null ? `exited with code ${code}` : `was ended by ${signal}`;
}

/**
 * Returns the environment for a child server: this process's, without the `EVENKEEL_` variables,
 * which would override the child's configuration file. EVENKEEL_CONSENSUS_STALL_MS is kept, because
 * how long a server may stall depends on the machine and not on the cluster.
 */
export function childEnvironment(): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(
    ([name]) => !name.startsWith('EVENKEEL_') || name === 'EVENKEEL_CONSENSUS_STALL_MS',
  );
  return Object.fromEntries(kept);
}

function readLines(child: ChildProcess, onLine: (line: string) => void): void {
  let rest = '';
  child.stdout?.setEncoding('utf8');
  child.stdout?.on('data', (chunk: string) => {
    const lines = (rest + chunk).split('\n');
    rest = lines.pop()!;
    for (const line of lines) onLine(line);
  });
  child.stdout?.on('end', () => {
    if (rest !== '') onLine(rest);
  });
}

interface StartupReport {
  readonly ready?: unknown;
  readonly waitsFor?: unknown;
}

function reportIn(line: string): StartupReport {
  if (!line.startsWith('{')) return {};
  try {
    return JSON.parse(line) as StartupReport;
  } catch {
    return {};
  }
}

/**
 * Returns the last lines of a log file, ignoring what earlier processes wrote before byte offset
 * `start`.
 */
export function logTail(logFile: string, start: number): string {
  return readFileSync(logFile)
    .toString('utf8', start)
    .trimEnd()
    .split('\n')
    .slice(-TAIL_LINES)
    .join('\n');
}
