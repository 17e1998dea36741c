import type { PeerMessage } from '../../server/core/peers/messages.ts';

/** Estimated wire size of a peer message without its entries or body. */
const HEAD_BYTES = 40;
const ENTRY_HEAD_BYTES = 16;
/** Estimated wire size of each number in a coalesced heartbeat's lists of beats and acks. */
const NUMBER_BYTES = 4;

/** Returns the approximate wire size of a frame of peer messages. */
export function frameBytes(frame: readonly PeerMessage[]): number {
  let bytes = 0;
  for (const message of frame) bytes += HEAD_BYTES + bodyBytes(message);
  return bytes;
}

function bodyBytes(message: PeerMessage): number {
  if (message.type === 'envelope') {
    return NUMBER_BYTES * (message.beats.length + message.acks.length);
  }
  if (message.type === 'relay') return HEAD_BYTES + bodyBytes(message.message);
  if (message.type !== 'raft') return message.body.byteLength;
  if (message.message.type !== 'append') return 0;
  let bytes = 0;
  for (const { payload } of message.message.entries) bytes += ENTRY_HEAD_BYTES + payload.length;
  return bytes;
}
