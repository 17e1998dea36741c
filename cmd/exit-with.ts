import { CommanderError } from 'commander';
import { BankError } from '../bank/basics/error.ts';
import { formatId } from '../client/id.ts';
import { jsonReplacer } from '../client/json.ts';
import { PlanError } from '../sim/plan/error.ts';
import {
  type ErrorFacts,
  EXIT_FAILED,
  EXIT_MISUSE,
  FailedError,
  InterruptedError,
  MisuseError,
} from '../tools/terminal/exit.ts';

/** Every error that is written for people begins with this. */
export const ERROR_PREFIX = 'evenkeel: ';

/**
 * Ends the command on an error with a line that a person can act on, or with a line of JSON. Only a
 * bug of our own is shown with its stack.
 */
export function exitWith(error: unknown, json = false): void {
  // Commander's errors for help and version mean success.
  if (error instanceof CommanderError && error.exitCode === 0) {
    process.exitCode = 0;
    return;
  }
  process.exitCode = exitCodeOf(error);
  if (json) {
    console.error(errorJson(error));
  } else if (!(error instanceof CommanderError)) {
    const { hint } = factsOf(error);
    console.error(`${ERROR_PREFIX}${textOf(error)}${hint === undefined ? '' : `\n${hint}`}`);
  }
}

/** Describes an error to programs, on one line. */
export function errorJson(error: unknown): string {
  const { hint, accountIds = [], transferId, pendingId } = factsOf(error);
  const described = {
    code: codeOf(error),
    // The client begins its messages with their code, and commander with this word.
    message: textOf(error).replace(/^(\[\w+\]|error:) /, ''),
    hint,
    accountIds: accountIds.length === 0 ? undefined : accountIds.map(formatId),
    transferId,
    pendingId,
  };
  return JSON.stringify({ error: described }, jsonReplacer);
}

function exitCodeOf(error: unknown): number {
  if (error instanceof InterruptedError) return error.exitCode;
  if (error instanceof BankError && error.code === 'bad_input') return EXIT_MISUSE;
  return isMisuse(error) ? EXIT_MISUSE : EXIT_FAILED;
}

function isMisuse(error: unknown): boolean {
  return (
    error instanceof MisuseError || error instanceof PlanError || error instanceof CommanderError
  );
}

function factsOf(error: unknown): ErrorFacts {
  return error instanceof FailedError ? error.facts : {};
}

/** Servers begin the text of a refusal with its reason, as in `member_exists: server 1 is...`. */
const REASON = /^(?:\[\w+\] )?([a-z]+(?:_[a-z]+)+|unauthenticated): /;

function codeOf(error: unknown): string {
  if (isMisuse(error)) return 'wrong_usage';
  if (!(error instanceof Error)) return 'internal_error';
  const known = factsOf(error).code ?? REASON.exec(error.message)?.[1];
  if (known !== undefined) return known;
  if ('code' in error && typeof error.code === 'string') return error.code;
  if (!(error instanceof FailedError)) return 'internal_error';
  return error.cause instanceof Error ? codeOf(error.cause) : 'failed';
}

function textOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error instanceof BankError) return `[${error.code}] ${error.message}`;
  // An error of our own says all that is needed. Any other is a bug, and its stack helps to find
  // it.
  const ours = 'code' in error || error instanceof MisuseError || error instanceof FailedError;
  return ours ? error.message : (error.stack ?? error.message);
}
