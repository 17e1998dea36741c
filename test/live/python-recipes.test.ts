import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { startBanks } from '../bank-setup.ts';

const ROOT = join(import.meta.dirname, '../..');
const RECIPES = join(ROOT, 'docs/recipes/python');
const httpListen = `127.0.0.1:${(await freePorts(1))[0]}`;
const { client } = await startBanks({ httpListen });

function python(file: string) {
  const env = {
    PATH: process.env.PATH,
    PYTHONPATH: RECIPES,
    EVENKEEL_URL: `http://${httpListen}`,
  };
  return promisify(execFile)('python3', ['-B', file], { env, timeout: 200_000 });
}

it('the recipes in Python do what they say, also when they are repeated', async () => {
  await client.createLedger({ number: 840, currency: 'USD', scale: 2 });
  const { stderr } = await python(join(import.meta.dirname, 'python-recipes.py'));
  expect(stderr).toMatch(/Ran 13 tests.*OK/s);
});

it("the small bank's month prints what the manual shows", async () => {
  const page = readFileSync(join(ROOT, 'docs/develop/recipes.md'), 'utf8');
  const shown = /small_bank\.py\n(.*?)```/s.exec(page)![1]!;
  const { stdout } = await python(join(RECIPES, 'small_bank.py'));
  expect(stdout).toBe(shown);
});
