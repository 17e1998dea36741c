import { ClientError } from '../error.ts';
import type { ClientOptions } from '../options.ts';

type Given = NonNullable<ClientOptions['token']>;

/** The token that all calls of a client send. */
export class ClientToken {
  readonly #given: Given;
  readonly #timeoutMs: number;
  #text = '';
  #isReady = false;
  #fetching: Promise<void> | null = null;

  /** A function that takes longer than `timeoutMs` has failed, and is called again. */
  constructor(given: Given, timeoutMs: number) {
    this.#given = given;
    this.#timeoutMs = timeoutMs;
    if (typeof given !== 'function') this.#take(given);
  }

  get text(): string {
    return this.#text;
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  /** Resolves once there is a token to send. All who wait share one call of the function. */
  async ready(): Promise<void> {
    if (this.#isReady || typeof this.#given !== 'function') return;
    this.#fetching ??= this.#fetch(this.#given).finally(() => {
      this.#fetching = null;
    });
    await this.#fetching;
  }

  /** Call this when a server has refused `text`. Tells whether there may be another token. */
  refused(text: string): boolean {
    if (typeof this.#given !== 'function') return false;
    if (text === this.#text) this.#isReady = false;
    return true;
  }

  async #fetch(give: Exclude<Given, string>): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>((_, reject) => {
      const fail = () => reject(new Error(`none was provided within ${this.#timeoutMs} ms`));
      timer = setTimeout(fail, this.#timeoutMs).unref();
    });
    try {
      this.#take(await Promise.race([give(), late]));
    } catch (cause) {
      const why = cause instanceof Error ? cause.message : String(cause);
      throw new Error(`this client could not get a token: ${why}`, { cause });
    } finally {
      clearTimeout(timer);
    }
  }

  #take(given: unknown): void {
    const text = typeof given === 'string' ? given.trim() : '';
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
