import { constants } from 'node:os';

/** The request was understood, but its result is negative or it failed. */
export const EXIT_FAILED = 1;
/** A flag, a file or a number is wrong, and nothing was done. */
export const EXIT_MISUSE = 2;
/** The server's cluster has a successor, so a supervisor must not start it again. */
export const EXIT_SUPERSEDED = 78;

/** The command was used wrongly. It exits with EXIT_MISUSE and the message alone. */
export class MisuseError extends Error {
  override readonly name = 'MisuseError';
}

/** Runs `work` on something that the user gave, and reports any failure as wrong usage of `what`. */
export function misuseOnError<T>(what: string, work: () => T): T {
  try {
    return work();
  } catch (cause) {
    throw new MisuseError(`${what}: ${(cause as Error).message}`, { cause });
  }
}

/** What programs learn of an error besides its text: docs/develop/scripting.md. */
export interface ErrorFacts {
  /** Scripts rely on this, so it never changes. The default is the code of the cause. */
  readonly code?: string | undefined;
  /** Says what to do. People see it on a line of its own. */
  readonly hint?: string | undefined;
  readonly accountIds?: readonly bigint[];
  readonly transferId?: bigint;
  /** The pending transfer that was to be posted or voided. */
  readonly pendingId?: bigint | undefined;
}

/** The result is negative. The command exits with EXIT_FAILED, the message and the hint. */
export class FailedError extends Error {
  override readonly name = 'FailedError';
  readonly facts: ErrorFacts;

  constructor(message: string, { cause, ...facts }: ErrorFacts & { cause?: unknown } = {}) {
    super(message, { cause });
    this.facts = facts;
  }
}

/** A signal has ended the command before it had a result. */
export class InterruptedError extends Error {
  override readonly name = 'InterruptedError';
  readonly code = 'interrupted';
  /** Shells tell of a signal by this code, which no verdict has. */
  readonly exitCode: number;

  constructor(signal: NodeJS.Signals) {
    super('interrupted');
    this.exitCode = 128 + constants.signals[signal];
  }
}
