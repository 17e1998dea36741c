import { once } from 'node:events';
import {
  type ClientHttp2Session,
  connect as connectHttp2,
  type IncomingHttpHeaders,
} from 'node:http2';
import { connect, type Socket } from 'node:net';
import { type DescMessage, fromBinary, type MessageShape } from '@bufbuild/protobuf';
import { Audit } from '../../../proto/evenkeel/v1/audit_pb.ts';
import { Cluster, type GetTopologyResponse } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { resolver } from '../../../proto/resolver.ts';
import { securePeer, WrongCallee } from '../../system/net/dial.ts';
import { hostAndPort } from '../../system/net/host-and-port.ts';
import { readUpTo } from '../../system/net/read-up-to.ts';
import { pathOf, type TypedMethod } from '../../system/net/server-calls.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import type { NamedServer } from './members.ts';

/** Timeout for connecting to a server that is being inspected, and for each call to it. */
export const INSPECT_MS_MAX = 3_000;
const RESPONSE_BYTES_MAX = 4 << 20;
/**
 * Size of gRPC's message prefix: a compression flag and a length. An empty request is just a prefix
 * of zeros.
 */
const PREFIX_BYTES = 5;
/** Resolution of the HTTP `date` header. */
const DATE_STEP_MS = 1_000;

export interface PortProblem {
  /**
   * Why a server's port could not be used:
   * - `closed`: nothing listens there;
   * - `unknown`: the host name doesn't resolve;
   * - `silent`: a timeout, or the host is unreachable;
   * - `refused`: the server rejects the caller's certificate;
   * - `wrong`: something answers, but not as this server should.
   */
  readonly kind: 'closed' | 'unknown' | 'silent' | 'refused' | 'wrong';
  readonly why: string;
}

export interface ServerFacts {
  readonly topology: GetTopologyResponse;
  /**
   * The public keys of the server's audit logs. Null if it has no audit log, or they could not be
   * fetched.
   */
  readonly logKeys: readonly string[] | null;
  /**
   * The least amount by which the server's clock is ahead of this machine's, or behind if negative.
   * 0 if no difference is detectable.
   */
  readonly aheadMs: number;
}

/**
 * The result of inspecting a server's client port (`users`) and peer port (`peers`, which is null
 * if it has no problem).
 */
export interface PortInspection {
  readonly row: NamedServer;
  readonly users: ServerFacts | PortProblem;
  readonly peers: PortProblem | null;
}

/**
 * Checks that both ports of a server are reachable, and fetches its topology. It uses the
 * credentials of server `self`, which need not be running. It sends no peer handshake, so it isn't
 * mistaken for that server's process.
 */
export async function inspectServer(
  row: NamedServer,
  self: number,
  tls: ServerTls | null,
): Promise<PortInspection> {
  const at = async <T>(address: string, use: (socket: Socket) => T | Promise<T>) => {
    const tcp = connect(hostAndPort(address)).on('error', () => {});
    let socket = tcp;
    try {
      await once(tcp, 'connect', { signal: AbortSignal.timeout(INSPECT_MS_MAX) });
      socket = await securePeer(tcp, { address, certName: row.certName }, tls);
      return await use(socket);
    } catch (error) {
      return problemOf(error as Error, address);
    } finally {
      socket.destroy();
      tcp.destroy();
    }
  };
  await resolver.waitForAddresses([row.address, row.peerAddress]);
  const [users, peers] = await Promise.all([
    at(row.address, (socket) => fetchFacts(socket, self)),
    at(row.peerAddress, () => null),
  ]);
  return { row, users, peers };
}

function problemOf(error: NodeJS.ErrnoException, address: string): PortProblem {
  const { code = '', message, syscall } = error;
  if (error instanceof WrongCallee) return { kind: 'wrong', why: message };
  if (code === 'ECONNREFUSED') return { kind: 'closed', why: `nobody listens at ${address}` };
  if (syscall === 'getaddrinfo') {
    return { kind: 'unknown', why: `the host of ${address} has no address (${code})` };
  }
  if (code === 'ABORT_ERR' || syscall === 'connect' || error instanceof AggregateError) {
    const how = code === 'ABORT_ERR' ? 'in time' : `(${code})`;
    return { kind: 'silent', why: `${address} does not answer ${how}` };
  }
  const kind = message.startsWith('unauthenticated:') ? 'refused' : 'wrong';
  return { kind, why: `${address}: ${message}` };
}

async function fetchFacts(socket: Socket, self: number): Promise<ServerFacts> {
  const session = connectHttp2('http://evenkeel', { createConnection: () => socket });
  session.on('error', () => {});
  try {
    const { message: topology, aheadMs } = await call(session, Cluster.method.getTopology);
    // A server that is not yet a member would be refused, which would be recorded in the access
    // log.
    const isMember = topology.servers.some(({ id }) => id === self);
    const keys = isMember ? await call(session, Audit.method.getAuditKeys).catch(() => null) : null;
    return { topology, logKeys: keys?.message.logKeys ?? null, aheadMs };
  } finally {
    session.destroy();
  }
}

/**
 * Makes a unary gRPC call with an empty request, and estimates the server's clock offset. It avoids
 * grpc-js, which would hide why a connection failed, and would use a proxy set in the environment.
 */
async function call<Output extends DescMessage>(
  session: ClientHttp2Session,
  method: TypedMethod<DescMessage, Output>,
): Promise<{ message: MessageShape<Output>; aheadMs: number }> {
  const sentMs = Date.now();
  const stream = session.request(
    {
      ':method': 'POST',
      ':path': pathOf(method),
      'content-type': 'application/grpc',
      te: 'trailers',
    },
    { signal: AbortSignal.timeout(INSPECT_MS_MAX) },
  );
  const headers: IncomingHttpHeaders = {};
  for (const event of ['response', 'trailers']) {
    stream.on(event, (more: IncomingHttpHeaders) => Object.assign(headers, more));
  }
  const bytes = await readUpTo(stream.end(Buffer.alloc(PREFIX_BYTES)), RESPONSE_BYTES_MAX);
  if (bytes === null) throw new Error('the answer is too long');
  if (headers['grpc-status'] !== '0') {
    throw new Error(
      decodeURIComponent(String(headers['grpc-message'] ?? 'the answer is not from Evenkeel')),
    );
  }
  const dateMs = Date.parse(headers.date ?? '');
  const aheadMs = Math.max(0, dateMs - Date.now()) + Math.min(0, dateMs + DATE_STEP_MS - sentMs);
  return {
    message: fromBinary(method.output, bytes.subarray(PREFIX_BYTES)),
    aheadMs: aheadMs || 0,
  };
}
