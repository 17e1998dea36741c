import { hash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { status } from '@grpc/grpc-js';
import type { ConnectionInfo } from '../../system/net/connection-info.ts';
import type { HttpReply } from '../../system/net/http-port.ts';
import type { Authorizer } from '../services/authorizer.ts';
import { type CallStatus, HTTP_STATUSES } from '../services/status.ts';
import type { ConsoleCall } from './calls.ts';
import { LOGGED_POLLS_KEPT, POLL_LOGGED_MS, REQUEST_BYTES_MAX } from './limits.ts';

/**
 * The required content type. It prevents CSRF: no form can send it, and a cross-origin script needs
 * a preflight.
 */
const PROTOBUF = 'application/protobuf';
const JSON_TYPE = 'application/json';

/**
 * Statuses after which the connection is closed, because only a new one can help: with another
 * certificate, or within a connection limit.
 */
const CLOSING_STATUSES = [status.UNAUTHENTICATED, status.UNAVAILABLE, status.RESOURCE_EXHAUSTED];

/**
 * Serves the web console's API calls. They pass the same authorization as gRPC calls, with the
 * browser's own credential.
 */
export class ConsoleApi {
  readonly #auth: Authorizer;
  readonly #calls: ReadonlyMap<string, ConsoleCall>;
  /**
   * When each viewer's poll was last written to the access log, by a hash of call and credential.
   * Oldest first.
   */
  readonly #loggedMs = new Map<string, number>();

  constructor(auth: Authorizer, calls: ReadonlyMap<string, ConsoleCall>) {
    this.#auth = auth;
    this.#calls = calls;
  }

  async answer(name: string, request: IncomingMessage, conn: ConnectionInfo): Promise<HttpReply> {
    const call = this.#calls.get(name);
    if (call === undefined) {
      return httpError(404, 'unimplemented', 'the console is read-only, and has no such call');
    }
    const { authorization, 'content-type': type, 'content-length': length } = request.headers;
    if (request.method !== 'POST') return httpError(405, INVALID, 'POST only', { allow: 'POST' });
    if (type !== PROTOBUF) return httpError(415, INVALID, `the content-type must be ${PROTOBUF}`);
    if (!(Number(length) <= REQUEST_BYTES_MAX)) {
      return httpError(413, INVALID, `give a content-length of at most ${REQUEST_BYTES_MAX}`);
    }
    const { socket } = request;
    const chunks = await request.toArray().catch(() => null);
    if (chunks === null || socket.destroyed)
      return httpError(400, INVALID, 'the request was interrupted');

    // A proxy sends the polls of all its viewers over any of its connections.
    const from = authorization === undefined ? conn.address : socket.remoteAddress;
    const poll = hash('sha256', `${name} ${from} ${conn.thumbprint} ${authorization}`);
    const isRepeat = performance.now() - (this.#loggedMs.get(poll) ?? -Infinity) < POLL_LOGGED_MS;
    const rule = isRepeat ? { ...call.rule, isRepeat } : call.rule;
    const read = async () => Buffer.concat(chunks);
    const whole = { conn, rule, authorization, request: read, bytes: Number(length), socket };
    const outcome = await this.#auth.serve(whole, call.handler);
    if (!Buffer.isBuffer(outcome)) return failure(outcome);
    if (call.isPolled && !isRepeat) this.#markLogged(poll);
    const headers = { 'content-type': call.isPolled ? JSON_TYPE : PROTOBUF };
    return { status: 200, body: outcome, headers };
  }

  #markLogged(poll: string): void {
    const all = this.#loggedMs;
    all.delete(poll);
    all.set(poll, performance.now());
    if (all.size > LOGGED_POLLS_KEPT) all.delete(all.keys().next().value!);
  }
}

const INVALID = 'invalid_argument';

/**
 * Builds a JSON error response. By default it closes the connection, because the request's body may
 * be unread.
 */
export function httpError(
  httpStatus: number,
  code: string,
  message: string,
  headers: HttpReply['headers'] = {},
): HttpReply {
  return {
    status: httpStatus,
    body: JSON.stringify({ code, message }),
    headers: { 'content-type': JSON_TYPE, connection: 'close', ...headers },
  };
}

function failure({ code, details }: CallStatus): HttpReply {
  return httpError(HTTP_STATUSES[code] ?? 500, status[code].toLowerCase(), details, {
    connection: CLOSING_STATUSES.includes(code) ? 'close' : 'keep-alive',
    ...(code === status.UNAUTHENTICATED && { 'www-authenticate': 'Bearer' }),
  });
}
