import protobuf, { type Reader } from 'protobufjs/minimal.js';
import { decodeMembership } from '../../../consensus/membership.ts';
import type { Append, Entry, Membership, ServerId } from '../../../consensus/types.ts';
import {
  ACK_NUMBERS,
  BEAT_NUMBERS,
  type EnvelopeMessage,
  type PeerMessage,
  type RaftMessage,
  type RelayMessage,
} from '../../core/peers/messages.ts';
import { Arena } from './arena.ts';
import {
  APPEND_ENTRIES,
  Body,
  BYTES,
  BYTES_FIELDS,
  ENTRY_PAYLOAD,
  ENTRY_VARINTS,
  ENVELOPE_BEATS,
  ENVELOPE_MEMORY,
  ENVELOPE_RULES,
  FRAME_MESSAGES,
  Memory,
  VARINT,
  VARINT_COUNTS,
} from './frame-fields.ts';
import { MESSAGE_BYTES_MAX } from './limits.ts';

const EMPTY = new Uint8Array(0);

/** A peer has sent a malformed frame. The receiver ends that stream. */
export class FrameError extends Error {
  override readonly name = 'FrameError';
}

/** The numeric fields of a protobuf message, indexed by field number. Index 0 is unused. */
type Fields = [number, number, number, number, number, number, number, number, ...number[]];

/**
 * Decodes the frames of one peer stream into messages. Payloads are aligned copies that can be
 * viewed as Uint32Array, so nothing refers to the receive buffer afterwards.
 */
export class FrameDecoder {
  readonly #from: ServerId;
  readonly #to: ServerId;
  readonly #arena = new Arena();
  /** The `bytes` field of the message just read by `#fields`, or empty if it has none. */
  #bytes: Uint8Array = EMPTY;

  constructor(from: ServerId, to: ServerId) {
    this.#from = from;
    this.#to = to;
  }

  /** Returns all messages of a frame, in order. Throws `FrameError` if any of them is malformed. */
  decode(frame: Uint8Array): PeerMessage[] {
    const reader = protobuf.Reader.create(frame);
    const messages: PeerMessage[] = [];
    while (reader.pos < reader.len) {
      const tag = uint(reader);
      if (tag !== ((FRAME_MESSAGES << 3) | BYTES)) throw unknownField('LaneFrame', tag);
      messages.push(this.#message(reader, endOf(reader, reader.len)));
    }
    return messages;
  }

  #message(reader: Reader, end: number): PeerMessage {
    let unit = 0;
    let term = 0;
    let body = 0;
    let start = 0;
    while (reader.pos < end) {
      const tag = uint(reader);
      if (tag === 8) unit = uint(reader);
      else if (tag === 16) term = uint(reader);
      else if ((tag & 7) === BYTES && tag >>> 3 >= Body.request && tag >>> 3 <= Body.relay) {
        if (body !== 0) throw new FrameError('PeerMessage has two bodies');
        body = tag >>> 3;
        start = reader.pos;
        reader.pos = endOf(reader, end);
      } else throw unknownField('PeerMessage', tag);
    }
    if (reader.pos !== end) throw new FrameError('a field passes the end of its message');
    // The unit and the term may follow the body on the wire, so the body is decoded last.
    reader.pos = start;
    const message = this.#body(reader, body, unit, term);
    reader.pos = end;
    return message;
  }

