// Field numbers and wire types of proto/evenkeel/v1/peer.proto.
import type { RaftMessage } from '../../core/peers/messages.ts';

/** The protobuf field number of each message type within `PeerMessage`. */
export const Body = {
  request: 3,
  preVote: 4,
  preVoteReply: 5,
  vote: 6,
  voteReply: 7,
  append: 8,
  appendReply: 9,
  envelope: 10,
  timeoutNow: 12,
  read: 13,
  readReply: 14,
  reply: 15,
  snapshot: 16,
  recover: 17,
  recoverReply: 18,
  copy: 19,
  relay: 20,
} as const satisfies Record<
  RaftMessage['message']['type'] | 'envelope' | 'request' | 'reply' | 'copy' | 'relay',
  number
>;

/**
 * How many leading fields of each message type are varints, indexed by the type's field number in
 * `PeerMessage`.
 */
export const VARINT_COUNTS: readonly number[] = [
  0, 0, 0, 3, 2, 1, 3, 1, 3, 4, 7, 0, 0, 1, 2, 5, 2, 2, 2, 5,
];
export const ENTRY_VARINTS = 3;

export const VARINT = 0;
export const BYTES = 2;
export const FRAME_MESSAGES = 2;
export const APPEND_ENTRIES = 4;
export const ENTRY_PAYLOAD = 4;
export const REQUEST_BODY = 4;
export const REPLY_BODY = 6;
export const SNAPSHOT_BODY = 6;
export const SNAPSHOT_MEMBERSHIP = 3;
/**
 * The number of the single `bytes` field of the message types that have one, by the type's field
 * number in `PeerMessage`.
 */
export const BYTES_FIELDS: Readonly<Record<number, number>> = {
  [Body.request]: REQUEST_BODY,
  [Body.reply]: REPLY_BODY,
  [Body.copy]: SNAPSHOT_BODY,
  [Body.snapshot]: SNAPSHOT_MEMBERSHIP,
};
export const ENVELOPE_BEATS = 8;
export const ENVELOPE_ACKS = 9;
export const ENVELOPE_RULES = 10;
export const ENVELOPE_MEMORY = 11;
export const Memory = { free: 1, full: 2, spent: 3 } as const;
