import { isNoteCharacter } from '../../proto/note.ts';

/** Replaces the characters that no note may have. A bundle that nobody has verified can have any. */
export function validText(text: string): string {
  return text.replace(/[^ -~]/gu, (one) => (isNoteCharacter(one.codePointAt(0)!) ? one : '\ufffd'));
}

/** Gives a user's text so that it neither steers a terminal nor turns the rest of its line around. */
export function cellText(text: string): string {
  return validText(text).replace(/\p{Bidi_Control}/gu, '');
}
