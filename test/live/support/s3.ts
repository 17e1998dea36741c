import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CreateBucketCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { until } from '../../../live/until.ts';
import { Command } from './command.ts';
import { type Defer, tempFolder } from './defer.ts';
import { freePortRange } from './ports.ts';

export const HAS_S3_SERVER = spawnSync('weed', ['version']).status === 0;

const [accessKeyId, secretAccessKey] = ['evenkeel', 'a secret of this test'];

/**
 * Starts SeaweedFS on loopback, with one bucket. Gives the environment by which a command finds it,
 * and looks nowhere else for credentials.
 */
export async function startS3(defer: Defer, bucket: string): Promise<Record<string, string>> {
  const folder = tempFolder(defer);
  const port = await freePortRange(8);
  const identity = {
    name: 'backup',
    credentials: [{ accessKey: accessKeyId, secretKey: secretAccessKey }],
    actions: ['Admin', 'Read', 'Write', 'List'],
  };
  writeFileSync(join(folder, 's3.json'), JSON.stringify({ identities: [identity] }));
  const ports = ['s3', 'master', 'volume', 'filer'].flatMap((part, i) => [
    `-${part}.port=${port + 2 * i}`,
    `-${part}.port.grpc=${port + 2 * i + 1}`,
  ]);
  const args = [
    ...['server', '-dir=.', '-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-master.telemetry=false'],
    ...['-master.volumeSizeLimitMB=16', '-volume.max=32', '-volume.minFreeSpace=10MiB'],
    ...['-s3', '-s3.config=s3.json', '-s3.port.iceberg=0', ...ports],
  ];
  const server = new Command(defer, args, {}, folder, ['weed']);
  const endpoint = `http://127.0.0.1:${port}`;
  const client = s3ClientOf(endpoint);
  const takesFiles = async () => {
    await client.send(new CreateBucketCommand({ Bucket: bucket })).catch(() => {});
    const put = new PutObjectCommand({ Bucket: bucket, Key: 'other/file', Body: 'of others' });
    return client.send(put).then(
      () => true,
      () => false,
    );
  };
  await until('SeaweedFS to take files', 90_000, takesFiles)
    .catch((cause: unknown) => {
      throw new Error(server.stderr.slice(-2_000), { cause });
    })
    .finally(() => client.destroy());
  return {
    AWS_ENDPOINT_URL: endpoint,
    AWS_ACCESS_KEY_ID: accessKeyId,
    AWS_SECRET_ACCESS_KEY: secretAccessKey,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_PROFILE: '',
  };
}

/** Gives a client of a server that `startS3` has started. */
export function s3ClientOf(endpoint: string): S3Client {
  return new S3Client({
    endpoint,
    credentials: { accessKeyId, secretAccessKey },
    region: 'us-east-1',
    forcePathStyle: true,
    maxAttempts: 1,
  });
}
