import { createPublicKey, type webcrypto } from 'node:crypto';
import { createLocalJWKSet, type JSONWebKeySet, type JWK, type JWTVerifyGetKey } from 'jose';
import { EvenkeelError } from '../../core/error.ts';
import { parseJson } from '../../core/json-text.ts';
import type { LogLine } from '../../core/log-line.ts';
import { type KeySource, keyFile } from './key-source.ts';
import { KEYS_FETCH_MS, KEYS_POLL_MS } from './limits.ts';

/** Minimum RSA key length, from RFC 7518. */
const RSA_BITS_MIN = 2_048;

/** The public keys (JWK set) of one identity provider, reloaded while the server runs. */
export class TokenKeys {
  readonly #source: KeySource;
  readonly #log: LogLine;
  readonly #closing = new AbortController();
  #text: string | null = null;
  #keys: JWTVerifyGetKey = createLocalJWKSet({ keys: [] });
  #problem = '';
  #loading: Promise<void> | null = null;
  /** When the last read of the keys ended, by `performance.now()`. */
  #loadedMs = Number.NEGATIVE_INFINITY;
  #timer: NodeJS.Timeout | undefined;

  /** Loads the keys from a file. Throws `bad_config` if it contains no set of public keys. */
  static async open(file: string, log: LogLine): Promise<TokenKeys> {
    const keys = new TokenKeys(keyFile(file), log);
    try {
      await keys.#read();
    } catch (cause) {
      throw new EvenkeelError('bad_config', `bad_config: ${keys.#problemOf(cause)}`, { cause });
    }
    return keys;
  }

  /** Starts with no keys, until the first successful `reload`. */
  constructor(source: KeySource, log: LogLine) {
    this.#source = source;
    this.#log = log;
  }

  /**
   * The current key set. It is a new object after each change, so identity reveals a key rotation.
   */
  get current(): JWTVerifyGetKey {
    return this.#keys;
  }

  /** Why the last reload of the keys failed, or '' if it succeeded. */
  get problem(): string {
    return this.#problem;
  }

  /**
   * Rereads the keys. The previous keys stay in use if the source is missing, invalid or half
   * written.
   */
  reload(): Promise<void> {
    this.#loading ??= this.#reload().finally(() => {
      this.#loading = null;
      this.#loadedMs = performance.now();
    });
    return this.#loading;
  }

  /**
   * Refetches a remote key set after a token matched no key, because the provider may have rotated
   * its keys. Limited to one fetch per KEYS_POLL_MS, because anybody can send such tokens.
   */
  async reloadForNewKey(): Promise<void> {
    const isAllowed = this.#loading !== null || this.#ageMs >= KEYS_POLL_MS;
    if (this.#source.isRemote && isAllowed) await this.reload();
  }

  /**
   * Reloads the keys now, and periodically until `close`. Reads of a hanging source don't pile up.
   */
  watch(): void {
    const tick = () => {
      const isFresh = this.#source.isRemote && this.#problem === '' && this.#ageMs < KEYS_FETCH_MS;
      void (isFresh ? Promise.resolve() : this.reload()).then(() => this.#timer?.refresh());
    };
    this.#timer = setTimeout(tick, KEYS_POLL_MS).unref();
    tick();
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#closing.abort();
  }

  get #ageMs(): number {
    return performance.now() - this.#loadedMs;
  }

  async #reload(): Promise<void> {
    try {
      await this.#read();
      this.#problem = '';
    } catch (error) {
      if (this.#closing.signal.aborted) return;
      const effect =
        this.#text === null ? 'its tokens are refused' : 'the previous keys stay in use';
      const problem = `${this.#problemOf(error)}; ${effect}`;
      if (problem !== this.#problem) this.#log('warn', problem);
      this.#problem = problem;
    }
  }

  async #read(): Promise<void> {
    const text = await this.#source.read(this.#closing.signal);
    if (text === this.#text) return;
    const all = keysOf(text);
    // RFC 7517, section 5, has readers skip the keys that they can't use.
    const keys = all.filter(isUsable);
    if (keys.length === 0 && all.length > 0) throw new Error('none of its keys can be used');
    this.#keys = createLocalJWKSet({ keys });
    this.#text = text;
    const counts = { keys: keys.length, skipped: all.length - keys.length };
    this.#log('info', 'new keys for tokens', { from: this.#source.name, ...counts });
  }

  #problemOf(error: unknown): string {
    // Node gives no message if a host has several addresses and all fail.
    const { message, code } = error as NodeJS.ErrnoException;
    return `${this.#source.name}: ${message || code}; it must give the identity provider's JWK set, {"keys": [...]}`;
  }
}

function keysOf(text: string): JWK[] {
  let set: JSONWebKeySet;
  try {
    set = parseJson(text) as JSONWebKeySet;
  } catch (error) {
    if (error instanceof RangeError) throw error;
    // The parser's message quotes the file, which may be a secret that was put here by mistake.
    throw new Error('it is not JSON');
  }
  const { keys } = createLocalJWKSet(set).jwks();
  if (keys.some((key) => key.kty === 'oct' || 'd' in key || 'priv' in key)) {
    throw new Error('it holds a secret key');
  }
  return keys;
}

function isUsable(key: JWK): boolean {
  try {
    const parsed = createPublicKey({ key: key as webcrypto.JsonWebKey, format: 'jwk' });
    return (parsed.asymmetricKeyDetails?.modulusLength ?? RSA_BITS_MIN) >= RSA_BITS_MIN;
  } catch {
    return false;
  }
}
