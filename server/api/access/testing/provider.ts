import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { SignJWT } from 'jose';
import type { CertPair } from '../../../system/tls/certificate.ts';

export const ISSUER = 'https://id.bank.example';
export const AUDIENCE = 'ledger';

/** An identity provider with one key. */
export class TestProvider {
  readonly keys = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  readonly kid: { readonly kid?: string };

  constructor(kid?: string) {
    this.kid = kid === undefined ? {} : { kid };
  }

  /** Signs a token for the subject. A claim that is undefined is omitted. */
  sign(sub: unknown, claims: Record<string, unknown> = {}, header: object = {}): Promise<string> {
    const usual: object = { sub, iss: ISSUER, aud: AUDIENCE, exp: Date.now() / 1_000 + 3_600 };
    return new SignJWT({ ...usual, ...claims })
      .setProtectedHeader({ alg: 'ES256', ...this.kid, ...header })
      .sign(this.keys.privateKey);
  }

  /** Signs a token that is bound to the given client certificate. */
  signBound(sub: string, { chain }: CertPair): Promise<string> {
    const digest = Buffer.from(chain[0].fingerprint256.replaceAll(':', ''), 'hex');
    return this.sign(sub, { cnf: { 'x5t#S256': digest.toString('base64url') } });
  }
}

export function keysText(...providers: readonly TestProvider[]): string {
  const keys = providers.map(({ keys, kid }) => ({
    ...keys.publicKey.export({ format: 'jwk' }),
    ...kid,
  }));
  return JSON.stringify({ keys });
}

export function writeKeys(file: string, ...providers: readonly TestProvider[]): string {
  writeFileSync(file, keysText(...providers));
  return file;
}
