import { Option } from 'commander';
import { readTextFile } from '../../server/system/text/text-file.ts';
import {
  type GivenKey,
  type Identities,
  identitiesOf,
  type Recipients,
  recipientsOf,
} from '../../tools/backup/keys.ts';
import { asMisuse } from '../../tools/terminal/exit.ts';
import { addValue } from '../../tools/terminal/parse.ts';

export interface RecipientFlags {
  readonly recipient?: readonly string[];
  readonly recipientsFile?: readonly string[];
}

export interface IdentityFlags {
  readonly identity?: readonly string[];
}

/** Returns an optional, repeatable option whose values are collected in an array. */
const repeated = (flags: string, description: string): Option =>
  new Option(flags, `${description}; repeatable`).argParser(addValue);

export const identityOption = (): Option =>
  repeated('--identity <file>', "secret keys of an encrypted backup, as 'age-keygen' writes them");

export const recipientOptions = (): Option[] => [
  repeated(
    '--recipient <key>',
    'encrypt to this age public key, age1... (default: the keys in EVENKEEL_RECIPIENTS)',
  ),
  repeated('--recipients-file <file>', 'encrypt to the public keys in this file, one a line'),
];

/** Returns the public keys of the flags, or else those of EVENKEEL_RECIPIENTS, or undefined if there are none. */
export async function recipientsIn(flags: RecipientFlags): Promise<Recipients | undefined> {
  const { recipientsFile = [] } = flags;
  const isFromFlags = (flags.recipient ?? flags.recipientsFile) !== undefined;
  const source = isFromFlags ? '--recipient' : 'EVENKEEL_RECIPIENTS, key';
  const recipient = isFromFlags
    ? (flags.recipient ?? [])
    : (process.env.EVENKEEL_RECIPIENTS?.match(/[^\s,]+/g) ?? []);
  if (recipient.length + recipientsFile.length === 0) return undefined;
  return asMisuse(() =>
    recipientsOf([
      ...recipient.map((key, i) => ({ key, source: `${source} number ${i + 1}` })),
      ...recipientsFile.flatMap((file) => keysIn('--recipients-file', file)),
    ]),
  );
}

export async function identitiesIn({ identity }: IdentityFlags): Promise<Identities | undefined> {
  if (identity === undefined) return undefined;
  return asMisuse(() => identitiesOf(identity.flatMap((file) => keysIn('--identity', file))));
}

/**
 * Reads a key file as `age` does: one key per line, skipping blank lines and lines that begin with
 * `#`.
 */
function keysIn(flag: string, file: string): GivenKey[] {
  // If a secret key was typed in place of the file name, no error message may echo it.
  if (/AGE-SECRET-KEY-/i.test(file)) throw new Error(`${flag} takes a file, not the key itself`);
  const keys = readTextFile(file)
    .split('\n')
    .map((line, i) => ({ key: line.trim(), source: `${flag} ${file}, line ${i + 1}` }))
    .filter(({ key }) => key !== '' && !key.startsWith('#'));
  if (keys.length === 0) throw new Error(`${flag} ${file} holds no key`);
  return keys;
}
