import { ClientError } from '../error.ts';
import type { ClientOptions } from '../options.ts';

type TokenSource = NonNullable<ClientOptions['token']>;

/**
 * The bearer token that all calls of a client send: a fixed string, or the cached result of the
 * user's function.
 */
export class ClientToken {
  readonly #source: TokenSource;
  readonly #timeoutMs: number;
  #text = '';
  #isReady = false;
  #fetching: Promise<void> | null = null;

  /**
   * `source` is the token or a function that returns it. A call of the function fails after
   * `timeoutMs`, and the next attempt calls it again.
   */
  constructor(source: TokenSource, timeoutMs: number) {
    this.#source = source;
    this.#timeoutMs = timeoutMs;
    if (typeof source !== 'function') this.#take(source);
  }

  get text(): string {
    return this.#text;
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  /**
   * Resolves once there is a token to send. Concurrent callers share one call of the token
   * function.
   */
  async ready(): Promise<void> {
    if (this.#isReady || typeof this.#source !== 'function') return;
    this.#fetching ??= this.#fetch(this.#source).finally(() => {
      this.#fetching = null;
    });
    await this.#fetching;
  }

  /**
   * Records that a server has refused the token `text`. Returns whether a new one can be fetched.
   */
  refused(text: string): boolean {
    if (typeof this.#source !== 'function') return false;
    if (text === this.#text) this.#isReady = false;
    return true;
  }

  async #fetch(provide: Exclude<TokenSource, string>): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>((_, reject) => {
      const fail = () => reject(new Error(`none was provided within ${this.#timeoutMs} ms`));
      timer = setTimeout(fail, this.#timeoutMs).unref();
    });
    try {
      this.#take(await Promise.race([provide(), late]));
    } catch (cause) {
      const why = cause instanceof Error ? cause.message : String(cause);
      throw new Error(`this client could not get a token: ${why}`, { cause });
    } finally {
      clearTimeout(timer);
    }
  }

  #take(source: unknown): void {
    const text = typeof source === 'string' ? source.trim() : '';
    // The error must not show the token.
    if (!/^[!-~]+$/.test(text)) {
      throw new ClientError(
        'invalid_argument',
        'token: must be one word of ASCII, without "Bearer"',
      );
    }
    this.#text = text;
    this.#isReady = true;
  }
}
