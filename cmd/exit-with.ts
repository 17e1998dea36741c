import { CommanderError } from 'commander';
import { BankError } from '../bank/basics/error.ts';
import { formatId } from '../client/id.ts';
import { jsonReplacer } from '../client/json.ts';
import {
  type ErrorFacts,
  EXIT_FAILED,
  EXIT_MISUSE,
  FailedError,
  InterruptedError,
  MisuseError,
} from '../tools/terminal/exit.ts';

/**
 * Prints an error, as text with a hint or as one line of JSON, and sets `process.exitCode`. It does
 * not end the process. `path` names the command, such as `['account', 'create']`.
 */
export function exitWith(error: unknown, json = false, path: readonly string[] = []): void {
  // Commander also throws after `--help` and `--version`, with exit code 0.
  if (error instanceof CommanderError && error.exitCode === 0) {
    process.exitCode = 0;
    return;
  }
  // A request that awaits a second person's approval exits non-zero too. Otherwise a script would
  // continue as if the change were made, and for example stop a server that is still a member.
  process.exitCode = exitCodeOf(error);
  const request = waitingRequestOf(error);
  const isHelpShown = error instanceof CommanderError && error.code === 'commander.help';
  if (json) console.error(errorJson(error));
  else if (request !== undefined) console.log(waitingText(request, path));
  else if (!isHelpShown) console.error(errorText(error, path));
}

/** Formats an error for people: `evenkeel: CODE: CAUSE`, followed by indented hint lines. */
export function errorText(error: unknown, path: readonly string[] = []): string {
  const code = codeOf(error);
  const hint = factsOf(error).hint ?? defaultHint(error, code, path);
  const first = `evenkeel: ${specificCodeOf(error, code)}: ${causeOf(error, code)}`;
  return [first, ...(hint?.split('\n') ?? [])].join('\n  ');
}

/**
 * Matches a server's error codes where the client quotes them in a message, as in `host:7401:
 * some_code: text`.
 */
const QUOTED_CODES =
  /(?<=:\d+: )(?:(?:[a-z]+(?:_[a-z]+)+|unauthenticated|unavailable|overloaded): )+/g;
/** Client error codes that each cover several more specific server codes. */
const GENERAL_CODES = ['permission_denied', 'unauthenticated', 'unavailable'];

/**
 * Returns the server's specific error code if the message quotes one, or else the client's general
 * `code`. Only text output uses it: JSON keeps the client's code, on which scripts rely.
 */
function specificCodeOf(error: unknown, code: string): string {
  if (!GENERAL_CODES.includes(code)) return code;
  const quoted = textOf(error).match(QUOTED_CODES)?.[0].split(': ')[0];
  // Only the client, which saw all attempts, can decide whether the outcome is unknown.
  return quoted === undefined || quoted === 'outcome_unknown' ? code : quoted;
}

function defaultHint(error: unknown, code: string, path: readonly string[]): string | undefined {
  if (code === 'wrong_usage')
    return `'${['evenkeel', ...path, '--help'].join(' ')}' shows the usage, with examples`;
  const isStatus = factsOf(error).accountIds !== undefined;
  return HINTS[code] ?? (isStatus ? 'docs/reference/api.md explains each status' : undefined);
}

/** Advice by error code, for errors that carry no hint of their own. */
const HINTS: Readonly<Record<string, string>> = {
  account_not_found: "'evenkeel query accounts' lists the accounts",
  transfer_not_found: "'evenkeel query transfers' lists the transfers",
  books_unbalanced: "run 'evenkeel verify-books' on the books of each unit",
  disk_full: 'free some disk space on the servers, then try again',
  overloaded: 'try again later, or with a longer --wait',
  outcome_unknown: 'check whether it took effect before you repeat it',
  unimplemented:
    'check that the address belongs to an Evenkeel server, and upgrade that server if it is old',
  internal_error: 'this should not happen: please report it, with the text above',
  ENOENT: 'check the path',
  EACCES: 'check the permissions, or run the command as another user',
  ENOSPC: 'free some disk space, then try again',
};

