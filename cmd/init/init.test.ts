import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { beforeEach, expect, it, vi } from 'vitest';
import { MisuseError } from '../terminal/exit.ts';
import { register } from './init.ts';

let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'evenkeel-init-'));
  const log = vi.spyOn(console, 'log').mockImplementation(() => {});
  return () => {
    log.mockRestore();
    rmSync(root, { recursive: true });
  };
});

function init(folder: string, flags: string): void {
  const program = new Command().exitOverride();
  register(program);
  program.parse(['init', join(root, folder), ...flags.split(/[\s\\]+/)], { from: 'user' });
}

const read = (path: string) => readFileSync(join(root, path), 'utf8');
const config = (folder: string) => JSON.parse(read(`${folder}/config.json`));

it('writes the three configurations that the manual shows', () => {
  const manual = readFileSync(new URL('../../docs/operations.md', import.meta.url), 'utf8');
  const [, flags, first] = /evenkeel init retail (.*?)\n\n.*?```json(.*?)```/s.exec(manual)!;
  init('retail', flags!);
  const { clusterId } = config('retail/hz1-1');
  const rows = [...manual.matchAll(/^\| `(retail\/\S+)\/config.json` \| (\d) \| `(\S+)` \|$/gm)];
  expect(rows).toHaveLength(3);
  for (const [, folder, server, metricsListen] of rows) {
    const own = { clusterId, server: Number(server), metricsListen };
    expect(config(folder!)).toEqual({ ...JSON.parse(first!), ...own });
  }
});

it('draws an id and a private secret for each cluster, and never writes over them', () => {
  init('one', '--server a=[::1]');
  init('two', '--server a=[::1]');
  const file = 'one/a-1/audit-secret.txt';
  const secret = read(file);
  expect(secret).not.toBe(read('two/a-1/audit-secret.txt'));
  expect(config('one/a-1').clusterId).not.toBe(config('two/a-1').clusterId);
  expect(statSync(join(root, file)).mode & 0o777).toBe(0o600);
  expect(() => init('one', '--server a=[::1]')).toThrow('is no empty folder');
  expect(read(file)).toBe(secret);
});

it.each([
  ['localhost', '[CITY/]ZONE=HOST'],
  ['a=localhost:65500', 'the port'],
  ['a=0.0.0.0', 'at which others reach'],
  ['..=localhost', 'must be a-z'],
  ['a=localhost b=localhost:7402', 'take three zones'],
  ['a=localhost a=localhost:7431', 'two servers would listen at localhost:7431'],
  ['x/a=localhost y/a=localhost:7402', 'zone a is in two cities'],
  ['x/a=localhost b=localhost:7402', 'of every server, or of none'],
])('refuses the servers %s, and writes nothing', (places, why) => {
  const act = () => init('new', places.replace(/\S+/g, '--server $&'));
  expect(act).toThrow(MisuseError);
  expect(act).toThrow(why);
  expect(readdirSync(root)).toEqual([]);
});
