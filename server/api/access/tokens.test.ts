import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { decodeJwt, SignJWT, UnsecuredJWT } from 'jose';
import { afterAll, beforeEach, expect, it } from 'vitest';
import type { IssuerSettings } from '../../system/config/issuers.ts';
import { TOKEN_CHECKS_WAITING_MAX } from './limits.ts';
import { AUDIENCE, ISSUER, TestProvider, writeKeys } from './testing/provider.ts';
import { TokenKeys } from './token-keys.ts';
import { JwtVerifier } from './tokens.ts';

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-tokens-'));
const file = join(folder, 'keys.json');
const [provider, other] = [new TestProvider(), new TestProvider()];
const inSeconds = (seconds: number) => Date.now() / 1_000 + seconds;
const claims = decodeJwt(await provider.sign('alice'));
const publicPem = Buffer.from(provider.keys.publicKey.export({ type: 'spki', format: 'pem' }));
let keys: TokenKeys;
let tokens: JwtVerifier;
const check = (text: string) => tokens.check(text, 'one host');

beforeEach(async () => {
  keys = await TokenKeys.open(writeKeys(file, provider), () => {});
  tokens = new JwtVerifier(keys, ISSUER, AUDIENCE);
});
afterAll(() => rmSync(folder, { recursive: true }));

it.each<[string, () => string | Promise<string>, string]>([
  ['without signature', () => new UnsecuredJWT(claims).encode(), 'is not signed by one of RS256'],
  [
    'signed by HMAC with the public key',
    () => new SignJWT(claims).setProtectedHeader({ alg: 'HS256' }).sign(publicPem),
    'is not signed by one of RS256',
  ],
  ['of another key', () => other.sign('alice'), 'is not signed by a key of'],
  ['forged and expired', () => other.sign('alice', { exp: 1 }), 'is not signed by a key of'],
  ['for another audience', () => provider.sign('alice', { aud: 'mail' }), 'audience ledger'],
  ['of another issuer', () => provider.sign('alice', { iss: 'x' }), 'not from the issuer'],
  ['that has expired', () => provider.sign('alice', { exp: inSeconds(-62) }), 'token_expired'],
  ['without expiry', () => provider.sign('alice', { exp: undefined }), 'has no expiry'],
  ['not valid yet', () => provider.sign('alice', { nbf: inSeconds(600) }), 'not valid yet'],
  ['without subject', () => provider.sign(undefined), 'has no subject'],
  ['with a list as subject', () => provider.sign(['alice']), 'subject'],
  ['with a line break in its subject', () => provider.sign('a\nb'), 'invisible characters'],
  ['for a logout', () => provider.sign('alice', {}, { typ: 'logout+jwt' }), "header's typ"],
  ['with a number as typ', () => provider.sign('alice', {}, { typ: 1 }), "header's typ"],
  ['with events', () => provider.sign('alice', { events: {} }), 'logout or security event'],
  ['that is an ID token', () => provider.sign('alice', { at_hash: 'h' }), 'is an ID token'],
  ["that is Keycloak's ID token", () => provider.sign('alice', { typ: 'ID' }), 'is an ID token'],
  ["that is Cognito's ID token", () => provider.sign('alice', { token_use: 'id' }), 'an ID token'],
  ['for refreshing', () => provider.sign('alice', { typ: 'Refresh' }), 'is a refresh token'],
  ['bound to a DPoP key', () => provider.sign('alice', { cnf: { jkt: 'k' } }), 'is bound (cnf)'],
  ['bound to nothing', () => provider.sign('alice', { cnf: null }), 'is bound (cnf)'],
  ['that is none', () => 'hunter2', 'is not a JWT'],
])('refuses a token %s', async (_, make, text) => {
  await expect(check(await make())).rejects.toThrow(text);
});

