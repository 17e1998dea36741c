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
import { secured, WrongCallee } from '../../system/net/dial.ts';
import { hostAndPort } from '../../system/net/host-and-port.ts';
import { type Method, pathOf } from '../../system/net/server-calls.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import type { NamedServer } from './members.ts';

/** A connection, and each answer over it, may take this long. */
export const ANSWER_MS_MAX = 3_000;
const ANSWER_BYTES_MAX = 4 << 20;
/** A message of gRPC follows a flag and its length. An empty request is all zeros. */
const PREFIX_BYTES = 5;
/** The header `date` tells whole seconds. */
const DATE_STEP_MS = 1_000;

export interface Trouble {
  /**
   * `closed`: the machine says that nobody listens. `unknown`: the host's name has no address.
   * `silent`: nothing came in time. `refused`: the server doesn't take the visitor's certificate.
   * `wrong`: somebody answers, but not as this server should.
   */
  readonly kind: 'closed' | 'unknown' | 'silent' | 'refused' | 'wrong';
  readonly why: string;
}

export interface Answer {
  readonly topology: GetTopologyResponse;
  /** A server without an audit log has none. */
  readonly logKeys: readonly string[] | null;
  /** The server's clock is ahead of this machine's by at least this much, or behind if negative. */
  readonly aheadMs: number;
}

/** A visit tells what was found at the two ports of a server. */
export interface Visit {
  readonly row: NamedServer;
  readonly users: Answer | Trouble;
  readonly peers: Trouble | null;
}

/**
 * Looks at a server with the credentials of server `self`, which need not run. No hello is said at
 * the peers' port, so nobody takes the visitor for that server's process.
 */
export async function visit(row: NamedServer, self: number, tls: ServerTls | null): Promise<Visit> {
  const at = async <T>(address: string, use: (socket: Socket) => T | Promise<T>) => {
    const tcp = connect(hostAndPort(address)).on('error', () => {});
    let socket = tcp;
    try {
      await once(tcp, 'connect', { signal: AbortSignal.timeout(ANSWER_MS_MAX) });
      socket = await secured(tcp, { address, certName: row.certName }, tls);
      return await use(socket);
    } catch (error) {
      return troubleOf(error as Error, address);
    } finally {
      socket.destroy();
      tcp.destroy();
    }
  };
  const [users, peers] = await Promise.all([
    at(row.address, (socket) => ask(socket, self)),
    at(row.peerAddress, () => null),
  ]);
  return { row, users, peers };
}

function troubleOf(error: NodeJS.ErrnoException, address: string): Trouble {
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

async function ask(socket: Socket, self: number): Promise<Answer> {
  const session = connectHttp2('http://evenkeel', { createConnection: () => socket });
  session.on('error', () => {});
  try {
    const { message: topology, aheadMs } = await call(session, Cluster.method.getTopology);
    // A server that has yet to be added would be refused, and that would go into the access log.
    const isMember = topology.servers.some(({ id }) => id === self);
    const keys = isMember ? await call(session, Audit.method.getAuditKeys).catch(() => null) : null;
    return { topology, logKeys: keys?.message.logKeys ?? null, aheadMs };
  } finally {
    session.destroy();
  }
}

/**
 * Makes a call with an empty request. A channel of grpc-js would hide why a connection has failed,
 * and would go to a proxy that the environment names.
 */
async function call<Output extends DescMessage>(
  session: ClientHttp2Session,
  method: Method<DescMessage, Output>,
): Promise<{ message: MessageShape<Output>; aheadMs: number }> {
  const askedMs = Date.now();
  const stream = session.request(
    {
      ':method': 'POST',
      ':path': pathOf(method),
      'content-type': 'application/grpc',
      te: 'trailers',
    },
    { signal: AbortSignal.timeout(ANSWER_MS_MAX) },
  );
  const headers: IncomingHttpHeaders = {};
  for (const event of ['response', 'trailers']) {
    stream.on(event, (more: IncomingHttpHeaders) => Object.assign(headers, more));
  }
  let bytes = Buffer.alloc(0);
  for await (const chunk of stream.end(Buffer.alloc(PREFIX_BYTES)) as AsyncIterable<Buffer>) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length > ANSWER_BYTES_MAX) throw new Error('the answer is too long');
  }
  if (headers['grpc-status'] !== '0') {
    throw new Error(
      decodeURIComponent(String(headers['grpc-message'] ?? 'the answer is not from Evenkeel')),
    );
  }
  const dateMs = Date.parse(headers.date ?? '');
  const aheadMs = Math.max(0, dateMs - Date.now()) + Math.min(0, dateMs + DATE_STEP_MS - askedMs);
  return {
    message: fromBinary(method.output, bytes.subarray(PREFIX_BYTES)),
    aheadMs: aheadMs || 0,
  };
}
