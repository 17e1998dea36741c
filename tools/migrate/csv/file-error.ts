import { MisuseError } from '../../terminal/exit.ts';

const SHOWN_CHARACTERS_MAX = 40;

/** A file of the old core can't be read as it is. The message begins with the file and its line. */
export class FileError extends MisuseError {
  constructor(path: string, line: number | null, problem: string, options?: ErrorOptions) {
    super(`${path}${line === null ? '' : `:${line}`}: ${problem}`, options);
  }
}

/** Gives a field's value as errors show it: escaped, and cut if it is long. */
export function shown(text: string): string {
  if (text.length <= SHOWN_CHARACTERS_MAX) return JSON.stringify(text);
  return `${JSON.stringify(text.slice(0, SHOWN_CHARACTERS_MAX))} and more`;
}
