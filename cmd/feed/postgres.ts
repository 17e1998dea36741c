import { readTextFile } from '../../server/system/text/text-file.ts';
import { postgresTarget } from '../../tools/feed/postgres/target.ts';
import type { OpenTarget } from '../../tools/feed/target.ts';
import { MisuseError, misuseOnError } from '../../tools/terminal/exit.ts';

export function preparePostgres(
  address: string,
  { passwordFile }: { readonly passwordFile?: string },
): OpenTarget {
  // A password containing / ? or # would be parsed as host and database, and leak into errors.
  if (/^\w+:\/\/[^/?#]*[/?#].*@/s.test(address)) {
    throw new MisuseError(
      'the address is not of the form postgres://USER@HOST:PORT/DATABASE: write @ / ? and # in a name as %40 %2F %3F and %23, and give the password by --password-file or PGPASSWORD',
    );
  }
  const password = passwordFile === undefined ? undefined : () => passwordIn(passwordFile);
  // Read the file once now, to fail early.
  password?.();
  const warned = new Set<string>();
  const onWarning = (text: string) => {
    if (!warned.has(text)) console.error(`warning: ${text}`);
    warned.add(text);
  };
  return postgresTarget(address, { password, onWarning });
}

function passwordIn(file: string): string {
  return misuseOnError(`--password-file ${file}`, () => readTextFile(file).replace(/\n$/, ''));
}
