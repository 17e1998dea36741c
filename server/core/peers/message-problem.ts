import { decodeMembership } from '../../../consensus/membership.ts';
import { type Append, EntryKind, type Message } from '../../../consensus/types.ts';
import { ENTRY_BYTES_MAX, WORD_BYTES } from '../../../ledger/layout.ts';
import { BEAT_NUMBERS, type PeerMessage, ReplyOutcome } from './messages.ts';

const OUTCOMES: ReadonlySet<number> = new Set(Object.values(ReplyOutcome));
/**
 * Maximum number of requests that a peer's reply may claim to answer at once. No request message
 * can hold more, so a higher count is invalid.
 */
const REPLY_COUNT_MAX = 1 << 17;

/**
 * Validates a peer's message. Returns why no correct server can have sent it, or null if it is
 * valid. An invalid message ends its connection, never the process. It must not reach Raft, which
 * would treat the contradiction as a bug of its own.
 */
export function messageProblem(message: PeerMessage): string | null {
  switch (message.type) {
    case 'raft':
      return raftProblem(message.message);
    case 'envelope':
      for (let at = 1; at < message.beats.length; at += BEAT_NUMBERS) {
        if (message.beats[at] === 0) return 'a heartbeat of term 0';
      }
      return null;
    case 'reply':
      if (message.count < 1 || message.count > REPLY_COUNT_MAX) {
        return `a reply to ${message.count} requests`;
      }
      if (!OUTCOMES.has(message.outcome)) return `a reply of outcome ${message.outcome}`;
      return message.body.byteLength % WORD_BYTES === 0 ? null : 'a reply of no whole words';
    case 'relay':
      return messageProblem(message.message);
    default:
      return null; // A request is validated, and if need be refused and logged, by the server that it is for.
  }
}

function raftProblem(message: Message): string | null {
  const { type, term } = message;
  switch (type) {
    case 'append':
      return appendProblem(message);
    case 'appendReply':
      return message.rejected && message.hintIndex > message.index
        ? `a hint of ${message.hintIndex} about entry ${message.index}`
        : null;
    case 'preVote':
    case 'vote':
      return message.lastTerm > term ? `a log of term ${message.lastTerm} in term ${term}` : null;
    case 'snapshot':
      return message.logTerm > term || message.index === 0
        ? `a snapshot at (${message.logTerm}, ${message.index}) in term ${term}`
        : null;
    default:
      return null;
  }
}

function appendProblem({ term, prevIndex, prevTerm, entries }: Append): string | null {
  if (term === 0) return 'an append of term 0';
  let index = prevIndex;
  let last = prevTerm;
  if (last > term) return `an append after term ${last} in term ${term}`;
  for (const entry of entries) {
    if (entry.index !== index + 1 || entry.term < last || entry.term > term) {
      return `entry (${entry.term}, ${entry.index}) after (${last}, ${index}) in term ${term}`;
    }
    const problem = payloadProblem(entry.kind, entry.payload);
    if (problem !== null) return `entry ${entry.index}: ${problem}`;
    index = entry.index;
    last = entry.term;
  }
  return Number.isSafeInteger(index) ? null : `entry ${index} is past all numbers`;
}

function payloadProblem(kind: number, payload: Uint8Array): string | null {
  switch (kind) {
    case EntryKind.empty:
      return payload.byteLength === 0 ? null : 'an empty entry with a payload';
    case EntryKind.command:
      return payload.byteLength <= ENTRY_BYTES_MAX ? null : `${payload.byteLength} bytes`;
    case EntryKind.membership:
      try {
        decodeMembership(payload);
        return null;
      } catch (error) {
        return (error as Error).message;
      }
    default:
      return `its kind ${kind} is unknown`;
  }
}
