import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { TOLERANT } from '../../server/system/config/testing/stalls.ts';
import { fillDisk, mountDisk } from './disk.ts';

/** As the systemd service has it. */
const RESTART_MS = 2_000;
const SUPERSEDED = 78;

export interface MachineOptions {
  /** Each machine sees its own files in `etc` and `var` of this folder. */
  readonly root: string;
  readonly number: number;
  readonly zone: string;
  /** The command `evenkeel` of the release that is installed. */
  program: readonly string[];
  readonly onCrash: (text: string) => void;
}

/** A machine has an address, a disk that can fill up, and a supervisor for its one server. */
export class Machine {
  readonly etc: string;
  readonly data: string;
  readonly log: string;
  /** The next start gets these variables too. */
  env: Readonly<Record<string, string>> = {};
  #process: ChildProcess | null = null;
  #isEnabled = false;
  /** A server may exit for a full disk until it has been ready after it. */
  #mayCrash = false;
  readonly options: MachineOptions;

  constructor(options: MachineOptions) {
    this.options = options;
    const folder = join(options.root, `machine-${options.number}`);
    [this.etc, this.data, this.log] = [join(folder, 'etc'), join(folder, 'var'), `${folder}.log`];
    mkdirSync(this.etc, { recursive: true });
    mountDisk(this.data);
  }

  /** As `init` takes it. */
  get place(): string {
    const { zone } = this.options;
    return `${this.isFar ? 'shanghai' : 'hangzhou'}/${zone}=${this.address}`;
  }

  get address(): string {
    return `127.0.1.${this.options.number}:${7_400 + 200 * this.options.number}`;
  }

  get isFar(): boolean {
    return this.options.zone === 'sh1';
  }

  get serverId(): number {
    return this.#config().server;
  }

  get certName(): string {
    const { server, servers } = this.#config();
    return servers.find(({ id }) => id === server)!.certName;
  }

  /** A promotion gives it another name. */
  get secretFile(): string {
    return join(this.etc, basename(this.#config().audit.secretFile));
  }

  /**
   * Copies the files that `init` or `restore` wrote. Without administrators, access control is off.
   */
  install(folder: string, hasRights: boolean): void {
    cpSync(folder, this.etc, { recursive: true });
    if (hasRights) return;
    const { access: _, ...config } = this.#config();
    writeFileSync(join(this.etc, 'config.json'), JSON.stringify(config));
  }

  /** Gives the words that run `evenkeel` on this machine. */
  command(): string[] {
    const { root, program } = this.options;
    const binds =
      'mount --bind "$1" "$0/etc" && mount --bind "$2" "$0/var" && shift 2 && exec "$@"';
    return ['unshare', '--mount', 'sh', '-c', binds, root, this.etc, this.data, ...program];
  }

  start(): void {
    this.#isEnabled = true;
    if (this.#process !== null) return;
    const { root, number, onCrash } = this.options;
    const [file, ...args] = [...this.command(), 'server', '--config', `${root}/etc/config.json`];
    const log = openSync(this.log, 'a');
    const env = {
      ...process.env,
      ...this.env,
      // A life skips days on purpose.
      EVENKEEL_LIMITS_CLOCK_JUMP_SECONDS: '0',
      EVENKEEL_CONSENSUS_STALL_MS: `${TOLERANT.stallMs}`,
    };
    this.#process = spawn(file!, args, { stdio: ['ignore', log, log], env });
    this.#process.on('exit', (code, signal) => {
      this.#process = null;
      if (!this.#isEnabled || code === SUPERSEDED) return;
      if (signal !== 'SIGKILL' && !this.#mayCrash)
        onCrash(`the server on machine ${number} exited with ${code ?? signal}; see ${this.log}`);
      setTimeout(() => this.#isEnabled && this.start(), RESTART_MS);
    });
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.#isEnabled = false;
    if (this.#process === null) return;
    this.signal(signal);
    await once(this.#process, 'exit');
  }

  /** Gives false if the server does not run. */
  signal(signal: NodeJS.Signals): boolean {
    return this.#process?.kill(signal) ?? false;
  }

  /** Takes all free space, and gives the function that frees it. */
  fillDisk(): () => void {
    this.expectExit();
    return fillDisk(this.data);
  }

  /** Lets the server exit with an error, until `expectSteady`. */
  expectExit(): void {
    this.#mayCrash = true;
  }

  /** The cluster is well, so no exit has an excuse any more. */
  expectSteady(): void {
    this.#mayCrash = false;
  }

  /** Puts in an empty disk. The server must be stopped. */
  loseDisk(): void {
    execFileSync('find', [this.data, '-mindepth', '1', '-delete']);
  }

  #config(): {
    server: number;
    servers: { id: number; certName: string }[];
    audit: { secretFile: string };
    access?: unknown;
  } {
    return JSON.parse(readFileSync(join(this.etc, 'config.json'), 'utf8'));
  }
}
