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