  #body(reader: Reader, body: number, unit: number, term: number): PeerMessage {
    if (body === 0) throw new FrameError('PeerMessage has no body');
    const end = endOf(reader, reader.len);
    if (body === Body.append) {
      return { type: 'raft', unit, message: this.#append(reader, end, term) };
    }
    if (body === Body.envelope) return this.#envelope(reader, end);
    if (body === Body.relay) return this.#relay(reader, end, unit);
    const f = this.#fields(reader, end, VARINT_COUNTS[body]!, BYTES_FIELDS[body] ?? 0);
    if (body === Body.request) {
      return { type: 'request', unit, kind: f[1], epoch: f[2], ref: f[3], body: this.#bytes };
    }
    if (body === Body.copy) {
      const [, kind, session, sequence, table, crc] = f;
      return { type: 'copy', unit, kind, session, sequence, table, crc, body: this.#bytes };
    }
    if (body === Body.reply) {
      const [, epoch, ref, count, outcome, leader] = f;
      return { type: 'reply', unit, epoch, ref, count, outcome, leader, body: this.#bytes };
    }
    return { type: 'raft', unit, message: this.#raft(body, term, f) };
  }

  #relay(reader: Reader, end: number, unit: number): RelayMessage {
    const sides = [0, 0, 0];
    let message: PeerMessage | null = null;
    while (reader.pos < end) {
      const tag = uint(reader);
      const field = tag >>> 3;
      if (tag === ((1 << 3) | VARINT) || tag === ((2 << 3) | VARINT)) sides[field] = uint(reader);
      else if (
        message === null &&
        (tag & 7) === BYTES &&
        (field === Body.request || field === Body.reply)
      ) {
        message = this.#body(reader, field, unit, 0);
      } else throw unknownField('Relay', tag);
    }
    if (reader.pos !== end) throw new FrameError('a field passes the end of its message');
    if (message?.type !== 'request' && message?.type !== 'reply') {
      throw new FrameError('Relay has no body');
    }
    return { type: 'relay', from: sides[1]!, to: sides[2]!, message };
  }

  #raft(body: number, term: number, f: Fields): RaftMessage['message'] {
    const from = this.#from;
    const to = this.#to;
    switch (body) {
      case Body.preVote:
        return { type: 'preVote', from, to, term, lastIndex: f[1], lastTerm: f[2] };
      case Body.preVoteReply:
        return { type: 'preVoteReply', from, to, term, granted: f[1] !== 0 };
      case Body.vote: {
        const forced = f[3] !== 0;
        return { type: 'vote', from, to, term, lastIndex: f[1], lastTerm: f[2], forced };
      }
      case Body.voteReply:
        return { type: 'voteReply', from, to, term, granted: f[1] !== 0 };
      case Body.appendReply: {
        const rejected = f[2] !== 0;
        const [, index, , hintIndex, hintTerm] = f;
        return { type: 'appendReply', from, to, term, index, rejected, hintIndex, hintTerm };
      }
      case Body.timeoutNow:
        return { type: 'timeoutNow', from, to, term };
      case Body.read:
        return { type: 'read', from, to, term, context: f[1] };
      case Body.readReply:
        return { type: 'readReply', from, to, term, context: f[1], index: f[2] };
      case Body.recover:
        return { type: 'recover', from, to, term, context: f[1], index: f[2] };
      case Body.recoverReply:
        return { type: 'recoverReply', from, to, term, context: f[1], index: f[2] };
      case Body.snapshot: {
        const membership = membershipOf(this.#bytes);
        return { type: 'snapshot', from, to, term, index: f[1], logTerm: f[2], membership };
      }
      default:
        throw new FrameError(`no message has number ${body}`);
    }
  }

  #envelope(reader: Reader, end: number): EnvelopeMessage {
    const lists: [number[], number[]] = [[], []];
    const f = this.#fields(reader, end, VARINT_COUNTS[Body.envelope]!, 0, undefined, lists);
    const [, epoch, sentUs, echoUs, wallMs, logEnd, isUnhealthy, stoodMs] = f;
    const [beats, acks] = lists;
    if (beats.length % BEAT_NUMBERS !== 0 || acks.length % ACK_NUMBERS !== 0) {
      throw new FrameError('an envelope ends within a group');
    }
    return {
      type: 'envelope',
      epoch,
      sentUs,
      echoUs,
      wallMs,
      logEnd,
      isUnhealthy: isUnhealthy !== 0,
      stoodMs,
      ruleVersion: f[ENVELOPE_RULES] ?? 0,
      ...(f[ENVELOPE_MEMORY] && { isMemoryFull: f[ENVELOPE_MEMORY] !== Memory.free }),
      ...(f[ENVELOPE_MEMORY] === Memory.spent && { isReserveSpent: true }),
      beats,
      acks,
    };
  }

  #append(reader: Reader, end: number, term: number): Append {
    const entries: Entry[] = [];
    const f = this.#fields(reader, end, VARINT_COUNTS[Body.append]!, 0, entries);
    const [, prevIndex, prevTerm, commit] = f;
    const from = this.#from;
    const to = this.#to;
    return { type: 'append', from, to, term, prevIndex, prevTerm, commit, entries };
  }

  /**
   * Reads a protobuf message up to offset `end`, and returns its varint fields 1 to `numbers`.
   * Field `bytesField` (0 for none) goes into `#bytes`, an append's log entries into `entries`, and
   * a heartbeat envelope's two packed lists into `lists`.
   */
  #fields(
    reader: Reader,
    end: number,
    numbers: number,
    bytesField: number,
    entries?: Entry[],
    lists?: readonly [number[], number[]],
  ): Fields {
    const fields: Fields = [0, 0, 0, 0, 0, 0, 0, 0];
    this.#bytes = EMPTY;
    while (reader.pos < end) {
      const tag = uint(reader);
      const field = tag >>> 3;
      if ((tag & 7) === VARINT && field > 0 && field <= numbers) fields[field] = uint(reader);
      else if (tag === ((ENVELOPE_RULES << 3) | VARINT) && lists !== undefined)
        fields[field] = uint(reader);
      else if (tag === ((ENVELOPE_MEMORY << 3) | VARINT) && lists !== undefined)
        fields[field] = uint(reader);
      else if (tag === ((bytesField << 3) | BYTES) && bytesField !== 0) {
        const bytesEnd = endOf(reader, end);
        this.#bytes = this.#arena.copy(frameOf(reader), reader.pos, bytesEnd);
        reader.pos = bytesEnd;
      } else if (tag === ((APPEND_ENTRIES << 3) | BYTES) && entries !== undefined) {
        const f = this.#fields(reader, endOf(reader, end), ENTRY_VARINTS, ENTRY_PAYLOAD);
        entries.push({ term: f[1], index: f[2], kind: f[3], payload: this.#bytes });
      } else if (lists !== undefined && (tag & 7) === BYTES && field >= ENVELOPE_BEATS) {
        const list = lists[field - ENVELOPE_BEATS];
        if (list === undefined) throw unknownField('Envelope', tag);
        readPacked(reader, endOf(reader, end), list);
      } else throw unknownField('body', tag);
    }
    if (reader.pos !== end) throw new FrameError('a field passes the end of its message');
    return fields;
  }
}

function membershipOf(bytes: Uint8Array): Membership {
  try {
    return decodeMembership(bytes);
  } catch (cause) {
    throw new FrameError('a snapshot without a legal membership', { cause });
  }
}

function readPacked(reader: Reader, end: number, into: number[]): void {
  while (reader.pos < end) into.push(uint(reader));
  if (reader.pos !== end) throw new FrameError('a number passes the end of its list');
}

function frameOf(reader: Reader): Uint8Array {
  return reader.buf as Uint8Array;
}

/**
 * Reads a length prefix, and returns the offset at which that field ends. Throws `FrameError` if it
 * is beyond `limit`.
 */
function endOf(reader: Reader, limit: number): number {
  const length = uint(reader);
  const end = reader.pos + length;
  if (length > MESSAGE_BYTES_MAX || end > limit) throw new FrameError('a length passes its end');
  return end;
}

/**
 * Reads an unsigned varint of up to 53 bits as a number. `Reader.uint64()` would allocate an object
 * for each.
 */
function uint(reader: Reader): number {
  const buffer = frameOf(reader);
  let value = 0;
  let scale = 1;
  for (;;) {
    if (reader.pos >= reader.len) throw new FrameError('a number passes the end of the frame');
    const byte = buffer[reader.pos]!;
    reader.pos += 1;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) break;
    scale *= 128;
    if (scale > 2 ** 49) throw new FrameError('a number has more than 53 bits');
  }
  if (value > Number.MAX_SAFE_INTEGER) throw new FrameError('a number has more than 53 bits');
  return value;
}

function unknownField(where: string, tag: number): FrameError {
  return new FrameError(`${where}: unknown field ${tag >>> 3} of wire type ${tag & 7}`);
}
