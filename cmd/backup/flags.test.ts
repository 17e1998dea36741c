import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  generateHybridIdentity,
  generateX25519Identity,
  identityToRecipient,
} from 'age-encryption';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { identitiesIn, recipientsIn } from '../options/backup-keys.ts';
import { pointOf } from './backup-flags.ts';

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-keys-'));
afterAll(() => rmSync(folder, { recursive: true }));
const secret = await generateX25519Identity();
const key = await identityToRecipient(secret);

function fileOf(text: string): string[] {
  const file = join(mkdtempSync(join(folder, 'file-')), 'keys.txt');
  writeFileSync(file, text);
  return [file];
}

test.each([
  ['2026-01-31T04:07Z', '2026-01-31T04:07:00.000Z'],
  ['2026-01-31T12:07:30+08:00', '2026-01-31T04:07:30.000Z'],
  ['2026-01-31T04:07:30.5Z', '2026-01-31T04:07:30.500Z'],
  ['2026-01-31', '2026-01-31T23:59:59.999Z'],
])('--to %s takes no cut after %s', (to, last) => {
  const { timeNs } = pointOf({ to }) as { timeNs: bigint };
  expect(new Date(Number(timeNs / 1_000_000n)).toISOString()).toBe(last);
});

test('files of keys may have comments, and the line ends of Windows', async () => {
  const recipientsFile = fileOf(`\ufeff# Ann\r\n\r\n${key} \r\n`);
  const recipients = await recipientsIn({ recipient: [key], recipientsFile });
  const identities = await identitiesIn({ identity: fileOf(`# public key: ${key}\r\n${secret}`) });
  expect(recipients!.keys).toEqual([key]);
  expect(await identities!.decrypt(await recipients!.encrypt(Buffer.of(7)))).toEqual(
    Uint8Array.of(7),
  );
});

test('post-quantum keys work, but not beside classic ones', async () => {
  const hybrid = await generateHybridIdentity();
  const recipient = [await identityToRecipient(hybrid)];
  const bytes = await (await recipientsIn({ recipient }))!.encrypt(Buffer.of(7));
  const identities = await identitiesIn({ identity: fileOf(hybrid) });
  expect(await identities!.decrypt(bytes)).toEqual(Uint8Array.of(7));
  await expect(recipientsIn({ recipient: [...recipient, key] })).rejects.toThrow(/one kind/);
});

test.each<[string, () => Promise<unknown>]>([
  ['is not an age public key', () => recipientsIn({ recipient: [''] })],
  ['is not an age public key', () => recipientsIn({ recipient: [key.slice(0, -1)] })],
  ['is not an age public key', () => recipientsIn({ recipient: ['ssh-ed25519 AAAA'] })],
  ['holds no key', () => recipientsIn({ recipientsFile: fileOf('# nobody\n') })],
  ['is a secret key', () => recipientsIn({ recipient: [secret] })],
  ['line 2 is a secret key', () => recipientsIn({ recipientsFile: fileOf(`#\n${secret}`) })],
  ['ENOENT', () => recipientsIn({ recipientsFile: [join(folder, 'none')] })],
  ['takes a file', () => identitiesIn({ identity: [secret] })],
  ['is not an age secret key', () => identitiesIn({ identity: fileOf(key) })],
  ['is not an age secret key', () => identitiesIn({ identity: fileOf(secret.slice(0, -1)) })],
])('a wrong key is refused with "%s", and no secret is shown', async (text, read) => {
  const error = await read().catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ name: 'MisuseError', message: expect.stringContaining(text) });
  expect((error as Error).message).not.toContain(secret.slice(20, 40));
});

test('the recipients come from the environment, unless a flag names any', async () => {
  const other = await identityToRecipient(await generateX25519Identity());
  vi.stubEnv('EVENKEEL_RECIPIENTS', `${key}, ${other}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect((await recipientsIn({}))?.keys).toEqual([key, other]);
  expect((await recipientsIn({ recipientsFile: fileOf(other) }))?.keys).toEqual([other]);
  vi.stubEnv('EVENKEEL_RECIPIENTS', secret);
  await expect(recipientsIn({})).rejects.toThrow('EVENKEEL_RECIPIENTS, key number 1 is a secret');
});
