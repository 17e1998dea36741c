import { type MethodDefinition, status } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Audit } from '../../../proto/evenkeel/v1/audit_pb.ts';
import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { useTurnClock } from '../../../proto/testing/clock.ts';
import { horizonAt } from '../../core/registry/testing/horizon.ts';
import { definitionOf } from './definitions.ts';
import { account, Harness, transfer } from './testing/harness.ts';

beforeAll(() => useTurnClock());

/** Each request is one that the server answers. Calls that are not listed need no field. */
const REQUESTS: Readonly<Record<string, Record<string, unknown>>> = {
  CreateAccounts: { accounts: [account(1), account(2)] },
  CreateTransfers: { transfers: [transfer(1)] },
  SubmitTransfers: { transfers: [transfer(1)] },
  LookupAccounts: { ids: [[1]] },
  LookupTransfers: { ids: [[1]] },
  GetAccountTransfers: { accountId: [1] },
  GetStatements: { accountIds: [[1]] },
  GetAccountBalance: { accountId: [1] },
  WatchEvents: { unit: 1 },
  EraseNotes: { ids: [[1]] },
  CreateLedger: { number: 7, currency: 'gold' },
  ListOpenCrossings: { unitId: 1 },
  AddServer: { server: { id: 9, zone: 'hz2', address: 'a:1', peerAddress: 'a:2' } },
  RemoveServers: { serverIds: [9] },
  SetServerAddress: { serverId: 3, address: '127.0.0.2:7401', peerAddress: '127.0.0.2:7501' },
  DrainZone: { zone: 'hz2' },
  RestoreZone: { zone: 'hz2' },
  AddZone: { zone: 'sh2', city: 'shanghai' },
  SetZone: { zone: 'hz2', leaderWeight: 2 },
  RemoveZone: { zone: 'hz2' },
  MoveUnit: { unitId: 1, fromServerId: 1, toServerId: 2 },
  SetKeepers: { serverIds: [1, 2] },
  Survive: { survives: 'SURVIVES_CITY' },
  ProbeArbiter: { url: 's3://bucket/retail', probeId: '00000000-0000-4000-8000-000000000000' },
  RelayEvents: { request: [8, 1, 32, 1] },
  Archive: { horizon: JSON.stringify(horizonAt(1, 1_000)), dryRun: true },
  ReportFeed: { name: 'lake' },
  Export: { all: true },
};

type Method = MethodDefinition<Buffer, Buffer>;
const METHODS = [Ledger, Cluster, Audit].flatMap((service) =>
  Object.entries(definitionOf(service)),
);

let server: Harness;
beforeAll(async () => {
  server = await new Harness().start();
  // After one try each later answer is that of a repeated request.
  for (const [name, method] of METHODS) await ask(method, requestOf(name));
});
afterAll(() => server.stop());

function requestOf(name: string): Buffer {
  const type = name === 'SubmitTransfers' ? 'CreateTransfers' : name;
  return server.encode(`${type}Request`, REQUESTS[name] ?? {});
}

/** Gives the first answer, or why there is none. */
function ask(method: Method, bytes: Buffer): Promise<{ code: status; text: string }> {
  const { path, requestStream, responseStream } = method;
  const pass = (value: Buffer) => value;
  const { promise, resolve } = Promise.withResolvers<{ code: status; text: string }>();
  const isAnswered = (answer: Buffer) => resolve({ code: status.OK, text: answer.toString('hex') });
  if (!responseStream) {
    server.client.makeUnaryRequest(path, pass, pass, bytes, (error, response) => {
      if (error === null) isAnswered(response!);
      else resolve({ code: error.code, text: error.details });
    });
    return promise;
  }
  const call = requestStream
    ? server.submit().send(bytes).call
    : server.client.makeServerStreamRequest(path, pass, pass, bytes);
  call.on('data', (answer: Buffer) => {
    isAnswered(answer);
    call.cancel();
  });
  call.on('error', () => {});
  call.on('status', ({ code, details }) => resolve({ code, text: details }));
  // A watch that is not refused has nothing to say.
  if (path.endsWith('WatchEvents')) setTimeout(() => call.cancel(), 100);
  return promise;
}

it.each(METHODS)(
  '%s ignores a hint and refuses a condition that it does not know',
  async (name, method) => {
    const request = requestOf(name);
    const answer = await ask(method, request);
    expect(answer.code).not.toBe(status.INVALID_ARGUMENT);
    const [condition, hint] = [Buffer.of(0xb8, 0x3e, 1), Buffer.of(0xc0, 0x3e, 1)];
    expect(await ask(method, Buffer.concat([hint, request, hint]))).toEqual(answer);
    const refused = await ask(method, Buffer.concat([request, condition]));
    expect(refused.code).toBe(status.INVALID_ARGUMENT);
    expect(refused.text).toContain('unknown field 999: this server is older than your client');
  },
);
