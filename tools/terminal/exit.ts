import { constants } from 'node:os';

/** Exit code for a valid request that failed or had a negative result. */
export const EXIT_FAILED = 1;
/** Exit code for wrong usage, such as an invalid flag, file or number. Nothing was done. */
export const EXIT_MISUSE = 2;
/**
 * Exit code of a server whose cluster was replaced by a disaster promotion. A process supervisor
 * must not restart it.
 */
export const EXIT_SUPERSEDED = 78;

/** Wrong usage of a command, which prints only the message and exits with `EXIT_MISUSE`. */
export class MisuseError extends Error {
  override readonly name = 'MisuseError';
}

/**
 * Runs `work`, which processes user input, and rethrows any error as a `MisuseError` prefixed with
 * `what`.
 */
export function misuseOnError<T>(what: string, work: () => T): T {
  try {
    return work();
  } catch (cause) {
    throw new MisuseError(`${what}: ${(cause as Error).message}`, { cause });
  }
}

/** Runs `read`, which reads a key or file that the user named, and rethrows as `MisuseError`. */
export async function asMisuse<T>(read: () => Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (error) {
    throw new MisuseError((error as Error).message, { cause: error });
  }
}

/**
 * Machine-readable details of a command's error, besides its message. See
 * docs/develop/scripting.md.
 */
export interface ErrorFacts {
  /**
   * The error code, which must stay stable because scripts rely on it. The default is the cause's
   * code.
   */
  readonly code?: string | undefined;
  /** Advice on what to do, printed on a separate line. */
  readonly hint?: string | undefined;
  readonly accountIds?: readonly bigint[];
  readonly transferId?: bigint;
  /** Id of the pending transfer that was to be posted or voided. */
  readonly pendingId?: bigint | undefined;
}

/**
 * A command's negative result. The command prints the message and the hint, and exits with
 * `EXIT_FAILED`.
 */
export class FailedError extends Error {
  override readonly name = 'FailedError';
  readonly facts: ErrorFacts;

  constructor(message: string, { cause, ...facts }: ErrorFacts & { cause?: unknown } = {}) {
    super(message, { cause });
    this.facts = facts;
  }
}

/** A signal ended the command before it had a result. */
export class InterruptedError extends Error {
  override readonly name = 'InterruptedError';
  readonly code = 'interrupted';
  /**
   * 128 plus the signal's number, as shells report a signal. No result of a command uses such a
   * code.
   */
  readonly exitCode: number;

  constructor(signal: NodeJS.Signals) {
    super('interrupted');
    this.exitCode = 128 + constants.signals[signal];
  }
}
