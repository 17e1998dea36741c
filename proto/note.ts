/**
 * What a note may hold. Client and server both check it, and refuse with the same words. A refusal
 * never quotes the note, because logs may keep it and could not be erased.
 */

/** The most characters (Unicode code points) of each text. */
export const NOTE_CHARACTERS_MAX = {
  reference: 35,
  text: 140,
  partyName: 140,
  partyAccount: 34,
} as const;
export const NOTE_PAIRS_MAX = 8;
/** All texts, keys and values of a note together have at most so many bytes of UTF-8. */
export const NOTE_BYTES_MAX = 1_024;

/** An IBAN is printed in groups of four. If it is too long in that form, it is stored without spaces. */
export function storedPartyAccount(text: string): string {
  return Array.from(text).length > NOTE_CHARACTERS_MAX.partyAccount
    ? text.replace(/\p{Zs}/gu, '')
    : text;
}

/**
 * False for control characters, for those that break a line or override the direction of writing,
 * and for what XML can't hold.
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

export const NoteRefusal = {
  character: (code: number, place: number): string =>
    `character ${place} is U+${code.toString(16).toUpperCase().padStart(4, '0')}; ` +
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
