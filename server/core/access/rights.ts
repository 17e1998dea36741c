import { ALL_LEDGERS, type Grant, ROLES, type Role, unlimitedGrant } from './grant.ts';
import { Scope } from './scope.ts';

/** What all grants of one name add up to. */
export interface Rights {
  readonly grants: readonly Grant[];
  readonly roles: ReadonlySet<Role>;
  readonly reads: Scope;
  readonly writes: Scope;
  /** The ledgers of the role `lender`. */
  readonly lends: Scope;
  /** The ledgers of the role `compliance`. */
  readonly complies: Scope;
  /** A writer may debit these accounts past their limit. */
  readonly overdraws: Scope;
  /** Only a lender books on the bank's accounts in these ledgers. */
  readonly reserved: ReadonlySet<number>;
  /** The lowest limit of all grants counts; 0 is no limit. */
  readonly transfersPerSecond: number;
  readonly connections: number;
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
  };
}

/** Every caller has these until rights are in force. */
export const ALL_RIGHTS = rightsOf(ROLES.map((role) => unlimitedGrant('', role)));
export const NO_RIGHTS = rightsOf([]);

/** True if the role is granted for all codes of the ledger. */
export function holdsWhole({ grants }: Rights, role: Role, ledger: number): boolean {
  return grants.some(
    (grant) =>
      grant.role === role &&
      grant.codes.length === 0 &&
      [ledger, ALL_LEDGERS].includes(grant.ledger),
  );
}

/** True if the ledger is reserved for the bank, and these rights are not those of a lender there. */
export function isBarred({ reserved, lends }: Rights, ledger: number): boolean {
  return reserved.has(ledger) && !lends.touches(ledger);
}

/** False if no ledger can be barred, so that no transfer has to be looked at. */
export function mayBeBarred({ reserved, lends }: Rights): boolean {
  return reserved.size > 0 && !lends.isAll;
}

function lowest(limits: readonly number[]): number {
  const given = limits.filter((limit) => limit > 0);
  return given.length === 0 ? 0 : Math.min(...given);
}
