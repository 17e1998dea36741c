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
 * Ends the command on an error, with text that a person can act on or with a line of JSON. `path`
 * has the words after `evenkeel` that name the command.
 */
export function exitWith(error: unknown, json = false, path: readonly string[] = []): void {
  // Commander's errors for help and version mean success.
  if (error instanceof CommanderError && error.exitCode === 0) {
    process.exitCode = 0;
    return;
  }
  // A request that waits does not exit with 0 either: a script would go on as if the change were
  // made, and for example stop a server that is still a member.
  process.exitCode = exitCodeOf(error);
  const request = waitingRequestOf(error);
  const isHelpShown = error instanceof CommanderError && error.code === 'commander.help';
  if (json) console.error(errorJson(error));
  else if (request !== undefined) console.log(waitingText(request, path));
  else if (!isHelpShown) console.error(errorText(error, path));
}

/** Describes an error to people: its code and cause, and below them what to do. */
export function errorText(error: unknown, path: readonly string[] = []): string {
  const code = codeOf(error);
  const hint = factsOf(error).hint ?? usualHint(error, code, path);
  const first = `evenkeel: ${specificCodeOf(error, code)}: ${causeOf(error, code)}`;
  return [first, ...(hint?.split('\n') ?? [])].join('\n  ');
}

/** The client quotes some refusals after the server's address, with the server's own codes. */
const QUOTED_CODES =
  /(?<=:\d+: )(?:(?:[a-z]+(?:_[a-z]+)+|unauthenticated|unavailable|overloaded): )+/g;
/** Each of these codes of the client stands for several of a server's. */
const GENERAL_CODES = ['permission_denied', 'unauthenticated', 'unavailable'];

/** People get the server's code, which the manual explains. JSON keeps the client's, as released. */
function specificCodeOf(error: unknown, code: string): string {
  if (!GENERAL_CODES.includes(code)) return code;
  const quoted = textOf(error).match(QUOTED_CODES)?.[0].split(': ')[0];
  // The client knows better than one server whether a request may have taken effect.
  return quoted === undefined || quoted === 'outcome_unknown' ? code : quoted;
}

function usualHint(error: unknown, code: string, path: readonly string[]): string | undefined {
  if (code === 'wrong_usage')
    return `'${['evenkeel', ...path, '--help'].join(' ')}' shows the usage, with examples`;
  const isStatus = factsOf(error).accountIds !== undefined;
  return HINTS[code] ?? (isStatus ? 'docs/reference/api.md explains each status' : undefined);
}

/** What to do about errors whose messages don't say it. */
const HINTS: Readonly<Record<string, string>> = {
  account_not_found: "'evenkeel query accounts' lists the accounts",
  transfer_not_found: "'evenkeel query transfers' lists the transfers",
  books_unbalanced: "run 'evenkeel verify-books' on the books of each unit",
  disk_full: 'free some disk space on the servers, then try again',
  overloaded: 'try again later, or with a longer --wait',
  outcome_unknown: 'check whether it took effect before you repeat it',
  unimplemented:
    'check that the address is that of an Evenkeel server, and upgrade it if it is old',
  internal_error: 'this should not happen: please report it, with the text above',
  ENOENT: 'check the path',
  EACCES: 'check the permissions, or run the command as another user',
  ENOSPC: 'free some disk space, then try again',
};

/** Takes out the codes that the client, servers, commander and Node have put into a message. */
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

/** Gives the number of the request if the "error" only says that a second person is needed. */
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
  // Known by its name, so that `--help` need not load the simulator's errors.
  const isOfPlan = error instanceof Error && error.name === 'PlanError';
  return error instanceof MisuseError || error instanceof CommanderError || isOfPlan;
}

function factsOf(error: unknown): ErrorFacts {
  return error instanceof FailedError ? error.facts : {};
}

/** Servers begin the text of a refusal with its reason, as in `member_exists: server 1 is...`. */
const REASON = /^(?:\[\w+\] )?([a-z]+(?:_[a-z]+)+|unauthenticated|archived): /;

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
