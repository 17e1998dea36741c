import { statSync } from 'node:fs';
import { readSmallFile } from '../../../server/system/text/text-file.ts';
import type { Host, PostgresAddress } from './address.ts';

const FIELD = String.raw`((?:\\.|[^\\:])*)`;
const LINE = new RegExp(`^(?!#)${Array(5).fill(FIELD).join(':')}`);

/**
 * Gives the password of the first line of libpq's password file that matches, as in
 * `HOST:PORT:DATABASE:USER:PASSWORD`. Throws if others may read the file.
 */
export function passwordInPassfile(
  { passfile, database, user }: PostgresAddress,
  { name, port }: Host,
): string | undefined {
  const stats = passfile ? statSync(passfile, { throwIfNoEntry: false }) : undefined;
  if (stats === undefined) return undefined;
  if (!stats.isFile() || (stats.mode & 0o077) !== 0)
    throw new Error(`${passfile} must be a file that only its owner may read`);
  const hosts = name.startsWith('/') ? [name, 'localhost'] : [name];
  const wanted = [hosts, [`${port}`], [database], [user]];
  const plain = (field: string) => field.replace(/\\(.)/g, '$1');
  for (const line of readSmallFile(passfile!).toString().split(/\r?\n/)) {
    const fields = LINE.exec(line)?.slice(1);
    if (fields && wanted.every((all, i) => fields[i] === '*' || all.includes(plain(fields[i]!))))
      return plain(fields[4]!);
  }
  return undefined;
}
