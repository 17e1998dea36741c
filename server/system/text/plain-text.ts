/** A text that was cut ends with this sign. */
const CUT = '…';
/** These are control characters, and characters that some programs take for the end of a line. */
const CONTROL = /[\p{Cc}\u2028\u2029]/gu;

/**
 * Gives valid Unicode of at most `charsMax` UTF-16 units. Texts of others may have any length, and
 * end within a character.
 */
export function shortText(text: string, charsMax: number): string {
  if (text.length <= charsMax) return text.toWellFormed();
  const start = text.slice(0, charsMax - CUT.length);
  // If the cut divides a surrogate pair, its first half is removed as well.
  return `${start.replace(/[\ud800-\udbff]$/, '').toWellFormed()}${CUT}`;
}

/** Gives one line that terminals and log readers take for nothing but text. */
export function shortLine(text: string, charsMax: number): string {
  return shortText(text, charsMax).replace(CONTROL, '\ufffd');
}
