import { createPublicKey, type webcrypto } from 'node:crypto';
import { createLocalJWKSet, type JSONWebKeySet, type JWTVerifyGetKey } from 'jose';
import { EvenkeelError } from '../../core/error.ts';
import { parseJson } from '../../core/json-text.ts';
import type { LogLine } from '../../core/log-line.ts';
import { loadSmallFile, plainText } from '../text/text-file.ts';

/** The public keys of the identity provider, from a file that may change while the server runs. */
export class TokenKeys {
  readonly #file: string;
  readonly #log: LogLine;
  #text: string;
  #keys: JWTVerifyGetKey;
  #problem = '';

  /** Throws `bad_config` if the file holds no set of public keys. */
  static async open(file: string, log: LogLine): Promise<TokenKeys> {
    try {
      return new TokenKeys(file, await textOf(file), log);
    } catch (cause) {
      throw new EvenkeelError('bad_config', `bad_config: ${problemOf(file, cause)}`, { cause });
    }
  }

  private constructor(file: string, text: string, log: LogLine) {
    this.#file = file;
    this.#log = log;
    this.#text = text;
    this.#keys = keysOf(text);
  }

  /** This is another object whenever the keys have changed. */
  get current(): JWTVerifyGetKey {
    return this.#keys;
  }

  /** Says why the file is not the one in use. It is empty if all is well. */
  get problem(): string {
    return this.#problem;
  }

  /** The keys in use stay if the file is gone, wrong or half written. */
  async look(): Promise<void> {
    try {
      const text = await textOf(this.#file);
      if (text !== this.#text) {
        this.#keys = keysOf(text);
        this.#text = text;
        this.#log('info', 'new keys for tokens', { file: this.#file });
      }
      this.#problem = '';
    } catch (error) {
      const problem = `${problemOf(this.#file, error)}; the keys from before stay in use`;
      if (problem !== this.#problem) this.#log('warn', problem);
      this.#problem = problem;
    }
  }
}

async function textOf(file: string): Promise<string> {
  return plainText(await loadSmallFile(file)).toString();
}

function keysOf(text: string): JWTVerifyGetKey {
  let set: JSONWebKeySet;
  try {
    set = parseJson(text) as JSONWebKeySet;
  } catch (error) {
    if (error instanceof RangeError) throw error;
    // The parser's own text quotes the file, which may be a secret that was put here by mistake.
    throw new Error('it is no JSON');
  }
  const keys = createLocalJWKSet(set);
  for (const key of set.keys) {
    if (key.kty === 'oct' || key.d !== undefined) throw new Error('it holds a secret key');
    // RFC 7517 has readers pass over the kinds of keys that they don't know.
    if (!['RSA', 'EC', 'OKP'].includes(key.kty ?? '')) continue;
    createPublicKey({ key: key as webcrypto.JsonWebKey, format: 'jwk' });
  }
  return keys;
}

function problemOf(file: string, error: unknown): string {
  return `access.tokenKeysFile: ${file}: ${(error as Error).message}; it must be the identity provider's JWK set, {"keys": [...]}`;
}
