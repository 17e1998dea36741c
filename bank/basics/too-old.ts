import { ClientError } from '../../client/index.ts';
import { BankError } from './error.ts';

/** A newer server refuses by this code for the sake of an older one, which itself names a field. */
export function isTooOld(error: unknown): boolean {
  return error instanceof ClientError && /release_too_old|unknown field/.test(error.message);
}

/** Gives a handler that turns such a refusal into `release_too_old`. */
export function tooOldFor(field: string): (error: unknown) => never {
  return (error) => {
    if (!isTooOld(error)) throw error;
    throw new BankError(
      'release_too_old',
      `${field}: a server is of an older release, which can't keep this; upgrade all servers, and ask again`,
    );
  };
}
