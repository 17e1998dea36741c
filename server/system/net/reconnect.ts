import { setTimeout as sleep } from 'node:timers/promises';
import { type ServiceError, status } from '@grpc/grpc-js';
import { RECONNECT_MS_MAX } from './server-calls.ts';

const PAUSE_MS = 100;
const REPEATS_MAX = (1.5 * RECONNECT_MS_MAX) / PAUSE_MS;

/**
 * Retries a call that fails for lack of a connection, until its channel has had time to reconnect.
 * During its backoff a channel fails every call, even if the server is back. Use it where a failure
 * would refuse an operator's command, not where another server can be tried.
 */
export async function withReconnect<T>(call: () => Promise<T>): Promise<T> {
  for (let repeats = 0; ; repeats += 1) {
    try {
      return await call();
    } catch (error) {
      const { code, details } = error as Partial<ServiceError>;
      const isUnsent = code === status.UNAVAILABLE && details?.startsWith('No connection');
      if (!isUnsent || repeats >= REPEATS_MAX) throw error;
    }
    await sleep(PAUSE_MS);
  }
}
