import { validText } from './text.ts';

/**
 * Escapes untrusted text as a CSV cell, guarding against formula injection: an apostrophe is put
 * before anything that begins like a formula. That includes after spaces and after a semicolon,
 * because some spreadsheets trim cells or split them there.
 */
export function csvText(untrusted: string): string {
  const text = validText(untrusted).replace(/(?<=^|;)(?=[\s"]*[=+\-@＝＋－＠])/gu, "'");
  return /[",;]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
