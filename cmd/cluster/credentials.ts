import type { Command } from 'commander';
import { ClientTls } from '../../client/connection/tls.ts';
import { readTextFile } from '../../server/system/text/text-file.ts';
import type { UserCredentials } from '../../tools/cluster/user-calls.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { type ClientFile, readClientFile } from './client-file.ts';

export interface CredentialFlags {
  readonly tlsCa?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsServerName?: string;
  readonly tokenFile?: string;
}

export function withCredentials(command: Command): Command {
  return command
    .option('--tls-ca <file>', 'use TLS, and trust servers signed by the CAs in this file')
    .option('--tls-cert <file>', 'your client certificate')
    .option('--tls-key <file>', 'your private key (default: read from the certificate file)')
    .option(
      '--tls-server-name <name>',
      'the name to expect in server certificates (default: the host of the address)',
    )
    .option('--token-file <file>', 'a file with your JWT; it is read again when the token expires');
}

/**
 * Builds the client's credentials from the flags, falling back to the file that EVENKEEL_CLIENT
 * names. Any TLS or token setting turns TLS on. Throws `MisuseError` for unusable files.
 */
export function clientCredentials(
  flags: CredentialFlags,
  { EVENKEEL_CLIENT: path = '' }: Readonly<Record<string, string | undefined>> = process.env,
): UserCredentials {
  const file: Partial<ClientFile> = path === '' ? {} : readClientFile(path);
  const cluster = file.clusterId === undefined ? {} : { clusterId: file.clusterId };
  const given = { certFile: flags.tlsCert, keyFile: flags.tlsKey, tokenFile: flags.tokenFile };
  // Take the identity wholly from the flags or wholly from the file. Otherwise the file's token
  // would override a certificate given by flag.
  const { certFile, keyFile, tokenFile } = hasAny(given)
    ? given
    : { ...file.tls, tokenFile: file.tokenFile };
  const tls = {
    caFile: flags.tlsCa ?? file.tls?.caFile,
    serverName: flags.tlsServerName ?? file.tls?.serverName,
    certFile,
    keyFile: keyFile ?? certFile,
  };
  if (!hasAny(tls) && tokenFile === undefined && file.tls === undefined) return cluster;
  const token = tokenFile === undefined ? undefined : () => readToken(tokenFile);
  try {
    new ClientTls(tls).context();
    token?.();
  } catch (cause) {
    throw new MisuseError((cause as Error).message.replace(/^\[\w+\] /, ''), { cause });
  }
  return { tls, token, ...cluster };
}

function hasAny(values: object): boolean {
  return Object.values(values).some((value) => value !== undefined);
}

function readToken(file: string): string {
  const text = readTextFile(file).trim();
  if (/^[\w.~+/=-]+$/.test(text)) return text;
  throw new Error(
    `${file} must hold one token and nothing else, and be a file that can be read again, not a pipe`,
  );
}
