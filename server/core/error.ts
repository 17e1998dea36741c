/** An error with a stable `code` that callers may act on. The message is for people. */
export class EvenkeelError extends Error {
  readonly code: string;
  /** True only if it is certain that nothing of the request was done. */
  readonly nothingDone: boolean;

  constructor(code: string, message: string, options?: { cause?: unknown; nothingDone?: boolean }) {
    super(message, options);
    this.nothingDone = options?.nothingDone ?? false;
    this.name = 'EvenkeelError';
    this.code = code;
  }
}

/** Returns an error whose message starts with its code, as in `disk_full: the disk …`. */
export function codedError(code: string, text: string): EvenkeelError {
  return new EvenkeelError(code, `${code}: ${text}`);
}
