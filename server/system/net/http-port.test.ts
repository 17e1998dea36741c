import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { freePorts } from '../../../live/cluster/free-ports.ts';
import { type HttpOptions, serveHttp } from './http-port.ts';

const GET = 'GET / HTTP/1.1\r\nhost: ledger\r\n\r\n';

async function serve(settings: Partial<HttpOptions>): Promise<(from?: string) => Socket> {
  const [port] = await freePorts(1);
  const server = await serveHttp(`127.0.0.1:${port}`, {
    tls: null,
    connectionsMax: 8,
    idleTimeoutMs: 60_000,
    unansweredMax: 2,
    answer: (request) => {
      const answer = () => ({ status: 200, body: '' });
      return request.toArray().then(answer, answer);
    },
    onDefect: () => {},
    ...settings,
  });
  onTestFinished(() => server.close());
  return (localAddress = '127.0.0.1') =>
    connect({ port: port!, host: '127.0.0.1', localAddress }).on('error', () => {});
}

async function ask(socket: Socket): Promise<string> {
  socket.write(GET);
  return String((await once(socket, 'data'))[0]);
}

function closed(socket: Socket): Promise<unknown> {
  return new Promise((resolve) => socket.resume().once('close', resolve));
}

it('keeps an idle connection for longer than load balancers do, but not for ever', async () => {
  const socket = (await serve({}))();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  expect(await ask(socket)).toContain('Keep-Alive: timeout=620\r\n');
  vi.advanceTimersByTime(620_000);
  expect(await ask(socket)).toContain('200 OK');
  socket.write('\r\n');
  vi.advanceTimersByTime(680_000);
  await closed(socket);
});

it.each([
  ['headers', 'GET / HTTP/1.1\r\nslow: '],
  ['headers of a second request', `${GET}GET / HTTP/1.1\r\nslow: `],
  ['bytes of a body', 'POST / HTTP/1.1\r\nhost: ledger\r\ncontent-length: 99999\r\n\r\n'],
])('closes a connection on which the %s trickle in', async (_, start) => {
  const socket = (await serve({ idleTimeoutMs: 200 }))();
  socket.write(start);
  const timer = setInterval(() => socket.write('x'), 20);
  onTestFinished(() => clearInterval(timer));
  await closed(socket);
  expect(socket.destroyed).toBe(true);
});

// Other systems have only one loopback address.
it.runIf(process.platform === 'linux')(
  'evicts a connection of the host that has the most',
  async () => {
    const open = await serve({ connectionsMax: 3 });
    const sockets: Socket[] = [];
    for (const host of ['127.0.0.2', '127.0.0.1', '127.0.0.1']) {
      sockets.push(open(host));
      await ask(sockets.at(-1)!);
    }
    open();
    expect(await Promise.race(sockets.map((one, i) => closed(one).then(() => i)))).toBe(1);
  },
);
