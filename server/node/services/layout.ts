import { randomUUID } from 'node:crypto';
import type { DescMessage, MessageShape } from '@bufbuild/protobuf';
import { Cluster, Survives } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { invalid } from '../../core/codec/reader.ts';
import type { LayoutChange, LayoutPlan } from '../../core/placement/request.ts';
import { asyncHandlers } from './method-handler.ts';
import type { ServiceDeps } from './register.ts';
import { assertRoom } from './room.ts';

/** These calls change the zones, where units live, and what commits rest on. */
export function layoutHandlers(deps: ServiceDeps) {
  const { method } = Cluster;
  const answer = asyncHandlers(deps.onDefect);
  const change = <Input extends DescMessage>(
    changed: { readonly input: Input; readonly output: DescMessage },
    changeOf: (request: MessageShape<Input>) => LayoutChange,
  ) =>
    answer(changed, async (request, _, left) => {
      await changeLayout(deps, changeOf(request), false, left);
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
    MoveUnit: answer(method.moveUnit, async ({ unitId, fromServerId, toServerId }, _, left) => {
      const move = {
        change: 'moveUnit',
        unit: unitId,
        from: fromServerId,
        to: toServerId,
      } as const;
      // The registry's own refusals come first, for they say more than a lack of room.
      await changeLayout(deps, move, true, left);
      await assertRoom(deps.topology(), deps.askTopology, unitId, toServerId);
      return planMessage(await changeLayout(deps, move, false, left));
    }),
    PlaceUnit: answer(method.placeUnit, async ({ unitId: unit, zones }, _, left) =>
      planMessage(await changeLayout(deps, { change: 'placeUnit', unit, zones }, false, left)),
    ),
    BalanceUnits: answer(method.balanceUnits, async ({ apply, copies }, _, left) =>
      planMessage(
        await changeLayout(
          deps,
          { change: 'balance', ...(copies > 0 && { copies }) },
          !apply,
          left,
        ),
      ),
    ),
    SetKeepers: change(method.setKeepers, ({ serverIds }) => ({
      change: 'setKeepers',
      keepers: serverIds,
    })),
    Survive: change(method.survive, ({ survives }) => {
      if (survives !== Survives.ZONE && survives !== Survives.CITY)
        throw invalid('survives: must be zone or city');
      return { change: 'survive', survives: survives === Survives.CITY ? 'city' : 'zone' };
    }),
  };
}

/** The registry is asked no longer once `left` is aborted. */
function changeLayout(
  { changes }: ServiceDeps,
  change: LayoutChange,
  isTrial: boolean,
  left: AbortSignal,
): Promise<LayoutPlan> {
  return new Promise((resolve, reject) => {
    left.throwIfAborted();
    const handle = changes.changeLayout({ id: randomUUID(), change, isTrial }, (error, plan) =>
      plan === null ? reject(error!) : resolve(plan),
    );
    left.addEventListener('abort', () => handle.cancel());
  });
}

function planMessage({ moves, keepers }: LayoutPlan) {
  const listed = moves.map(({ unit, from, to }) => ({
    unitId: unit,
    fromServerIds: [...from],
    toServerIds: [...to],
  }));
  return { plan: { moves: listed, keepers: [...keepers] } };
}
