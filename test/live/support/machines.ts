import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { Command, EVENKEEL } from './command.ts';
import { type MACHINES, on } from './networks.ts';
import { CHECKOUT } from './releases.ts';

const SYSTEM_PATH = '/usr/sbin:/usr/bin:/sbin:/bin';

/** Runs a line of shell on a machine, and gives its exit code and all that it has said. */
export type Shell = (line: string) => Promise<{ code: number | null; said: string }>;

/** Reads the numbered steps of the page: where each is typed, and its lines. */
export function stepsOf(
  file: string,
  heading: string,
): { isOnServers: boolean; lines: string[] }[] {
  const page = readFileSync(join(CHECKOUT, 'docs/operate', file), 'utf8');
  const [section] = new RegExp(`^## ${heading}$.*?^#`, 'ms').exec(`${page}#`)!;
  return section
    .split(/^\*\*\d+\. /m)
    .slice(1)
    .map((step) => ({
      isOnServers: /^On (each|the) (\w+ )?server's machine/.test(step),
      lines: step.match(/(?<=^ {4})\S(.*\\\n)*.*/gm) ?? [],
    }));
}

function shellOf(enter: readonly string[], path: string, folder: string): Shell {
  const exported: string[] = [];
  return async (line) => {
    const program = [...enter, 'env', '-i', `PATH=${path}:${SYSTEM_PATH}`, 'sh', '-ec'];
    const command = new Command(
      onTestFinished,
      [[...exported, line].join('\n')],
      {},
      folder,
      program,
    );
    if (line.startsWith('export ')) exported.push(line);
    return { code: (await command.ended).code, said: command.stdout + command.stderr };
  };
}

export async function bootMachine(root: string, { folder, network }: (typeof MACHINES)[number]) {
  mkdirSync(join(root, folder));
  const script = join(import.meta.dirname, 'machine.sh');
  const machine = new Command(
    onTestFinished,
    [CHECKOUT, process.execPath, join(root, folder)],
    {},
    '/',
    [...on(folder), ...['unshare', '--mount', '--propagation', 'private', 'sh', script]],
  );
  await machine.says('stdout', /^up$/m, 20_000);
  symlinkSync(`/proc/${machine.pid}/root`, join(root, `root@${network}.1:`));
  return shellOf(['nsenter', '--target', `${machine.pid}`, '--mount', '--net'], '/run/bin', '/');
}

export function openOffice(root: string): Shell {
  const install = (name: string, line: string) =>
    writeFileSync(join(root, 'bin', name), `#!/bin/sh\n${line}\n`, { mode: 0o755 });
  mkdirSync(join(root, 'bin'));
  install('evenkeel', `exec '${EVENKEEL.join("' '")}' "$@"`);
  // Each machine's files are linked under the name that scp has for them, and patterns are expanded.
  install('scp', 'exec cp $*');
  return shellOf(on('office'), join(root, 'bin'), root);
}

export function mayOverlay(): boolean {
  const line = `mount -t tmpfs t /run && mkdir /run/a /run/b &&
    mount -t overlay -o lowerdir=/etc,upperdir=/run/a,workdir=/run/b t /etc &&
    for tool in curl useradd runuser setpriv nsenter; do command -v $tool || exit 1; done`;
  return spawnSync('unshare', ['--mount', 'sh', '-c', line]).status === 0;
}
