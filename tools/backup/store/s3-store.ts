import { hash } from 'node:crypto';
import {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  NoSuchKey,
  PutObjectCommand,
  paginateListObjectsV2,
  S3Client,
  S3ServiceException,
} from '@aws-sdk/client-s3';
import { type SharedStore, storeFailed } from './store.ts';

const CONNECT_MS_MAX = 10_000;
const SILENCE_MS_MAX = 60_000;
const TRIES = 5;
const PRECONDITION_FAILED = 412;
const ADVICE =
  'see that the bucket exists, and that AWS_ENDPOINT_URL, AWS_REGION and the credentials are right';

/** Keeps files in a bucket. Address and credentials are found as all of AWS's tools find them. */
export class S3Store implements SharedStore {
  readonly name: string;
  readonly #bucket: string;
  readonly #prefix: string;
  readonly #options: { readonly abortSignal: AbortSignal };
  readonly #client: S3Client;

  constructor(bucket: string, prefix: string, signal: AbortSignal) {
    this.#bucket = bucket;
    this.#prefix = prefix === '' ? '' : `${prefix}/`;
    this.name = `s3://${bucket}/${prefix}`;
    this.#options = { abortSignal: signal };
    const { AWS_ENDPOINT_URL, AWS_ENDPOINT_URL_S3, AWS_REGION } = process.env;
    const isOtherStore = Boolean(AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL);
    this.#client = new S3Client({
      // Stores other than Amazon's seldom have regions, or a host name for each bucket.
      ...(isOtherStore && { forcePathStyle: true, region: AWS_REGION || 'us-east-1' }),
      // Many of them don't know the newer checksums either. A cut's manifest has its own.
      requestChecksumCalculation: isOtherStore ? 'WHEN_REQUIRED' : 'WHEN_SUPPORTED',
      maxAttempts: TRIES,
      requestHandler: { connectionTimeout: CONNECT_MS_MAX, socketTimeout: SILENCE_MS_MAX },
    });
  }

  async list(): Promise<string[]> {
    const asked = { Bucket: this.#bucket, Prefix: this.#prefix };
    const paths: string[] = [];
    try {
      const pages = paginateListObjectsV2({ client: this.#client }, asked, this.#options);
      for await (const { Contents = [] } of pages) {
        paths.push(...Contents.map(({ Key }) => Key!.slice(this.#prefix.length)));
      }
    } catch (error) {
      throw storeFailed(`${this.name} can't be listed`, error, ADVICE);
    }
    // Consoles make an empty object of a folder's name.
    return paths.filter((path) => path !== '' && !path.endsWith('/'));
  }

  async get(path: string): Promise<Buffer | null> {
    try {
      const command = new GetObjectCommand(this.#objectAt(path));
      const { Body } = await this.#client.send(command, this.#options);
      return Buffer.from(await Body!.transformToByteArray());
    } catch (error) {
      if (error instanceof NoSuchKey) return null;
      throw storeFailed(`${path} can't be read from ${this.name}`, error, ADVICE);
    }
  }

  async names(folder: string): Promise<string[]> {
    const Prefix = `${this.#prefix}${folder}/`;
    try {
      const command = new ListObjectsV2Command({ Bucket: this.#bucket, Prefix, Delimiter: '/' });
      const { Contents = [], CommonPrefixes = [] } = await this.#client.send(
        command,
        this.#options,
      );
      return [...Contents.map(({ Key }) => Key!), ...CommonPrefixes.map((one) => one.Prefix!)]
        .map((key) => key.slice(Prefix.length).replace(/\/$/, ''))
        .filter((name) => name !== '');
    } catch (error) {
      throw storeFailed(`${folder} can't be listed in ${this.name}`, error, ADVICE);
    }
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
      throw storeFailed(`${path} can't be removed from ${this.name}`, error, ADVICE);
    }
  }

  close(): void {
    this.#client.destroy();
  }

  /** Gives false if the condition is not met. */
  async #put(path: string, Body: Uint8Array, condition: { IfNoneMatch?: '*' }): Promise<boolean> {
    // The store refuses what does not arrive as it was sent. Buckets with object lock insist on that.
    const ContentMD5 = hash('md5', Body, 'base64');
    try {
      const put = { ...this.#objectAt(path), ...condition, Body, ContentMD5 };
      await this.#client.send(new PutObjectCommand(put), this.#options);
      return true;
    } catch (error) {
      const status = error instanceof S3ServiceException ? error.$metadata.httpStatusCode : 0;
      if (status === PRECONDITION_FAILED && condition.IfNoneMatch !== undefined) return false;
      throw storeFailed(`${path} can't be written to ${this.name}`, error, ADVICE);
    }
  }

  #objectAt(path: string) {
    return { Bucket: this.#bucket, Key: `${this.#prefix}${path}` };
  }
}
