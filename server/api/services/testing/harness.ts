import { create } from '@bufbuild/protobuf';
import {
  Client,
  type ClientDuplexStream,
  type ClientReadableStream,
  credentials,
  type Metadata,
  type Server,
  type ServerOptions,
  type ServiceError,
  type StatusObject,
} from '@grpc/grpc-js';
import { GetTopologyResponseSchema, Role } from '../../../../proto/evenkeel/v1/cluster_pb.ts';
import { schema } from '../../../core/codec/testing/schema.ts';
import { slotOwners } from '../../../core/topology.ts';
import { bind } from '../../../system/net/bind.ts';
import type { ConnectionRules } from '../../../system/net/connection-info.ts';
import { Authorizer } from '../authorizer.ts';
import type { Lineage } from '../cluster-check.ts';
import { ConnectionLimiter, type TransportLimits } from '../connection-limiter.ts';
import {
  createUserServer,
  registerServices,
  SERVER_OPTIONS,
  type ServicesHandle,
} from '../register.ts';
import { FakeChanges } from './fake-changes.ts';
import { FakeFeeds } from './fake-feeds.ts';
import { FakeGateway } from './fake-gateway.ts';
import { FakeLedgers } from './fake-ledgers.ts';
import { withoutRights } from './without-rights.ts';

type Plain = Record<string, unknown>;

export const TOPOLOGY = create(GetTopologyResponseSchema, {
  clusterId: 'test',
  protocolVersion: 1,
  serverId: 2,
  zone: 'hz2',
  zones: [{ name: 'hz2', leaderWeight: 1, drained: true }],
  servers: [{ id: 2, zone: 'hz2', address: '127.0.0.1:7402', peerAddress: '127.0.0.1:7502' }],
  ledgers: [{ number: 978, currency: 'EUR', scale: 2 }],
  units: [
    {
      id: 1,
      slotCount: 20,
      slots: [
        { first: 0, last: 9 },
        { first: 20, last: 29 },
      ],
      leaderServerId: 2,
      term: 7n,
      commitIndex: 2n ** 40n,
      appliedIndex: 12n,
      booksIndex: 11n,
      lastIndex: 14n,
      executionDigest: 'ab'.repeat(8),
      role: Role.LEADER,
      voters: [1, 2, 300],
      standbys: [300],
      learners: [4],
      ruleVersion: 2,
      differsIndex: 2n ** 39n,
      transfersLed: 2n ** 41n,
      unansweredRequests: 12,
      openCrossings: 3n,
      oldestCrossingAgeMs: 2n ** 33n,
      standstill: 'disk full',
      timeAheadMs: 2n ** 35n,
    },
  ],
  registryLeaderServerId: 3,
  ailment: 'disk stalled',
  clockErrorMs: -612n,
  refusedPeers: [{ serverId: 3, reason: 'other protocol version' }],
  recoveries: [
    { unitId: 3, lastIndex: 70n, heldIndex: 2n ** 40n, goalIndex: 0n, leaderServerId: 0 },
  ],
  ruleVersion: 3,
  clusterVersion: 2,
  auditTroubles: [{ log: 2, unsignedMs: 2n ** 34n, error: '' }],
});

/** Runs the real services over a fake gateway, and calls them with grpc-js and protobufjs. */
export class Harness {
  readonly gateway = new FakeGateway();
  readonly feeds = new FakeFeeds();
  readonly ledgers = new FakeLedgers();
  readonly changes = new FakeChanges();
  readonly defects: unknown[] = [];
  /** Number of writes whose latency was reported for the console. */
  timedWrites = 0;
  readonly services: ServicesHandle;
  readonly limiter: ConnectionLimiter;
  readonly #server: Server;
  #client: Client | null = null;
  address = '';

