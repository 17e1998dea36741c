import type { IncomingMessage } from 'node:http';
import { isLoopback } from '../../system/config/checks.ts';
import { type HttpReply, serveHttp } from '../../system/net/http-port.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import { CONNECTIONS_MAX, IDLE_TIMEOUT_MS, UNANSWERED_MAX } from './limits.ts';

export interface EndpointHandlers {
  /** Returns why the server is not ready for requests, or null if it is. */
  readonly whyNotReady: () => string | null;
  /** Answers a request for `/metrics`. */
  readonly scrape: (request: IncomingMessage) => Promise<HttpReply>;
  /** Receives unexpected errors, which the client sees only as status 500. */
  readonly onDefect: (error: unknown) => void;
}

const OK: HttpReply = { status: 200, body: 'ok\n' };

/**
 * Whether a server with TLS requires HTTPS and authentication for metrics at this address. True
 * except on loopback.
 */
export function isGuarded(address: string): boolean {
  return !isLoopback(address);
}

/** Starts the HTTP server for `/livez`, `/readyz` and `/metrics`. Throws `port_in_use`. */
export function serveEndpoint(
  address: string,
  tls: ServerTls | null,
  handlers: EndpointHandlers,
): Promise<{ close(): void }> {
  return serveHttp(address, {
    tls: isGuarded(address) ? tls : null,
    connectionsMax: CONNECTIONS_MAX,
    idleTimeoutMs: IDLE_TIMEOUT_MS,
    unansweredMax: UNANSWERED_MAX,
    answer: (request) => answerTo(request, handlers),
    onDefect: handlers.onDefect,
  });
}

async function answerTo(request: IncomingMessage, handlers: EndpointHandlers): Promise<HttpReply> {
  const [path] = request.url!.split('?');
  if (path !== '/livez' && path !== '/readyz' && path !== '/metrics') {
    return { status: 404, body: 'there are /livez, /readyz and /metrics only\n' };
  }
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    return { status: 405, body: 'GET and HEAD only\n', headers: { allow: 'GET, HEAD' } };
  }
  if (path === '/metrics') return handlers.scrape(request);
  const why = path === '/readyz' ? handlers.whyNotReady() : null;
  return why === null ? OK : notReady(why);
}

export function notReady(why: string): HttpReply {
  return { status: 503, body: `not ready: ${why}\n` };
}