/**
 * Returns an error's message without the codes that the client, servers, commander and Node embed.
 */
function causeOf(error: unknown, code: string): string {
  const wrapped = error instanceof Error && error.cause instanceof Error ? codeOf(error.cause) : '';
  const isCode = (word: string) => word === code || word === wrapped;
  const text = textOf(error)
    .replace(/^error: |(?<=^|: )\[[a-z_]+\] /gm, '')
    .replace(QUOTED_CODES, '')
    .replace(/(?<=^ *|: )E[A-Z]{3,}: (?=[a-z])/gm, '');
  const parts = text.split(': ').filter((part) => !isCode(part));
  if (parts.length === 0) return 'the command ended before it had a result';
  return parts.join(': ').replace(/\n(?=\S)/g, '\n  ');
}

/**
 * Returns the request number if the error is `approval_needed`, which means that the change awaits
 * a second person (four eyes). Otherwise undefined.
 */
function waitingRequestOf(error: unknown): number | undefined {
  if (codeOf(error) !== 'approval_needed') return undefined;
  const number = /request (\d+)/.exec(textOf(error))?.[1];
  return number === undefined ? undefined : Number(number);
}

function waitingText(request: number, [command]: readonly string[]): string {
  const needsAdministrator = ['access', 'archive', 'audit', 'ledger'].includes(command!);
  const peer = command === 'note' ? 'Somebody else with the role compliance' : 'Another operator';
  const who = needsAdministrator ? 'Another administrator' : `${peer} or an administrator`;
  return `Request ${request} is waiting for a second person. Nothing has changed yet.
${who} must run this within a day:
  evenkeel access approve ${request}
'evenkeel access reject ${request}' withdraws the request.`;
}

/** Formats an error for programs, as one line of JSON. */
export function errorJson(error: unknown): string {
  const { hint, accountIds = [], transferId, pendingId } = factsOf(error);
  const described = {
    code: codeOf(error),
    // Strip the client's `[code]` prefix and commander's `error:` prefix.
    message: textOf(error).replace(/^(\[\w+\]|error:) /, ''),
    hint,
    accountIds: accountIds.length === 0 ? undefined : accountIds.map(formatId),
    transferId,
    pendingId,
    requestNumber: waitingRequestOf(error),
  };
  return JSON.stringify({ error: described }, jsonReplacer);
}

function exitCodeOf(error: unknown): number {
  if (error instanceof InterruptedError) return error.exitCode;
  if (error instanceof BankError && error.code === 'bad_input') return EXIT_MISUSE;
  return isMisuse(error) ? EXIT_MISUSE : EXIT_FAILED;
}

function isMisuse(error: unknown): boolean {
  // Recognized by name, so that `--help` need not load the simulator's error classes.
  const isPlanError = error instanceof Error && error.name === 'PlanError';
  return error instanceof MisuseError || error instanceof CommanderError || isPlanError;
}

function factsOf(error: unknown): ErrorFacts {
  return error instanceof FailedError ? error.facts : {};
}

/** Matches the error code at the start of a server's message: `member_exists: server 1 is...`. */
const LEADING_CODE = /^(?:\[\w+\] )?([a-z]+(?:_[a-z]+)+|unauthenticated|archived): /;

function codeOf(error: unknown): string {
  if (isMisuse(error)) return 'wrong_usage';
  if (!(error instanceof Error)) return 'internal_error';
  const named = factsOf(error).code ?? LEADING_CODE.exec(error.message)?.[1];
  if (named !== undefined) return named;
  if ('code' in error && typeof error.code === 'string') return error.code;
  if (!(error instanceof FailedError)) return 'internal_error';
  return error.cause instanceof Error ? codeOf(error.cause) : 'failed';
}

function textOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error instanceof BankError) return `[${error.code}] ${error.message}`;
  // An expected error's message is enough. Any other error is a bug, so include its stack.
  const isOurs = 'code' in error || error instanceof MisuseError || error instanceof FailedError;
  return isOurs ? error.message : (error.stack ?? error.message);
}
