import { createServer as createHttpServer, type IncomingMessage } from 'node:http';
import { createServer, type Socket } from 'node:net';
import { isLoopback } from '../config/checks.ts';
import { Acceptor } from '../net/acceptor.ts';
import { listen } from '../net/bind.ts';
import type { ServerTls } from '../tls/server-tls.ts';
import { CONNECTIONS_MAX, SILENCE_MS_MAX, UNANSWERED_MAX } from './limits.ts';

export interface Answer {
  readonly status: number;
  readonly body: string;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface Pages {
  /** Says why the server is not ready, or gives null if it is. */
  readonly whyNotReady: () => string | null;
  /** Answers a request for `/metrics`. */
  readonly scrape: (request: IncomingMessage) => Promise<Answer>;
  /** This gets the errors that a caller sees only as status 500. */
  readonly onDefect: (error: unknown) => void;
}

const OK: Answer = { status: 200, body: 'ok\n' };

/** Tells whether a server with `tls` serves HTTPS at this address, and asks scrapers for a name. */
export function isGuarded(address: string): boolean {
  return !isLoopback(address);
}

/** Serves `/livez`, `/readyz` and `/metrics`, and nothing else. Throws `port_in_use`. */
export async function serveEndpoint(
  address: string,
  tls: ServerTls | null,
  pages: Pages,
): Promise<{ close(): void }> {
  // The connection that has asked nothing for longest comes first.
  const connections = new Map<Socket, { unanswered: number }>();
  const http = createHttpServer((request, response) => {
    const { socket } = request;
    const connection = connections.get(socket);
    if (connection === undefined || connection.unanswered === UNANSWERED_MAX) {
      socket.destroy();
      return;
    }
    connections.delete(socket);
    connections.set(socket, connection);
    connection.unanswered += 1;
    response.once('close', () => {
      connection.unanswered -= 1;
    });
    const send = ({ status, body, headers }: Answer) =>
      response.writeHead(status, { 'content-type': 'text/plain', ...headers }).end(body);
    answerTo(request, pages).then(send, (error: unknown) => {
      pages.onDefect(error);
      send({ status: 500, body: 'internal error\n' });
    });
  });
  http.timeout = SILENCE_MS_MAX;
  const take = (socket: Socket) => {
    connections.set(socket, { unanswered: 0 });
    socket.once('close', () => connections.delete(socket));
    // A probe always gets in, however many connections others keep.
    if (connections.size > CONNECTIONS_MAX) {
      const [longest] = connections.keys();
      connections.delete(longest!);
      longest!.destroy();
    }
    http.emit('connection', socket);
    socket.resume();
  };
  const acceptor =
    tls !== null && isGuarded(address) ? new Acceptor(tls, 'users', 'http/1.1') : null;
  const server = createServer((socket) =>
    acceptor === null ? take(socket) : acceptor.accept(socket, take),
  );
  await listen(server, address);
  // A connection that can't be accepted is tried again by its caller.
  server.on('error', () => {});
  return {
    close: () => {
      server.close();
      acceptor?.close();
      for (const socket of connections.keys()) socket.destroy();
    },
  };
}

async function answerTo(request: IncomingMessage, pages: Pages): Promise<Answer> {
  const [path] = request.url!.split('?');
  if (path !== '/livez' && path !== '/readyz' && path !== '/metrics') {
    return { status: 404, body: 'there are /livez, /readyz and /metrics only\n' };
  }
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    return { status: 405, body: 'GET and HEAD only\n', headers: { allow: 'GET, HEAD' } };
  }
  if (path === '/metrics') return pages.scrape(request);
  const why = path === '/readyz' ? pages.whyNotReady() : null;
  return why === null ? OK : notReady(why);
}

export function notReady(why: string): Answer {
  return { status: 503, body: `not ready: ${why}\n` };
}
