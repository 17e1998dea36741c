// A driver is a small program around one client. It takes its options as NAME=VALUE, and reads lines such
// as `7 transfer …`, which it carries out at the same time. It answers each with a line that begins with the
// same number: the results, or `error`, the client's code and the server's. Line 0 tells of a promotion.
import { spawn } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Defer } from '../support/defer.ts';
import { LANGUAGES, projectOf, sh, whyMissing } from './projects.ts';

export const CLIENTS = ['TypeScript', 'Java', 'Go', 'Python', 'Python, blocking'] as const;
export type ClientName = (typeof CLIENTS)[number];
export type Programs = ReadonlyMap<ClientName, readonly string[]>;

const DRIVERS = join(import.meta.dirname, 'drivers');

/** Why the suite can't run on this machine, or null if it can. */
export const WHY_SKIPPED = LANGUAGES.map(whyMissing).find(Boolean) ?? null;

export async function buildDrivers(): Promise<Programs> {
  const [java, go, python] = [
    await projectOf('Java'),
    await projectOf('Go'),
    await projectOf('Python'),
  ];
  const source = join(DRIVERS, 'java/src/main/java/Driver.java');
  await sh(java, `javac -cp 'target/dependency/*' -d driver '${source}'`);
  cpSync(join(DRIVERS, 'go'), join(go, 'driver'), { recursive: true });
  await sh(go, 'go build -o bin/ ./driver');
  const inPython = [join(python, '.venv/bin/python'), join(DRIVERS, 'driver.py')];
  return new Map<ClientName, string[]>([
    ['TypeScript', [process.execPath, join(DRIVERS, 'typescript.ts')]],
    ['Java', ['java', '-cp', `${java}/driver:${java}/target/dependency/*`, 'Driver']],
    ['Go', [join(go, 'bin/driver')]],
    ['Python', inPython],
    ['Python, blocking', [...inPython, 'blocking=1']],
  ]);
}

export interface DriverOptions {
  /** The members of a group are joined by `+`. */
  readonly addresses: readonly string[];
  readonly [name: string]: unknown;
}

export interface Load {
  readonly booked: number;
  readonly failed: number;
  readonly slowestMs: number;
  /** The last failure, or `-`. */
  readonly why: string;
}

export class Driver {
  readonly promotions: string[] = [];
  stderr = '';
  readonly #child;
  readonly #waiting = new Map<string, PromiseWithResolvers<string>>();
  #lines = 0;

  constructor(defer: Defer, [file, ...before]: readonly string[], options: DriverOptions) {
    const args = Object.entries(options).map(([name, value]) => `${name}=${String(value)}`);
    const child = spawn(file!, [...before, ...args]);
    this.#child = child;
    defer(() => this.kill());
    child.stdin.on('error', () => {});
    child.stderr.on('data', (bytes: Buffer) => {
      this.stderr += bytes.toString();
    });
    createInterface(child.stdout).on('line', (line) => {
      const [number, ...words] = line.trim().split(' ');
      if (number === '0') this.promotions.push(words.join(' '));
      this.#waiting.get(number!)?.resolve(words.join(' '));
      this.#waiting.delete(number!);
    });
    child.on('close', () => {
      for (const { resolve } of this.#waiting.values()) resolve(`ended: ${this.stderr}`);
    });
  }

  ask(...words: readonly unknown[]): Promise<string> {
    const answer = Promise.withResolvers<string>();
    this.#waiting.set(`${++this.#lines}`, answer);
    this.#child.stdin.write(`${[this.#lines, ...words].join(' ')}\n`);
    return answer.promise;
  }

  /**
   * Lets each caller book one transfer of 1 after the other. The function that it gives ends that.
   */
  load(callers: number, accounts: readonly bigint[]): () => Promise<Load> {
    const loaded = this.ask('load', callers, ...accounts);
    return async () => {
      await this.ask('stop');
      const [booked, failed, slowestMs, ...why] = (await loaded).split(' ');
      return { booked: +booked!, failed: +failed!, slowestMs: +slowestMs!, why: why.join(' ') };
    };
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }
}
