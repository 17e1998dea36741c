import { readTextFile } from '../../server/system/text/text-file.ts';
import { postgresTarget } from '../../tools/feed/postgres/target.ts';
import type { OpenTarget } from '../../tools/feed/target.ts';
import { MisuseError, misuseOnError } from '../../tools/terminal/exit.ts';

export function preparePostgres(
  address: string,
  { passwordFile }: { readonly passwordFile?: string },
): OpenTarget {
  // A password with / ? or # would be taken for a host and a database, and shown in their errors.
  if (/^\w+:\/\/[^/?#]*[/?#].*@/s.test(address)) {
    throw new MisuseError(
      'the address is not of the form postgres://USER@HOST:PORT/DATABASE: write @ / ? and # in a name as %40 %2F %3F and %23, and give the password by --password-file or PGPASSWORD',
    );
  }
  const password = passwordFile === undefined ? undefined : () => passwordIn(passwordFile);
  // A wrong file is told at once.
  password?.();
  const told = new Set<string>();
  const onWarning = (text: string) => {
    if (!told.has(text)) console.error(`warning: ${text}`);
    told.add(text);
  };
  return postgresTarget(address, { password, onWarning });
}

function passwordIn(file: string): string {
  return misuseOnError(`--password-file ${file}`, () => readTextFile(file).replace(/\n$/, ''));
}
