import { hash } from 'node:crypto';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  NoSuchKey,
  PutObjectCommand,
  S3Client,
  S3ServiceException,
} from '@aws-sdk/client-s3';
import { readUpTo } from '../net/read-up-to.ts';
import type { S3Settings } from './s3-settings.ts';
import { type SharedStore, storeFailed, tooLarge } from './store.ts';

/**
 * Backoff between retries of a whole download, unless the settings allow only one attempt. The
 * SDK's own retries stop at the response headers and last only seconds, and a failed restore must
 * start over.
 */
const DOWNLOAD_PAUSES_MS = [100, 1_000, 5_000, 25_000];
const PRECONDITION_FAILED = 412;
const ADVICE =
  'check that the bucket exists, and that AWS_ENDPOINT_URL, AWS_REGION and the credentials are right';
/**
 * Advice for the S3 errors that have a more specific cause than the bucket, endpoint or
 * credentials.
 */
const ADVICE_BY_ERROR: Readonly<Record<string, string>> = {
  InvalidObjectState: 'a lifecycle rule has archived it: restore the object in the bucket first',
  SecondLevelDomainForbidden: 'set AWS_S3_ADDRESSING_STYLE=virtual',
  AccessDenied: `${ADVICE}. If its policy demands encryption, set AWS_S3_SSE`,
};

/** A file store under a prefix in an S3 bucket. */
export class S3Store implements SharedStore {
  readonly name: string;
  readonly #bucket: string;
  readonly #prefix: string;
  readonly #options: { readonly abortSignal: AbortSignal };
  readonly #pausesMs: readonly number[];
  readonly #client: S3Client;
  readonly #putHeaders: S3Settings['put'];

  constructor(bucket: string, prefix: string, settings: S3Settings, signal: AbortSignal) {
    this.#bucket = bucket;
    this.#prefix = prefix === '' ? '' : `${prefix}/`;
    this.name = `s3://${bucket}/${prefix}`;
    this.#options = { abortSignal: signal };
    this.#pausesMs = settings.client.maxAttempts === 1 ? [] : DOWNLOAD_PAUSES_MS;
    this.#client = new S3Client(settings.client);
    this.#putHeaders = settings.put;
  }

  async list(folder = ''): Promise<string[]> {
    const keys = await this.#keys(folder, {});
    // Web consoles create an empty object for each folder.
    return keys.filter((key) => !key.endsWith('/')).map((key) => key.slice(this.#prefix.length));
  }

  async names(folder: string): Promise<string[]> {
    const { length } = this.#prefixOf(folder);
    const keys = await this.#keys(folder, { Delimiter: '/' });
    return keys.map((key) => key.slice(length).replace(/\/$/, '')).filter((name) => name !== '');
  }

  async get(path: string, bytesMax = Number.POSITIVE_INFINITY): Promise<Buffer | null> {
    const { abortSignal: signal } = this.#options;
    for (let tried = 0; ; tried += 1) {
      try {
        const command = new GetObjectCommand(this.#objectAt(path));
        const { Body } = await this.#client.send(command, this.#options);
        const bytes = await readUpTo(Body as Readable, bytesMax);
        if (bytes !== null) return bytes;
        break;
      } catch (error) {
        if (error instanceof NoSuchKey) return null;
        const pauseMs = this.#pausesMs[tried];
        const isRefused = statusOf(error) >= 300 && statusOf(error) < 500;
        if (pauseMs === undefined || isRefused || signal.aborted)
          throw failed(`${path} can't be read from ${this.name}`, error);
        // After an abort the next attempt fails at once.
        await sleep(pauseMs, null, { signal }).catch(() => {});
      }
    }
    throw tooLarge(`${path} in ${this.name}`, bytesMax);
  }

  async put(path: string, bytes: Uint8Array): Promise<void> {
    await this.#put(path, bytes, {});
  }

  create(path: string, bytes: Uint8Array): Promise<boolean> {
    return this.#put(path, bytes, { IfNoneMatch: '*' });
  }

  async remove(path: string): Promise<void> {
    try {
      await this.#client.send(new DeleteObjectCommand(this.#objectAt(path)), this.#options);
    } catch (error) {
      if (error instanceof Error && error.name === 'NoSuchKey') return;
      throw failed(`${path} can't be removed from ${this.name}`, error);
    }
  }

  close(): void {
    this.#client.destroy();
  }

  /**
   * Lists all keys under a folder, following continuation tokens. Any page may be short, or even
   * empty.
   */
  async #keys(folder: string, grouping: { Delimiter?: '/' }): Promise<string[]> {
    const request = { Bucket: this.#bucket, Prefix: this.#prefixOf(folder), ...grouping };
    const keys = new Set<string>();
    const tokens = new Set<string>();
    try {
      for (let ContinuationToken: string | undefined; ;) {
        const command = new ListObjectsV2Command({ ...request, ContinuationToken });
        const page = await this.#client.send(command, this.#options);
        for (const { Key } of page.Contents ?? []) keys.add(Key!);
        for (const { Prefix } of page.CommonPrefixes ?? []) keys.add(Prefix!);
        ContinuationToken = page.NextContinuationToken;
        if (!(page.IsTruncated ?? ContinuationToken)) return [...keys];
        if (!ContinuationToken || tokens.has(ContinuationToken))
          throw new Error(
            'the store has cut the listing short, and gives no new token for the rest',
          );
        tokens.add(ContinuationToken);
      }
    } catch (error) {
      throw failed(`s3://${this.#bucket}/${request.Prefix} can't be listed`, error);
    }
  }

  /** Uploads an object. Returns false if `IfNoneMatch` is set and the object already exists. */
  async #put(path: string, Body: Uint8Array, condition: { IfNoneMatch?: '*' }): Promise<boolean> {
    // The store then refuses a corrupted upload. Buckets with object lock require this header.
    const ContentMD5 = hash('md5', Body, 'base64');
    try {
      const put = { ...this.#objectAt(path), ...this.#putHeaders, ...condition, Body, ContentMD5 };
      await this.#client.send(new PutObjectCommand(put), this.#options);
      return true;
    } catch (error) {
      if (statusOf(error) === PRECONDITION_FAILED && condition.IfNoneMatch !== undefined)
        return false;
      throw failed(`${path} can't be written to ${this.name}`, error);
    }
  }

  #prefixOf(folder: string): string {
    return folder === '' ? this.#prefix : `${this.#prefix}${folder}/`;
  }

  #objectAt(path: string) {
    return { Bucket: this.#bucket, Key: `${this.#prefix}${path}` };
  }
}

/** Returns the HTTP status of an S3 error response, or 0 for any other error. */
function statusOf(error: unknown): number {
  return error instanceof S3ServiceException ? (error.$metadata.httpStatusCode ?? 0) : 0;
}

function failed(what: string, error: unknown): Error {
  return storeFailed(what, error, ADVICE_BY_ERROR[(error as Error).name] ?? ADVICE);
}
