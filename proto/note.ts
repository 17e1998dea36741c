/**
 * The limits of a transfer note (remittance data). Client and server both check them, and refuse
 * with the same messages. A message never quotes the note, because logs may keep it and can't be
 * erased.
 */

/** The maximum length of each text field of a transfer note, in Unicode code points. */
export const NOTE_CHARACTERS_MAX = {
  reference: 35,
  text: 140,
  partyName: 140,
  partyAccount: 34,
} as const;
export const NOTE_PAIRS_MAX = 8;
/** The maximum UTF-8 size of a transfer note: all its texts, keys and values together. */
export const NOTE_BYTES_MAX = 1_024;

/**
 * Returns a counterparty's account number as it is stored: without spaces if it is too long with
 * them, as an IBAN printed in groups of 4 may be.
 */
export function storedPartyAccount(text: string): string {
  return Array.from(text).length > NOTE_CHARACTERS_MAX.partyAccount
    ? text.replace(/\p{Zs}/gu, '')
    : text;
}

/**
 * Whether a code point is allowed in a transfer note. Control characters, line breaks,
 * bidirectional overrides and characters that XML can't hold are not.
 */
export function isNoteCharacter(code: number): boolean {
  if (code < 0xa0) return code >= 0x20 && code < 0x7f;
  if (code < 0x2028) return true;
  if (code <= 0x202e || (code >= 0x2066 && code <= 0x2069)) return false;
  return (code < 0xd800 || code > 0xdfff) && code !== 0xfffe && code !== 0xffff;
}

/** True if the number YYYYMMDD is a date from the year 1 to 9999. */
export function isValueDay(date: number): boolean {
  const [year, month, day] = [Math.floor(date / 10_000), Math.floor(date / 100) % 100, date % 100];
  const isLeap = year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0);
  const days = month === 2 && isLeap ? 29 : (MONTH_DAYS[month - 1] ?? 0);
  return year >= 1 && year <= 9999 && day >= 1 && day <= days;
}

const MONTH_DAYS = [31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

/** The error messages for an invalid transfer note. */
export const NoteRefusal = {
  character: (code: number, position: number): string =>
    `character ${position} is U+${code.toString(16).toUpperCase().padStart(4, '0')}; ` +
    'remove line breaks, control characters and invalid characters',
  characters: (count: number, max: number): string =>
    `${count} characters, at most ${max}; shorten it`,
  bytes: (count: number): string =>
    `${count} bytes of UTF-8 in all, at most ${NOTE_BYTES_MAX}; shorten its texts or metadata`,
  pairs: `more than ${NOTE_PAIRS_MAX} pairs; leave some out`,
  emptyKey: 'a key is empty; give each pair a key',
  valueDay: 'not a date; write it as YYYY-MM-DD, such as 2026-01-31',
  erased: 'set by the ledger; leave it out',
} as const;
