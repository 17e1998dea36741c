import { MisuseError } from '../../terminal/exit.ts';

const SHOWN_CHARACTERS_MAX = 40;

/**
 * An input file can't be read, or its content is invalid. The message begins with the file's path
 * and, if known, the line.
 */
export class FileError extends MisuseError {
  constructor(path: string, line: number | null, problem: string, options?: ErrorOptions) {
    super(`${path}${line === null ? '' : `:${line}`}: ${problem}`, options);
  }
}

/** Formats a cell's value for an error message: quoted, escaped, and truncated if it is long. */
export function shown(text: string): string {
  if (text.length <= SHOWN_CHARACTERS_MAX) return JSON.stringify(text);
  return `${JSON.stringify(text.slice(0, SHOWN_CHARACTERS_MAX))} and more`;
}
