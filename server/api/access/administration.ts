import { randomUUID } from 'node:crypto';
import { RuleVersion } from '../../../ledger/layout.ts';
import { hasScope, LOCAL } from '../../core/access/grant.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { ClusterChanges } from '../../core/gateway/cluster-changes.ts';
import {
  type AccessChange,
  describeRequest,
  type GuardedOperation,
  isLayoutOperation,
  type RightsUpdate,
  roleFor,
} from '../../core/registry/access-change.ts';
import {
  type AccessOutcome,
  INITIAL_ACCESS,
  noSuchRequest,
} from '../../core/registry/access-state.ts';
import { administratorsIn, isConfiguredNameValid } from '../../core/registry/administrators.ts';
import { changeProblem } from '../../core/registry/cluster-change.ts';
import { type ClusterVersion, tooOldError } from '../../core/registry/cluster-version.ts';
import { type ClusterTime, currentTimeMs } from '../../core/server/cluster-time.ts';
import { isLoopback } from '../../system/config/checks.ts';
import { certNameOf, type ServerRow } from '../../system/config/servers.ts';
import { callGateway } from '../call-gateway.ts';
import type { Authority } from './authority.ts';
import type { Caller } from './caller.ts';
import { type AccessReadiness, assertReady } from './readiness.ts';
import { refusal } from './refusals.ts';
import { SingleFlight } from './single-flight.ts';

export interface AdministrationDeps {
  readonly authority: Authority;
  readonly changes: Pick<ClusterChanges, 'changeAccess'>;
  readonly version: Pick<ClusterVersion, 'refusal'>;
  /** Resolves once the registry has this server's configured administrators, if it can have them. */
  readonly reportConfiguration: () => Promise<void>;
  /**
   * Fetches every server's security settings. Rejects unless all servers answer, which proves that
   * their releases can read log entries about rights.
   */
  askServers(): Promise<readonly AccessReadiness[]>;
  /** Returns the cluster's time, by which requests for approval expire. */
  readonly time: () => ClusterTime;
  /** Returns the cluster's servers, to compare their certificate names. Empty without TLS. */
  readonly namedServers: () => readonly ServerRow[];
}

/**
 * Submits changes of rights to the cluster registry, and implements the four-eyes rule: a sensitive
 * operation waits until a second person approves it.
 */
export class AccessAdmin {
  /** The slow administrative operations in progress, which a client's retry can join. */
  readonly inFlight = new SingleFlight();
  readonly #deps: AdministrationDeps;

  constructor(deps: AdministrationDeps) {
    this.#deps = deps;
  }

  /**
   * Makes a change of rights, and returns whether anything changed. `signal` cancels it when the
   * caller disconnects, so that it is not applied after the caller's next change on another server.
   */
  async changeRights(caller: Caller, change: RightsUpdate, signal: AbortSignal): Promise<boolean> {
    const { authority } = this.#deps;
    await this.#reauthorize(caller);
    await this.#deps.reportConfiguration();
    if (change.change === 'enable') await this.#assertMayEnable(change.fourEyes);
    else if (authority.state === INITIAL_ACCESS) await this.#deps.askServers();
    const outcome = await this.#send(caller, this.#forClusterVersion(change), signal);
    return outcome.outcome === 'done' && outcome.changed;
  }

  /**
   * Resolves if the operation needs no second person. Otherwise it files a request for approval,
   * and rejects with `approval_needed`.
   */
  async assertMayDoAlone(caller: Caller, operation: GuardedOperation): Promise<void> {
    const { authority } = this.#deps;
    if (authority.state.isInForce) await this.#reauthorize(caller);
    this.#assertUniqueCertName(operation);
    const { fourEyes, isStrict } = authority.state;
    // Until the four-eyes rule is strict, an older server may exist that can't read a request to
    // change the layout.
    if (fourEyes && (isStrict || !isLayoutOperation(operation))) {
      await this.#send(caller, { change: 'ask', operation });
    }
  }

  /**
   * Approves the waiting four-eyes request with this number, and returns what it requested. The
   * registry applies changes of rights itself; `carryOut` performs any other operation.
   */
  async approve(
    caller: Caller,
    number: number,
    signal: AbortSignal,
    carryOut: (operation: GuardedOperation, signal: AbortSignal) => Promise<unknown>,
  ): Promise<RightsUpdate | GuardedOperation> {
    const operation = await this.#requestToDecide(caller, number);
    const outcome = await this.#send(caller, { change: 'approve', number });
    if (outcome.outcome === 'approved') {
      this.#assertUniqueCertName(outcome.operation);
      // The registry closes a request itself when the servers or the layout change. Other
      // operations must be closed explicitly, even if the approver has disconnected by then.
      if (['rotateKeys', 'eraseNotes'].includes(outcome.operation.change)) {
        await this.inFlight.join(['approve', number], signal, async (ended) => {
          await carryOut(outcome.operation, ended);
          await this.#send(caller, { change: 'close', number });
        });
      } else await carryOut(outcome.operation, signal);
      // The response lists the units' target placements, read from this server's replica.
      if (isLayoutOperation(outcome.operation)) await this.#deps.authority.catchUp();
    }
    return operation;
  }

  /** Rejects the waiting four-eyes request with this number, and returns what it requested. */
  async reject(caller: Caller, number: number): Promise<RightsUpdate | GuardedOperation> {
    const operation = await this.#requestToDecide(caller, number);
    await this.#send(caller, { change: 'reject', number });
    return operation;
  }

