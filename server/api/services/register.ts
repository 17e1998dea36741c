import type { DescMethod, DescService } from '@bufbuild/protobuf';
import {
  type handleUnaryCall,
  Server,
  type ServerDuplexStream,
  type ServerOptions,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { ReflectionService } from '@grpc/reflection';
import { HealthImplementation, type ServingStatus } from 'grpc-health-check';
import { JOBS_WORKER } from '../../../package/files.ts';
import { AccessLog } from '../../../proto/evenkeel/v1/access_log_pb.ts';
import { Access } from '../../../proto/evenkeel/v1/access_pb.ts';
import { Audit as AuditService } from '../../../proto/evenkeel/v1/audit_pb.ts';
import { Bank } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { Slab } from '../../core/gateway/slab.ts';
import { sanitizeStatuses } from '../../system/net/sanitize-statuses.ts';
import { RateLimits } from '../access/rate-limit.ts';
import { JobThread } from '../jobs/thread.ts';
import { accessHandlers } from './access.ts';
import { accessLogHandlers } from './access-log.ts';
import { openQueues } from './admission-queues.ts';
import { archiveHandlers } from './archive.ts';
import { auditHandlers } from './audit.ts';
import type { Authorizer } from './authorizer.ts';
import { bankHandlers, relayEventsHandler } from './bank.ts';
import { clusterHandlers } from './cluster.ts';
import { clusterCheck, type Lineage } from './cluster-check.ts';
import { definitionOf } from './definitions.ts';
import type { ServiceDeps } from './deps.ts';
import { eraseNotesHandler } from './erase-notes.ts';
import { codeErrors, codeUnknownMethods } from './error-codes.ts';
import { type HealthName, knownHealthNames } from './health-names.ts';
import { allowLargeFiles } from './large-files.ts';
import { layoutHandlers } from './layout.ts';
import {
  CALLS_PER_CONNECTION_MAX,
  KEEPALIVE_MS,
  KEEPALIVE_TIMEOUT_MS,
  REQUEST_BYTES_MAX,
  WINDOW_BYTES,
} from './limits.ts';
import { type Handler, readsBooks, withReadLogged } from './logged-reads.ts';
import { fileDescriptors } from './reflection.ts';
import { takeSubmitBodies } from './stream-input.ts';
import { SubmitStream } from './submit.ts';
import { unaryHandlers } from './unary.ts';
import { WatchStreams } from './watch.ts';

export const SERVER_OPTIONS: ServerOptions = {
  interceptors: [sanitizeStatuses],
  // Nobody can query channelz here, and it costs time for every call and message.
  'grpc.enable_channelz': 0,
  'grpc.max_receive_message_length': REQUEST_BYTES_MAX,
  'grpc.max_concurrent_streams': CALLS_PER_CONNECTION_MAX,
  'grpc-node.flow_control_window': WINDOW_BYTES,
  'grpc.keepalive_time_ms': KEEPALIVE_MS,
  'grpc.keepalive_timeout_ms': KEEPALIVE_TIMEOUT_MS,
};

/**
 * Creates the gRPC server for clients, with its interceptors. When binding it to a port, pass the
 * underlying HTTP/2 server to `auth.limiter.guard`, which enforces the connection limits.
 */
export function createUserServer(
  auth: Authorizer,
  lineage: Lineage,
  options = SERVER_OPTIONS,
): Server {
  const interceptors = [
    allowLargeFiles,
    codeErrors,
    ...(options.interceptors ?? []),
    clusterCheck(auth.limiter, lineage),
    auth.intercept,
    knownHealthNames,
    takeSubmitBodies(auth.limiter),
  ];
  return codeUnknownMethods(new Server(auth.limiter.options({ ...options, interceptors })));
}

export interface ServicesHandle {
  /** The worker for the service Bank. It must be closed when the server stops. */
  readonly jobs: JobThread;
  readonly rateLimits: RateLimits;
  /**
   * Sets the health status of the whole server (""), Ledger and Bank. They start as not serving.
   */
  setServing(serving: boolean): void;
  /** Returns a method's handler, for calls that arrive over HTTP or from within the server. */
  handlerOf(method: DescMethod): handleUnaryCall<Buffer, Buffer>;
}

/** Adds all of Evenkeel's services, reflection and health checks to the gRPC server. */
export function registerServices(server: Server, deps: ServiceDeps): ServicesHandle {
  const { gateway, feeds, onDefect } = deps;
  const slab = new Slab();
  const queues = openQueues(gateway, deps.onWritten);
  const rateLimits = new RateLimits(deps.access.authority);
  const watches = new WatchStreams(feeds, gateway, onDefect);
  const jobs = new JobThread(JOBS_WORKER, onDefect);
  const handlers = new Map<DescService, UntypedServiceImplementation>();
  const serve = (service: DescService, byName: UntypedServiceImplementation) => {
    const all = { ...byName };
    for (const method of service.methods.filter(readsBooks))
      all[method.name] = withReadLogged(method, byName[method.name] as Handler, onDefect);
    handlers.set(service, all);
    server.addService(definitionOf(service), all);
  };
  const handlerOf = ({ parent, name }: DescMethod) => handlers.get(parent)![name] as Handler;

  serve(Ledger, {
    ...unaryHandlers(queues, gateway, rateLimits, slab, onDefect),
    SubmitTransfers: (call: ServerDuplexStream<Buffer, Buffer>) => {
      new SubmitStream(call, {
        lookups: gateway,
        slab,
        slotOwners: deps.slotOwners,
        queue: queues.writes,
        rateLimits,
        report: onDefect,
      });
    },
    WatchEvents: watches.open,
    EraseNotes: eraseNotesHandler(deps),
  });
  const withHandlers = { ...deps, rateLimits, jobs, handlerOf };
  serve(Bank, bankHandlers(withHandlers));
  serve(Cluster, {
    ...clusterHandlers(deps),
    ...layoutHandlers(deps),
    ...archiveHandlers(withHandlers),
    RelayEvents: relayEventsHandler(withHandlers),
  });
  serve(AuditService, auditHandlers(deps));
  serve(Access, accessHandlers(withHandlers));
  const { accessLog, readiness } = deps.access;
  serve(AccessLog, accessLogHandlers(accessLog, readiness.serverId, onDefect));
  new ReflectionService({
    evenkeel: { fileDescriptorProtos: fileDescriptors() },
  } as never).addToServer(server);

  const health = new HealthImplementation({
    '': 'NOT_SERVING',
    'evenkeel.v1.Ledger': 'NOT_SERVING',
    'evenkeel.v1.Bank': 'NOT_SERVING',
    'evenkeel.v1.Cluster': 'SERVING',
    'evenkeel.v1.Audit': deps.audit === null ? 'NOT_SERVING' : 'SERVING',
  } satisfies Record<HealthName, ServingStatus>);
  health.addToServer(server);
  let isServing = false;
  return {
    jobs,
    rateLimits,
    handlerOf,
    setServing(serving) {
      // The health service tells its watchers of each setStatus, changed or not.
      if (serving === isServing) return;
      isServing = serving;
      const status = serving ? 'SERVING' : 'NOT_SERVING';
      health.setStatus('', status);
      health.setStatus('evenkeel.v1.Ledger', status);
      health.setStatus('evenkeel.v1.Bank', status);
    },
  };
}
