import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { frame } from '../../client/connection/frames.ts';
import { http2Server } from '../../client/testing/bad-servers.ts';
import type { ProgressLine } from '../../tools/terminal/progress.ts';
import { auditChunks, withRestarts } from './audit-chunks.ts';

/** Fires the timer by which the command waits for a piece. */
let expire: () => void;

beforeEach(() => {
  const timers = vi.spyOn(globalThis, 'setTimeout');
  expire = () => timers.mock.calls.findLast(([, ms = 0]) => ms >= 120_000)![0]();
  return () => timers.mockRestore();
});

/** Encodes an ExportResponse that has only its first field. */
const pieceOf = (path: string) => frame(Buffer.of(0x0a, path.length, ...Buffer.from(path)));

/** Starts a server that answers pings, and sends these pieces of a backup. It ends only after a MANIFEST. */
async function serverOf(...paths: string[]): Promise<{ address: string; calls: number }> {
  const server = { address: '', calls: 0 };
  server.address = await http2Server(onTestFinished, (stream, called) => {
    const headers = { ':status': 200, 'content-type': 'application/grpc' };
    if (!called.endsWith('/Backup')) {
      stream.respond({ ...headers, 'grpc-status': '12' }, { endStream: true });
      return;
    }
    server.calls += 1;
    stream.respond(headers, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    for (const path of paths) stream.write(pieceOf(path));
    if (paths.includes('MANIFEST')) stream.end();
    if (paths.length === 0) expire();
  });
  return server;
}

function pathsFrom(servers: readonly { address: string }[], waitMs: number): Promise<string[]> {
  const addresses = servers.map(({ address }) => address).join();
  const pieces = auditChunks({ servers: addresses, wait: { ms: waitMs, isGiven: true } });
  return withRestarts({ note: () => {} } as unknown as ProgressLine, () =>
    Array.fromAsync(
      pieces(new AbortController().signal, (calls, address, signal) =>
        calls.backup(address, { clusterId: '', fromEpoch: 0 }, signal),
      ),
      ({ path }) => {
        if (path === 'last') setImmediate(expire);
        return path;
      },
    ),
  );
}

test.each([
  ['before its first piece, and beyond --wait', [], 1],
  ['on the way', ['last'], 60_000],
])('a server that stalls %s is given up for the next one', async (_, paths, waitMs) => {
  const servers = [await serverOf(...paths), await serverOf('a', 'MANIFEST')];
  expect(await pathsFrom(servers, waitMs)).toEqual(['a', 'MANIFEST']);
  expect(servers.map(({ calls }) => calls)).toEqual([1, 1]);
});

test('the only server is tried three times, and a longer --wait extends the timeout for a chunk', async () => {
  const stalling = await serverOf('last');
  await expect(pathsFrom([stalling], 600_000)).rejects.toMatchObject({
    facts: { code: 'unavailable' },
    message: expect.stringContaining('has sent nothing for 600 s'),
  });
  expect(stalling.calls).toBe(3);
});
