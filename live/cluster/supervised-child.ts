import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, fstatSync, openSync, readFileSync, writeSync } from 'node:fs';

/** An error quotes so many lines of the log's end. */
const TAIL_LINES = 12;

/**
 * Kills process $1 once our own process has ended, however it did, for the pipe on stdin closes
 * then. A server stops by itself when its stdin closes; one that hangs or was stopped by SIGSTOP
 * can't, and is killed after 5 s.
 */
const GUARD = `trap "" INT; read _; i=0
while kill -0 "$1" 2>/dev/null; do
  i=$((i+1)); if [ $i -gt 50 ]; then kill -9 "$1"; break; fi; sleep 0.1
done`;

export interface ChildExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/**
 * Runs a child process that tells by lines of JSON on stdout what it waits for, as `"waitsFor"`,
 * and that it is ready, as `"ready": true`. The child ends when this process does, for its stdin
 * closes. All else that it says goes to the log file.
 */
export class SupervisedChild {
  readonly pid: number;
  /** Rejects if the child ends before it is ready. */
  readonly ready: Promise<void>;
  readonly exited: Promise<ChildExit>;
  readonly #child: ChildProcess;
  #waitsFor: string | null = null;

  constructor(command: readonly string[], logFile: string) {
    const [file, ...args] = command as [string, ...string[]];
    const logFd = openSync(logFile, 'a');
    const logStart = fstatSync(logFd).size;
    const child = spawn(file, args, { stdio: ['pipe', 'pipe', logFd], env: ownEnvironment() });
    this.#child = child;
    const exit = Promise.withResolvers<ChildExit>();
    const ready = Promise.withResolvers<void>();
    this.exited = exit.promise;
    this.ready = ready.promise;
    // Whoever doesn't wait for readiness still hears of the exit.
    this.ready.catch(() => {});
    // A pipe to a process that has ended is no news.
    child.stdin?.on('error', () => {});
    if (child.pid === undefined) {
      child.on('error', (error) => {
        closeSync(logFd);
        ready.reject(error);
        exit.resolve({ code: null, signal: null });
      });
      this.pid = 0;
      return; // A guard for pid 0 would kill the whole process group.
    }
    this.pid = child.pid;
    const guard = spawn('/bin/sh', ['-c', GUARD, 'sh', String(child.pid)], {
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    guard.on('error', () => {}); // Without a shell a hung server outlives a killed parent.
    guard.stdin?.on('error', () => {});
    child.on('error', () => {}); // A signal may come too late.
    readLines(child, (line) => {
      const { ready: isReady, waitsFor } = reportIn(line);
      if (isReady === true) ready.resolve();
      else if (typeof waitsFor === 'string') this.#waitsFor = waitsFor;
      else writeSync(logFd, `${line}\n`);
    });
    // 'close' comes after the last line of output, unlike 'exit'.
    child.on('close', (code, signal) => {
      guard.kill('SIGKILL');
      closeSync(logFd);
      ready.reject(
        new Error(
          `${describeExit({ code, signal })} before it was ready:\n${logTail(logFile, logStart)}`,
        ),
      );
      exit.resolve({ code, signal });
    });
  }

  /** Says in the child's own words what keeps it from being ready; null before its first word. */
  get waitsFor(): string | null {
    return this.#waitsFor;
  }

  /** Sends a signal. False if the child has ended already. */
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
 * Keeps the settings of this process from the child, whose configuration is in its file. The limit
 * for stalls passes, because it depends on the machine and not on the cluster.
 */
export function ownEnvironment(): NodeJS.ProcessEnv {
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

interface Report {
  readonly ready?: unknown;
  readonly waitsFor?: unknown;
}

function reportIn(line: string): Report {
  if (!line.startsWith('{')) return {};
  try {
    return JSON.parse(line) as Report;
  } catch {
    return {};
  }
}

/**
 * Reads the end of the log from `start` on: what earlier processes have written says nothing of
 * this one.
 */
export function logTail(logFile: string, start: number): string {
  return readFileSync(logFile)
    .toString('utf8', start)
    .trimEnd()
    .split('\n')
    .slice(-TAIL_LINES)
    .join('\n');
}
