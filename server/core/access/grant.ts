/**
 * This folder is the model of rights, as plain data and functions. A `Grant` gives a name a role.
 * For readers, writers and overdrawers it may be limited to a ledger and to ranges of account
 * codes, and for `lender` and `compliance` to a ledger. Grants only
 * allow and never deny: a name may do what any of its grants allows. Limits on rate and connections
 * go the other way, and the lowest counts. rights.ts adds up the grants of one name.
 *
 * The accounts that a name may read or write form a `Scope` (scope.ts). A scope goes by an
 * account's ledger and code because these never change. So any replica that has the account gives
 * the right answer, however far it lags, and a leader needs to be asked only about accounts that
 * are not known here. A scope is also a flat array of words, so that it can travel with a query and
 * units can leave rows out before they fill a page.
 *
 * Nothing is stored or enforced here. The registry keeps the grants (registry/access-state.ts), and
 * they must have passed `grantsProblem` before they go into its log. server/api/access/ finds out
 * who a caller is and checks its role for each call. gateway/scoped-gateway.ts and
 * feed/scoped-events.ts apply its scopes. Until rights are put in force every caller has
 * `ALL_RIGHTS`. docs/operate/security.md is the operator's manual.
 */
import { CODE_RANGES_MAX, GRANTS_PER_NAME_MAX, NAME_CHARS_MAX } from '../limits.ts';

/** Releases up to 0.2.0 knew no other roles, and their entries must replay so. */
export const FIRST_ROLES = ['reader', 'writer', 'operator', 'auditor', 'administrator'] as const;
/** The same goes for these and release 0.3.0. */
export const SECOND_ROLES = [...FIRST_ROLES, 'lender', 'compliance'] as const;
export const ROLES = [...SECOND_ROLES, 'overdrawer'] as const;
export type Role = (typeof ROLES)[number];

/** Whoever speaks plaintext from a server's own machine has this name. */
export const LOCAL = 'local';
export const ALL_LEDGERS = 0;
export const CODE_MAX = 0xffff;
const U32_MAX = 0xffff_ffff;
/** The label of an identity provider other than the first, as in `token.LABEL:NAME`. */
export const ISSUER_LABEL = /^[a-z0-9-]{1,32}$/;
const NAME = /^(?:cert|dn|uri|dns|(?:token|group)(?:\.[a-z0-9-]{1,32})?):(.+)$/su;

/** The range includes both codes. */
export interface CodeRange {
  readonly first: number;
  readonly last: number;
}

/** A name has at most one grant for each role and ledger, and may do what any of them allows. */
export interface Grant {
  readonly name: string;
  readonly role: Role;
  /** The number of a ledger, or ALL_LEDGERS. */
  readonly ledger: number;
  /** An empty list stands for all codes of accounts. */
  readonly codes: readonly CodeRange[];
  /** Each server begins this many of the name's transfers in a second; 0 is no limit. */
  readonly transfersPerSecond: number;
  /** Each server takes this many of the name's connections; 0 is no limit. */
  readonly connections: number;
}

/** Grants that differ only in their ledger are asked for together. No ledger stands for all. */
export interface Grants extends Omit<Grant, 'ledger'> {
  readonly ledgers: readonly number[];
}

export function unlimitedGrant(name: string, role: Role): Grant {
  return { name, role, ledger: ALL_LEDGERS, codes: [], transfersPerSecond: 0, connections: 0 };
}

