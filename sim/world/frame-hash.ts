import type { Message } from '../../consensus/types.ts';
import type { PeerMessage } from '../../server/core/peers/messages.ts';
import { fnv1a, mix, mixWide } from './run-hash.ts';

/**
 * Mixes a frame of peer messages into `hash`. It covers only the key fields, which is enough to
 * expose two runs that diverge.
 */
export function hashFrame(hash: number, frame: readonly PeerMessage[]): number {
  for (const message of frame) {
    hash = hashMessage(mix(hash, TYPES[message.type]), message);
  }
  return hash;
}

function hashMessage(hash: number, message: PeerMessage): number {
  if (message.type === 'raft') return hashRaft(mix(hash, message.unit), message.message);
  if (message.type === 'envelope') {
    for (const number of message.beats) hash = mixWide(hash, number);
    for (const number of message.acks) hash = mixWide(hash, number);
    return mixWide(hash, message.logEnd);
  }
  if (message.type === 'relay') return hashMessage(mix(hash, message.to), message.message);
  hash = mix(mix(hash, message.unit), message.body.byteLength);
  if (message.type === 'copy') return mix(mix(hash, message.kind), message.sequence);
  return mix(hash, message.ref);
}

function hashRaft(hash: number, message: Message): number {
  hash = mixWide(mix(hash, RAFT_TYPES[message.type]), message.term);
  if (message.type === 'append') {
    return mixWide(mixWide(mix(hash, message.entries.length), message.prevIndex), message.commit);
  }
  return message.type === 'appendReply' ? mixWide(hash, message.index) : hash;
}

function codes<Type extends string>(types: Readonly<Record<Type, true>>): Record<Type, number> {
  const entries = (Object.keys(types) as Type[]).map((type) => [type, fnv1a(type)]);
  return Object.fromEntries(entries) as Record<Type, number>;
}

const TYPES = codes<PeerMessage['type']>({
  raft: true,
  envelope: true,
  request: true,
  reply: true,
  copy: true,
  relay: true,
});

const RAFT_TYPES = codes<Message['type']>({
  preVote: true,
  preVoteReply: true,
  vote: true,
  voteReply: true,
  append: true,
  appendReply: true,
  heartbeat: true,
  heartbeatReply: true,
  timeoutNow: true,
  read: true,
  readReply: true,
  snapshot: true,
  recover: true,
  recoverReply: true,
});
