import { ClientError } from '../../client/index.ts';
import { BankError } from './error.ts';

/**
 * Gives a handler that turns a refusal for the sake of an older server into `release_too_old`. A newer
 * server names that code, and the older one itself an unknown field.
 */
export function tooOldFor(field: string): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof ClientError) || !/release_too_old|unknown field/.test(error.message))
      throw error;
    throw new BankError(
      'release_too_old',
      `${field}: a server is of an older release, which can't keep this; upgrade all servers, and ask again`,
    );
  };
}