  /**
   * Rechecks the caller against the latest rights, and throws if it is refused. Otherwise a caller
   * could restore its revoked role through a lagging server.
   */
  async #reauthorize(caller: Caller): Promise<void> {
    await this.#deps.authority.catchUp();
    caller.rights();
  }

  /**
   * Returns what a four-eyes request asks for. Throws unless the caller may decide on it, as an
   * administrator or with the role (and ledgers) needed to make that request.
   */
  async #requestToDecide(caller: Caller, number: number): Promise<RightsUpdate | GuardedOperation> {
    await this.#reauthorize(caller);
    const approval = this.#deps.authority.state.approvals.find((one) => one.number === number);
    if (approval === undefined) {
      throw new EvenkeelError('request_unknown', `request_unknown: ${noSuchRequest(number)}`);
    }
    const { roles, complies } = caller.rights();
    const { asked: operation } = approval;
    const hasLedgers =
      operation.change !== 'eraseNotes' ||
      operation.ledgers.every((ledger) => complies.touches(ledger));
    if (roles.has('administrator') || (roles.has(roleFor(operation)) && hasLedgers)) {
      caller.subject = `request ${number} of ${approval.askedBy}: ${describeRequest(approval.asked)}`;
      return approval.asked;
    }
    const text = `${caller.name} may not decide on request ${number}: ask an administrator`;
    throw refusal('permission_denied', text);
  }

  async #assertMayEnable(fourEyes: boolean): Promise<void> {
    const servers = await this.#deps.askServers();
    assertReady(servers);
    const configured = servers
      .flatMap(({ administrators }) => administrators)
      .filter((name) => isConfiguredNameValid(this.#deps.authority.state, name));
    const all = new Set([...configured, ...this.#deps.authority.grantedAdministrators]);
    all.delete(LOCAL);
    if (!fourEyes || all.size >= 2) return;
    const text = `nobody could approve the requests of ${[...all][0] ?? LOCAL}: the four-eyes rule needs two administrators other than ${LOCAL}, so grant the role administrator first`;
    throw new EvenkeelError('last_administrator', `last_administrator: ${text}`);
  }

  /**
   * Throws if a server to be added shares its certificate name with another, because each could
   * then impersonate the other. The registry can't check this: the founding servers' names are only
   * in their configurations.
   */
  #assertUniqueCertName(operation: GuardedOperation): void {
    if (operation.change !== 'addServer' || changeProblem(operation) !== null) return;
    const { authority, namedServers } = this.#deps;
    const added = operation.server as ServerRow;
    // Scripts that are unaware of TLS add servers to a local `evenkeel up` cluster in this way.
    const isLocal = added.certName === undefined && isLoopback(added.peerAddress);
    if (isLocal && !authority.state.isInForce) return;
    const name = certNameOf(added).toLowerCase();
    const holder = namedServers().find(
      (row) => row.id !== added.id && certNameOf(row).toLowerCase() === name,
    );
    if (holder === undefined) return;
    const text = `server ${holder.id} has the certName ${name} already: give server ${added.id} a different name with --cert-name`;
    throw new EvenkeelError('member_exists', `member_exists: ${text}`);
  }

  /**
   * Returns the change with the defaults that all servers' releases understand. Throws if it needs a newer
   * release than some server has.
   */
  #forClusterVersion(change: RightsUpdate): RightsUpdate {
    const { authority, version } = this.#deps;
    const isGrant = change.change === 'grant';
    const isNewKind =
      change.change === 'revokeName' ||
      (isGrant && change.logging !== undefined) ||
      ('role' in change && change.role === 'onboarder');
    const tooOld = tooOldError(
      version.refusal(RuleVersion.accessControls, 'this change of rights'),
    );
    if (isNewKind && tooOld !== null) throw tooOld;
    if (isGrant && tooOld === null && hasScope(change.role) && /^(token|group)\b/.test(change.name))
      return { ...change, isLoggedIfNew: true };
    if (change.change !== 'revoke' || change.role !== 'administrator') return change;
    const isConfigured = authority.configuredAdministrators.includes(change.name);
    // The registry can override only what it knows, and servers report only while rights are in force.
    if (tooOld === null && (!isConfigured || administratorsIn(authority.state).has(change.name)))
      return { ...change, overridesConfiguration: true };
    if (!isConfigured) return change;
    const text = `${change.name} would stay administrator: take it out of access.administrators on each server first`;
    throw new EvenkeelError('configured_administrator', `configured_administrator: ${text}`);
  }

  async #send(
    { name: by }: Caller,
    change: AccessChange,
    signal?: AbortSignal,
  ): Promise<AccessOutcome> {
    const request = { id: randomUUID(), by, atMs: currentTimeMs(this.#deps.time()), change };
    const outcome = await callGateway<AccessOutcome>(signal, (done) =>
      this.#deps.changes.changeAccess(request, (error, result) => done(error, result!)),
    );
    // Catch up so that the caller's next call sees the change. If that fails, the change is still
    // made.
    await this.#deps.authority.catchUp().catch(() => {});
    if (outcome.outcome !== 'waits') return outcome;
    const text = `request ${outcome.number} waits for approval: somebody else must run 'evenkeel access approve ${outcome.number}' within a day`;
    throw new EvenkeelError('approval_needed', `approval_needed: ${text}`);
  }
}
