import {
  ALL_LEDGERS,
  type Grant,
  isGroup,
  LOCAL,
  ROLES,
  ROLES_0_2,
  ROLES_0_3,
  ROLES_0_4,
  unlimitedGrant,
} from '../access/grant.ts';
import {
  ACCESS_OUTCOMES_KEPT,
  APPROVAL_WAIT_MS,
  APPROVALS_MAX,
  GRANTS_MAX,
  GRANTS_PER_NAME_MAX,
  REVOKED_NAMES_MAX,
} from '../limits.ts';
import {
  type AccessRequest,
  type GuardedOperation,
  isOperation,
  layoutRequestId,
  type RightsUpdate,
  roleFor,
} from './access-change.ts';
import {
  administratorsIn,
  type ConfiguredAdministrators,
  withConfigured,
} from './administrators.ts';
import type { ClusterChange } from './cluster-change.ts';

/**
 * The cluster's access control state: grants, and requests that wait for four-eyes approval. It is
 * immutable, so a change can be detected by object identity.
 */
export interface AccessState {
  readonly isInForce: boolean;
  readonly fourEyes: boolean;
  /**
   * Whether the current, stricter four-eyes rule applies. Under it every grant, revoke and change
   * of replica placement needs a second person's approval, and the anonymous caller `local` can
   * neither request nor approve. A separate log entry turns it on, so that the entries of older
   * releases replay unchanged.
   */
  readonly isStrict: boolean;
  readonly grants: readonly Grant[];
  /**
   * The ledgers in which only the built-in banking module may book on the accounts that it manages.
   * Absent if that was never set for any ledger.
   */
  readonly reserved?: readonly number[];
  /** The names that every server refuses, whatever their certificate, token or groups. */
  readonly revokedNames?: readonly string[];
  /** The names that have lost the role administrator, so that no configuration gives it back. */
  readonly revokedAdministrators?: readonly string[];
  /** The administrators that each server's configuration names, as it last reported them. */
  readonly administratorsByServer?: readonly ConfiguredAdministrators[];
  /** The administrators that some server's configuration once named, and then no longer did. */
  readonly removedFromConfig?: readonly string[];
  readonly approvals: readonly Approval[];
  readonly lastNumber: number;
  /** The outcomes of the newest requests by id, so that a duplicate gets the same outcome. */
  readonly outcomes: readonly { readonly id: string; readonly outcome: AccessOutcome }[];
}

/** A request that needs a second person's approval (four eyes). */
export interface Approval {
  readonly number: number;
  readonly asked: RightsUpdate | GuardedOperation;
  readonly askedBy: string;
  readonly untilMs: number;
  readonly isDone: boolean;
}

export type AccessOutcome =
  | { readonly outcome: 'done'; readonly changed: boolean }
  | { readonly outcome: 'waits'; readonly number: number }
  | { readonly outcome: 'approved'; readonly operation: GuardedOperation }
  | { readonly outcome: 'refused'; readonly code: string; readonly message: string };

export interface AccessStep {
  readonly state: AccessState;
  readonly outcome: AccessOutcome;
}

/**
 * The access state before any change of rights. This very object is kept until the first change, so
 * it can be compared by identity.
 */
export const INITIAL_ACCESS: AccessState = {
  isInForce: false,
  fourEyes: false,
  isStrict: false,
  grants: [],
  approvals: [],
  lastNumber: 0,
  outcomes: [],
};

/**
 * Applies an access request, and returns the new state and the outcome. It is deterministic, so all
 * replicas agree, and idempotent by the request's id.
 */
export function applyAccess(
  before: AccessState,
  request: AccessRequest,
  knowsLedger: (ledger: number) => boolean,
): AccessStep {
  const { id, atMs, change } = request;
  const existing = before.outcomes.find((known) => known.id === id);
  if (existing !== undefined) return { state: before, outcome: existing.outcome };
  const current = { ...before, approvals: before.approvals.filter((one) => one.untilMs > atMs) };
  const unknown = 'ledgers' in change ? change.ledgers.find((one) => !knowsLedger(one)) : undefined;
  const { state, outcome } =
    unknown === undefined
      ? decide(current, request)
      : refuse(current, 'unknown_ledger', `there is no ledger ${unknown}: add it first`);
  const outcomes = [...before.outcomes, { id, outcome }].slice(-ACCESS_OUTCOMES_KEPT);
  return { state: { ...state, outcomes }, outcome };
}

/**
 * Marks as done the requests for a second person's approval that asked for `made`, an addition or
 * removal of servers. It is called while that change is applied. A separate log entry could be lost
 * in a crash, and leave a request waiting for a change that can't be made again.
 */
