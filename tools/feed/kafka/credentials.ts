import { X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import type { ConnectionOptions, SASLOptions } from '@platformatic/kafka';
import { readSmallFile } from '../../../server/system/text/text-file.ts';
import {
  type KafkaAddress,
  PASSWORD_ADVICE,
  PASSWORD_VARIABLE,
  refuseAddress,
  type Sasl,
  type TlsFiles,
} from './address.ts';

/** Sources of the Kafka password or token: `passwordFile` if it is given, otherwise `env`. */
export interface KafkaSecrets {
  readonly passwordFile?: string | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/**
 * Builds the Kafka client's TLS and SASL options from the files that the address names. Throws
 * `unknown_target` if one can't be used.
 */
export function kafkaCredentials(
  { tls, sasl }: KafkaAddress,
  secrets: KafkaSecrets,
): ConnectionOptions {
  if (sasl === null && secrets.passwordFile !== undefined) {
    refuseAddress('--password-file needs a user in it, as in kafka+tls://USER@HOST:PORT');
  }
  return { ...(tls && { tls: tlsOf(tls) }), ...(sasl && { sasl: saslOf(sasl, secrets) }) };
}

function tlsOf(files: TlsFiles): NonNullable<ConnectionOptions['tls']> {
  const [ca, cert, key] = (['ca', 'cert', 'key'] as const).map((option) => {
    const path = files[option];
    return path === null ? undefined : read(`${option}=`, path);
  });
  // Node accepts a file without certificates as a CA list, and then trusts nobody.
  if (ca !== undefined)
    attempt(`ca=${files.ca} is not a PEM certificate`, () => new X509Certificate(ca));
  const secureContext = attempt('cert and key are not a PEM certificate with its key', () =>
    createSecureContext({ ca, cert, key }),
  );
  return { secureContext };
}

function saslOf({ mechanism, user }: Sasl, { passwordFile, env }: KafkaSecrets): SASLOptions {
  // Each login rereads the file, so that a token can be replaced while the feed runs.
  const password = (): string => {
    if (passwordFile === undefined) {
      return (
        env[PASSWORD_VARIABLE] || refuseAddress(`its login has no password. ${PASSWORD_ADVICE}`)
      );
    }
    const text = read('--password-file ', passwordFile).replace(/\r?\n$/, '');
    return text || refuseAddress(`--password-file ${passwordFile} is empty`);
  };
  password();
  if (mechanism === 'oauthbearer') return { mechanism: 'OAUTHBEARER', token: password };
  const name = mechanism.toUpperCase() as Uppercase<typeof mechanism>;
  return { mechanism: name, username: user, password };
}

function read(option: string, path: string): string {
  return attempt(`${option}${path} can't be read`, () => readSmallFile(path).toString());
}

function attempt<T>(problem: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    return refuseAddress(`${problem} (${(error as Error).message})`);
  }
}
