import { parentPort } from 'node:worker_threads';
import { installResolver } from '../system/net/install-resolver.ts';
import { S3Objects } from './s3-objects.ts';
import type { BucketRequest, BucketResponse } from './thread.ts';

installResolver();
const objects = new S3Objects();
const port = parentPort!;

port.on('message', ({ id, url, name, text }: BucketRequest) => {
  const request = text === undefined ? objects.read(url, name) : objects.create(url, name, text);
  request.then(
    (result) => port.postMessage({ id, result } satisfies BucketResponse),
    ({ message }: Error) => port.postMessage({ id, problem: message } satisfies BucketResponse),
  );
});