  constructor(
    options: ServerOptions = SERVER_OPTIONS,
    limits: Partial<TransportLimits> = {},
    rules: ConnectionRules | null = null,
    lineage: Lineage = { clusterId: 'a'.repeat(32), formers: () => [] },
  ) {
    this.limiter = new ConnectionLimiter(limits, rules);
    const access = withoutRights(this.gateway, rules?.tls ?? null);
    this.#server = createUserServer(new Authorizer(this.limiter, access), lineage, options);
    this.services = registerServices(this.#server, {
      gateway: this.gateway,
      access,
      ledgers: this.ledgers,
      changes: this.changes,
      checkNewAddress: async () => {},
      topology: () => TOPOLOGY,
      askTopology: () => Promise.reject(new Error('no other server')),
      probeArbiter: () => Promise.reject(new Error('no bucket')),
      calls: { call: () => Promise.reject(new Error('no other server')) },
      feeds: this.feeds,
      slotOwners: slotOwners(this.feeds.units),
      audit: null,
      archiving: {
        check: async () => true,
        store: async () => {},
        reportFeed: async () => {},
        reportBackup: async () => {},
      },
      onWritten: (_, messages) => {
        this.timedWrites += messages;
      },
      onDefect: (error) => this.defects.push(error),
    });
  }

  async start(): Promise<this> {
    this.address = await bind(this.#server, '127.0.0.1:0', this.limiter.guard);
    this.#client = new Client(this.address, credentials.createInsecure());
    return this;
  }

  get client(): Client {
    return this.#client!;
  }

  /** Takes no new calls, and resolves when those under way have ended. */
  drain(): Promise<unknown> {
    return new Promise((resolve) => this.#server.tryShutdown(resolve));
  }

  stop(): void {
    this.#client?.close();
    this.limiter.close();
    this.#server.forceShutdown();
  }

  encode(type: string, value: Plain): Buffer {
    const found = schema.lookupType(`evenkeel.v1.${type}`);
    return Buffer.from(found.encode(found.fromObject(value)).finish());
  }

  decode(type: string, bytes: Buffer): Plain {
    const found = schema.lookupType(`evenkeel.v1.${type}`);
    return found.toObject(found.decode(bytes), { longs: Number, enums: String, bytes: Array });
  }

  call(method: string, request: Plain, options = {}): Promise<Plain> {
    const name = method.split('/')[1]!;
    return this.callRaw(method, this.encode(`${name}Request`, request), options).then((bytes) =>
      this.decode(`${name}Response`, bytes),
    );
  }

  callRaw(method: string, request: Buffer, options = {}, client = this.client): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      client.makeUnaryRequest(
        `/evenkeel.v1.${method}`,
        (bytes: Buffer) => bytes,
        (bytes: Buffer) => bytes,
        request,
        options,
        (error: ServiceError | null, response?: Buffer) =>
          error === null ? resolve(response!) : reject(error),
      );
    });
  }

  submit(): SubmitCall {
    const call = this.client.makeBidiStreamRequest<Buffer, Buffer>(
      '/evenkeel.v1.Ledger/SubmitTransfers',
      (bytes) => bytes,
      (bytes) => bytes,
    );
    return new SubmitCall(call, (bytes) => this.decode('CreateTransfersResponse', bytes));
  }

  watch(request: Plain, client = this.client): WatchCall {
    const call = client.makeServerStreamRequest<Buffer, Buffer>(
      '/evenkeel.v1.Ledger/WatchEvents',
      (bytes) => bytes,
      (bytes) => bytes,
      this.encode('WatchEventsRequest', request),
    );
    return new WatchCall(call, (bytes) => this.decode('WatchEventsResponse', bytes));
  }

  transfers(...ids: number[]): Buffer {
    return this.encode('CreateTransfersRequest', { transfers: ids.map((id) => transfer(id)) });
  }
}

export function transfer(id: number): Plain {
  return {
    id: [id >> 8, id & 255],
    debitAccountId: [1],
    creditAccountId: [2],
    amount: [5],
    ledger: 978,
    code: 1,
  };
}

export function account(id: number): Plain {
  return { id: [id], ledger: 978, code: 10 };
}

export class SubmitCall {
  readonly call: ClientDuplexStream<Buffer, Buffer>;
  readonly responses: Plain[] = [];
  readonly status: Promise<StatusObject>;

  constructor(call: ClientDuplexStream<Buffer, Buffer>, decode: (bytes: Buffer) => Plain) {
    this.call = call;
    call.on('data', (bytes: Buffer) => this.responses.push(decode(bytes)));
    call.on('error', () => {});
    this.status = new Promise((resolve) => {
      call.on('status', (status: StatusObject & { metadata: Metadata }) => resolve(status));
    });
  }

  send(...messages: Buffer[]): this {
    for (const message of messages) this.call.write(message);
    return this;
  }

  finish(): Promise<StatusObject> {
    this.call.end();
    return this.status;
  }
}

export class WatchCall {
  readonly call: ClientReadableStream<Buffer>;
  readonly events: Plain[] = [];
  readonly status: Promise<StatusObject>;

  constructor(call: ClientReadableStream<Buffer>, decode: (bytes: Buffer) => Plain) {
    this.call = call;
    call.on('data', (bytes: Buffer) => this.events.push(...(decode(bytes).events as Plain[])));
    call.on('error', () => {});
    this.status = new Promise((resolve) => {
      call.on('status', (status: StatusObject & { metadata: Metadata }) => resolve(status));
    });
  }

  get times(): unknown[] {
    return this.events.map(({ timestamp }) => timestamp);
  }
}
