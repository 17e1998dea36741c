import {
  type GrantSet,
  grantsProblem,
  hasScope,
  holderProblem,
  isGroup,
  LOCAL,
  nameProblem,
  type Role,
} from '../access/grant.ts';
import { isoTime } from '../iso-time.ts';
import { ERASED_IDS_MAX } from '../limits.ts';
import { type LayoutChange, layoutChangeProblem } from '../placement/request.ts';
import type { ConfiguredAdministrators } from './administrators.ts';
import { type ClusterChange, changeProblem } from './cluster-change.ts';
import { type ClusterHorizon, horizonProblem, timeText } from './horizon.ts';

/**
 * A change of access rights, which takes effect when its entry in the cluster's metadata log is
 * applied.
 */
export type RightsUpdate =
  /** `isLoggedIfNew` applies without `logging`. A grant that replaces another keeps that one's setting. */
  | ({ readonly change: 'grant'; readonly isLoggedIfNew?: true } & GrantSet)
  /**
   * Revokes a role in these ledgers. Empty `ledgers` revokes all the name's grants of that role. With
   * `overridesConfiguration`, which entries of older releases lack, an administrator also loses the role
   * that a server's configuration gives.
   */
  | ({ readonly change: 'revoke'; readonly overridesConfiguration?: true } & Pick<
      GrantSet,
      'name' | 'role' | 'ledgers'
    >)
  /** Deletes a name's grants, and refuses all its calls from then on. `undo` admits it again, without roles. */
  | { readonly change: 'revokeName'; readonly name: string; readonly undo: boolean }
  /**
   * Protects the accounts of the built-in banking module (loans, interest and so on) in these
   * ledgers, so that only that module may book on them. `undo` opens them to all writers again.
   */
  | { readonly change: 'reserve'; readonly ledgers: readonly number[]; readonly undo: boolean }
  /**
   * Enables access control, and optionally four-eyes approval. Neither can be switched off again.
   * `keepLocal` grants all roles to the anonymous caller named `local`.
   */
  | {
      readonly change: 'enable';
      readonly keepLocal: boolean;
      readonly fourEyes: boolean;
      /**
       * Whether the anonymous caller `local`, if it keeps its rights, also gets the roles `lender`
       * and `compliance`. Entries of older releases lack this field, and must replay without these
       * roles.
       */
      readonly withNewerRoles?: true;
      /**
       * Whether the anonymous caller `local`, if it keeps its rights, also gets the role
       * `overdrawer`. Entries of older releases lack this field, and must replay without that role.
       */
      readonly withOverdrawer?: true;
    };

/**
 * The layout changes that need four-eyes approval, because they give a server more data or change
 * the commit rule. Zone changes don't: they only move leaders, or concern a zone without servers.
 */
const GUARDED_LAYOUT = ['moveUnit', 'placeUnit', 'balance', 'setKeepers', 'survive'] as const;
export type LayoutOperation = Extract<LayoutChange, { change: (typeof GUARDED_LAYOUT)[number] }>;

/**
 * A request to erase the notes (remittance data) of these transfers in these ledgers. The ids are
 * in hex, with 0x.
 */
export interface NoteErasureOperation {
  readonly change: 'eraseNotes';
  readonly transfers: readonly string[];
  readonly ledgers: readonly number[];
}

/**
 * A request to archive and delete the transfers up to `horizon`, even if the change feeds in
 * `ignoredFeeds` have not read that far.
 */
export interface ArchiveOperation {
  readonly change: 'archive';
  readonly horizon: ClusterHorizon;
  readonly ignoredFeeds: readonly string[];
  /**
   * Ledgers that skip the check that the transfers to archive belong only to closed business days.
   */
  readonly ignoredLedgers?: readonly number[];
}

/**
 * An operation that needs a second person's approval under the four-eyes rule. The server that
 * receives the approval carries it out.
 */
