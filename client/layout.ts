import { fromBinary } from '@bufbuild/protobuf';
import {
  AddZoneRequestSchema,
  BalanceUnitsRequestSchema,
  BalanceUnitsResponseSchema,
  MoveUnitRequestSchema,
  PlaceUnitRequestSchema,
  SetKeepersRequestSchema,
  SetZoneRequestSchema,
} from '../proto/evenkeel/v1/cluster_pb.ts';
import { checkServerId } from './cluster-changes.ts';
import { ClientError } from './error.ts';
import type { LayoutPlan, NewZone, ZoneSettings } from './layout-types.ts';
import { encodeRequest, toApi } from './messages.ts';
import { checkedObject } from './options.ts';

export function encodeAddZone(zone: NewZone): Buffer {
  const { name, city, leaderWeight } = checkedObject('zone', zone);
  const needed = ['zone', 'city', 'leaderWeight'];
  return encodeRequest(AddZoneRequestSchema, { zone: name, city, leaderWeight }, needed);
}

export function encodeSetZone(zone: string, settings: ZoneSettings): Buffer {
  const values = { ...checkedObject('settings', settings), zone };
  return encodeRequest(SetZoneRequestSchema, values, ['zone']);
}

export function encodeMoveUnit(unit: number, move: { from: number; to: number }): Buffer {
  const { from, to } = checkedObject('move', move);
  checkServerId(from, 'from');
  checkServerId(to, 'to');
  const values = { unit, fromServerId: from, toServerId: to };
  return encodeRequest(MoveUnitRequestSchema, values, ['unit']);
}

export function encodePlaceUnit(unit: number, zones: readonly string[]): Buffer {
  checkList('zones', zones);
  return encodeRequest(PlaceUnitRequestSchema, { unit, zones }, ['unit']);
}

export function encodeBalance(apply: boolean | undefined, copies: number | undefined): Buffer {
  if (copies !== undefined && copies !== 3 && copies !== 5)
    throw new ClientError('invalid_argument', `copies: ${copies}, must be 3 or 5`);
  return encodeRequest(BalanceUnitsRequestSchema, { apply, copies });
}

export function encodeKeepers(ids: readonly number[]): Buffer {
  checkList('ids', ids);
  for (const id of ids) checkServerId(id);
  return encodeRequest(SetKeepersRequestSchema, { ids, none: ids.length === 0 });
}

/** Decodes the response of MoveUnit, PlaceUnit or BalanceUnits, which are alike on the wire. */
export function decodePlan(response: Buffer): LayoutPlan {
  return toApi(fromBinary(BalanceUnitsResponseSchema, response)).plan ?? { moves: [], keepers: [] };
}

function checkList(name: string, list: unknown): void {
  if (!Array.isArray(list)) throw new ClientError('invalid_argument', `${name}: must be a list`);
}
