import type { DescMessage } from '@bufbuild/protobuf';
import {
  AddServerRequestSchema,
  CreateLedgerRequestSchema,
  RemoveServersRequestSchema,
  SetServerAddressRequestSchema,
} from '../proto/evenkeel/v1/cluster_pb.ts';
import { ClientError } from './error.ts';
import { encodeRequest } from './messages.ts';
import { checkedObject } from './options.ts';
import type { ClusterServer, Ledger } from './types.ts';

const SERVER_ID_MAX = 65_535;

export function encodeLedger(ledger: Ledger): Buffer {
  return encodeRequest(CreateLedgerRequestSchema, checkedObject('ledger', ledger), [
    'number',
    'currency',
    'scale',
  ]);
}

export function encodeAddServer(server: ClusterServer): Buffer {
  checkServerId(checkedObject('server', server).id);
  return encodeRequest(AddServerRequestSchema, { server, certName: server.certName }, [
    'zone',
    'address',
    'peerAddress',
  ]);
}

export function encodeServerAddress(server: Omit<ClusterServer, 'zone' | 'certName'>): Buffer {
  checkServerId(checkedObject('server', server).id);
  const request = { ...server, serverId: server.id };
  return encodeRequest(SetServerAddressRequestSchema, request, ['address', 'peerAddress']);
}

export function encodeRemoveServers(ids: readonly number[], acceptRisk: boolean): Buffer {
  if (!Array.isArray(ids)) throw new ClientError('invalid_argument', 'ids: must be a list');
  if (ids.length === 0) throw new ClientError('invalid_argument', 'ids: none given');
  for (const id of ids) checkServerId(id);
  return encodeRequest(RemoveServersRequestSchema, { ids, acceptRisk });
}

/** Encodes a DrainZone, RestoreZone or RemoveZone request, whose only field is the zone's name. */
export function encodeZone(schema: DescMessage, zone: string): Buffer {
  if (zone === '') throw new ClientError('invalid_argument', 'zone: not given');
  return encodeRequest(schema, { zone }, ['zone']);
}

/** Throws `invalid_argument` unless `id` is a valid server id. */
export function checkServerId(id: number, name = 'id'): void {
  if (Number.isInteger(id) && id >= 1 && id <= SERVER_ID_MAX) return;
  throw new ClientError('invalid_argument', `${name}: ${id}, must be 1 .. ${SERVER_ID_MAX}`);
}
