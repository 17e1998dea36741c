import type { DescMessage, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import {
  Access,
  type AccessRole,
  type ApprovedChangeSchema,
  type GrantLogging,
} from '../../../proto/evenkeel/v1/access_pb.ts';
import { type Grant, LOGGINGS, ROLES, type Role } from '../../core/access/grant.ts';
import { invalid } from '../../core/codec/reader.ts';
import { NAME_CHARS_MAX } from '../../core/limits.ts';
import { targetOf } from '../../core/placement/planner.ts';
import {
  describeRequest,
  type GuardedOperation,
  isLayoutOperation,
  layoutRequestId,
  type RightsUpdate,
} from '../../core/registry/access-change.ts';
import { isConfiguredNameValid } from '../../core/registry/administrators.ts';
import type { Topology } from '../../core/topology.ts';
import type { Caller } from '../access/caller.ts';
import { checkHorizon } from './archive.ts';
import { auditOf } from './audit.ts';
import { changeCluster } from './cluster.ts';
import type { ServiceDeps } from './deps.ts';
import { eraseApproved } from './erase-notes.ts';
import { changeLayout } from './layout.ts';
import { asyncHandlers } from './method-handler.ts';
import type { ReadAllDeps } from './read-all.ts';

/** Maximum UTF-8 size of a caller name. A UTF-16 code unit takes at most 3 bytes. */
const NAME_BYTES_MAX = 3 * NAME_CHARS_MAX;

export function accessHandlers(deps: ServiceDeps & ReadAllDeps) {
  const { authority, administration, readiness } = deps.access;
  const { method } = Access;
  const handle = asyncHandlers(deps.onDefect, NAME_BYTES_MAX);
  const changeRights = <Input extends DescMessage>(
    changed: { readonly input: Input; readonly output: DescMessage },
    changeOf: (request: MessageShape<Input>) => RightsUpdate,
  ) =>
    handle(changed, async (request, caller, signal) => ({
      changed: await administration.changeRights(caller, changeOf(request), signal),
    }));
  return {
    WhoAmI: handle(method.whoAmI, async (_, { name, groups }) => {
      if (!authority.isKnown) await authority.catchUp();
      const grants = authority.rightsOf(name, groups).grants.map(grantMessage);
      return { name, inForce: authority.state.isInForce, grants };
    }),
    ListGrants: handle(method.listGrants, async () => {
      await authority.catchUp();
      const { isInForce, fourEyes, isStrict, grants, approvals } = authority.state;
      const { administratorsByServer: configured = [], revokedNames = [] } = authority.state;
      const nowMs = Number(deps.topology().timeMs);
      const waiting = approvals.filter(({ isDone, untilMs }) => !isDone && untilMs > nowMs);
      return {
        inForce: isInForce,
        fourEyes,
        fourEyesStrict: fourEyes && isStrict,
        grants: grants.map(grantMessage),
        configuredAdministrators: authority.configuredAdministrators,
        serverAdministrators: configured.map(({ server, names }) => ({
          serverId: server,
          names: names.filter((name) => isConfiguredNameValid(authority.state, name)),
          ignoredNames: names.filter((name) => !isConfiguredNameValid(authority.state, name)),
        })),
        revokedNames: [...revokedNames],
        waiting: waiting.map(({ number, asked: operation, askedBy, untilMs }) => ({
          number,
          text: describeRequest(operation),
          askedBy,
          expiresTimestamp: BigInt(untilMs) * 1_000_000n,
        })),
      };
    }),
    GrantRole: changeRights(method.grantRole, (request) => {
      const { name, ledgers, transfersPerSecond, connections } = request;
      const role = roleOf(request);
      const codes = request.codes.map(({ first, last }) => ({ first, last }));
      const logging = LOGGINGS[request.logging - 1];
      return {
        change: 'grant',
        name,
        role,
        ledgers,
        codes,
        transfersPerSecond,
        connections,
        logging,
      };
    }),
    RevokeRole: changeRights(method.revokeRole, (request) => {
      const { name, ledgers } = request;
      return { change: 'revoke', name, role: roleOf(request), ledgers };
    }),
    RevokeName: changeRights(method.revokeName, ({ name, undo }) => ({
      change: 'revokeName',
      name,
      undo,
    })),
    ReserveLedger: changeRights(method.reserveLedger, ({ ledger, undo }) => ({
      change: 'reserve',
      ledgers: [ledger],
      undo,
    })),
    EnableRights: changeRights(method.enableRights, ({ keepLocal, fourEyes }) => ({
      change: 'enable',
      keepLocal,
      fourEyes,
    })),
    Approve: handle(method.approve, async ({ number }, caller, signal) => {
      const operation = await administration.approve(caller, number, signal, (operation, ended) =>
        carryOut(deps, caller, operation, number, ended),
      );
      return { text: describeRequest(operation), ...changeMessage(operation, authority.topology) };
    }),
    Reject: handle(method.reject, async ({ number }, caller) => ({
      text: describeRequest(await administration.reject(caller, number)),
    })),
    GetReadiness: handle(method.getReadiness, async () => readiness),
  };
}

/**
 * Performs an operation that a second person has approved. `number` identifies its four-eyes
 * request.
 */
async function carryOut(
  deps: ServiceDeps & ReadAllDeps,
  caller: Caller,
  operation: GuardedOperation,
  number: number,
  signal: AbortSignal,
): Promise<unknown> {
  if (operation.change === 'rotateKeys') return auditOf(deps).rotateKeys();
  if (operation.change === 'eraseNotes') return eraseApproved(deps, caller, operation, signal);
  if (operation.change === 'archive') {
    // Check again: the books may have changed since the request, or an older server may have
    // accepted it.
    await checkHorizon(deps, caller, operation, signal);
    return deps.archiving.store(operation, signal);
  }
  if (isLayoutOperation(operation))
    return changeLayout(deps, operation, layoutRequestId(number), signal);
  return changeCluster(deps, operation, signal);
}

/**
 * Builds the part of an approval's response that describes the approved cluster change, which may
 * still be in progress. The servers that units move to are read from the current `topology`, so
 * that a retried approval reports them too.
 */
function changeMessage(
  operation: RightsUpdate | GuardedOperation,
  topology: Topology | null,
): { change?: MessageInitShape<typeof ApprovedChangeSchema> } {
  switch (operation.change) {
    case 'addServer':
      return { change: { addedServerId: operation.server.id } };
    case 'removeServers':
      return { change: { removedServerIds: [...operation.ids] } };
    case 'setKeepers':
      return { change: { keepers: [...operation.keepers] } };
    case 'survive':
      return { change: { survives: operation.survives } };
    case 'moveUnit':
    case 'placeUnit':
    case 'balance': {
      const moves = (topology?.layout?.placements ?? [])
        .filter(({ unit }) => operation.change === 'balance' || unit === operation.unit)
        .map((placement) => ({ unitId: placement.unit, toServerIds: [...targetOf(placement)] }));
      return { change: { moves } };
    }
    default:
      return {};
  }
}

function roleOf({ role }: { readonly role: AccessRole }): Role {
  const found = ROLES[role - 1];
  if (found === undefined) throw invalid(`role: must be one of ${ROLES.join(', ')}`);
  return found;
}

export function roleMessage(role: Role): AccessRole {
  return (ROLES.indexOf(role) + 1) as AccessRole;
}

function grantMessage({ role, codes, logging, ...grant }: Grant) {
  const setting = (logging === undefined ? 0 : LOGGINGS.indexOf(logging) + 1) as GrantLogging;
  return { ...grant, role: roleMessage(role), codes: [...codes], logging: setting };
}
