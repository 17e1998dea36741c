import { resolver } from '../../proto/resolver.ts';
import { s3Settings } from '../system/store/s3-settings.ts';
import { S3Store } from '../system/store/s3-store.ts';
import { shortLine } from '../system/text/plain-text.ts';
import type { ArbiterStore } from './objects.ts';

const READ_MS_MAX = 3_000;
/**
 * Timeout of a create. It is long because some stores make concurrent creates of one name wait for
 * a lock, which they retry only every few seconds.
 */
const CREATE_MS_MAX = 15_000;
const RECORD_BYTES_MAX = 4_096;
const PROBLEM_CHARS_MAX = 500;
/**
 * Maximum number of cached S3 clients, one per URL. Operators may have other buckets probed while
 * one is the arbiter.
 */
const STORES_MAX = 4;

/**
 * Accesses the arbiter's bucket over S3, with the endpoint and credentials from this process's
 * environment. The S3 client is large, so this file is imported only where there is an arbiter.
 */
export class S3Objects implements ArbiterStore {
  readonly #stores = new Map<string, Promise<S3Store>>();

  async read(url: string, name: string): Promise<string | null> {
    const get = () => this.#send(url, READ_MS_MAX, (store) => store.get(name, RECORD_BYTES_MAX));
    // A slow first DNS lookup uses up the timeout, and `promote` makes only one attempt.
    const bytes = await get().catch(async (error: unknown) => {
      if (await resolver.waitForUnresolved()) return get();
      throw error;
    });
    return bytes?.toString() ?? null;
  }

  create(url: string, name: string, text: string): Promise<boolean> {
    return this.#send(url, CREATE_MS_MAX, (store) => store.create(name, Buffer.from(text)));
  }

  /**
   * Aborts the requests in flight to these URLs, by default to all. The next request reconnects.
   */
  close(urls: Iterable<string> = this.#stores.keys()): void {
    for (const url of urls) {
      this.#stores
        .get(url)
        ?.then((store) => store.close())
        .catch(() => {});
      this.#stores.delete(url);
    }
  }

  /**
   * Runs a request with a timeout of `msMax`. A failed request is retried once, because an idle
   * connection may just have been closed.
   */
  async #send<T>(url: string, msMax: number, request: (store: S3Store) => Promise<T>): Promise<T> {
    const attempt = async (): Promise<T> => request(await this.#storeAt(url));
    const late = Promise.withResolvers<never>();
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      late.reject(new Error(resolver.explain(`${url} has not answered within ${msMax} ms`)));
      this.close([url]);
    }, msMax);
    try {
      return await Promise.race([
        attempt().catch(() => (isLate ? late.promise : attempt())),
        late.promise,
      ]);
    } catch (cause) {
      const text = (cause as Error).message.replace(
        /^(store_failed|bad_store|backup_changed): /,
        '',
      );
      throw new Error(shortLine(text, PROBLEM_CHARS_MAX), { cause });
    } finally {
      clearTimeout(timer);
    }
  }

  #storeAt(url: string): Promise<S3Store> {
    const existing = this.#stores.get(url);
    if (existing !== undefined) return existing;
    if (this.#stores.size >= STORES_MAX) this.close([...this.#stores.keys()].slice(-1));
    const [bucket, ...prefix] = url.slice('s3://'.length).split('/');
    const store = s3Settings().then(({ client, put }) => {
      const settings = { client: { ...client, maxAttempts: 1 }, put };
      return new S3Store(bucket!, prefix.join('/'), settings, new AbortController().signal);
    });
    this.#stores.set(url, store);
    return store;
  }
}
