import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { until } from '../../../live/until.ts';
import { TOLERANT } from '../../../server/system/config/testing/stalls.ts';
import type { Defer } from './defer.ts';
import { guard } from './guard.ts';
import { groupMembers } from './processes.ts';

const MAIN = fileURLToPath(new URL('../../../cmd/main.ts', import.meta.url));
/** This checkout's command. A test may run another release, or on another machine. */
export const EVENKEEL: readonly string[] = [process.execPath, MAIN];

export interface CommandEnd {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** Runs `evenkeel ARGS` as a process that leads a group of its own, as in a terminal. */
export class Command {
  readonly pid: number;
  readonly ended: Promise<CommandEnd>;
  stdout = '';
  stderr = '';
  readonly #child: ChildProcess;

  constructor(
    defer: Defer,
    args: readonly string[],
    env: Readonly<Record<string, string>> = {},
    cwd?: string,
    [file, ...before] = EVENKEEL,
  ) {
    const child = spawn(file!, [...before, ...args], {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...withoutOurs(), ...(before[0] === MAIN && stallSetting(args)), ...env },
      cwd,
      detached: true,
    });
    this.#child = child;
    this.pid = child.pid!;
    const guarded = guard('kill -s KILL -- "-$1"', String(this.pid));
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.stdout += text;
    });
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.stderr += text;
    });
    this.ended = new Promise((resolve) => {
      child.on('exit', (code, signal) => {
        // The last output may still be in the pipes, which children may hold open for ever.
        setTimeout(() => resolve({ code, signal }), 50);
      });
    });
    defer(() => {
      if (groupMembers(this.pid).length > 0) this.signalGroup('SIGKILL');
      guarded.release();
    });
  }

  /** Sends a signal to the process alone. */
  signal(name: NodeJS.Signals): void {
    this.#child.kill(name);
  }

  /** Sends a signal to the process and all that it started, as Ctrl-C does. */
  signalGroup(name: NodeJS.Signals): void {
    process.kill(-this.pid, name);
  }

  /** Lists the processes of its group that run, with their command lines. */
  members(): { pid: number; command: string }[] {
    return groupMembers(this.pid);
  }

  /** Waits for the command to say something. Throws at once if the command ends before. */
  async says(where: 'stdout' | 'stderr', pattern: RegExp, withinMs: number): Promise<void> {
    let end: CommandEnd | null = null;
    void this.ended.then((value) => {
      end = value;
    });
    await until(`${where} to match ${pattern}`, withinMs, () => {
      if (pattern.test(this[where])) return true;
      if (end !== null) throw new Error(`it ended, ${JSON.stringify(end)}:\n${this.stderr}`);
      return false;
    }).catch((error: Error) => {
      throw end === null ? new Error(`${error.message}:\n${this.stderr}`) : error;
    });
  }
}

/** Runs a command to its end. */
export async function run(
  defer: Defer,
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<CommandEnd & { stdout: string; stderr: string }> {
  const command = new Command(defer, args, env);
  const end = await command.ended;
  return { ...end, stdout: command.stdout, stderr: command.stderr };
}

/** Drills and benches measure failover, so their servers keep the default. */
function stallSetting([name = '']: readonly string[]): NodeJS.ProcessEnv {
  const isTolerant = ['up', 'demo', 'server'].includes(name);
  return isTolerant ? { EVENKEEL_CONSENSUS_STALL_MS: String(TOLERANT.stallMs) } : {};
}

/**
 * Keeps the settings of the test run from commands, whose servers read theirs from the environment
 * too.
 */
function withoutOurs(): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(([name]) => !name.startsWith('EVENKEEL_'));
  return Object.fromEntries(kept);
}
