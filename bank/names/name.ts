import { BankError } from '../basics/error.ts';

/**
 * Minimum length of an IBAN or account number. Shorter numbers are always account ids, so commands
 * need not look them up as names.
 */
export const NAME_CHARACTERS_MIN = 5;
const NAME_CHARACTERS_MAX = 34;

/** The countries of the IBAN registry (ISO 13616), each with the length of its IBANs. */
const IBAN_LENGTHS: ReadonlyMap<string, number> = new Map(
  `AD24 AE23 AL28 AT20 AZ28 BA20 BE16 BG22 BH22 BI27 BR29 BY28 CH21 CR22 CY28 CZ24 DE22 DJ27 DK18 DO28
  EE20 EG29 ES24 FI18 FK18 FO18 FR27 GB22 GE22 GI23 GL18 GR27 GT28 HN28 HR21 HU28 IE22 IL23 IQ23 IS26
  IT27 JO30 KW30 KZ20 LB28 LC32 LI21 LT20 LU20 LV21 LY25 MC27 MD24 ME22 MK19 MN20 MR27 MT31 MU30 NI28
  NL18 NO15 OM23 PK24 PL28 PS29 PT25 QA29 RO24 RS22 RU33 SA24 SC31 SD18 SE24 SI19 SK24 SM27 SO23 ST25
  SV28 TL23 TN24 TR26 UA29 VA22 VG24 XK20 YE30`
    .split(/\s+/)
    .map((text) => [text.slice(0, 2), Number(text.slice(2))]),
);

/**
 * Normalizes an IBAN or account number to capitals and digits, or returns null if the text can't be
 * one. Ignores spaces, hyphens, case, full-width forms and a leading "IBAN".
 */
export function normalName(text: string): string | null {
  const name = text
    .normalize('NFKC')
    .replace(/^\s*IBAN[\s:]+/i, '')
    .replace(/[\s\p{Cf}]|(?<=\w *)[-\u2010-\u2015](?= *\w)/gu, '');
  const isInRange = name.length >= NAME_CHARACTERS_MIN && name.length <= NAME_CHARACTERS_MAX;
  // A leading 0x marks an account id.
  return isInRange && /^(?!0x)[a-z\d]+$/i.test(name) ? name.toUpperCase() : null;
}

/**
 * Whether a normalized name starts like an IBAN: an IBAN country's code and 2 digits. Does not
 * verify the check digits.
 */
export function isIban(name: string): boolean {
  return /^[A-Z]{2}\d\d/.test(name) && IBAN_LENGTHS.has(name.slice(0, 2));
}

/**
 * Validates an IBAN or account number, and returns its normalized form. Throws `bad_input`, whose
 * message never quotes the text.
 */
export function parseName(field: string, text: string): string {
  const refuse = (why: string) => new BankError('bad_input', `${field}: ${why}`);
  const name = normalName(text);
  if (name === null)
    throw refuse(
      `not an IBAN or account number; write ${NAME_CHARACTERS_MIN} to ${NAME_CHARACTERS_MAX} letters A to Z and digits, with spaces or hyphens if you like, and no 0x in front`,
    );
  if (!isIban(name)) return name;
  const country = name.slice(0, 2);
  const length = IBAN_LENGTHS.get(country)!;
  if (name.length !== length)
    throw refuse(
      `an IBAN of ${country} has ${length} characters, and this has ${name.length}; look for one that is missing or doubled`,
    );
  if (!isValidIban(name))
    throw refuse(
      'the check digits of this IBAN are wrong; look for a mistyped or swapped character',
    );
  return name;
}

export function isValidIban(name: string): boolean {
  if (!isIban(name) || name.length !== IBAN_LENGTHS.get(name.slice(0, 2))) return false;
  const digits = (name.slice(4) + name.slice(0, 4)).replace(
    /[A-Z]/g,
    (letter) => `${Number.parseInt(letter, 36)}`,
  );
  // 00, 01 and 99 leave the same remainders as 97, 98 and 02, but are never issued.
  return BigInt(digits) % 97n === 1n && !/^..(00|01|99)/.test(name);
}
