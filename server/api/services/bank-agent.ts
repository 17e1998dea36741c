import { fromBinary } from '@bufbuild/protobuf';
import { OpenAccountRequestSchema } from '../../../proto/evenkeel/v1/bank_pb.ts';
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

/** Roles that allow a method of the service Bank without `reader` and `writer`, if its rule names them. */
const SUFFICIENT_ROLES: readonly Role[] = ['lender', 'onboarder', 'compliance'];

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
    this.writeActivity = principal.writeActivity;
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

  /** The bank reads many accounts to answer one call, so the log records what the caller gets instead. */
  override get logsReads(): boolean {
    return false;
  }

  /**
   * An order's transfers are logged, so that each has an author. The day's work and imports book too many,
   * and their own lines say who ran them, and for whom.
   */
  override get logsTransfers(): boolean {
    const isBulk = this.rule.call === 'Bank/WorkDays' || this.rule.call.startsWith('Bank/Import');
    return !isBulk && this.#principal.lastRights.logging !== 'off';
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
      ? 'lender there, because the ledger is reserved'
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
  if (SUFFICIENT_ROLES.some((role) => rule.who.includes(role) && holds(role))) return true;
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

/** Throws if a request of OpenAccount reopens a closed account, which the role `onboarder` does not allow. */
export function assertMayReopen(caller: Caller, request: Buffer): void {
  const { ledger, reopen } = fromBinary(OpenAccountRequestSchema, request);
  const who = caller.rule.who.filter((role) => role !== 'onboarder');
  if (!reopen || mayUse(caller.rights(), ledger, { ...caller.rule, who })) return;
  const text = `${caller.name} may not reopen an account: ask an administrator for the role lender`;
  throw refusal('permission_denied', text);
}
