import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { PauseHistory } from '../../proto/flow/pause-history.ts';
import { Keepalive } from './keepalive.ts';

const SILENCE_MS = 1_000;

/**
 * Starts the keepalive for a server that may or may not answer pings. `seen` records everything
 * that happens, in order.
 */
function start() {
  const seen: string[] = [];
  const socket = { bytesRead: 0 };
  const server = { isAlive: true, answersCalls: true };
  const session = {
    destroyed: false,
    ping: (done: () => void) => {
      seen.push('ping');
      if (!server.isAlive) return true;
      socket.bytesRead += 17;
      done();
      return true;
    },
  };
  const keepalive = new Keepalive({
    session: session as never,
    socket,
    silenceTimeoutMs: SILENCE_MS,
    pauses: new PauseHistory<string>(),
    address: 'a server',
    sendProbe: () => {
      seen.push('question');
      if (!server.isAlive || !server.answersCalls) return;
      socket.bytesRead += 100;
      keepalive.answered();
    },
    onDead: () => {
      seen.push('dead');
      keepalive.stop();
    },
  });
  return { keepalive, seen, socket, server };
}

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

async function beats(count: number): Promise<void> {
  await vi.advanceTimersByTimeAsync((count * SILENCE_MS) / 2);
  // The timer defers some work to the next event-loop iteration.
  await vi.advanceTimersByTimeAsync(1);
}

describe('the keepalive of a connection', () => {
  it('sends no ping while nobody waits', async () => {
    const { keepalive, seen } = start();
    await beats(100);
    keepalive.wait();
    keepalive.endWait();
    await beats(100);
    expect(seen).toEqual([]);
  });

  it('finds a server dead that leaves a ping unanswered for the whole time', async () => {
    const { keepalive, seen, server } = start();
    server.isAlive = false;
    keepalive.wait();
    await beats(2);
    expect(seen).toEqual(['ping']);
    await beats(1);
    expect(seen).toEqual(['ping', 'dead']);
  });

  it('treats any received byte as a sign of life', async () => {
    const { keepalive, seen, server, socket } = start();
    server.isAlive = false;
    keepalive.wait();
    for (let i = 0; i < 20; i += 1) {
      socket.bytesRead += 1;
      await beats(1);
    }
    expect(seen).toEqual(['ping']);
    await beats(2);
    expect(seen).toEqual(['ping', 'dead']);
  });

  it('never sends a fourth ping before a call was answered: servers would hang up', async () => {
    const { keepalive, seen } = start();
    keepalive.wait();
    await beats(8);
    const three = ['ping', 'ping', 'ping', 'question'];
    expect(seen).toEqual([...three, ...three, 'ping', 'ping']);
  });

  it('accepts a busy server, which answers pings and no calls', async () => {
    const { keepalive, seen, server } = start();
    server.answersCalls = false;
    keepalive.wait();
    await beats(1_000);
    expect(seen).toEqual(['ping', 'ping', 'ping', 'question']);
  });
});
