import { hash } from 'node:crypto';
import {
  GetObjectCommand,
  NoSuchKey,
  PutObjectCommand,
  paginateListObjectsV2,
  S3Client,
} from '@aws-sdk/client-s3';
import { type Store, storeFailed } from './store.ts';

const CONNECT_MS_MAX = 10_000;
const SILENCE_MS_MAX = 60_000;
const TRIES = 5;
const ADVICE =
  'see that the bucket exists, and that AWS_ENDPOINT_URL, AWS_REGION and the credentials are right';

/** Keeps a backup in a bucket. Address and credentials are found as all of AWS's tools find them. */
export class S3Store implements Store {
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

  async put(path: string, bytes: Uint8Array): Promise<void> {
    // The store refuses what does not arrive as it was sent. Buckets with object lock insist on that.
    const ContentMD5 = hash('md5', bytes, 'base64');
    try {
      const command = new PutObjectCommand({ ...this.#objectAt(path), Body: bytes, ContentMD5 });
      await this.#client.send(command, this.#options);
    } catch (error) {
      throw storeFailed(`${path} can't be written to ${this.name}`, error, ADVICE);
    }
  }

  close(): void {
    this.#client.destroy();
  }

  #objectAt(path: string) {
    return { Bucket: this.#bucket, Key: `${this.#prefix}${path}` };
  }
}
