import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { issueCa, issueClient } from '../../server/system/tls/issue.ts';
import { tlsFilesIn } from '../../server/system/tls/names.ts';
import { writePair } from '../../server/system/tls/pem.ts';
import { register } from './cert.ts';

let dir: string;
const at = (name: string) => join(dir, name);

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'evenkeel-cert-'));
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  process.exitCode = undefined;
  rmSync(dir, { recursive: true });
});

async function cert(...words: string[]) {
  const log = vi.spyOn(console, 'log').mockImplementation(() => {});
  const program = new Command().exitOverride();
  register(program);
  const place = ['show', 'renew'].includes(words[0]!) ? [] : ['--dir', dir];
  await program.parseAsync(['cert', ...words, ...place, '--json'], { from: 'user' });
  return JSON.parse(log.mock.lastCall![0]);
}

it('makes a CA for ten years and others for one, from five minutes ago', async () => {
  vi.useFakeTimers({ toFake: ['Date'], now: new Date('2043-01-01T12:00:00Z') });
  expect(await cert('ca')).toMatchObject({ validUntil: '2053-01-01T12:00:00Z' });
  await cert('server', 'one.bank', '--host', '10.0.0.1', '--host', 'fd00::a:1');
  const checks = ['--ca', at('ca.crt'), '--key', at('one.bank.key')];
  expect(await cert('show', at('one.bank.crt'), ...checks)).toMatchObject({
    ok: true,
    certificates: [
      {
        names: ['DNS:one.bank', 'IP Address:10.0.0.1', 'IP Address:FD00:0:0:0:0:0:A:1'],
        goodFor: ['server', 'client'],
        caller: 'cert:one.bank',
        validFrom: '2043-01-01T11:55:00Z',
        validUntil: '2044-01-01T12:00:00Z',
      },
    ],
  });
  expect(statSync(at('ca.key')).mode & 0o777).toBe(0o600);
});

it('renews certificates with their names, or none of them', async () => {
  await cert('ca');
  await cert('server', 'server-1', '--host', 'fd00::1', '--host', 'one.bank', '--days', '1');
  await cert('client', 'Ann Lee', '--days', '1');
  const files = [at('server-1.crt'), at('Ann_Lee.crt')];
  const shown = async (file: string) => {
    const checks = ['--ca', at('ca.crt'), '--key', file.replace(/crt$/, 'key')];
    const { ok, certificates } = await cert('show', file, ...checks);
    expect(ok).toBe(true);
    return certificates[0];
  };
  const before = [await shown(files[0]!), await shown(files[1]!)];
  await expect(cert('renew', at('ca.crt'))).rejects.toThrow('is a CA');
  await expect(cert('renew', ...files, at('none.crt'))).rejects.toThrow('none.crt');
  writePair(issueClient(issueCa('other'), 'admin'), tlsFilesIn(dir, 'foreign'));
  await expect(cert('renew', ...files, at('foreign.crt'))).rejects.toThrow('another CA');
  expect(await shown(files[0]!)).toEqual(before[0]);

  await cert('renew', ...files);
  for (const [i, { names, goodFor, caller, validUntil }] of before.entries()) {
    const after = await shown(files[i]!);
    expect(after).toMatchObject({ goodFor, caller });
    expect(after.names.toSorted()).toEqual(names.toSorted());
    expect(Date.parse(after.validUntil) - Date.parse(validUntil)).toBeGreaterThan(363 * 86_400_000);
  }
});

it('shows what is wrong with a pair', async () => {
  await cert('ca');
  await cert('client', 'cards', '--days', '1');
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 2 * 86_400_000 });
  const { problems } = await cert(
    'show',
    at('cards.crt'),
    '--ca',
    at('cards.crt'),
    '--key',
    at('ca.key'),
  );
  expect(problems.join('\n')).toMatch(/expired at.*\n.*not signed by.*\n.*is not the key/);
  expect(process.exitCode).toBe(1);
});

it('keeps files in their folder and within the time of their CA', async () => {
  const { validUntil } = await cert('ca', '--days', '3');
  expect(await cert('client', '../张 三')).toMatchObject({
    certFile: at('_._张_三.crt'),
    validUntil,
  });
});

it.each([
  [['ca'], /never replaced/],
  [['client', 'cards'], /--force replaces/],
  [['client', 'CA', '--force'], /choose another name/],
  [['client', '*'], /wildcard/],
  [['client', 'x'.repeat(65)], /1 to 64/],
  [['client', 'a', '--days', '0'], /--days/],
  [['client', 'a', '--ca-dir', 'nowhere'], /evenkeel cert ca/],
  [['server', '*.bank'], /without wildcard/],
  [['server', 'a', '--host', '10.0.0.1:7401'], /and port/],
  [['server', ':::'], /IP address/],
])('refuses %j and changes nothing', async (words, why) => {
  await cert('ca');
  await cert('client', 'cards');
  const contents = () => readdirSync(dir).map((name) => readFileSync(at(name), 'utf8'));
  const before = contents();
  await expect(cert(...words)).rejects.toThrow(why);
  expect(contents()).toEqual(before);
});

// These tests need the openssl command, which CI has.
const isMissing = spawnSync('openssl', ['version']).error !== undefined && !process.env.CI;

describe.skipIf(isMissing)('openssl', () => {
  const openssl = (line: string) =>
    execFileSync('openssl', line.split(' '), { cwd: dir, encoding: 'utf8', stdio: 'pipe' });

  it.each(['own', 'rsa:2048', 'ed25519'])(
    'strictly verifies what a CA has signed: %s',
    async (key) => {
      const made = '-nodes -keyout ca.key -out ca.crt -subj /C=DE/O=Bank/CN=Root';
      if (key === 'own') await cert('ca');
      else openssl(`req -x509 -newkey ${key} ${made} -addext keyUsage=critical,keyCertSign`);
      await cert('server', 'one');
      await cert('client', 'cards');
      const verify = 'verify -x509_strict -CAfile ca.crt -purpose';
      expect(openssl(`${verify} sslserver -verify_hostname one one.crt`)).toBe('one.crt: OK\n');
      expect(openssl(`${verify} sslclient cards.crt`)).toBe('cards.crt: OK\n');
      expect(() => openssl(`${verify} sslserver cards.crt`)).toThrow(/purpose/);
    },
  );
});
