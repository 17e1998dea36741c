import { readFileSync } from 'node:fs';
import { Agent as HttpAgent } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import { getCACertificates } from 'node:tls';
import type { PutObjectCommandInput, S3ClientConfig } from '@aws-sdk/client-s3';
import { loadConfig, NODE_REGION_CONFIG_FILE_OPTIONS } from '@smithy/core/config';
import { proxyEnv } from '../net/proxy.ts';
import { badStore } from './store.ts';

const CONNECT_MS_MAX = 10_000;
const IDLE_TIMEOUT_MS = 60_000;
const TRIES = 5;
const STYLES = ['auto', 'path', 'virtual'] as const;
const ENCRYPTIONS = ['AES256', 'aws:kms', 'aws:kms:dsse'] as const;

export interface S3Settings {
  readonly client: S3ClientConfig;
  /** The server-side encryption options for each object that is written. */
  readonly put: Pick<PutObjectCommandInput, 'ServerSideEncryption' | 'SSEKMSKeyId'>;
}

/**
 * Reads the S3 settings that the AWS SDK doesn't pick up by itself, from the environment and then
 * the AWS profile. Throws `bad_store`.
 */
export async function s3Settings(): Promise<S3Settings> {
  const { env } = process;
  const isOtherStore = Boolean(env.AWS_ENDPOINT_URL_S3 || env.AWS_ENDPOINT_URL);
  // Stores other than Amazon's seldom have regions, or a host name per bucket.
  const region =
    env.AWS_REGION ||
    env.AWS_DEFAULT_REGION ||
    (await ofProfile('region')) ||
    (isOtherStore ? 'us-east-1' : undefined);
  const style = oneOf(
    'AWS_S3_ADDRESSING_STYLE or addressing_style',
    env.AWS_S3_ADDRESSING_STYLE || (await ofProfile('s3.addressing_style')) || 'auto',
    STYLES,
  );
  const caFile = env.AWS_CA_BUNDLE || (await ofProfile('ca_bundle'));
  return {
    client: {
      ...(region !== undefined && { region }),
      forcePathStyle: style === 'auto' ? isOtherStore : style === 'path',
      // Many of them don't support the newer checksums either. A backup's manifest has its own.
      requestChecksumCalculation: isOtherStore ? 'WHEN_REQUIRED' : 'WHEN_SUPPORTED',
      maxAttempts: TRIES,
      requestHandler: {
        connectionTimeout: CONNECT_MS_MAX,
        socketTimeout: IDLE_TIMEOUT_MS,
        ...agentsOf(caFile),
      },
    },
    put: encryptionOf(env.AWS_S3_SSE, env.AWS_S3_SSE_KMS_KEY_ID),
  };
}

/**
 * Returns HTTP agents for a custom CA or proxy, or none if neither is set. Given options instead of
 * agents, the SDK would drop both for large uploads.
 */
function agentsOf(caFile?: string): { httpAgent?: HttpAgent; httpsAgent?: HttpsAgent } {
  const ca = caFile === undefined ? undefined : [...getCACertificates(), readCas(caFile)];
  try {
    // The SDK's own timeouts don't close the connection to a proxy that never answers.
    const options = { keepAlive: true, proxyEnv: proxyEnv(), timeout: IDLE_TIMEOUT_MS };
    if (ca === undefined && options.proxyEnv === undefined) return {};
    return { httpAgent: new HttpAgent(options), httpsAgent: new HttpsAgent({ ...options, ca }) };
  } catch (error) {
    throw badStore((error as Error).message);
  }
}

function ofProfile(name: string): Promise<string | undefined> {
  return loadConfig<string | undefined>(
    {
      environmentVariableSelector: () => undefined,
      configFileSelector: (profile) => profile[name],
      default: undefined,
    },
    NODE_REGION_CONFIG_FILE_OPTIONS,
  )();
}

function encryptionOf(given = '', SSEKMSKeyId = ''): S3Settings['put'] {
  if (given === '' && SSEKMSKeyId === '') return {};
  const ServerSideEncryption = oneOf('AWS_S3_SSE', given || 'aws:kms', ENCRYPTIONS);
  if (SSEKMSKeyId === '') return { ServerSideEncryption };
  if (ServerSideEncryption !== 'AES256') return { ServerSideEncryption, SSEKMSKeyId };
  throw badStore('AWS_S3_SSE=AES256 takes no AWS_S3_SSE_KMS_KEY_ID; unset one of them');
}

function oneOf<T extends string>(name: string, value: string, allowed: readonly T[]): T {
  if (allowed.includes(value as T)) return value as T;
  throw badStore(`${name} is '${value}'; set it to one of ${allowed.join(', ')}`);
}

function readCas(file: string): Buffer {
  const todo = 'set AWS_CA_BUNDLE or ca_bundle to a file of certificates in PEM';
  let bytes: Buffer;
  try {
    bytes = readFileSync(file);
  } catch (error) {
    throw badStore(`${file} can't be read: ${(error as Error).message}; ${todo}`);
  }
  if (bytes.includes('CERTIFICATE-----')) return bytes;
  throw badStore(`${file} holds no certificate; ${todo}`);
}
