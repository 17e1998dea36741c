import { MisuseError } from '../../terminal/exit.ts';

/** A file of the old core can't be read as it is. The message begins with the file and its line. */
export class FileError extends MisuseError {
  constructor(path: string, line: number | null, problem: string, options?: ErrorOptions) {
    super(`${path}${line === null ? '' : `:${line}`}: ${problem}`, options);
  }
}
