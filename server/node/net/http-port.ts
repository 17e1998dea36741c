import { createServer as createHttpServer, type IncomingMessage } from 'node:http';
import { createServer, type Socket } from 'node:net';
import type { ServerTls } from '../tls/server-tls.ts';
import { Acceptor } from './acceptor.ts';
import { listen } from './bind.ts';

export interface Answer {
  readonly status: number;
  readonly body: string | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface HttpPort {
  /** With this the port takes HTTPS beside HTTP, and `answer` judges which a caller may speak. */
  readonly tls: ServerTls | null;
  /** A further connection takes the place of the one that has asked nothing for longest. */
  readonly connectionsMax: number;
  /** A connection is closed when nothing has passed over it for this long. */
  readonly silenceMsMax: number;
  /** A connection that asks more while this many answers are not sent yet is closed. */
  readonly unansweredMax: number;
  readonly answer: (request: IncomingMessage) => Promise<Answer>;
  /** This gets the errors that a caller sees only as status 500. */
  readonly onDefect: (error: unknown) => void;
}

/** Serves HTTP/1.1, and bounds what callers can hold open. Throws `port_in_use`. */
export async function serveHttp(address: string, port: HttpPort): Promise<{ close(): void }> {
  // The connection that has asked nothing for longest comes first.
  const connections = new Map<Socket, { unanswered: number }>();
  const http = createHttpServer((request, response) => {
    const { socket } = request;
    const connection = connections.get(socket);
    if (connection === undefined || connection.unanswered === port.unansweredMax) {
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
    port.answer(request).then(send, (error: unknown) => {
      port.onDefect(error);
      send({ status: 500, body: 'internal error\n' });
    });
  });
  http.timeout = port.silenceMsMax;
  const take = (socket: Socket) => {
    connections.set(socket, { unanswered: 0 });
    socket.once('close', () => connections.delete(socket));
    // A newcomer always gets in, however many connections others keep.
    if (connections.size > port.connectionsMax) {
      const [longest] = connections.keys();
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
