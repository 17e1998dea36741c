import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Command } from '../live/support/command.ts';
import { type Defer, tempFolder } from '../live/support/defer.ts';
import { guard } from '../live/support/guard.ts';
import type { Image } from './image.ts';

export interface Mount {
  readonly source: string;
  readonly target: string;
  readonly isReadOnly: boolean;
}

export interface ContainerSpec {
  readonly command: readonly string[];
  /** The user and the group are numbers, as in 1000:1000. */
  readonly user: string;
  readonly env: Readonly<Record<string, string>>;
  readonly mounts: readonly Mount[];
}

/** Gives the reason why this machine can't run containers, or null if it can. */
export function whyNoContainers(): string | null {
  const { status } = spawnSync('unshare', ['--net', '--mount', '--pid', '--fork', 'ip', 'link']);
  return status === 0 ? null : 'namespaces need root, and the commands unshare and ip';
}

/**
 * Stands in for a container engine. A container is process 1 of a namespace, with the image as its
 * read-only root and without privileges. All share one network that has nothing but loopback.
 */
export class Containers {
  /** A command that begins with these words runs in the containers' network. */
  readonly inNetwork: readonly string[];
  readonly #defer: Defer;
  readonly #image: Image;
  readonly #hostsFile: string;

  /** Each of `hosts` gets a loopback address of its own. */
  constructor(defer: Defer, image: Image, hosts: readonly string[]) {
    this.#defer = defer;
    this.#image = image;
    this.#hostsFile = join(tempFolder(defer), 'hosts');
    writeFileSync(this.#hostsFile, hosts.map((host, i) => `127.0.0.${11 + i} ${host}\n`).join(''));

    const network = `evenkeel-${process.pid}-containers`;
    execFileSync('ip', ['netns', 'add', network]);
    const guarded = guard('ip netns delete "$1"', network);
    defer(() => {
      execFileSync('ip', ['netns', 'delete', network]);
      guarded.release();
    });
    execFileSync('ip', ['-n', network, 'link', 'set', 'lo', 'up']);
    this.inNetwork = ['ip', 'netns', 'exec', network];
  }

  start({ command, user, env, mounts }: ContainerSpec): Command {
    const { root, Env } = this.#image;
    const all = [
      { source: this.#hostsFile, target: '/etc/hosts', isReadOnly: true },
      { source: '/dev/null', target: '/dev/null', isReadOnly: false },
      ...mounts,
    ];
    mkdirSync(join(root, 'proc'), { recursive: true });
    for (const mount of all) makeMountPoint(root, mount);
    const script = [
      `mount --bind -o ro '${root}' '${root}'`,
      `mount -t proc proc '${root}/proc'`,
      ...all.map(
        ({ source, target, isReadOnly }) =>
          `mount --bind -o ${isReadOnly ? 'ro' : 'rw'} '${source}' '${root}${target}'`,
      ),
      'exec "$@"',
    ].join(' && ');
    const [uid, gid] = user.split(':');
    const variables = [...Env, ...Object.entries(env).map((pair) => pair.join('='))];
    return new Command(this.#defer, command, {}, undefined, [
      ...this.inNetwork,
      ...['unshare', '--mount', '--pid', '--fork', 'sh', '-c', script, 'sh'],
      ...['setpriv', '--no-new-privs'],
      ...['unshare', `--root=${root}`, `--setuid=${uid}`, `--setgid=${gid}`],
      ...['/usr/bin/env', '-i', ...variables],
    ]);
  }

  /** Runs a container to its end. */
  async run(spec: ContainerSpec): Promise<{ code: number | null; output: string }> {
    const container = this.start(spec);
    const { code } = await container.ended;
    return { code, output: container.stdout + container.stderr };
  }
}

/** Sends SIGTERM to process 1 of the container, as engines do, and gives the exit code. */
export async function stop(container: Command): Promise<number | null> {
  const first = container.members().find(({ pid }) => pid !== container.pid)!;
  process.kill(first.pid, 'SIGTERM');
  return (await container.ended).code;
}

function makeMountPoint(root: string, { source, target }: Mount): void {
  const path = join(root, target);
  const isFolder = statSync(source).isDirectory();
  mkdirSync(isFolder ? path : dirname(path), { recursive: true });
  if (!isFolder) writeFileSync(path, '', { flag: 'a' });
}
