import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { addressesOf } from './addresses.ts';

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-client-'));
afterAll(() => rmSync(folder, { recursive: true }));

function file(name: string, text: string): string {
  const path = join(folder, name);
  writeFileSync(path, text);
  return path;
}

const LOCAL = ['127.0.0.1:7401', '127.0.0.1:7402', '127.0.0.1:7403'];
const good = file('good.json', '{ "servers": ["c:3", "[::1]:4"] }');

test('a flag goes before EVENKEEL_SERVERS, then come the client file and the default', () => {
  const env = { EVENKEEL_SERVERS: 'b:2, b:3', EVENKEEL_CLIENT: good };
  expect(addressesOf({ servers: 'a:1' }, env)).toEqual(['a:1']);
  expect(addressesOf({}, env)).toEqual(['b:2', 'b:3']);
  expect(addressesOf({}, { ...env, EVENKEEL_SERVERS: '' })).toEqual(['c:3', '[::1]:4']);
  expect(addressesOf({}, {})).toEqual(LOCAL);
});

test("the setting of a server's own environment is not taken for addresses", () => {
  const setting = '[{ "id": 1, "address": "a:1" }]';
  expect(addressesOf({}, { EVENKEEL_SERVERS: setting })).toEqual(LOCAL);
});

const bad = (name: string, text: string) => ({ EVENKEEL_CLIENT: file(name, text) });

test.each([
  [{ servers: 'a' }, {}, "--servers: 'a' is not host:port"],
  [{ servers: '' }, {}, "--servers: '' is not host:port"],
  [{}, { EVENKEEL_SERVERS: 'a:1,b' }, "EVENKEEL_SERVERS: 'b' is not host:port"],
  [{}, { EVENKEEL_CLIENT: '/nowhere' }, 'EVENKEEL_CLIENT /nowhere: ENOENT'],
  [{}, bad('text.json', 'a:1'), 'text.json: '],
  [{}, bad('none.json', '{ "servers": [] }'), 'none.json: '],
  [{}, bad('more.json', '{ "servers": ["a:1"], "user": "x" }'), 'Unrecognized key: "user"'],
  [{}, bad('port.json', '{ "servers": ["a:0"] }'), "port.json: 'a:0' is not host:port"],
])('%o with %o names the source of what is wrong', (flags, env, message) => {
  const act = () => addressesOf(flags, env);
  expect(act).toThrow(MisuseError);
  expect(act).toThrow(message);
});
