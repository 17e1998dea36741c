import { isChainMember } from '../crossing-kind.ts';
import type { Channel } from '../state/channels.ts';
import { recordRefusal } from '../state/events.ts';
import type { LedgerState } from '../state/state.ts';
import { CREATED } from '../status.ts';

/**
 * Records this unit's decision to commit or refuse another unit's transfer, so that a repeated
 * request gets the same answer. Pass the booked `amount` if the transfer is capped at both
 * accounts' balances. The decision gets the current time, except that a committed transfer outside
 * a linked chain gives it its booking time.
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