export function closeRequestsFor(state: AccessState, made: ClusterChange): AccessState {
  const isMade = ({ asked }: Approval) =>
    ('server' in asked && 'server' in made && isSame(asked.server, made.server)) ||
    ('ids' in asked && 'ids' in made && isSame(asked.ids, made.ids));
  return closed(state, isMade);
}

/**
 * Called when a change of replica placement or commit rule is applied. If its request `id` shows
 * that a second person approved it (four eyes), marks that approval request as done.
 */
export function closeLayoutRequest(state: AccessState, id: string | undefined): AccessState {
  return closed(state, ({ number }) => layoutRequestId(number) === id);
}

/**
 * Marks as done the four-eyes requests to archive transfers up to the full backup with this hash.
 */
export function closeArchiveRequests(state: AccessState, baseHash: string): AccessState {
  return closed(state, ({ asked }) => 'horizon' in asked && asked.horizon.baseHash === baseHash);
}

function closed(state: AccessState, isMade: (approval: Approval) => boolean): AccessState {
  if (!state.approvals.some(isMade)) return state;
  const approvals = state.approvals.map((one) => (isMade(one) ? { ...one, isDone: true } : one));
  return { ...state, approvals };
}

function decide(state: AccessState, request: AccessRequest): AccessStep {
  const { change, by } = request;
  if (change.change === 'reportAdministrators')
    return done(withConfigured(state, change, change.members), true);
  if (change.change === 'ask') return wait(state, change.operation, request);
  if ('number' in change) return settle(state, change.change, change.number, by);
  const step = changeRights(state, change);
  const isChange = step.outcome.outcome === 'done' && step.outcome.changed;
  const isGuarded = state.fourEyes && (state.isStrict || isSensitive(change));
  return isChange && isGuarded ? wait(state, change, request) : step;
}

/**
 * Whether a change of rights needs a second person's approval even under the rule of older
 * releases, which exempts grants and revokes of roles other than operator and administrator.
 */
function isSensitive(change: RightsUpdate): boolean {
  return !('role' in change) || ['operator', 'administrator'].includes(change.role);
}

function changeRights(state: AccessState, change: RightsUpdate): AccessStep {
  if (change.change === 'revoke') return revoke(state, change);
  if (change.change === 'revokeName') return revokeName(state, change);
  if (change.change === 'reserve') return reserve(state, change);
  if (change.change === 'enable') {
    const enabled = { ...state, isInForce: true, fourEyes: state.fourEyes || change.fourEyes };
    const roles = change.withOverdrawer ? ROLES_0_4 : change.withNewerRoles ? ROLES_0_3 : ROLES_0_2;
    const kept = change.keepLocal ? roles.map((role) => unlimitedGrant(LOCAL, role)) : [];
    return withGrants(state, enabled, kept);
  }
  const { name, role, codes, transfersPerSecond, connections } = change;
  if (state.revokedNames?.includes(name)) {
    const text = `${name} is revoked: 'evenkeel access revoke-name ${name} --undo' admits it again`;
    return refuse(state, 'name_revoked', text);
  }
  const ledgers = change.ledgers.length === 0 ? [ALL_LEDGERS] : [...new Set(change.ledgers)];
  const grants = ledgers.map((ledger): Grant => {
    const grant = { name, role, ledger, codes, transfersPerSecond, connections };
    const replaced = state.grants.find((old) => compare(old, grant) === 0);
    const logging = change.logging ?? (replaced ? replaced.logging : change.isLoggedIfNew && 'on');
    return logging === undefined ? grant : { ...grant, logging };
  });
  return withGrants(state, state, grants);
}

/**
 * Adds grants, which must all be for one name. Each replaces an existing grant with the same role
 * and ledger.
 */
function withGrants(before: AccessState, state: AccessState, added: readonly Grant[]): AccessStep {
  const others = state.grants.filter((old) => added.every((one) => compare(old, one) !== 0));
  const grants = [...others, ...added].sort(compare);
  const ofName = grants.filter(({ name }) => name === added[0]?.name);
  if (grants.length > GRANTS_MAX || ofName.length > GRANTS_PER_NAME_MAX) {
    const text = `a cluster keeps at most ${GRANTS_MAX} grants, and ${GRANTS_PER_NAME_MAX} for one name: revoke some first`;
    return refuse(before, 'too_many_grants', text);
  }
  const isNew = (one: Grant) =>
    !before.grants.some((old) => compare(old, one) === 0 && isSame(old, one));
  const isSwitched = before.isInForce !== state.isInForce || before.fourEyes !== state.fourEyes;
  return done({ ...state, grants }, isSwitched || added.some(isNew));
}

