/** The suffix of a truncated text. */
const ELLIPSIS = '…';
/** Control characters, and the Unicode separators that some programs treat as line ends. */
const CONTROL = /[\p{Cc}\u2028\u2029]/gu;

/**
 * Truncates untrusted text to at most `charsMax` UTF-16 code units, and replaces lone surrogates.
 */
export function shortText(text: string, charsMax: number): string {
  if (text.length <= charsMax) return text.toWellFormed();
  const start = text.slice(0, charsMax - ELLIPSIS.length);
  // If the truncation splits a surrogate pair, remove its first half too.
  return `${start.replace(/[\ud800-\udbff]$/, '').toWellFormed()}${ELLIPSIS}`;
}

/**
 * Truncates untrusted text and replaces its control characters, so that it is safe as one line in a
 * terminal or log.
 */
export function shortLine(text: string, charsMax: number): string {
  return shortText(text, charsMax).replace(CONTROL, '\ufffd');
}
