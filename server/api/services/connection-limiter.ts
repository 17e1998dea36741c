import {
  constants,
  type Http2Server,
  type Http2Stream,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import type { Socket } from 'node:net';
import type {
  ServerInterceptingCallInterface,
  ServerInterceptor,
  ServerOptions,
} from '@grpc/grpc-js';
import { EvenkeelError } from '../../core/error.ts';
import { TlsAcceptor } from '../../system/net/acceptor.ts';
import {
  type ConnectionInfo,
  type ConnectionRules,
  connectionInfoOf,
} from '../../system/net/connection-info.ts';
import { FairSlots } from '../../system/net/fair-slots.ts';
import {
  ANONYMOUS_RATIO,
  CALLS_MAX,
  CLOSING_SWEEPS_MAX,
  CONNECTIONS_MAX,
  HEADER_BYTES_MAX,
  PARTIAL_BYTES_MAX,
  REFUSED_SWEEPS_MAX,
  STALL_SWEEPS_MAX,
  SWEEP_MS,
  TRICKLE_SWEEPS_MAX,
} from './limits.ts';
import { type EndReason, type PartialLimits, PartialRequests } from './partial-requests.ts';
import { toCallStatus } from './status.ts';

export interface TransportLimits extends PartialLimits {
  readonly connections: number;
  readonly calls: number;
  readonly headerBytes: number;
  readonly sweepMs: number;
}

const LIMITS: TransportLimits = {
  connections: CONNECTIONS_MAX,
  calls: CALLS_MAX,
  headerBytes: HEADER_BYTES_MAX,
  partialBytes: PARTIAL_BYTES_MAX,
  stallSweeps: STALL_SWEEPS_MAX,
  trickleSweeps: TRICKLE_SWEEPS_MAX,
  sweepMs: SWEEP_MS,
};

const EXCESS_TEXTS: Record<EndReason, string> = {
  too_much:
    'this server is buffering too many incomplete requests, most of them from this connection. Send fewer at once, or smaller ones',
  standstill:
    'the rest of an incomplete request did not arrive in time. End each call after its last message',
};
const TOO_MANY_CALLS =
  'this server has the maximum number of calls open, and this connection has more than its share. End some calls first';
const LONG_HEADERS = 'the headers of the call are too long: send less metadata';

/** Overhead that HTTP/2 counts for each header, besides its name and value. */
const HEADER_PAIR_BYTES = 32;

interface Connection {
  readonly session: ServerHttp2Session;
  readonly socket: Socket;
  readonly conn: ConnectionInfo;
  /**
   * The caller name under which the connection's first call was authorized, or null before that.
   */
  name: string | null;
  calls: number;
  /**
   * Number of periodic checks (sweeps) that found the connection's certificate refused. The
   * connection is closed after a few.
   */
  refusedSweeps: number;
  /**
   * Number of periodic checks (sweeps) that found the HTTP/2 session destroyed but its socket still
   * open. Above a limit the socket is destroyed too.
   */
  sweeps: number;
}

/** The HTTP/2 side of a new call, which grpc-js doesn't expose. */
export interface Http2Call {
  readonly conn: ConnectionInfo;
  readonly stream: Http2Stream;
  readonly headers: IncomingHttpHeaders;
}

/** The grpc-js side of a new call, to be paired with its HTTP/2 stream. */
interface GrpcCall {
  readonly call: ServerInterceptingCallInterface;
  readonly isStreaming: boolean;
}

/**
 * Limits what clients can hold open before a handler sees it: connections, calls, header sizes and
 * incomplete requests. grpc-js has no such limits, so this class watches the underlying HTTP/2
 * server, and pairs each stream with its gRPC call through an interceptor.
 */
export class ConnectionLimiter {
  readonly #limits: TransportLimits;
  readonly #rules: ConnectionRules | null;
  readonly #acceptor: TlsAcceptor | null;
  readonly #partial: PartialRequests;
  readonly #connections = new Map<ServerHttp2Session, Connection>();
  /** The connections that have no open call, longest idle first. */
  readonly #idle = new Set<Connection>();
  readonly #byInfo = new Map<ConnectionInfo, Connection>();
  readonly #named: FairSlots<Connection>;
  /**
   * With TLS, the connections that have had no authorized call yet, oldest first. Anybody can keep
   * health checks open, so these are evicted when the server is full.
   */
  readonly #anonymous = new Map<ConnectionInfo, Connection>();
  #calls = 0;
  /**
   * The gRPC call whose HTTP/2 stream is about to be handled here. grpc-js runs its interceptors in
   * its own listener for that stream, just before this class's listener.
   */
  #grpcCall: GrpcCall | null = null;
  /**
   * The socket that was just handed to HTTP/2. The session event that follows doesn't expose it.
   */
  #accepted: Socket | null = null;
  #arriving: Http2Call | null = null;
  #sweepTimer: NodeJS.Timeout | undefined;

  /** `rules` is null on a server without TLS. */
  constructor(limits: Partial<TransportLimits> = {}, rules: ConnectionRules | null = null) {
    this.#rules = rules;
    this.#acceptor = rules === null ? null : new TlsAcceptor(rules.tls, 'users');
    this.#limits = { ...LIMITS, ...limits };
    this.#partial = new PartialRequests(this.#limits);
    this.#named = new FairSlots(this.#limits.connections);
  }

  /**
   * The HTTP/2 side of the call that is being set up. Valid only synchronously within an
   * interceptor.
   */
  get arriving(): Http2Call {
    if (this.#arriving === null) throw new Error('no call is being set up');
    return this.#arriving;
  }

  readonly isOpen = (conn: ConnectionInfo): boolean => this.#byInfo.has(conn);

  /**
   * Records that a call on this connection was authorized under `name`. Only the first time counts.
   */
  readonly onAuthorized = (conn: ConnectionInfo, name: string): void => {
    const connection = this.#byInfo.get(conn);
    if (connection?.name !== null) return;
    this.#anonymous.delete(conn);
    connection.name = name;
    this.#named.take(name, connection);
  };

  get connections(): number {
    return this.#connections.size;
  }

  /** Memory taken by requests that have not arrived completely. */
  get partialBytes(): number {
    return this.#partial.bytes;
  }

  /**
   * Adds this limiter's interceptor to the options for a new gRPC server. Every server that the
   * limiter protects must be created with them, so that it can find the gRPC call of each HTTP/2
   * stream.
   */
  options(options: ServerOptions): ServerOptions {
    // It is the last interceptor, so that a status that it sends passes through all the others.
    return { ...options, interceptors: [...(options.interceptors ?? []), this.#intercept] };
  }

  /** Applies the limits to an HTTP/2 server. Must be called before that has a connection. */
  readonly guard = (server: Http2Server): void => {
    // Hand a socket to HTTP/2 only once it is known whether it uses TLS.
    const [speak] = server.listeners('connection') as [(socket: Socket) => void];
    const take = (socket: Socket) => {
      this.#accepted = socket;
      speak.call(server, socket);
    };
    server.off('connection', speak).on('connection', (socket: Socket) => {
      if (this.#acceptor === null) take(socket);
      else this.#acceptor.accept(socket, take);
    });
    server.on('session', (session) => this.#connected(session, this.#accepted!));
    server.on('stream', (stream, headers) => this.#called(stream as ServerHttp2Stream, headers));
    // One timer serves all addresses, because timeouts are counted in sweeps.
    this.#sweepTimer ??= setInterval(() => this.sweep(), this.#limits.sweepMs).unref();
    server.once('close', () => clearInterval(this.#sweepTimer));
  };

  /**
   * Closes the connections that have not been handed to gRPC yet. Call it when the server stops
   * listening.
   */
  close(): void {
    this.#acceptor?.close();
  }

  /**
   * Periodic check that ends stalled requests, connections with refused certificates, and ended
   * sessions that their clients keep open.
   */
  sweep(): void {
    this.#partial.sweep();
    for (const connection of this.#connections.values()) {
      closeIfRefused(connection);
      if (!connection.session.destroyed) continue;
      connection.sweeps += 1;
      // Node would wait for ever for the client to read what was already sent.
      if (connection.sweeps > CLOSING_SWEEPS_MAX) connection.socket.destroy();
    }
  }

  readonly #intercept: ServerInterceptor = ({ requestStream }, call) => {
    this.#grpcCall = { call, isStreaming: requestStream };
    return call as ReturnType<ServerInterceptor>;
  };

  #connected(session: ServerHttp2Session, socket: Socket): void {
    const conn = connectionInfoOf(socket, this.#rules);
    const connection: Connection = {
      session,
      socket,
      conn,
      name: null,
      calls: 0,
      refusedSweeps: 0,
      sweeps: 0,
    };
    session.prependListener('stream', (stream: Http2Stream, headers: IncomingHttpHeaders) => {
      this.#arriving = { conn, stream, headers };
    });
    this.#connections.set(session, connection);
    this.#idle.add(connection);
    this.#byInfo.set(conn, connection);
    if (this.#rules !== null) this.#anonymous.set(conn, connection);
    socket.once('close', () => {
      this.#byInfo.delete(conn);
      this.#named.release(connection.name ?? '', connection);
      this.#anonymous.delete(conn);
      this.#connections.delete(session);
      this.#idle.delete(connection);
    });
    if (this.#connections.size <= this.#limits.connections) return;
    const hasManyAnonymous = this.#anonymous.size > this.#limits.connections * ANONYMOUS_RATIO;
    if (hasManyAnonymous && this.#evictAnonymous((one) => one !== connection)) return;
    // The new connection is last among the idle ones, so it is evicted only if all others are busy.
    const [longest] = this.#idle;
    if (longest === connection && this.#evictOverQuota()) return;
    // More connections may arrive before this one is closed, and must not pick it again.
    this.#idle.delete(longest!);
    this.#anonymous.delete(longest!.conn);
    // Discard what the new connection has sent, or Node would pass it to the destroyed session.
    if (longest === connection && socket.readableLength > 0) socket.read();
    longest!.session.destroy();
  }

  /**
   * Closes the newest connection of a caller that holds more than half of the limit. Returns
   * whether there was one.
   */
  #evictOverQuota(): boolean {
    const newest = this.#named.victimFor('');
    if (newest === undefined || this.#named.heldBy(newest.name!) <= this.#limits.connections / 2)
      return false;
    this.#named.release(newest.name!, newest);
    newest.session.destroy();
    return true;
  }

  /**
   * Closes the oldest unauthenticated connection that satisfies `mayGo`. Returns whether there was
   * one.
   */
  #evictAnonymous(mayGo: (one: Connection) => boolean): boolean {
    const victim = this.#anonymous.values().find(mayGo);
    if (victim === undefined) return false;
    this.#anonymous.delete(victim.conn);
    this.#idle.delete(victim);
    victim.session.destroy();
    return true;
  }

  /**
   * Closes another, unauthenticated connection to free call slots for `connection`, and returns
   * whether it found one. If `connection` is unauthenticated too, it can only displace one with at
   * least as many open calls.
   */
  #evictsFor(connection: Connection): boolean {
    const callsMin = this.#anonymous.has(connection.conn) ? connection.calls : 1;
    return this.#evictAnonymous((one) => one !== connection && one.calls >= callsMin);
  }

  #called(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
    const grpc = this.#grpcCall;
    this.#grpcCall = null;
    this.#arriving = null;
    const connection = this.#connections.get(stream.session as ServerHttp2Session);
    if (connection === undefined || stream.destroyed) return;
    if (hasLapsed(connection.conn)) connection.session.close();
    const left = this.#limits.calls - this.#calls;
    this.#count(connection, stream);
    if (connection.calls > left && !this.#evictsFor(connection)) {
      end(stream, grpc, unbegun(TOO_MANY_CALLS));
    } else if (bytesOf(headers) > this.#limits.headerBytes) {
      end(stream, grpc, new EvenkeelError('invalid_request', LONG_HEADERS));
    } else this.#follow(connection, stream, grpc);
  }

  #count(connection: Connection, stream: ServerHttp2Stream): void {
    this.#calls += 1;
    connection.calls += 1;
    this.#idle.delete(connection);
    stream.once('close', () => {
      this.#calls -= 1;
      connection.calls -= 1;
      if (connection.calls === 0 && !connection.session.destroyed) this.#idle.add(connection);
    });
  }

  #follow(connection: Connection, stream: ServerHttp2Stream, grpc: GrpcCall | null): void {
    const isStreaming = grpc?.isStreaming ?? false;
    const endFor = (excess: EndReason) => {
      const text = EXCESS_TEXTS[excess];
      // A stream's earlier messages may have begun, so it can't be told that nothing was done.
      end(stream, grpc, isStreaming ? overloaded(`${text}, and ask again`) : unbegun(text));
    };
    const request = this.#partial.begin({ connection, isStreaming, stream, end: endFor });
    const done = () => this.#partial.done(request);
    stream.on('data', (chunk: Buffer) => this.#partial.receive(request, chunk));
    stream.once('end', done);
    stream.once('close', done);
  }
}

/**
 * Gracefully closes a connection whose certificate is refused, because only a new handshake can
 * present another, and clients never reconnect by themselves. If the certificate was never valid,
 * the client first gets time to learn why.
 */
function closeIfRefused(connection: Connection): void {
  const { conn, session } = connection;
  if (!conn.isEncrypted || conn.proof().kind !== 'refused') return;
  connection.refusedSweeps += 1;
  if (hasLapsed(conn) || connection.refusedSweeps > REFUSED_SWEEPS_MAX) session.close();
}

function hasLapsed(conn: ConnectionInfo): boolean {
  const proof = conn.proof();
  return proof.kind === 'refused' && proof.hasLapsed === true;
}

/** Creates an `overloaded` error which says that nothing of the request was begun. */
function unbegun(text: string): EvenkeelError {
  return overloaded(`${text}; nothing of this request was begun: ask again`, true);
}

function overloaded(text: string, nothingDone = false): EvenkeelError {
  const message = `overloaded: ${text} with the same ids`;
  return new EvenkeelError('overloaded', message, { nothingDone });
}

/** Sends the error, and then resets the stream, because the client might never close its side. */
function end(stream: ServerHttp2Stream, grpc: GrpcCall | null, error: EvenkeelError): void {
  const reset = () => stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
  // A client that doesn't read its responses would never get the error, and the stream would stay
  // open.
  if (stream.writableLength > 0) {
    reset();
    return;
  }
  const hasBegun = stream.headersSent && !stream.writableEnded;
  grpc?.call.sendStatus(toCallStatus(error));
  // A reset would overtake trailers that have not been sent.
  if (hasBegun) stream.once('wantTrailers', () => setImmediate(reset));
  else setImmediate(reset);
}

function bytesOf(headers: IncomingHttpHeaders): number {
  let bytes = 0;
  for (const name in headers) {
    bytes += name.length + String(headers[name]).length + HEADER_PAIR_BYTES;
  }
  return bytes;
}
