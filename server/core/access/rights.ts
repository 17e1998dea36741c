import {
  ALL_LEDGERS,
  type Grant,
  LOGGINGS,
  type Logging,
  ROLES,
  type Role,
  unlimitedGrant,
} from './grant.ts';
import { Scope } from './scope.ts';

/** A caller's effective permissions: the combination of all its grants. */
export interface Rights {
  readonly grants: readonly Grant[];
  readonly roles: ReadonlySet<Role>;
  readonly reads: Scope;
  readonly writes: Scope;
  /**
   * The ledgers in which the caller may book on loans and the banking module's other accounts (role
   * `lender`).
   */
  readonly lends: Scope;
  /** The ledgers in which the caller may freeze and unfreeze accounts (role `compliance`). */
  readonly complies: Scope;
  /** The accounts that the caller, if it is also a writer, may debit past their limit. */
  readonly overdraws: Scope;
  /**
   * The ledgers in which the accounts of the banking module (loans, interest and so on) are
   * protected: only a caller with the role `lender` may book on them.
   */
  readonly reserved: ReadonlySet<number>;
  /** The lowest rate limit among the grants. 0 means no limit. */
  readonly transfersPerSecond: number;
  readonly connections: number;
  /** The most that any grant asks the access log to record. */
  readonly logging: Logging | undefined;
}

export function rightsOf(
  grants: readonly Grant[],
  reserved: ReadonlySet<number> = new Set(),
): Rights {
  return {
    grants,
    reserved,
    roles: new Set(grants.map(({ role }) => role)),
    reads: Scope.of(grants.filter(({ role }) => role === 'reader')),
    writes: Scope.of(grants.filter(({ role }) => role === 'writer')),
    lends: Scope.of(grants.filter(({ role }) => role === 'lender')),
    complies: Scope.of(grants.filter(({ role }) => role === 'compliance')),
    overdraws: Scope.of(grants.filter(({ role }) => role === 'overdrawer')),
    transfersPerSecond: lowest(grants.map(({ transfersPerSecond }) => transfersPerSecond)),
    connections: lowest(grants.map(({ connections }) => connections)),
    logging: loggingOf(grants),
  };
}

/** All roles without limits. Every caller has these rights until access control is enabled. */
export const ALL_RIGHTS = rightsOf(ROLES.map((role) => unlimitedGrant('', role)));
export const NO_RIGHTS = rightsOf([]);

/** Whether the access log records the caller's transfers, and the accounts that it reads. */
export function isLogged({ logging }: Rights): boolean {
  return logging === 'on' || logging === 'required';
}

/** Whether the role is granted for all account codes of the ledger. */
export function holdsWhole({ grants }: Rights, role: Role, ledger: number): boolean {
  return grants.some(
    (grant) =>
      grant.role === role &&
      grant.codes.length === 0 &&
      [ledger, ALL_LEDGERS].includes(grant.ledger),
  );
}

/**
 * Whether the caller may not book on the banking module's accounts (loans, interest and so on) in
 * the ledger: the ledger is reserved for that module, and the caller lacks the role `lender` there.
 */
export function isBarred({ reserved, lends }: Rights, ledger: number): boolean {
  return reserved.has(ledger) && !lends.touches(ledger);
}

/**
 * Whether some ledger may be reserved for the banking module without the caller having the role
 * `lender` in it. If false, the caller's transfers can skip that authorization check.
 */
export function mayBeBarred({ reserved, lends }: Rights): boolean {
  return reserved.size > 0 && !lends.isAll;
}

/** A grant without a setting still has its orders logged, so `off` needs every grant that can give one. */
function loggingOf(grants: readonly Grant[]): Logging | undefined {
  const most = LOGGINGS.findLast((logging) => grants.some((one) => one.logging === logging));
  const isLoggedByDefault = ({ role, logging }: Grant) =>
    logging === undefined && (role === 'lender' || role === 'writer');
  return most === 'off' && grants.some(isLoggedByDefault) ? undefined : most;
}

function lowest(limits: readonly number[]): number {
  const given = limits.filter((limit) => limit > 0);
  return given.length === 0 ? 0 : Math.min(...given);
}
