// Detects mistyped IBANs. A typo in the first 4 characters makes an IBAN look like an ordinary
// account number, which has no check digits.
import { BankError } from '../basics/error.ts';
import { isIban, isValidIban } from './name.ts';

const CHARACTERS = Array.from('ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789');
const LOOKALIKES = ['O0', 'I1', 'L1', 'Z2', 'S5', 'G6', 'B8'];
const PRINTED = /^\s*\w{3,5}(?:\s\w{4}){2,}(?:\s\w{1,3})?\s*$/;

/**
 * Throws `bad_input` if an account number that is about to be registered is probably a mistyped
 * IBAN: it becomes a valid IBAN when a typo in its first 4 characters is corrected. 1 in 97 would
 * by chance, so those characters must include a letter, and arbitrary edits are tried only if
 * `text` is written in groups of 4. `name` is `text` normalized.
 */
export function assertNoMistypedIban(field: string, text: string, name: string): void {
  if (isIban(name)) return;
  const typed = text.normalize('NFKC');
  const meant = [
    name.replace(/^IBAN/, ''),
    ...lookalikesOf(name),
    ...swapsOf(name),
    ...(PRINTED.test(typed) ? editsOf(name) : []),
  ];
  const isSlip = /[A-Z]/.test(name.slice(0, 4)) && meant.some(isValidIban);
  if (!isSlip && !/^\s*IBAN[\s:]/i.test(typed)) return;
  throw new BankError(
    'bad_input',
    `${field}: this looks like an IBAN, but does not begin with a country and two digits; look for a mistyped character, such as O for 0, or write an account number without spaces`,
  );
}

/**
 * Returns candidate IBANs with look-alike characters corrected, so that the name starts with 2
 * letters and 2 digits. The second candidate also replaces O by 0 in the rest.
 */
function lookalikesOf(name: string): string[] {
  const mended = name.replace(/./g, (character, at: number) => {
    const pair = LOOKALIKES.find((one) => one.includes(character));
    return at >= 4 || pair === undefined ? character : pair[at < 2 ? 0 : 1]!;
  });
  return [mended, mended.slice(0, 4) + mended.slice(4).replaceAll('O', '0')];
}

function swapsOf(name: string): string[] {
  return [0, 1, 2, 3].map(
    (at) => name.slice(0, at) + name[at + 1]! + name[at]! + name.slice(at + 2),
  );
}

function editsOf(name: string): string[] {
  return [0, 1, 2, 3].flatMap((at) => {
    const [head, tail] = [name.slice(0, at), name.slice(at)];
    const changed = CHARACTERS.flatMap((one) => [head + one + tail, head + one + tail.slice(1)]);
    return [head + tail.slice(1), ...changed];
  });
}
