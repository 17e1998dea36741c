import { isChainMember } from '../crossing-kind.ts';
import type { Channel } from '../state/channels.ts';
import { recordRefusal } from '../state/events.ts';
import type { LedgerState } from '../state/state.ts';
import { CREATED } from '../status.ts';

/**
 * Records this unit's final answer to a cross-unit request, so that a repeat gets the same one. A
 * booked single transfer gets its row's timestamp, and all else the current time. `amount` is what
 * a transfer that balances both sides booked.
 */
export function recordDecision(
  state: LedgerState,
  channel: Channel,
  sequence: number,
  kind: number,
  status: number,
  amount: Uint32Array | null = null,
): void {
  const { channels, time, lastRowLo, lastRowHi } = state;
  const hasRow = status === CREATED && !isChainMember(kind);
  const [lo, hi] = hasRow ? [lastRowLo, lastRowHi] : [time.lo, time.hi];
  channels.decide(channel, sequence, kind, status, lo, hi, amount);
  if (status !== CREATED) recordRefusal(state, channel.otherUnit, sequence, kind, status);
}
