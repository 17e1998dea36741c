import { Server, type ServerDuplexStream, type ServerOptions } from '@grpc/grpc-js';
import { ReflectionService } from '@grpc/reflection';
import { HealthImplementation, type ServingStatus } from 'grpc-health-check';
import { AccessLog } from '../../../proto/evenkeel/v1/access_log_pb.ts';
import { Access } from '../../../proto/evenkeel/v1/access_pb.ts';
import { Audit as AuditService } from '../../../proto/evenkeel/v1/audit_pb.ts';
import { Cluster, type GetTopologyResponse } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import type { Gateway } from '../../core/gateway/api.ts';
import type { ClusterChanges } from '../../core/gateway/cluster-changes.ts';
import type { Ledgers } from '../../core/gateway/ledgers.ts';
import { Slab } from '../../core/gateway/slab.ts';
import { slotOwners } from '../../core/topology.ts';
import type { AccessParts } from '../access/access.ts';
import { Allowances } from '../access/allowance.ts';
import type { Audit } from '../audit/audit.ts';
import { plainStatuses } from '../net/plain-statuses.ts';
import { accessHandlers } from './access.ts';
import { accessLogHandlers } from './access-log.ts';
import { auditHandlers } from './audit.ts';
import { clusterHandlers } from './cluster.ts';
import { definitionOf } from './definitions.ts';
import { openDoors } from './doors.ts';
import type { Front } from './front.ts';
import { gate } from './gate.ts';
import { type HealthName, knownHealthNames } from './health-names.ts';
import { layoutHandlers } from './layout.ts';
import {
  CALLS_PER_CONNECTION_MAX,
  KEEPALIVE_MS,
  KEEPALIVE_TIMEOUT_MS,
  REQUEST_BYTES_MAX,
  WINDOW_BYTES,
} from './limits.ts';
import { fileDescriptors } from './reflection.ts';
import type { AskTopology } from './room.ts';
import { SubmitStream } from './submit.ts';
import { type Report, unaryHandlers } from './unary.ts';
import { type Feeds, WatchStreams } from './watch.ts';

export const SERVER_OPTIONS: ServerOptions = {
  interceptors: [plainStatuses],
  'grpc.max_receive_message_length': REQUEST_BYTES_MAX,
  'grpc.max_concurrent_streams': CALLS_PER_CONNECTION_MAX,
  'grpc-node.flow_control_window': WINDOW_BYTES,
  'grpc.keepalive_time_ms': KEEPALIVE_MS,
  'grpc.keepalive_timeout_ms': KEEPALIVE_TIMEOUT_MS,
};

/** Makes the server of the users' port. It must be bound with `front.guard`. */
export function createUserServer(
  front: Front,
  access: AccessParts,
  options = SERVER_OPTIONS,
): Server {
  const interceptors = [...(options.interceptors ?? []), gate(front, access), knownHealthNames];
  return new Server(front.options({ ...options, interceptors }));
}

export interface ServiceDeps {
  readonly gateway: Gateway;
  readonly access: AccessParts;
  readonly ledgers: Ledgers;
  readonly changes: Pick<ClusterChanges, 'make' | 'changeLayout'>;
  readonly topology: () => GetTopologyResponse;
  readonly askTopology: AskTopology;
  readonly feeds: Feeds;
  /** A server without an audit log has null here. */
  readonly audit: Audit | null;
  /** Takes errors that clients see only as INTERNAL. */
  readonly onDefect: Report;
}

export interface ServicesHandle {
  /** Sets what health checks say of "" and "evenkeel.v1.Ledger". They begin as not serving. */
  setServing(serving: boolean): void;
}

export function registerServices(server: Server, deps: ServiceDeps): ServicesHandle {
  const { gateway, feeds, onDefect } = deps;
  const slab = new Slab();
  const owners = slotOwners(feeds.units);
  const doors = openDoors(gateway);
  const allowances = new Allowances(deps.access.authority);
  const watches = new WatchStreams(feeds, onDefect);

  server.addService(definitionOf(Ledger), {
    ...unaryHandlers(doors, allowances, slab, onDefect),
    SubmitTransfers: (call: ServerDuplexStream<Buffer, Buffer>) => {
      new SubmitStream(call, {
        slab,
        slotOwners: owners,
        door: doors.writes,
        allowances,
        report: onDefect,
      });
    },
    WatchEvents: watches.open,
  });
  server.addService(definitionOf(Cluster), { ...clusterHandlers(deps), ...layoutHandlers(deps) });
  server.addService(definitionOf(AuditService), auditHandlers(deps));
  server.addService(definitionOf(Access), accessHandlers(deps));
  const { accessLog, readiness } = deps.access;
  server.addService(
    definitionOf(AccessLog),
    accessLogHandlers(accessLog, readiness.serverId, onDefect),
  );
  new ReflectionService({
    evenkeel: { fileDescriptorProtos: fileDescriptors() },
  } as never).addToServer(server);

  const health = new HealthImplementation({
    '': 'NOT_SERVING',
    'evenkeel.v1.Ledger': 'NOT_SERVING',
    'evenkeel.v1.Cluster': 'SERVING',
    'evenkeel.v1.Audit': deps.audit === null ? 'NOT_SERVING' : 'SERVING',
  } satisfies Record<HealthName, ServingStatus>);
  health.addToServer(server);
  let isServing = false;
  return {
    setServing(serving) {
      // The health service tells its watchers of each setStatus, changed or not.
      if (serving === isServing) return;
      isServing = serving;
      const status = serving ? 'SERVING' : 'NOT_SERVING';
      health.setStatus('', status);
      health.setStatus('evenkeel.v1.Ledger', status);
    },
  };
}
