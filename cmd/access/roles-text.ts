import { Help } from 'commander';
import { callsOf } from '../../server/api/access/rules.ts';
import { ROLES, type Role } from '../../server/core/access/grant.ts';

const PURPOSES: Readonly<Record<Role, string>> = {
  reader: 'look up, query and watch accounts and transfers',
  writer: 'create accounts and transfers; reading them needs the role reader',
  operator: 'change servers, zones, units and ledgers; cannot book',
  auditor: 'export and back up all books, and read the access log',
  administrator: 'grant and revoke roles, and change the audit keys; cannot book',
  lender: 'keep loans through the service Bank; cannot create accounts or transfers directly',
  compliance: 'set and lift blocks, and erase notes; cannot move money',
};

const CALLS_CHARS_MAX = 74;

/** Describes each role, with the calls that the servers' own table allows it. */
export function rolesText(): string {
  const lines = ROLES.flatMap((role) => {
    const calls = callsOf(role).map((call) => call.split('/')[1]);
    const wrapped = new Help().boxWrap(calls.join(', '), CALLS_CHARS_MAX).split('\n');
    return [`  ${role}: ${PURPOSES[role]}`, ...wrapped.map((line) => `      ${line}`)];
  });
  return ['\nRoles, and the calls of the API that each may make:', ...lines].join('\n');
}
