import { createServer as createHttpServer, type IncomingMessage } from 'node:http';
import { createServer, type Socket } from 'node:net';
import type { ServerTls } from '../tls/server-tls.ts';
import { Acceptor } from './acceptor.ts';
import { listen } from './bind.ts';
import { KEEP_ALIVE_MS } from './limits.ts';

export interface Answer {
  readonly status: number;
  readonly body: string | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface HttpPort {
  /** With this the port takes HTTPS beside HTTP, and `answer` judges which a caller may speak. */
  readonly tls: ServerTls | null;
  /** A further connection takes the place of one of the host that has most. */
  readonly connectionsMax: number;
  /**
   * A connection is closed when nothing passes over it for this long during a request. The headers
   * must be whole within this time, and the body within twice as long.
   */
  readonly silenceMsMax: number;
  /** A connection that asks more while this many answers are not sent yet is closed. */
  readonly unansweredMax: number;
  readonly answer: (request: IncomingMessage) => Promise<Answer>;
  /** This gets the errors that a caller sees only as status 500. */
  readonly onDefect: (error: unknown) => void;
}

interface Connection {
  readonly host: string | undefined;
  unanswered: number;
  /** Closes the connection unless a further request comes. */
  timer?: NodeJS.Timeout;
}

/** Serves HTTP/1.1, and bounds what callers can hold open. Throws `port_in_use`. */
export async function serveHttp(address: string, port: HttpPort): Promise<{ close(): void }> {
  // The connection that has asked nothing for longest comes first.
  const connections = new Map<Socket, Connection>();
  const timeouts = {
    keepAliveTimeout: KEEP_ALIVE_MS,
    headersTimeout: port.silenceMsMax,
    requestTimeout: 2 * port.silenceMsMax,
    connectionsCheckingInterval: Math.ceil(port.silenceMsMax / 10),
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
    const send = ({ status, body, headers }: Answer) => {
      response.writeHead(status, { 'content-type': 'text/plain', ...headers }).end(body);
      if (socket.destroyed || connection.unanswered > 1) return;
      // Node's timeouts miss a caller that reads the answer slowly, or sends only empty lines.
      connection.timer = setTimeout(() => socket.destroy(), KEEP_ALIVE_MS + port.silenceMsMax);
    };
    port.answer(request).then(send, (error: unknown) => {
      port.onDefect(error);
      send({ status: 500, body: 'internal error\n' });
    });
  });
  http.timeout = port.silenceMsMax;
  const take = (socket: Socket) => {
    const connection: Connection = { host: socket.remoteAddress, unanswered: 0 };
    connections.set(socket, connection);
    socket.once('close', () => {
      clearTimeout(connection.timer);
      connections.delete(socket);
    });
    // A newcomer always gets in, however many connections others keep.
    if (connections.size > port.connectionsMax) {
      const hosts = Map.groupBy(connections.keys(), (one) => connections.get(one)!.host);
      const [longest] = hosts.values().reduce((a, b) => (b.length > a.length ? b : a));
      connections.delete(longest!);
      longest!.destroy();
    }
    http.emit('connection', socket);
    socket.resume();
  };
  const acceptor = port.tls === null ? null : new Acceptor(port.tls, 'users', ['http/1.1']);
  const server = createServer({ noDelay: true }, (socket) =>
    acceptor === null ? take(socket) : acceptor.accept(socket, take),
  );
  await listen(server, address);
  // `http` is given its sockets, and Node checks the timeouts only of a server that listens.
  http.emit('listening');
  // A connection that can't be accepted is tried again by its caller.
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
