import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { clockEnvironment } from './clock.ts';

const PROGRAMS = [
  'ip',
  'age',
  'weed',
  'setpriv',
  'unshare',
  'litewitness',
  'witnessctl',
  'ssh-agent',
];
const NAMESPACES = ['--mount', '--net', '--pid', '--fork', '--kill-child', '--mount-proc'];
// libfaketime names its shared memory by process ids, which are the same in every life. The shell
// stays as the first process, and reaps those that lose their parents.
const INIT = 'mount -t tmpfs tmpfs /dev/shm && "$@"; exit';

/**
 * Runs this program again with its own clock, network, mounts and processes, all of which end with
 * it.
 */
export function isolate(): never {
  const root = mkdtempSync(join(tmpdir(), 'evenkeel-lifetime-'));
  const clock = clockEnvironment(join(root, 'clock'));
  const missing = PROGRAMS.filter((name) => spawnSync('sh', ['-c', `command -v ${name}`]).status);
  if (clock === null) missing.push('faketime');
  if (process.getuid!() !== 0) missing.push('root');
  if (missing.length > 0) {
    rmSync(root, { recursive: true });
    console.error(`a lifetime needs ${missing.join(', ')}: see docs/internals/hacking.md`);
    process.exit(2);
  }
  console.log(`working in ${root}, which is deleted if the life passes`);
  const TMPDIR = join(root, 'tmp');
  mkdirSync(TMPDIR);
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('EVENKEEL_'));
  const settings = Object.entries({ ...clock, TMPDIR }).map((pair) => pair.join('='));
  const again = ['env', ...settings, process.execPath, ...process.argv.slice(1), '--within', root];
  const { status } = spawnSync(
    'setpriv',
    ['--pdeathsig', 'KILL', 'unshare', ...NAMESPACES, 'sh', '-c', INIT, 'sh', ...again],
    { stdio: 'inherit', env: Object.fromEntries(inherited) },
  );
  if (status === 0) rmSync(root, { recursive: true });
  else console.error(`the disks, and the logs of the commands and servers, are in ${root}`);
  process.exit(status ?? 1);
}