/** Says why nobody can have this name, or null. Names are compared exactly. */
export function nameProblem(name: string): string | null {
  if (name === LOCAL) return null;
  const own = NAME.exec(name)?.[1];
  if (own === undefined) {
    return `${JSON.stringify(name)} is not a valid name: write cert:COMMON-NAME, token:NAME, group:NAME, or another form that 'evenkeel access whoami' shows`;
  }
  if (name.length > NAME_CHARS_MAX) return `a name has at most ${NAME_CHARS_MAX} characters`;
  if (name.startsWith('dns:') && own !== own.toLowerCase()) {
    return `${JSON.stringify(name)} is not a valid name: write a DNS name in lower case`;
  }
  // Whoever approves a grant must be able to see whom it is for.
  return own === own.trim() && !/[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/u.test(own)
    ? null
    : `${JSON.stringify(name)} has invisible characters, or spaces at an end: leave them out`;
}

/** No caller has such a name. Its grants count for everybody whose token lists the group. */
export function isGroup(name: string): boolean {
  return name.startsWith('group');
}

/** Four eyes and the rule of the last administrator count persons, and nobody here knows a group's. */
export const NO_GROUP_ADMINISTERS = "a group can't be administrator: name each person";

/** False for the names by which a CA for workloads or for staff calls its holders. */
export function isOfFirstForms(name: string): boolean {
  return name === LOCAL || /^(?:cert|token):/.test(name);
}

/** Says what is wrong with whom a grant is for, or null. The text begins with the field. */
export function holderProblem(holder: Pick<Grants, 'name' | 'role' | 'ledgers'>): string | null {
  const { name, role, ledgers } = holder;
  const problem = nameProblem(name);
  if (problem !== null) return `name: ${problem}`;
  if (!ROLES.includes(role)) return `role: must be one of ${ROLES.join(', ')}`;
  if (role === 'administrator' && isGroup(name)) return `role: ${NO_GROUP_ADMINISTERS}`;
  if (ledgers.length > GRANTS_PER_NAME_MAX) {
    return `ledgers: at most ${GRANTS_PER_NAME_MAX}; name none for all`;
  }
  if (!ledgers.every((ledger) => isWithin(ledger, 1, U32_MAX))) {
    return `ledgers: each is 1 to ${U32_MAX}; name none for all`;
  }
  return ledgers.length > 0 && !hasScope(role)
    ? `ledgers: an ${role} can't be limited to ledgers; leave it out`
    : null;
}

/** Says why these grants can't be made in any cluster, or null. The text begins with the field. */
export function grantsProblem(grants: Grants): string | null {
  const { role, transfersPerSecond, connections } = grants;
  if (!isWithin(connections, 0, U32_MAX)) return `connections: must be 0 to ${U32_MAX}`;
  if (!isWithin(transfersPerSecond, 0, U32_MAX)) {
    return `transfers_per_second: must be 0 to ${U32_MAX}`;
  }
  if (transfersPerSecond > 0 && role !== 'writer' && role !== 'lender') {
    return 'transfers_per_second: only a writer or a lender books transfers; leave it out';
  }
  return holderProblem(grants) ?? codesProblem(grants);
}

function codesProblem({ role, codes }: Grants): string | null {
  if (codes.length > 0 && !hasCodes(role)) {
    return 'codes: only readers, writers and overdrawers can be limited to codes; leave it out';
  }
  if (codes.length > CODE_RANGES_MAX) return `codes: at most ${CODE_RANGES_MAX} ranges`;
  for (const { first, last } of codes) {
    if (!isWithin(first, 1, CODE_MAX) || !isWithin(last, 1, CODE_MAX)) {
      return `codes: ${first}-${last}, but a code is 1 to ${CODE_MAX}`;
    }
    if (first > last)
      return `codes: ${first}-${last} is the wrong way round; write ${last}-${first}`;
  }
  return null;
}

/** Tells whether a grant of the role can be limited to a ledger. */
export function hasScope(role: Role): boolean {
  return hasCodes(role) || role === 'lender' || role === 'compliance';
}

/** Tells whether a grant of the role can be limited to codes of accounts. */
export function hasCodes(role: Role): boolean {
  return role === 'reader' || role === 'writer' || role === 'overdrawer';
}

function isWithin(value: number, min: number, max: number): boolean {
  return Number.isInteger(value) && value >= min && value <= max;
}
