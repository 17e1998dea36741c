import type { CodeRange, Ledger, NewGrant } from '../../client/index.ts';
import {
  CODE_MAX,
  hasCodes,
  hasScope,
  nameProblem,
  ROLES,
} from '../../server/core/access/grant.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseLedger, parseWhole, U32_MAX } from '../../tools/terminal/parse.ts';

export interface GrantFlags {
  readonly ledger?: readonly string[];
  readonly codes?: readonly string[];
  readonly transfersPerSecond?: string;
  readonly connections?: string;
  readonly logged?: true;
  readonly unlogged?: true;
}

/** Validates the name and role of a grant, and that `--ledger` and `--codes` apply to that role. */
export function parseGrant(name: string, roleText: string, flags: GrantFlags): NewGrant {
  const problem = nameProblem(name);
  if (problem !== null) throw new MisuseError(problem);
  const role = ROLES.find((known) => known === roleText);
  if (role === undefined)
    throw new MisuseError(`'${roleText}' is not a role: use one of ${ROLES.join(', ')}`);
  if (flags.ledger !== undefined && !hasScope(role)) {
    throw new MisuseError(
      `--ledger does not apply to the role ${role}, which always covers all ledgers`,
    );
  }
  if (flags.codes !== undefined && !hasCodes(role)) {
    throw new MisuseError(`--codes applies only to readers and writers, not to the role ${role}`);
  }
  return { name, role };
}

export function limitsOf(flags: GrantFlags): Omit<NewGrant, 'name' | 'role'> {
  const limit = (flag: string, text?: string) =>
    text === undefined ? undefined : parseWhole(flag, text, U32_MAX, 1);
  return {
    codes: flags.codes?.flatMap((list) => list.split(',')).map((text) => parseCodes(text)),
    transfersPerSecond: limit('--transfers-per-second', flags.transfersPerSecond),
    connections: limit('--connections', flags.connections),
    logging: flags.logged ? 'required' : flags.unlogged && 'off',
  };
}

export function grantLedgers({ ledger }: GrantFlags, all: readonly Ledger[]): number[] | undefined {
  return ledger && [...new Set(ledger.map((text) => parseLedger(all, text).number))];
}

export function parseCodes(text: string, flag = '--codes'): CodeRange {
  const [, from, to] = /^(\d+)(?:-(\d+))?$/.exec(text.trim()) ?? [];
  if (from === undefined)
    throw new MisuseError(`${flag} takes a list such as 1000-1999,4000, got '${text}'`);
  const first = parseWhole(flag, from, CODE_MAX, 1);
  const last = parseWhole(flag, to ?? from, CODE_MAX, 1);
  if (first > last)
    throw new MisuseError(`${flag} ${text} is the wrong way round: write ${last}-${first}`);
  return { first, last };
}
