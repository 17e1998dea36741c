import { ALL_LEDGERS, type Role, unlimitedGrant } from '../../core/access/grant.ts';
import {
  ALL_RIGHTS,
  holdsWhole,
  isBarred,
  type Rights,
  rightsOf,
} from '../../core/access/rights.ts';
import type { EvenkeelError } from '../../core/error.ts';
import { Caller, type CallerDeps } from '../access/caller.ts';
import { refusal } from '../access/refusals.ts';
import type { CallRule } from '../access/rules.ts';

/**
 * The one method of the service Bank that may create a ledger, and so also requires the role
 * operator.
 */
export const OPENING = 'Bank/OpenInstitution';

/**
 * The identity under which the bank library calls the ledger on behalf of one caller, during one
 * call. It has the caller's name, quota and rate limit, but rights only in the ledgers of that
 * call. It is refused as soon as the caller would be.
 */
export class BankAgent extends Caller {
  readonly ledgers: readonly number[];
  readonly #principal: Caller;
  readonly #rights: Rights;
  #checked: Rights | null = null;

  /**
   * With `ledger` null, it covers all ledgers that the caller may use. Throws unless the caller may
   * make the call.
   */
  constructor(deps: CallerDeps, principal: Caller, ledger: number | null) {
    super(deps, principal.conn, principal.rule);
    const own = principal.rights();
    const granted = new Set(own.grants.map((grant) => grant.ledger));
    this.ledgers =
      ledger === null ? [...granted].filter((one) => mayUse(own, one, principal.rule)) : [ledger];
    this.#principal = principal;
    // Without a usable ledger, lists and searches are merely empty, but a preview would do all its
    // work.
    if (this.ledgers.length === 0 && this.rule.call === 'Bank/PreviewSchedule')
      throw this.#denied('any ledger');
    const roles: Role[] = isWrite(this.rule) ? ['reader', 'writer', 'lender'] : ['reader'];
    const grants = this.ledgers.flatMap((one) =>
      [...roles, ...(mayImportBlocks(own, one, this.rule) ? ['compliance' as const] : [])].map(
        (role) => ({ ...unlimitedGrant(principal.name, role), ledger: one }),
      ),
    );
    const { transfersPerSecond } = own;
    this.#rights = own === ALL_RIGHTS ? own : { ...rightsOf(grants), transfersPerSecond };
    this.rights();
  }

  override get name(): string {
    return this.#principal.name;
  }

  override get groups(): readonly string[] {
    return this.#principal.groups;
  }

  override rights(): Rights {
    const own = this.#principal.rights();
    if (own === this.#checked) return this.#rights;
    const closed = this.ledgers.find((one) => !mayUse(own, one, this.rule));
    if (closed !== undefined)
      throw this.#denied(
        closed === ALL_LEDGERS ? 'all ledgers' : `ledger ${closed}`,
        isWrite(this.rule) && own.reserved.has(closed),
      );
    this.#checked = own;
    return this.#rights;
  }

  #denied(where: string, isReserved = false): EvenkeelError {
    const others = isWrite(this.rule) ? 'reader and writer' : 'reader';
    const roles = isReserved
      ? 'lender there, since it is reserved'
      : `lender there, or for ${others} in all codes`;
    const operator = this.rule.call === OPENING ? 'operator, and for ' : '';
    const text = `${this.name} may not call ${this.rule.call} in ${where}: ask an administrator for the role ${operator}${roles}`;
    return refusal('permission_denied', text);
  }
}

/**
 * A caller that may read the given ledgers, for reads that were authorized elsewhere: by another
 * server's service Bank, or for a check that this server makes itself.
 */
export class RelayedAgent extends Caller {
  readonly #rights: Rights;

  constructor(deps: CallerDeps, server: Caller, ledgers: readonly number[]) {
    super(deps, server.conn, server.rule);
    const reader = unlimitedGrant(server.name, 'reader');
    this.#rights = rightsOf(ledgers.map((ledger) => ({ ...reader, ledger })));
  }

  override rights(): Rights {
    return this.#rights;
  }
}

/** Whether the call is an import, whose blocks the caller's own role `compliance` covers. */
function mayImportBlocks(rights: Rights, ledger: number, { call }: CallRule): boolean {
  return call.startsWith('Bank/Import') && holdsWhole(rights, 'compliance', ledger);
}

/** Whether a method of the service Bank may book transfers. */
export function isWrite({ who }: CallRule): boolean {
  return who.includes('writer');
}

/**
 * Whether the rights allow this method of the service Bank in the ledger. A grant must cover all
 * account codes, because any result may depend on all of them.
 */
function mayUse(rights: Rights, ledger: number, rule: CallRule): boolean {
  const holds = (role: Role) => holdsWhole(rights, role, ledger);
  if (rule.call === OPENING && !rights.roles.has('operator')) return false;
  if (holds('lender') || (rule.who.includes('compliance') && holds('compliance'))) return true;
  return holds('reader') && (!isWrite(rule) || (holds('writer') && !isBarred(rights, ledger)));
}

/**
 * Throws unless the caller is an operator, so that nobody else can make the server read
 * OpenInstitution's very large requests.
 */
export function assertMayOpen(caller: Caller): void {
  if (caller.rights().roles.has('operator')) return;
  const text = `${caller.name} may not call ${OPENING}: ask an administrator for the role operator`;
  throw refusal('permission_denied', text);
}
