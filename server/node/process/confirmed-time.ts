import { CLOCK_OFF_MS_MAX, PEER_FRESH_MS } from '../../core/limits.ts';
import type { Server } from '../../core/server/server.ts';

/**
 * Returns the time, in ms since 1970, up to which this server may follow a forward jump of its
 * machine's clock. `ownMs` is its time without that jump.
 *
 * That is normally the cluster's time. But a server whose time is behind the cluster's needs only
 * one peer to confirm the jump. Otherwise, if it starts with a slow clock while only one peer is
 * up, it would hold the majority's time back even after NTP has corrected its machine.
 */
export function confirmedTimeMs(core: Pick<Server, 'time' | 'health'>, ownMs: number): number {
  const { reachedMs } = core.time;
  if (reachedMs - ownMs <= CLOCK_OFF_MS_MAX) return reachedMs;
  const peersMs = core.health.peers
    .filter(({ heardMsAgo }) => heardMsAgo <= PEER_FRESH_MS)
    .map(({ clockOffsetMs }) => ownMs + (clockOffsetMs ?? 0));
  return Math.max(reachedMs, ...peersMs);
}
