import { createServer as createHttpServer, type IncomingMessage } from 'node:http';
import { createServer, type Socket } from 'node:net';
import type { ServerTls } from '../tls/server-tls.ts';
import { TlsAcceptor } from './acceptor.ts';
import { listen } from './bind.ts';
import { KEEP_ALIVE_MS } from './limits.ts';

export interface HttpReply {
  readonly status: number;
  readonly body: string | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface HttpOptions {
  /**
   * If set, the port accepts HTTPS as well as HTTP, and `answer` must refuse plaintext where it
   * isn't allowed.
   */
  readonly tls: ServerTls | null;
  /**
   * Maximum connections. A new one beyond it evicts the longest idle connection of the host that
   * has the most.
   */
  readonly connectionsMax: number;
  /**
   * Idle timeout during a request. The headers must also be complete within it, and the body within
   * twice as long.
   */
  readonly idleTimeoutMs: number;
  /** Maximum pipelined requests awaiting a response. A connection that exceeds it is closed. */
  readonly unansweredMax: number;
  readonly answer: (request: IncomingMessage) => Promise<HttpReply>;
  /** Receives unexpected errors, which the client sees only as status 500. */
  readonly onDefect: (error: unknown) => void;
}

interface Connection {
  readonly host: string | undefined;
  unanswered: number;
  /** Closes the connection unless another request arrives. */
  timer?: NodeJS.Timeout;
}

/**
 * Starts an HTTP/1.1 server that limits its connections, pipelining and idle time. Throws
 * `port_in_use`.
 */
export async function serveHttp(address: string, port: HttpOptions): Promise<{ close(): void }> {
  // Ordered by the time of the last request, oldest first.
  const connections = new Map<Socket, Connection>();
  const timeouts = {
    keepAliveTimeout: KEEP_ALIVE_MS,
    headersTimeout: port.idleTimeoutMs,
    requestTimeout: 2 * port.idleTimeoutMs,
    connectionsCheckingInterval: Math.ceil(port.idleTimeoutMs / 10),
  };
  const http = createHttpServer(timeouts, (request, response) => {
    const { socket } = request;
    const connection = connections.get(socket);
    if (connection === undefined || connection.unanswered === port.unansweredMax) {
      socket.destroy();
      return;
    }
    connections.delete(socket);
    connections.set(socket, connection);
    connection.unanswered += 1;
    clearTimeout(connection.timer);
    response.once('close', () => {
      connection.unanswered -= 1;
    });
    const send = ({ status, body, headers }: HttpReply) => {
      response.writeHead(status, { 'content-type': 'text/plain', ...headers }).end(body);
      if (socket.destroyed || connection.unanswered > 1) return;
      // Node's timeouts miss a client that reads the response slowly, or sends only empty lines.
      connection.timer = setTimeout(() => socket.destroy(), KEEP_ALIVE_MS + port.idleTimeoutMs);
    };
    port.answer(request).then(send, (error: unknown) => {
      port.onDefect(error);
      send({ status: 500, body: 'internal error\n' });
    });
  });
  http.timeout = port.idleTimeoutMs;
  const take = (socket: Socket) => {
    const connection: Connection = { host: socket.remoteAddress, unanswered: 0 };
    connections.set(socket, connection);
    socket.once('close', () => {
      clearTimeout(connection.timer);
      connections.delete(socket);
    });
    // A new connection always gets in, however many others are open.
    if (connections.size > port.connectionsMax) {
      const hosts = Map.groupBy(connections.keys(), (one) => connections.get(one)!.host);
      const [longest] = hosts.values().reduce((a, b) => (b.length > a.length ? b : a));
      connections.delete(longest!);
      longest!.destroy();
    }
    http.emit('connection', socket);
    socket.resume();
  };
  const acceptor = port.tls === null ? null : new TlsAcceptor(port.tls, 'users', ['http/1.1']);
  const server = createServer({ noDelay: true }, (socket) =>
    acceptor === null ? take(socket) : acceptor.accept(socket, take),
  );
  await listen(server, address);
  // `http` gets its sockets by hand, and Node enforces timeouts only on a server that has emitted
  // this.
  http.emit('listening');
  // A failed accept is harmless: the caller connects again.
  server.on('error', () => {});
  return {
    close: () => {
      server.close();
      http.close();
      acceptor?.close();
      for (const socket of connections.keys()) socket.destroy();
    },
  };
}
