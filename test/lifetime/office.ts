import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TlsOptions } from '../../client/index.ts';
import { until } from '../../live/until.ts';
import { mountDisk } from './disk.ts';
import type { Machine } from './machine.ts';

/** Each has a certificate, and no more roles than its job needs. Bob approves what Ann asks for. */
export const ROLES = {
  ann: ['operator', 'compliance'],
  bob: [],
  core: ['reader', 'writer', 'overdrawer'],
  cards: ['reader', 'writer'],
  backup: ['auditor'],
  reports: ['reader'],
  rescue: ['reader', 'writer', 'operator', 'compliance', 'overdrawer'],
} as const;
export type Name = keyof typeof ROLES;

export interface RunOptions {
  /** Without a name the command gets no connection. */
  readonly as?: Name;
  readonly on?: Machine;
  /** Another release than the office's own runs the command. */
  readonly program?: readonly string[];
  /** Runs before each try, and gives true if an earlier one has done all. */
  readonly before?: () => unknown;
  /** This refusal is an answer too. */
  readonly mayRefuse?: string;
  /** Is told what the command has printed so far. */
  readonly onProgress?: (stderr: string) => void;
}

export interface CommandResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly said: string;
}

/** This disk has the backups, the result of a restore, and the commands' temporary files. */
export const STORE = 'store';

const TRIES_MAX = 10;
const COMMAND_MS_MAX = 180_000;
const WELL_MS_MAX = 180_000;
/** Refusals that are transient, and so are retried. */
const TRANSIENT = /\b(change_in_flight|move_under_way|server_silent|quorum_at_risk)\b/;

/** The operators' machine, with the folder that `init` wrote. */
export class Office {
  readonly root: string;
  program: readonly string[];
  folder = 'retail-1';
  machines: Machine[] = [];
  /** Counts the starts and ends of faults, so it is odd while one is active. */
  faults = 0;
  #running: ChildProcess | null = null;
  readonly #approving = new Set<string>();

  constructor(root: string, program: readonly string[]) {
    this.root = root;
    this.program = program;
    mountDisk(this.path(STORE));
  }

  get addresses(): string[] {
    return this.machines.map(({ address }) => address);
  }

  path(...parts: string[]): string {
    return join(this.root, ...parts);
  }

  tlsOf(name: Name): Required<Pick<TlsOptions, 'caFile' | 'certFile' | 'keyFile'>> {
    const file = (one: string) => this.path(this.folder, 'certs', one);
    return { caFile: file('ca.crt'), certFile: file(`${name}.crt`), keyFile: file(`${name}.key`) };
  }

  /** Runs a command that no fault reaches, and that must succeed at once. */
  async once(line: string, typed: RunOptions = {}): Promise<string> {
    const end = await this.#run(line, typed, false);
    if (end.code !== 0) throw failure(line, end);
    return end.stdout;
  }

  /**
   * Runs a command, and as the manual says again if a fault has ended it. Bob approves what waits.
   */
  async type(line: string, typed: RunOptions = {}): Promise<string> {
    for (let tries = 1; ; tries += 1) {
      if ((await typed.before?.()) === true) return '';
      const faults = this.faults;
      let end = await this.#run(line, typed, true);
      const request = /within a day:\s+evenkeel access approve (\d+)/.exec(end.said)?.[1];
      if (request !== undefined)
        end = await this.#run(`access approve ${request}`, { as: 'bob' }, true);
      if (end.code === 0) return end.stdout;
      if (typed.mayRefuse && end.said.includes(typed.mayRefuse)) return end.said;
      const wasDisturbed = faults % 2 === 1 || faults !== this.faults;
      if (tries === TRIES_MAX || !(wasDisturbed || TRANSIENT.test(end.said)))
        throw failure(line, end);
      await sleep(1_000 * tries);
    }
  }

  async json<Result>(line: string, typed: RunOptions = {}): Promise<Result> {
    return JSON.parse((await this.type(`${line} --json`, typed)).trim().split('\n').at(-1)!);
  }

  /** Waits until `status` reports no problem. */
  async untilHealthy(): Promise<void> {
    let last: CommandResult | undefined;
    await until('the cluster to be well', WELL_MS_MAX, async () => {
      last = await this.#run('status', { as: 'ann' }, false);
      if (last.code !== 0) await sleep(1_000);
      return last.code === 0;
    }).catch(() => {
      throw failure('status', last!);
    });
  }

  /** Gives false if no command runs that may be killed. */
  killCommand(): boolean {
    return this.#running?.kill('SIGKILL') ?? false;
  }

  /**
   * A command that waits for Bob repeats its request, so he tries again if a fault comes between.
   */
  #approve(line: string): void {
    if (this.#approving.has(line)) return;
    this.#approving.add(line);
    void this.#run(line, { as: 'bob' }, false).then(
      ({ code }) => code === 0 || this.#approving.delete(line),
    );
  }

  async #run(
    line: string,
    { as, on, program = this.program, onProgress }: RunOptions,
    isKillable: boolean,
  ): Promise<CommandResult> {
    const tls = as && this.tlsOf(as);
    const connection = tls
      ? `--servers ${this.addresses.join()} --tls-ca ${tls.caFile} --tls-cert ${tls.certFile} --tls-key ${tls.keyFile}`
      : '';
    const words = `${line} ${connection}`.trim().split(/ +/);
    const [file, ...args] = [...(on?.command() ?? program), ...words];
    const env = { ...process.env, TMPDIR: this.path(STORE) };
    const child = spawn(file!, args, { cwd: this.root, env, timeout: COMMAND_MS_MAX });
    if (isKillable) this.#running = child;
    let stderr = '';
    child.stderr.setEncoding('utf8').on('data', (more: string) => {
      stderr += more;
      onProgress?.(stderr);
      const awaited = /must run 'evenkeel (access approve \d+)'$/m.exec(more)?.[1];
      if (awaited !== undefined) this.#approve(awaited);
    });
    const started = performance.now();
    const [stdout] = await Promise.all([text(child.stdout), once(child, 'close')]);
    if (isKillable) {
      this.#running = null;
      this.#approving.clear();
    }
    const end = { code: child.exitCode, stdout, said: stderr + stdout };
    const how = `${end.code ?? child.signalCode} after ${Math.round(performance.now() - started)} ms`;
    const head = `${new Date().toISOString()} ${as ?? ''}$ evenkeel ${line}`;
    appendFileSync(this.path('commands.log'), `${head}\n${end.said.slice(-4_000)}[${how}]\n\n`);
    if (child.signalCode === 'SIGTERM') throw failure(line, end);
    return end;
  }
}

function failure(line: string, { code, said }: CommandResult): Error {
  return new Error(`'evenkeel ${line}' exited with ${code}:\n${said.slice(-3_000)}`);
}
