import { isNoteCharacter } from '../../proto/note.ts';

/**
 * Replaces the characters that are not allowed in a transfer note by U+FFFD. An unverified audit
 * bundle may contain any.
 */
export function validText(text: string): string {
  return text.replace(/[^ -~]/gu, (one) => (isNoteCharacter(one.codePointAt(0)!) ? one : '\ufffd'));
}

/**
 * Sanitizes untrusted text for display, so that it can neither control a terminal nor change the
 * text direction of its line.
 */
export function cellText(text: string): string {
  return validText(text).replace(/\p{Bidi_Control}/gu, '');
}
