import type { MessageInitShape } from '@bufbuild/protobuf';
import {
  Access,
  type AccessRole,
  type ApprovedChangeSchema,
} from '../../../proto/evenkeel/v1/access_pb.ts';
import { type Grant, ROLES, type Role } from '../../core/access/grant.ts';
import { invalid } from '../../core/codec/reader.ts';
import { NAME_CHARS_MAX } from '../../core/limits.ts';
import { targetOf } from '../../core/placement/planner.ts';
import {
  describeRequest,
  type GuardedOperation,
  isLayoutOperation,
  layoutRequestId,
  type RightsChange,
} from '../../core/registry/access-change.ts';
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
  return {
    WhoAmI: handle(method.whoAmI, async (_, { name, groups }) => {
      if (!authority.isKnown) await authority.catchUp();
      const grants = authority.rightsOf(name, groups).grants.map(grantMessage);
      return { name, inForce: authority.state.isInForce, grants };
    }),
    ListGrants: handle(method.listGrants, async () => {
      await authority.catchUp();
      const { isInForce, fourEyes, isStrict, grants, approvals } = authority.state;
      const waiting = approvals.filter(({ isDone, untilMs }) => !isDone && untilMs > Date.now());
      return {
        inForce: isInForce,
        fourEyes,
        fourEyesStrict: fourEyes && isStrict,
        grants: grants.map(grantMessage),
        configuredAdministrators: [...authority.administrators],
        waiting: waiting.map(({ number, asked, askedBy, untilMs }) => ({
          number,
          text: describeRequest(asked),
          askedBy,
          expiresTimestamp: BigInt(untilMs) * 1_000_000n,
        })),
      };
    }),
    GrantRole: handle(method.grantRole, async (request, caller, signal) => {
      const { name, ledgers, transfersPerSecond, connections } = request;
      const codes = request.codes.map(({ first, last }) => ({ first, last }));
      const grants = {
        name,
        role: roleOf(request),
        ledgers,
        codes,
        transfersPerSecond,
        connections,
      };
      return {
        changed: await administration.changeRights(caller, { change: 'grant', ...grants }, signal),
      };
    }),
    RevokeRole: handle(method.revokeRole, async (request, caller, signal) => {
      const held = { name: request.name, role: roleOf(request), ledgers: request.ledgers };
      return {
        changed: await administration.changeRights(caller, { change: 'revoke', ...held }, signal),
      };
    }),
    ReserveLedger: handle(method.reserveLedger, async ({ ledger, undo }, caller, signal) => {
      const change = { change: 'reserve', ledgers: [ledger], undo } as const;
      return { changed: await administration.changeRights(caller, change, signal) };
    }),
    EnableRights: handle(method.enableRights, async ({ keepLocal, fourEyes }, caller, signal) => ({
      changed: await administration.changeRights(
        caller,
        { change: 'enable', keepLocal, fourEyes },
        signal,
      ),
    })),
    Approve: handle(method.approve, async ({ number }, caller, signal) => {
      const asked = await administration.approve(caller, number, signal, (operation, ended) =>
        carryOut(deps, caller, operation, number, ended),
      );
      return { text: describeRequest(asked), ...changeMessage(asked, authority.topology) };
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
 * Describes to the approver the cluster change that continues after the response. Target placements
 * are read from the registry, not from the plan, so that a retried approval gets them too.
 */
function changeMessage(
  asked: RightsChange | GuardedOperation,
  topology: Topology | null,
): { change?: MessageInitShape<typeof ApprovedChangeSchema> } {
  switch (asked.change) {
    case 'addServer':
      return { change: { addedServerId: asked.server.id } };
    case 'removeServers':
      return { change: { removedServerIds: [...asked.ids] } };
    case 'setKeepers':
      return { change: { keepers: [...asked.keepers] } };
    case 'survive':
      return { change: { survives: asked.survives } };
    case 'moveUnit':
    case 'placeUnit':
    case 'balance': {
      const moves = (topology?.layout?.placements ?? [])
        .filter(({ unit }) => asked.change === 'balance' || unit === asked.unit)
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

function grantMessage({ role, codes, ...grant }: Grant) {
  return { ...grant, role: roleMessage(role), codes: [...codes] };
}