it.each<[IssuerSettings, Record<string, unknown>, object, string]>([
  [{}, { typ: 'Bearer', nonce: 'n' }, { typ: 'JWT' }, 'token:alice'],
  [{ tokenType: 'at+jwt' }, {}, { typ: 'application/AT+JWT' }, 'token:alice'],
  [{ tokenType: 'at+jwt' }, {}, { typ: 'JWT' }, 'typ is not at+jwt'],
  [{ tokenType: 'at+jwt' }, {}, {}, 'typ is not at+jwt'],
  [{ allowIdTokens: true }, { at_hash: 'h' }, {}, 'token:alice'],
  [{ allowIdTokens: true }, { events: {} }, {}, 'logout'],
  [{ tokenNameClaim: 'upn' }, { upn: 'ann@bank', sub: undefined }, {}, 'token:ann@bank'],
  [{ tokenNameClaim: 'upn' }, {}, {}, 'has no claim upn'],
  [{ tokenNameClaim: 'email' }, { email: 'a@b', email_verified: true }, {}, 'token:a@b'],
  [{ tokenNameClaim: 'email' }, { email: 'a@b', email_verified: false }, {}, 'not verified'],
])('with %j, claims %j and header %j give "%s"', async (settings, claims, header, outcome) => {
  tokens = new JwtVerifier(keys, ISSUER, AUDIENCE, settings);
  const checked = check(await provider.sign('alice', claims, header));
  expect(await checked.then(({ name }) => name, String)).toContain(outcome);
});

it('skips the keys that it cannot use', async () => {
  const odd = [
    { kty: 'EC', crv: 'BP-256', x: 'A'.repeat(43), y: 'A'.repeat(43) },
    { kty: 'EC', crv: 'P-256' },
    { kty: 'new' },
  ];
  const good = other.keys.publicKey.export({ format: 'jwk' });
  writeFileSync(file, JSON.stringify({ keys: [...odd, good] }));
  tokens = new JwtVerifier(await TokenKeys.open(file, () => {}), ISSUER, AUDIENCE);
  expect((await check(await other.sign('bob'))).name).toBe('token:bob');
});

it('allows for clock skew', async () => {
  const token = await provider.sign('alice', { exp: inSeconds(-5), nbf: inSeconds(55) });
  expect((await check(token)).name).toBe('token:alice');
});

it('follows a key rotation, and forgets the tokens of a withdrawn key', async () => {
  const [before, after] = [await provider.sign('alice'), await other.sign('bob')];
  writeKeys(file, provider, other);
  await keys.reload();
  const known = await check(before);
  expect((await check(after)).name).toBe('token:bob');
  writeKeys(file, other);
  writeFileSync(file, `\ufeff${readFileSync(file, 'utf8')}\r\n`);
  await keys.reload();
  expect(tokens.isCurrent(known)).toBe(false);
  await expect(check(before)).rejects.toThrow('is not signed by a key of');
});

it.each([
  '{"keys": [',
  '{}',
  '{"keys": [{"kty": "EC", "crv": "P-256"}]}',
  '{"keys": [{"kty": "oct", "k": "c2VjcmV0"}]}',
])('keeps its keys, and starts with none, if the file holds %s', async (text) => {
  writeFileSync(file, text);
  await keys.reload();
  expect(keys.problem).toContain(file);
  expect((await check(await provider.sign('alice'))).name).toBe('token:alice');
  await expect(TokenKeys.open(file, () => {})).rejects.toMatchObject({ code: 'bad_config' });
});

it('applies backpressure to a flood of new tokens, and lets cached ones pass', async () => {
  const known = await check(await provider.sign('alice'));
  const flood = Array.from({ length: TOKEN_CHECKS_WAITING_MAX + 1 }, (_, i) => check(`${i}`));
  const ends = await Promise.allSettled([...flood, check(known.text)]);
  expect(ends.slice(-2)).toMatchObject([{ reason: { code: 'overloaded' } }, { value: known }]);
});

it("checks another host's new token before a flood is through", async () => {
  const [good, forged] = [await provider.sign('alice'), await other.sign('alice')];
  let checked = 0;
  const flood = Array.from({ length: TOKEN_CHECKS_WAITING_MAX }, (_, i) =>
    check(`${i}${forged}`).catch(({ code }: { code: string }) => {
      if (code !== 'overloaded') checked += 1;
    }),
  );
  expect((await tokens.check(good, 'another host')).name).toBe('token:alice');
  expect(checked).toBeLessThan(3);
  await Promise.all(flood);
});
