import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { onTestFinished, vi } from 'vitest';

const HOST = '127.0.0.1';

export interface TestProxy {
  /** Its host:port. */
  readonly address: string;
  /** The method of each request that it has passed on. */
  readonly methods: string[];
}

/** Starts an HTTP proxy that leads every host to loopback, and unsets the variables for proxies. */
export async function startProxy(): Promise<TestProxy> {
  for (const name of Object.keys(process.env))
    if (/_proxy$/i.test(name)) vi.stubEnv(name, undefined);
  const methods: string[] = [];
  const sockets: Socket[] = [];
  const server = createServer((asked, response) => {
    const { method, headers } = asked;
    const { port, pathname, search } = new URL(asked.url!);
    methods.push(method!);
    const onward = request({ host: HOST, port, path: pathname + search, method, headers });
    onward.on('response', (given) => given.pipe(response.writeHead(given.statusCode!)));
    asked.pipe(onward.on('error', () => response.destroy()));
  });
  server.on('connection', (socket) => sockets.push(socket));
  server.on('connect', ({ url }, socket) => {
    methods.push('CONNECT');
    const onward = connect(Number(url!.split(':').at(-1)), HOST);
    sockets.push(onward);
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    socket.on('error', () => onward.destroy()).pipe(onward);
    onward.on('error', () => socket.destroy()).pipe(socket);
  });
  await once(server.listen(0, HOST), 'listening');
  onTestFinished(() => {
    vi.unstubAllEnvs();
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return { address: `${HOST}:${(server.address() as AddressInfo).port}`, methods };
}
