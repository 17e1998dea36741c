import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openToWrite } from './connection.ts';
import { openUntouched } from './untouched.ts';

test.each(['no WAL', 'a WAL and its index', 'a WAL alone'])(
  'a database with %s is read whole, and no file changes',
  (left) => {
    const root = mkdtempSync(join(tmpdir(), 'untouched-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const [live, dead] = [join(root, 'live'), join(root, 'dead ?#%41')];
    mkdirSync(live);
    const writer = openToWrite(join(live, 'db'));
    writer.exec('CREATE TABLE t (n); INSERT INTO t VALUES (7)');
    if (left === 'no WAL') writer.close();
    cpSync(live, dead, { recursive: true });
    writer.close();
    if (left === 'a WAL alone') rmSync(join(dead, 'db-shm'));
    const files = () =>
      readdirSync(dead).map((name) => [name, readFileSync(join(dead, name), 'hex')]);
    const before = files();
    const reader = openUntouched(join(dead, 'db'));
    expect(reader.prepare('SELECT n FROM t').pluck().get()).toBe(7);
    reader.close();
    expect(files()).toEqual(before);
  },
);
