import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { parseJson } from '../../server/core/json-text.ts';
import type { IssuerSettings } from '../../server/system/config/issuers.ts';
import { readTextFile } from '../../server/system/text/text-file.ts';
import { misuseOnError } from '../terminal/exit.ts';

/**
 * The identity provider flags of `evenkeel init`. They are named like the settings, but their paths
 * refer to this machine.
 */
export type TokenFlags = Omit<IssuerSettings, 'label'>;

/** For each token setting that names a file, the file's name in a server's configuration folder. */
export const TOKEN_FILES = {
  tokenKeysFile: 'token-keys.json',
  tokenKeysCaFile: 'token-keys-ca.crt',
} as const;

const SETTINGS = [
  'tokenIssuer',
  'tokenAudience',
  'tokenKeysUrl',
  'tokenKeysCaFile',
  'tokenKeysFile',
  'tokenNameClaim',
  'tokenGroupsClaim',
  'tokenType',
  'allowIdTokens',
] as const satisfies readonly (keyof TokenFlags)[];

/**
 * Returns the `access` settings for the given token flags, with file paths pointing into the
 * server's `configDir`.
 */
export function tokenSettingsOf(flags: TokenFlags, configDir: string): TokenFlags {
  const files: Partial<Record<string, string>> = TOKEN_FILES;
  const given = SETTINGS.filter((name) => flags[name] !== undefined);
  return Object.fromEntries(
    given.map((name) => [name, name in files ? join(configDir, files[name]!) : flags[name]]),
  );
}

/**
 * Reads and validates the files that the token flags name. Returns their contents by their file
 * names on a server. Throws `MisuseError`.
 */
export function tokenFilesOf({ tokenKeysFile, tokenKeysCaFile }: TokenFlags): Map<string, string> {
  const files = new Map<string, string>();
  if (tokenKeysFile !== undefined)
    files.set(TOKEN_FILES.tokenKeysFile, read('--token-keys-file', tokenKeysFile, checkKeySet));
  if (tokenKeysCaFile !== undefined)
    files.set(TOKEN_FILES.tokenKeysCaFile, read('--token-keys-ca-file', tokenKeysCaFile, checkCas));
  return files;
}

function read(flag: string, file: string, check: (text: string) => void): string {
  return misuseOnError(`${flag} ${file}`, () => {
    const text = readTextFile(file);
    check(text);
    return text;
  });
}

function checkKeySet(text: string): void {
  const { keys } = (parseJson(text) ?? {}) as { keys?: unknown };
  if (!Array.isArray(keys) || keys.length === 0) throw new Error('it is not a JWK set with a key');
  const isSecret = (key: unknown) => ['d', 'k', 'priv'].some((part) => part in Object(key));
  if (keys.some(isSecret)) throw new Error('it holds a secret key: give only the public keys');
}

function checkCas(text: string): void {
  if (text.includes('PRIVATE KEY'))
    throw new Error('it holds a private key: give only the certificates');
  new X509Certificate(text);
}
