import { once } from 'node:events';
import http2, { type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { Worker } from 'node:worker_threads';

/** Registers work for the end of the test. */
export type Defer = (cleanup: () => void) => void;

/**
 * Starts a server that behaves like a machine without power, or behind a firewall: its accept queue
 * is full, so connection attempts get no reply.
 */
export async function swallowingServer(defer: Defer): Promise<string> {
  const worker = new Worker(
    `const server = require('node:net').createServer();
    server.listen({ port: 0, host: '127.0.0.1', backlog: 1 }, () => {
      require('node:worker_threads').parentPort.postMessage(server.address().port);
      // The server never comes to accept a connection.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    });`,
    { eval: true },
  );
  defer(() => void worker.terminate());
  const [port] = (await once(worker, 'message')) as [number];
  // The kernel accepts one more connection than the backlog.
  for (let taken = 0; taken < 2; taken += 1) {
    const socket = connect(port, '127.0.0.1');
    defer(() => socket.destroy());
    socket.on('error', () => {});
    await once(socket, 'connect');
  }
  return `127.0.0.1:${port}`;
}

/** Starts a server that takes connections, and treats them as `onSocket` says. */
export async function rawServer(
  defer: Defer,
  onSocket: (socket: Socket) => void = () => {},
): Promise<string> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => {});
    onSocket(socket);
  });
  defer(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return listen(server);
}

/** Starts an HTTP/2 server that treats each call as `onCall` says. */
export async function http2Server(
  defer: Defer,
  onCall: (stream: ServerHttp2Stream, path: string) => void,
): Promise<string> {
  const server = http2.createServer();
  const sessions = new Set<http2.ServerHttp2Session>();
  server.on('session', (session) => {
    sessions.add(session);
    session.on('error', () => {});
  });
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    stream.on('error', () => {});
    stream.resume();
    onCall(stream, String(headers[':path']));
  });
  defer(() => {
    for (const session of sessions) session.destroy();
    server.close();
  });
  return listen(server);
}

async function listen(server: Server | http2.Http2Server): Promise<string> {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** An empty SETTINGS frame, with which an HTTP/2 server begins. */
export const GREETING = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);
