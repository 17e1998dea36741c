import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { SignJWT } from 'jose';

export const ISSUER = 'https://id.bank.example';
export const AUDIENCE = 'ledger';

/** An identity provider with one key. */
export class TestProvider {
  readonly keys = generateKeyPairSync('ec', { namedCurve: 'P-256' });

  /** A claim that is given as undefined is left out. */
  sign(sub: unknown, claims: Record<string, unknown> = {}): Promise<string> {
    const usual: object = { sub, iss: ISSUER, aud: AUDIENCE, exp: Date.now() / 1_000 + 3_600 };
    const token = new SignJWT({ ...usual, ...claims }).setProtectedHeader({ alg: 'ES256' });
    return token.sign(this.keys.privateKey);
  }
}

export function writeKeys(file: string, ...providers: readonly TestProvider[]): string {
  const keys = providers.map((one) => one.keys.publicKey.export({ format: 'jwk' }));
  writeFileSync(file, JSON.stringify({ keys }));
  return file;
}
