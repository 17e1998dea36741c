import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { until } from '../../live/until.ts';
import { tempFolder } from '../live/support/defer.ts';
import { guard } from '../live/support/guard.ts';
import { groupMembers } from '../live/support/processes.ts';

/** The first start in a clone installs its dependencies. */
const START_MS_MAX = 300_000;
const STOP_MS_MAX = 30_000;

/** A new user reaches the registry as this machine does, and need not download anything twice. */
const REGISTRY = Object.fromEntries(
  ['cache', 'userconfig', 'globalconfig', 'registry'].map((name) => [
    `npm_config_${name}`,
    execFileSync('npm', ['config', 'get', name], { encoding: 'utf8' }).trim(),
  ]),
);

/** A simulated user with an empty home folder and a shell in an empty folder, for one test. */
export class User {
  readonly folder: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #tools: string;

  /** A user shares Node and npm with a `colleague`, and nothing else. */
  constructor(colleague?: User) {
    const root = tempFolder(onTestFinished);
    const [home, prefix] = [join(root, 'home'), join(root, 'global')];
    this.#tools = colleague === undefined ? join(root, 'tools') : colleague.#tools;
    this.folder = join(root, 'folder');
    for (const path of [this.folder, home, join(prefix, 'lib')])
      mkdirSync(path, { recursive: true });
    const system = process.env.PATH!.split(delimiter).filter((path) => !/node_modules/.test(path));
    const network = Object.entries(process.env).filter(([name]) => /proxy|cert/i.test(name));
    this.#env = {
      ...Object.fromEntries(network),
      ...REGISTRY,
      HOME: home,
      PATH: [join(this.#tools, 'bin'), join(prefix, 'bin'), ...system].join(delimiter),
      npm_config_prefix: prefix,
      npm_config_prefer_offline: 'true',
      npm_config_audit: 'false',
      // If an install has failed, npx must never run a stranger's package of the same name.
      npm_config_yes: 'false',
    };
  }

  /** Gives the user these versions in place of the machine's own. */
  async gets({ node, npm }: { readonly node: string; readonly npm?: string }): Promise<void> {
    const install = `npm install -g --prefix ${this.#tools}`;
    // Node comes first, for npm refuses to install an npm that the running Node is too old for.
    await this.runs(`${install} node-linux-${process.arch}@${node}`);
    if (npm !== undefined) await this.runs(`${install} npm@${npm}`);
    expect(await this.runs('node --version')).toContain(`v${node}.`);
  }

  writes(name: string, text: string): void {
    writeFileSync(join(this.folder, name), text);
  }

  /** Gives all that the command has printed. Throws unless it ends with exit code 0. */
  async runs(command: string): Promise<string> {
    const { child, output } = this.#start(command);
    const startMs = performance.now();
    const [code, signal] = await once(child, 'close');
    process.stderr.write(`${((performance.now() - startMs) / 1000).toFixed(1)} s: ${command}\n`);
    if (code !== 0) throw new Error(`${command} ended with ${code ?? signal}:\n${output()}`);
    return output();
  }

  /** Lets the command `up` run in another terminal during `work`, and then ends it by Ctrl-C. */
  async hasCluster(up: string, work: () => Promise<void>): Promise<void> {
    const { child, output } = this.#start(up);
    await until('the cluster', START_MS_MAX, () => {
      if (child.exitCode !== null) throw new Error(`${up} has ended:\n${output()}`);
      return output().includes('Ctrl-C stops');
    });
    try {
      await work();
    } catch (error) {
      // The servers' logs go away with the folder.
      console.error(await this.runs('tail -n 5 evenkeel-data/*/*.log || true'));
      throw error;
    }
    process.kill(-child.pid!, 'SIGINT');
    await until('the servers to end', STOP_MS_MAX, () => groupMembers(child.pid!).length === 0);
  }

  #start(command: string) {
    const child = spawn('sh', ['-c', command], {
      cwd: this.folder,
      env: this.#env,
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    });
    const guarded = guard('kill -s KILL -- "-$1"', String(child.pid));
    onTestFinished(() => {
      if (groupMembers(child.pid!).length > 0) process.kill(-child.pid!, 'SIGKILL');
      guarded.release();
    });
    const texts: string[] = [];
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => texts.push(text));
    }
    return { child, output: () => texts.join('') };
  }
}
