import { SUPERVISOR } from '../../tools/local/certificates.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';

/** The files of others lie in the same folder. */
const TAKEN = new RegExp(`^(ca|server-\\d+|${SUPERVISOR})$`, 'i');

/** Takes one more `--administrator` of `up` or `init`: a common name that files are named after. */
export function addAdministrator(text: string, names: readonly string[] = []): string[] {
  const name = text.replace(/^cert:/, '');
  if (!/^[\p{L}\p{N}][\p{L}\p{N}.@_-]{0,63}$/u.test(name)) {
    throw new MisuseError(
      `--administrator takes up to 64 letters, digits and .@_- such as ann, got '${text}'`,
    );
  }
  if (TAKEN.test(name) || names.some((other) => other.toLowerCase() === name.toLowerCase())) {
    throw new MisuseError(`--administrator: the name ${name} is taken: choose another`);
  }
  return [...names, name];
}