export type GuardedOperation =
  | Extract<ClusterChange, { change: 'addServer' | 'removeServers' }>
  | LayoutOperation
  | NoteErasureOperation
  | ArchiveOperation
  | { readonly change: 'rotateKeys' };

export type AccessChange =
  | RightsUpdate
  /** A server reports the administrators that its configuration names. `members` are all servers' ids. */
  | ({
      readonly change: 'reportAdministrators';
      readonly members: readonly number[];
    } & ConfiguredAdministrators)
  | { readonly change: 'ask'; readonly operation: GuardedOperation }
  | { readonly change: 'approve' | 'reject' | 'close'; readonly number: number };

/**
 * A change of access rights or approvals, as stored in the cluster's metadata log. The server that
 * took the call has already checked the caller's role.
 */
export interface AccessRequest {
  /**
   * Idempotency key. Messages between servers may be duplicated or delayed, and a late duplicate of
   * a grant must not undo its revoke.
   */
  readonly id: string;
  readonly by: string;
  /** Wall-clock time on the server that took the call, in ms since 1970. */
  readonly atMs: number;
  readonly change: AccessChange;
}

/**
 * Returns why an access request is malformed, or null. Throws TypeError if whole fields are
 * missing.
 */
export function accessRequestProblem({ id, by, atMs, change }: AccessRequest): string | null {
  if (typeof id !== 'string' || typeof by !== 'string' || !Number.isSafeInteger(atMs)) {
    return 'it does not say who has asked, and when';
  }
  switch (change.change) {
    case 'grant':
      return grantsProblem(change);
    case 'revoke':
      return holderProblem(change);
    case 'revokeName': {
      const problem =
        isGroup(change.name) || change.name === LOCAL
          ? `${change.name} stands for many callers: remove its roles with 'evenkeel access revoke'`
          : nameProblem(change.name);
      return problem && `name: ${problem}`;
    }
    case 'reportAdministrators':
      return change.members.includes(change.server)
        ? (change.names.map(nameProblem).find(Boolean) ?? null)
        : 'server: not a member';
    case 'enable':
      return null;
    case 'reserve':
      return change.ledgers.length > 0 &&
        change.ledgers.every((one) => Number.isInteger(one) && one > 0)
        ? null
        : "ledger: missing; give the number of the institution's ledger";
    case 'ask':
      return operationProblem(change.operation);
    case 'approve':
    case 'reject':
    case 'close':
      return Number.isInteger(change.number) && change.number > 0 ? null : 'number: not given';
    default:
      return 'its kind is unknown';
  }
}

function operationProblem(operation: GuardedOperation): string | null {
  if (isLayoutOperation(operation)) return layoutChangeProblem(operation);
  if (operation.change === 'archive') return horizonProblem(operation.horizon);
  if (operation.change === 'eraseNotes') {
    const { transfers, ledgers } = operation;
    const areIds =
      transfers.length <= ERASED_IDS_MAX && transfers.every((id) => /^0x[\da-f]{1,32}$/.test(id));
    return areIds && ledgers.every(Number.isInteger) ? null : 'transfers: no list of ids';
  }
  return operation.change === 'rotateKeys' ? null : changeProblem(operation);
}

export function isOperation(request: RightsUpdate | GuardedOperation): request is GuardedOperation {
  return !['grant', 'revoke', 'revokeName', 'reserve', 'enable'].includes(request.change);
}

export function isLayoutOperation(request: {
  readonly change: string;
}): request is LayoutOperation {
  return GUARDED_LAYOUT.some((kind) => kind === request.change);
}

/**
 * Returns the idempotency key under which an approved layout change is requested, so that it is
 * made only once.
 */
export function layoutRequestId(approvalNumber: number): string {
  return `approval-${approvalNumber}`;
}

