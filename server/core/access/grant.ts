/**
 * This folder is the role-based access control (RBAC) model, as plain data and functions.
 *
 * A `Grant` gives a role to a name. For readers, writers and overdrawers it may be limited to a
 * ledger and to ranges of account codes, and for `lender`, `onboarder` and `compliance` to a ledger. Grants only
 * allow and never deny: a name may do what any of its grants allows. Of several limits on rate or
 * connections, however, the lowest applies. rights.ts combines the grants of one name.
 *
 * The accounts that a name may read or write form a `Scope` (scope.ts). A scope is defined by
 * ledger and account code, because these never change. So any replica that has the account answers
 * correctly, however far it lags, and a leader is asked only about accounts that are unknown
 * locally. A scope is also a flat array of u32 words, so that it can be sent with a query, and
 * units can filter rows before they fill a page.
 *
 * Nothing is stored or enforced here. The cluster registry stores the grants
 * (registry/access-state.ts), which must have passed `grantsProblem` before they enter its log.
 * server/api/access/ authenticates a caller and checks its role for each call.
 * gateway/scoped-gateway.ts and feed/scoped-events.ts apply its scopes. Until access control is
 * enabled, every caller has `ALL_RIGHTS`. docs/operate/security.md is the operator's manual.
 */

import { isIntegerIn } from '../integer.ts';
import { CODE_RANGES_MAX, GRANTS_PER_NAME_MAX, NAME_CHARS_MAX } from '../limits.ts';

/**
 * The roles of releases up to 0.2.0. Never extend this list: replaying those releases' log entries
 * must grant exactly these roles.
 */
export const ROLES_0_2 = ['reader', 'writer', 'operator', 'auditor', 'administrator'] as const;
/**
 * The roles of release 0.3.0. Never extend this list: replaying that release's log entries must
 * grant exactly these roles.
 */
export const ROLES_0_3 = [...ROLES_0_2, 'lender', 'compliance'] as const;
/**
 * The roles of releases 0.4.0 and 0.5.0. Never extend this list: replaying those releases' log entries
 * must grant exactly these roles.
 */
export const ROLES_0_4 = [...ROLES_0_3, 'overdrawer'] as const;
export const ROLES = [...ROLES_0_4, 'onboarder'] as const;
export type Role = (typeof ROLES)[number];

/** The name of any caller that connects without TLS from the server's own machine. */
export const LOCAL = 'local';
export const ALL_LEDGERS = 0;
export const CODE_MAX = 0xffff;
const U32_MAX = 0xffff_ffff;
/**
 * The valid form of a label that names an additional identity provider in a caller's name, as in
 * `token.LABEL:NAME`. The first provider has no label.
 */
export const ISSUER_LABEL = /^[a-z0-9-]{1,32}$/;
const NAME = /^(?:cert|dn|uri|dns|(?:token|group)(?:\.[a-z0-9-]{1,32})?):(.+)$/su;

/**
 * What the access log records of a grant's holder, from least to most. Without a setting, it records the
 * holder's orders to the service Bank.
 * - `off`: not the draws, repayments and fees either, for a busy lending service.
 * - `on`: also the holder's transfers and reads. If the log has no space, it only counts them.
 * - `required`: the same, but without space in the log the holder is refused.
 */
export const LOGGINGS = ['off', 'on', 'required'] as const;
export type Logging = (typeof LOGGINGS)[number];

/** An inclusive range of account codes. */
export interface CodeRange {
  readonly first: number;
  readonly last: number;
}

/**
 * Gives a role to a caller or group name, optionally limited to a ledger and account codes. A name
 * has at most one grant per role and ledger, and may do what any of its grants allows.
 */
export interface Grant {
  readonly name: string;
  readonly role: Role;
  /** The number of a ledger, or ALL_LEDGERS. */
  readonly ledger: number;
  /** The account codes that the grant covers. Empty means all. */
  readonly codes: readonly CodeRange[];
  /** Rate limit on the name's transfers, applied by each server separately. 0 means no limit. */
  readonly transfersPerSecond: number;
  /** Maximum number of the name's connections to each server. 0 means no limit. */
  readonly connections: number;
  readonly logging?: Logging | undefined;
}

/** A request for grants that differ only in their ledger. Empty `ledgers` means all ledgers. */
export interface GrantSet extends Omit<Grant, 'ledger'> {
  readonly ledgers: readonly number[];
}

export function unlimitedGrant(name: string, role: Role): Grant {
  return { name, role, ledger: ALL_LEDGERS, codes: [], transfersPerSecond: 0, connections: 0 };
}

/**
 * Returns why `name` is not a valid caller or group name, or null if it is. Names are compared
 * exactly.
 */