function revoke(state: AccessState, change: RightsUpdate & { change: 'revoke' }): AccessStep {
  const { name, role, ledgers } = change;
  const isHeld = (grant: Grant) => grant.name === name && grant.role === role;
  const grants = state.grants.filter(
    (grant) => !isHeld(grant) || (ledgers.length > 0 && !ledgers.includes(grant.ledger)),
  );
  // Refuse, or the caller would wrongly believe that access to this ledger is gone.
  if (grants.some((grant) => isHeld(grant) && grant.ledger === ALL_LEDGERS)) {
    const text = `${name} is ${role} in all ledgers: revoke the role in all ledgers, then grant it in the ledgers where it should stay`;
    return refuse(state, 'granted_everywhere', text);
  }
  const hadGrant = grants.length < state.grants.length;
  if (
    hadGrant &&
    role === 'administrator' &&
    state.isInForce &&
    !grants.some((one) => one.role === role)
  ) {
    const text = `${name} is the last administrator with a grant: grant the role to somebody else first`;
    return refuse(state, 'last_administrator', text);
  }
  // A waiting request is valid only while its requester has the role. A requester whose own grants
  // don't suffice may have had the role from this group.
  const hasLost = (one: Approval): boolean =>
    isGroup(name) ? !isCoveredByOwnGrants(one, grants) : one.askedBy === name;
  const approvals = state.approvals.filter(
    (one) => one.isDone || roleFor(one.asked) !== role || !hasLost(one),
  );
  if (!change.overridesConfiguration)
    return hadGrant ? done({ ...state, grants, approvals }, true) : done(state, false);
  const { revokedAdministrators: before = [] } = state;
  if (before.length >= REVOKED_NAMES_MAX && !before.includes(name)) return tooManyRevoked(state);
  // Record even a name that is no administrator now, because an old configuration file may name it.
  const revokedAdministrators = [...new Set([...before, name])];
  if (!administratorsIn(state).has(name)) return done({ ...state, revokedAdministrators }, false);
  return refuseIfLastAdministrator(
    state,
    { ...state, grants, approvals, revokedAdministrators },
    name,
    1,
  );
}

function revokeName(
  state: AccessState,
  change: RightsUpdate & { change: 'revokeName' },
): AccessStep {
  const { name, undo } = change;
  const { revokedNames = [], revokedAdministrators = [] } = state;
  if (revokedNames.includes(name) !== undo) return done(state, false);
  if (undo)
    return done({ ...state, revokedNames: revokedNames.filter((one) => one !== name) }, true);
  if (revokedNames.length >= REVOKED_NAMES_MAX) return tooManyRevoked(state);
  const after = {
    ...state,
    revokedNames: [...revokedNames, name].sort(),
    // Admitting the name again must not bring back the role that a configuration gives.
    revokedAdministrators: administratorsIn(state).has(name)
      ? [...new Set([...revokedAdministrators, name])]
      : revokedAdministrators,
    grants: state.grants.filter((grant) => grant.name !== name),
    approvals: state.approvals.filter((one) => one.isDone || one.askedBy !== name),
  };
  return refuseIfLastAdministrator(state, after, name, state.fourEyes ? 2 : 1);
}

/** Accepts the state `after` a revocation of `name`, unless that leaves fewer than `least` administrators. */
function refuseIfLastAdministrator(
  before: AccessState,
  after: AccessState,
  name: string,
  least: number,
): AccessStep {
  const isNeeded = administratorsIn(before).has(name) && administratorsIn(after).size < least;
  if (!isNeeded || !before.isInForce) return done(after, true);
  const text = `${name} is the last administrator${least > 1 ? ' but one, and the four-eyes rule needs two' : ''}: grant the role to somebody else first`;
  return refuse(before, 'last_administrator', text);
}

function tooManyRevoked(state: AccessState): AccessStep {
  const text = `a cluster keeps at most ${REVOKED_NAMES_MAX} revoked names: undo the revocation of names whose credentials have expired`;
  return refuse(state, 'too_many_grants', text);
}

function isCoveredByOwnGrants({ askedBy, asked }: Approval, grants: readonly Grant[]): boolean {
  const own = grants.filter(({ name, role }) => name === askedBy && role === roleFor(asked));
  const needed = asked.change === 'eraseNotes' ? asked.ledgers : [ALL_LEDGERS];
  return needed.every((one) => own.some(({ ledger }) => ledger === one || ledger === ALL_LEDGERS));
}

