import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { freePorts } from '../../../live/cluster/free-ports.ts';
import { Command } from './command.ts';
import { type Defer, tempFolder } from './defer.ts';

export const HAS_LITEWITNESS = ['litewitness', 'witnessctl', 'ssh-agent'].every(
  (name) => spawnSync('which', [name]).status === 0,
);

export interface Litewitness {
  readonly url: string;
  readonly key: string;
  readonly process: Command;
  /** Registers those logs and keys of a policy that are new, as the witness's operator would. */
  register(policy: string): void;
  /** The ids of the clusters whose logs are registered, oldest first. */
  readonly clusters: ReadonlySet<string>;
}

/** Starts the witness of filippo.io/torchwood on loopback, with a key and an agent of its own. */
export async function startLitewitness(defer: Defer, name: string): Promise<Litewitness> {
  const folder = tempFolder(defer);
  const socket = join(folder, 'agent');
  const run = (file: string, ...args: string[]): string =>
    execFileSync(file, args, {
      cwd: folder,
      encoding: 'utf8',
      stdio: 'pipe',
      env: { ...process.env, SSH_AUTH_SOCK: socket },
    });
  run('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', 'key');
  await new Command(defer, ['-D', '-s', '-a', socket], {}, folder, ['ssh-agent']).says(
    'stdout',
    /pid/,
    30_000,
  );
  run('ssh-add', 'key');
  const fingerprint = run('ssh-keygen', '-l', '-f', 'key').split(' ')[1]!;
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const args = ['-name', name, '-key', fingerprint, '-ssh-agent', socket, '-listen', address];
  const witness = new Command(defer, args, {}, folder, ['litewitness']);
  await witness.says('stderr', /listening/, 30_000);
  const [known, clusters] = [new Set<string>(), new Set<string>()];
  const register = (policy: string): void => {
    for (const [, key = '', origin = ''] of policy.matchAll(/^\s*log ((\S+?)\+\S+)/gm)) {
      if (!known.has(origin))
        run('witnessctl', 'add-log', '-db', 'litewitness.db', '-origin', origin);
      if (!known.has(key))
        run('witnessctl', 'add-key', '-db', 'litewitness.db', '-origin', origin, '-key', key);
      known.add(origin).add(key);
      clusters.add(origin.split('/')[1]!);
    }
  };
  return {
    url: `http://${address}`,
    key: /vkey="?([^\s"]+)/.exec(witness.stderr)![1]!,
    process: witness,
    register,
    clusters,
  };
}