export function nameProblem(name: string): string | null {
  if (name === LOCAL) return null;
  const suffix = NAME.exec(name)?.[1];
  if (suffix === undefined) {
    return `${JSON.stringify(name)} is not a valid name: write cert:COMMON-NAME, token:NAME, group:NAME, or another form that 'evenkeel access whoami' shows`;
  }
  if (name.length > NAME_CHARS_MAX) return `a name has at most ${NAME_CHARS_MAX} characters`;
  if (name.startsWith('dns:') && suffix !== suffix.toLowerCase()) {
    return `${JSON.stringify(name)} is not a valid name: write a DNS name in lower case`;
  }
  // The approver of a grant must be able to see whom it is for.
  return suffix === suffix.trim() && !/[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/u.test(suffix)
    ? null
    : `${JSON.stringify(name)} has invisible characters, or spaces at an end: leave them out`;
}

/**
 * Whether the name is a group's. A group's grants apply to every caller whose token lists the
 * group.
 */
export function isGroup(name: string): boolean {
  return name.startsWith('group');
}

/**
 * The error text for making a group administrator. Four-eyes approval and the protection of the
 * last administrator count persons, and the cluster doesn't know a group's members.
 */
export const NO_GROUP_ADMINISTERS = "a group can't be administrator: name each person";

/**
 * Whether the name is `local`, `cert:…` or `token:…`. False for the other forms, such as `dn:`,
 * `uri:` and `dns:`, which certificates from a CA for workloads or staff have.
 */
export function isBasicName(name: string): boolean {
  return name === LOCAL || /^(?:cert|token):/.test(name);
}

/**
 * Validates a grant's name, role and ledgers. Returns an error text that begins with the field's
 * name, or null if they are valid.
 */
export function holderProblem(holder: Pick<GrantSet, 'name' | 'role' | 'ledgers'>): string | null {
  const { name, role, ledgers } = holder;
  const problem = nameProblem(name);
  if (problem !== null) return `name: ${problem}`;
  if (!ROLES.includes(role)) return `role: must be one of ${ROLES.join(', ')}`;
  if (role === 'administrator' && isGroup(name)) return `role: ${NO_GROUP_ADMINISTERS}`;
  if (ledgers.length > GRANTS_PER_NAME_MAX) {
    return `ledgers: at most ${GRANTS_PER_NAME_MAX}; leave the list empty for all ledgers`;
  }
  if (!ledgers.every((ledger) => isIntegerIn(ledger, 1, U32_MAX))) {
    return `ledgers: each is 1 to ${U32_MAX}; leave the list empty for all ledgers`;
  }
  return ledgers.length > 0 && !hasScope(role)
    ? `ledgers: an ${role} can't be limited to ledgers; leave it out`
    : null;
}

/**
 * Validates a grant request without regard to any cluster's state. Returns an error text that
 * begins with the field's name, or null.
 */
export function grantsProblem(grants: GrantSet): string | null {
  const { role, transfersPerSecond, connections } = grants;
  if (!isIntegerIn(connections, 0, U32_MAX)) return `connections: must be 0 to ${U32_MAX}`;
  if (!isIntegerIn(transfersPerSecond, 0, U32_MAX)) {
    return `transfers_per_second: must be 0 to ${U32_MAX}`;
  }
  if (transfersPerSecond > 0 && role !== 'writer' && role !== 'lender') {
    return 'transfers_per_second: only a writer or a lender books transfers; leave it out';
  }
  if (grants.logging !== undefined && !(hasScope(role) && LOGGINGS.includes(grants.logging))) {
    return `logging: every call of an ${role} is logged; leave it out`;
  }
  return holderProblem(grants) ?? codesProblem(grants);
}

function codesProblem({ role, codes }: GrantSet): string | null {
  if (codes.length > 0 && !hasCodes(role)) {
    return 'codes: only readers, writers and overdrawers can be limited to codes; leave it out';
  }
  if (codes.length > CODE_RANGES_MAX) return `codes: at most ${CODE_RANGES_MAX} ranges`;
  for (const { first, last } of codes) {
    if (!isIntegerIn(first, 1, CODE_MAX) || !isIntegerIn(last, 1, CODE_MAX)) {
      return `codes: ${first}-${last}, but a code is 1 to ${CODE_MAX}`;
    }
    if (first > last)
      return `codes: ${first}-${last} is the wrong way round; write ${last}-${first}`;
  }
  return null;
}

/** Whether a grant of the role can be limited to a ledger. */
export function hasScope(role: Role): boolean {
  return hasCodes(role) || role === 'lender' || role === 'compliance' || role === 'onboarder';
}

/** Whether a grant of the role can be limited to account codes. */
export function hasCodes(role: Role): boolean {
  return role === 'reader' || role === 'writer' || role === 'overdrawer';
}