/** Returns the role that a caller needs to request this change. */
export function roleFor(request: RightsUpdate | GuardedOperation): Role {
  if (request.change === 'eraseNotes') return 'compliance';
  if (request.change === 'rotateKeys' || request.change === 'archive') return 'administrator';
  return isOperation(request) ? 'operator' : 'administrator';
}

/** Describes a request in words for its approver. The text must leave nothing out. */
export function describeRequest(request: RightsUpdate | GuardedOperation): string {
  switch (request.change) {
    case 'grant':
      return `grant ${request.role} to ${request.name}${ledgersText(request)}${limitsText(request)}`;
    case 'revoke':
      return `revoke ${request.role} from ${request.name}${ledgersText(request)}`;
    case 'revokeName':
      return request.undo
        ? `admit the revoked name ${request.name} again`
        : `revoke the name ${request.name}, with all its roles`;
    case 'enable':
      return 'grant all roles to local';
    case 'reserve':
      return `${request.undo ? 'let all writers' : 'let only the bank'} book on the bank's accounts in ledger ${request.ledgers.join(', ')}`;
    case 'addServer':
      return `add server ${JSON.stringify(request.server)}`;
    case 'removeServers':
      return `remove servers ${request.ids.join(', ')}${request.acceptRisk ? ', accepting the risk' : ''}`;
    case 'rotateKeys':
      return 'change the audit keys';
    case 'eraseNotes':
      return `erase${ledgersText({ ...request, role: 'compliance' })} the notes of transfers ${request.transfers.join(', ')}`;
    case 'archive':
      return archiveText(request);
    case 'moveUnit':
      return `move unit ${request.unit} from server ${request.from} to server ${request.to}`;
    case 'placeUnit':
      return request.zones.length === 0
        ? `let unit ${request.unit} live in any zone`
        : `limit unit ${request.unit} to zones ${request.zones.join(', ')}`;
    case 'balance':
      return `spread the units over all servers${request.copies ? `, with ${request.copies} replicas each` : ''}`;
    case 'setKeepers':
      if (request.keepers.length === 0) return 'keep all units on no single server';
      return `keep all units on server${request.keepers.length > 1 ? 's' : ''} ${request.keepers.join(' and ')}`;
    case 'survive':
      return `make commits survive the loss of a ${request.survives}${request.arbiter === undefined ? '' : `, with the arbiter ${request.arbiter}`}`;
  }
}

function archiveText({ horizon, ignoredFeeds, ignoredLedgers = [] }: ArchiveOperation): string {
  const { time, epoch, baseHash, rules, idsFromMs, idsToMs } = horizon;
  const ids = idsToMs > idsFromMs ? `ids up to ${isoTime(idsToMs)}` : 'no ids';
  const feeds = ignoredFeeds.length > 0 ? `, ignoring the feeds ${ignoredFeeds.join(', ')}` : '';
  const days =
    ignoredLedgers.length > 0
      ? `, ignoring the open days of the ledgers ${ignoredLedgers.join(', ')}`
      : '';
  return `delete the rows up to ${timeText(time)} (epoch ${epoch}, base ${baseHash}, ${rules.length} keep rules) from all servers and retire ${ids}${days}${feeds}`;
}

function ledgersText({ role, ledgers }: Pick<GrantSet, 'role' | 'ledgers'>): string {
  if (!hasScope(role)) return '';
  if (ledgers.length === 0) return ' in all ledgers';
  return ` in ledger${ledgers.length > 1 ? 's' : ''} ${ledgers.join(', ')}`;
}

function limitsText({ codes, transfersPerSecond, connections, logging }: GrantSet): string {
  const ranges = codes.map(({ first, last }) => (first === last ? first : `${first}-${last}`));
  return [
    ranges.length > 0 ? `, for codes ${ranges.join()}` : '',
    transfersPerSecond > 0 ? `, at most ${transfersPerSecond} transfers a second` : '',
    connections > 0 ? `, at most ${connections} connections` : '',
    logging === undefined ? '' : `, with logging ${logging}`,
  ].join('');
}
