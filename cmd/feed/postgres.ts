import { readTextFile } from '../../server/node/text/text-file.ts';
import { postgresTarget } from '../../tools/feed/postgres/target.ts';
import type { OpenTarget } from '../../tools/feed/target.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';

export function preparePostgres(
  address: string,
  { passwordFile }: { readonly passwordFile?: string },
): OpenTarget {
  const url = URL.parse(address);
  // A password with / ? or # would be taken for a host and a database, and shown in their errors.
  if (url === null || `${url.pathname}${url.search}${url.hash}`.includes('@')) {
    throw new MisuseError(
      'the address is not of the form postgres://USER@HOST:PORT/DATABASE: write @ / ? and # in a name as %40 %2F %3F and %23, and give the password by --password-file or PGPASSWORD',
    );
  }
  if (passwordFile !== undefined) url.searchParams.set('password', passwordIn(passwordFile));
  return postgresTarget(url.href);
}

function passwordIn(file: string): string {
  try {
    return readTextFile(file).replace(/\n$/, '');
  } catch (error) {
    throw new MisuseError(`--password-file ${file}: ${(error as Error).message}`, { cause: error });
  }
}
