import { randomUUID } from 'node:crypto';
import type { DescMessage, MessageShape } from '@bufbuild/protobuf';
import { Cluster, Survives } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { assertFit, PROBE_ID } from '../../arbiter/fitness.ts';
import { invalid } from '../../core/codec/reader.ts';
import { ARBITER_URL_CHARS_MAX } from '../../core/limits.ts';
import {
  arbiterProblem,
  type LayoutChange,
  type LayoutRequest,
  type LayoutSummary,
} from '../../core/placement/request.ts';
import { isLayoutOperation } from '../../core/registry/access-change.ts';
import { withReconnect } from '../../system/net/reconnect.ts';
import type { Caller } from '../access/caller.ts';
import { callGateway } from '../call-gateway.ts';
import type { ServiceDeps } from './deps.ts';
import { assertFreeSpace } from './free-space.ts';
import { asyncHandlers } from './method-handler.ts';

/**
 * Returns the handlers that change the cluster's layout: zones, placement of units, full replicas
 * and the commit rule.
 */
export function layoutHandlers(deps: ServiceDeps) {
  const { method } = Cluster;
  const handle = asyncHandlers(deps.onDefect);
  const handleWithUrl = asyncHandlers(deps.onDefect, ARBITER_URL_CHARS_MAX);
  const make = async (change: LayoutChange, caller: Caller, signal: AbortSignal) => {
    if (isLayoutOperation(change))
      await deps.access.administration.assertMayDoAlone(caller, change);
    return changeLayout(deps, change, randomUUID(), signal);
  };
  const change = <Input extends DescMessage>(
    changed: { readonly input: Input; readonly output: DescMessage },
    changeOf: (request: MessageShape<Input>) => LayoutChange,
  ) =>
    handle(changed, async (request, caller, signal) => {
      await make(changeOf(request), caller, signal);
      return {};
    });
  return {
    AddZone: change(method.addZone, ({ zone, city, leaderWeight }) => ({
      change: 'addZone',
      zone,
      city,
      leaderWeight,
    })),
    SetZone: change(method.setZone, ({ zone, newCity, newLeaderWeight }) => ({
      change: 'setZone',
      zone,
      ...(newCity.case !== undefined && { city: newCity.value }),
      ...(newLeaderWeight.case !== undefined && { leaderWeight: newLeaderWeight.value }),
    })),
    RemoveZone: change(method.removeZone, ({ zone }) => ({ change: 'removeZone', zone })),
    MoveUnit: handle(
      method.moveUnit,
      async ({ unitId, fromServerId, toServerId }, caller, signal) => {
        const move = {
          change: 'moveUnit',
          unit: unitId,
          from: fromServerId,
          to: toServerId,
        } as const;
        return planMessage(await make(move, caller, signal));
      },
    ),
    PlaceUnit: handle(method.placeUnit, async ({ unitId: unit, zones }, caller, signal) =>
      planMessage(await make({ change: 'placeUnit', unit, zones }, caller, signal)),
    ),
    BalanceUnits: handle(method.balanceUnits, async ({ apply, copies }, caller, signal) => {
      const change = { change: 'balance', ...(copies > 0 && { copies }) } as const;
      if (apply) return planMessage(await make(change, caller, signal));
      return planMessage(await submit(deps, { id: randomUUID(), change, isTrial: true }, signal));
    }),
    SetKeepers: handle(method.setKeepers, async ({ serverIds: keepers, none }, caller, signal) => {
      if (none !== (keepers.length === 0))
        throw invalid('server_ids: name one or two servers, or else set none');
      await make({ change: 'setKeepers', keepers }, caller, signal);
      return {};
    }),
    Survive: handleWithUrl(method.survive, async ({ survives, arbiter }, caller, signal) => {
      if (survives !== Survives.ZONE && survives !== Survives.CITY)
        throw invalid('survives: must be zone or city');
      const change: LayoutChange = {
        change: 'survive',
        survives: survives === Survives.CITY ? 'city' : 'zone',
        ...(arbiter !== '' && { arbiter }),
      };
      await make(change, caller, signal);
      return {};
    }),
    ProbeArbiter: handleWithUrl(method.probeArbiter, async ({ url, probeId }) => {
      const wrong = PROBE_ID.test(probeId) ? arbiterProblem(url) : 'probe_id: must be a UUID';
      if (wrong !== null) throw invalid(wrong);
      const { wins, problem } = await deps.probeArbiter(url, probeId);
      return { wins: [...wins], problem };
    }),
  };
}

/**
 * Makes a layout change, after checking disk space or the arbiter where needed, and returns its
 * plan. Idempotent by `id`.
 */
export async function changeLayout(
  deps: ServiceDeps,
  change: LayoutChange,
  id: string,
  signal: AbortSignal,
): Promise<LayoutSummary> {
  if (['moveUnit', 'placeUnit', 'balance', 'setKeepers'].includes(change.change)) {
    // Make a dry run first, because the registry's own refusals say more than a lack of free space.
    const plan = await submit(deps, { id, change, isTrial: true }, signal);
    await assertFreeSpace(deps.topology(), deps.askTopology, plan);
  }
  if (change.change === 'survive' && change.arbiter !== undefined) {
    const { arbiter } = change;
    await submit(deps, { id, change, isTrial: true }, signal);
    await deps.access.administration.inFlight.join(change, signal, () =>
      assertFit(arbiter, deps.topology().servers, (address, probeId) =>
        withReconnect(() => deps.probeArbiter(arbiter, probeId, address)),
      ),
    );
  }
  return submit(deps, { id, change, isTrial: false }, signal);
}

/**
 * Submits a layout request to the cluster registry, and returns its plan. Stops retrying when
 * `signal` is aborted.
 */
function submit(
  { changes }: ServiceDeps,
  request: LayoutRequest,
  signal: AbortSignal,
): Promise<LayoutSummary> {
  return callGateway(signal, (done) =>
    changes.changeLayout(request, (error, plan) => done(error, plan!)),
  );
}

function planMessage({ moves, keepers }: LayoutSummary) {
  const listed = moves.map(({ unit, from, to }) => ({
    unitId: unit,
    fromServerIds: [...from],
    toServerIds: [...to],
  }));
  return { plan: { moves: listed, keepers: [...keepers] } };
}
