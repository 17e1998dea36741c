import { validText } from './text.ts';

/**
 * Spreadsheets run a text that begins like a formula, unless an apostrophe stands before it. Some
 * trim a cell first, and some begin a new one after a semicolon.
 */
export function csvText(chosen: string): string {
  const text = validText(chosen).replace(/(?<=^|;)(?=[\s"]*[=+\-@＝＋－＠])/gu, "'");
  return /[",;]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
