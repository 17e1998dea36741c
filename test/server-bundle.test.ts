import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { serverMain } from '../package/server-bundle.ts';
import { makeCopies } from './mutants/copy.ts';

it('a checkout runs its server from a bundle, and never from one of other sources', () => {
  const { copies, remove } = makeCopies(1);
  onTestFinished(remove);
  const path = (name: string) => join(copies[0]!, name);
  const [source, bundle] = [path('cmd/servers/server.ts'), path('.server-bundle/server.js')];
  const original = readFileSync(source, 'utf8');
  /** The server says this word as it loads, and from which file. */
  const edit = (word: string) =>
    writeFileSync(source, `${original}console.error('${word}', import.meta.filename);\n`);
  const start = () =>
    spawnSync(process.execPath, [path('cmd/main.ts'), 'server', '--help'], { encoding: 'utf8' })
      .stderr;

  edit('first');
  expect(start()).toBe(`first ${bundle}\n`);
  // The server was started outside its checkout.
  expect(readFileSync(bundle, 'utf8')).toMatch(/^\/\/ cmd\/servers\/server\.ts$/m);
  const { ino } = statSync(bundle);
  expect(start()).toBe(`first ${bundle}\n`);
  expect(statSync(bundle).ino).toBe(ino);

  edit('second');
  expect(start()).toBe(`second ${bundle}\n`);
  writeFileSync(bundle, '');
  expect(start()).toBe(`second ${bundle}\n`);

  edit('third');
  rmSync(path('package/bundler.ts'));
  expect(start()).toBe(`third ${source}\n`);
});

it("names the source of each function in the nearest path comment, as a stack trace's reader needs", () => {
  const root = join(import.meta.dirname, '..');
  const bundled = readFileSync(serverMain(), 'utf8');
  const modules = bundled.split(/^\/\/ (?=\S+\.ts$)/m).slice(1);
  expect(modules.length).toBeGreaterThan(100);
  const misplaced = modules.flatMap((code) => {
    const path = code.slice(0, code.indexOf('\n'));
    const source = readFileSync(join(root, path), 'utf8');
    const names = [...code.matchAll(/^(?:async )?function ([a-z]\w*)/gm)].map(([, name]) => name);
    return names.filter((name) => !source.includes(name!)).map((name) => `${path}: ${name}`);
  });
  expect(misplaced).toEqual([]);
});