function reserve(state: AccessState, change: RightsUpdate & { change: 'reserve' }): AccessStep {
  const before = state.reserved ?? [];
  const others = before.filter((ledger) => !change.ledgers.includes(ledger));
  const reserved = change.undo ? others : [...others, ...new Set(change.ledgers)];
  if (reserved.length === before.length) return done(state, false);
  return done({ ...state, reserved: reserved.sort((a, b) => a - b) }, true);
}

/**
 * Queues a request for four-eyes approval. A repeat by the same requester, as after a lost
 * response, gets the same number.
 */
function wait(
  state: AccessState,
  operation: Approval['asked'],
  request: AccessRequest,
): AccessStep {
  const { by: askedBy, atMs } = request;
  if (state.isStrict && askedBy === LOCAL) return refuseLocal(state, 'ask');
  const open = state.approvals.filter((one) => !one.isDone && one.askedBy === askedBy);
  const same = open.find((one) => isSame(one.asked, operation));
  if (same !== undefined) return { state, outcome: { outcome: 'waits', number: same.number } };
  if (open.length >= APPROVALS_MAX) {
    const text = `${APPROVALS_MAX} requests of ${askedBy} are already waiting: have some approved or rejected`;
    return refuse(state, 'too_many_requests', text);
  }
  const number = state.lastNumber + 1;
  const approval = {
    number,
    asked: operation,
    askedBy,
    untilMs: atMs + APPROVAL_WAIT_MS,
    isDone: false,
  };
  return {
    state: { ...state, lastNumber: number, approvals: [...state.approvals, approval] },
    outcome: { outcome: 'waits', number },
  };
}

function settle(
  state: AccessState,
  how: 'approve' | 'reject' | 'close',
  number: number,
  by: string,
): AccessStep {
  const approval = state.approvals.find((one) => one.number === number);
  // A request may be rejected, or expire, while it is being carried out. That is no error for its
  // approver.
  if (approval === undefined && how === 'close') return done(state, false);
  if (approval === undefined || (how === 'reject' && approval.isDone)) {
    return refuse(state, 'request_unknown', noSuchRequest(number));
  }
  const { asked, askedBy } = approval;
  if (how === 'reject') {
    // An administrator could otherwise keep the role for ever, by rejecting faster than the
    // approver approves.
    if (
      (asked.change === 'revoke' || asked.change === 'revokeName') &&
      asked.name === by &&
      askedBy !== by
    ) {
      const text = `request ${number} takes a role from ${by}: somebody else must decide on it`;
      return refuse(state, 'own_request', text);
    }
    return done({ ...state, approvals: state.approvals.filter((one) => one !== approval) }, true);
  }
  if (askedBy === by) {
    const text = `${by} made request ${number}: somebody else must approve it`;
    return refuse(state, 'own_request', text);
  }
  if (approval.isDone) return done(state, false);
  if (how === 'approve' && state.isStrict) {
    if (by === LOCAL) return refuseLocal(state, 'approve');
    if (askedBy === LOCAL) return refuseLocal(state, 'ask again');
  }
  const approvals = state.approvals.map((one) =>
    one === approval ? { ...one, isDone: true } : one,
  );
  if (how === 'close') return done({ ...state, approvals }, true);
  if (isOperation(asked)) return { state, outcome: { outcome: 'approved', operation: asked } };
  const step = changeRights({ ...state, approvals }, asked);
  return step.outcome.outcome === 'refused' ? { ...step, state } : step;
}

/**
 * Refuses the anonymous caller `local` under four eyes: a person with a name could also call as
 * `local`, and so be both requester and approver.
 */
function refuseLocal(state: AccessState, what: string): AccessStep {
  const text = `${LOCAL} can be anybody, so it does not count as a person under four eyes: ${what} with a certificate or a token`;
  return refuse(state, 'permission_denied', text);
}

export function noSuchRequest(number: number): string {
  return `no request ${number} waits for approval; requests expire after a day. 'evenkeel access list' shows the waiting requests`;
}

function compare(a: Grant, b: Grant): number {
  if (a.name !== b.name) return a.name < b.name ? -1 : 1;
  return ROLES.indexOf(a.role) - ROLES.indexOf(b.role) || a.ledger - b.ledger;
}

function isSame(a: object, b: object): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

function done(state: AccessState, changed: boolean): AccessStep {
  return { state, outcome: { outcome: 'done', changed } };
}

function refuse(state: AccessState, code: string, message: string): AccessStep {
  return { state, outcome: { outcome: 'refused', code, message } };
}
