import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { Rhythm } from '../../proto/flow/rhythm.ts';
import { Pulse } from './pulse.ts';

const SILENCE_MS = 1_000;

/**
 * Starts the pulse of a server that answers pings or does not. `seen` has everything that has
 * happened, in order.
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
  const pulse = new Pulse({
    session: session as never,
    socket,
    silenceTimeoutMs: SILENCE_MS,
    rhythm: new Rhythm<string>(),
    address: 'a server',
    ask: () => {
      seen.push('question');
      if (!server.isAlive || !server.answersCalls) return;
      socket.bytesRead += 100;
      pulse.answered();
    },
    onDead: () => {
      seen.push('dead');
      pulse.stop();
    },
  });
  return { pulse, seen, socket, server };
}

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

async function beats(count: number): Promise<void> {
  await vi.advanceTimersByTimeAsync((count * SILENCE_MS) / 2);
  // The timer leaves some work to the next turn.
  await vi.advanceTimersByTimeAsync(1);
}

describe('the pulse of a connection', () => {
  it('sends no ping while nobody waits', async () => {
    const { pulse, seen } = start();
    await beats(100);
    pulse.wait();
    pulse.served();
    await beats(100);
    expect(seen).toEqual([]);
  });

  it('finds a server dead that leaves a ping unanswered for the whole time', async () => {
    const { pulse, seen, server } = start();
    server.isAlive = false;
    pulse.wait();
    await beats(2);
    expect(seen).toEqual(['ping']);
    await beats(1);
    expect(seen).toEqual(['ping', 'dead']);
  });

  it('takes whatever comes for a sign of life', async () => {
    const { pulse, seen, server, socket } = start();
    server.isAlive = false;
    pulse.wait();
    for (let i = 0; i < 20; i += 1) {
      socket.bytesRead += 1;
      await beats(1);
    }
    expect(seen).toEqual(['ping']);
    await beats(2);
    expect(seen).toEqual(['ping', 'dead']);
  });

  it('never sends a fourth ping before a call was answered: servers would hang up', async () => {
    const { pulse, seen } = start();
    pulse.wait();
    await beats(8);
    const three = ['ping', 'ping', 'ping', 'question'];
    expect(seen).toEqual([...three, ...three, 'ping', 'ping']);
  });

  it('is content with a busy server, which answers pings and no calls', async () => {
    const { pulse, seen, server } = start();
    server.answersCalls = false;
    pulse.wait();
    await beats(1_000);
    expect(seen).toEqual(['ping', 'ping', 'ping', 'question']);
  });
});
