import protobuf, { type Reader } from 'protobufjs/minimal.js';
import type { ServerId } from '../../../consensus/types.ts';
import type { Lane } from '../../core/peers/messages.ts';
import type { VersionRange } from '../../core/release.ts';
import type { LinkServer } from '../../system/net/emulation.ts';
import { DETAILS_CHARS_MAX } from '../../system/net/sanitize-statuses.ts';
import { shortLine } from '../../system/text/plain-text.ts';
import type { StreamEnd } from './grpc-wire.ts';

/** The first frame of a peer stream, in which the connecting server identifies itself. */
export interface PeerHello {
  readonly clusterId: string;
  readonly serverId: ServerId;
  readonly zone: string;
  /** The range of protocol versions that the sender supports. */
  readonly protocol: VersionRange;
  readonly epoch: number;
  readonly lane: Lane;
  /** The id of the sender's data folder, in 32 hex digits. A different id reveals a wiped disk. */
  readonly disk: string;
  /** The position up to which the sender's write-ahead log is durable. 0 promises nothing. */
  readonly logEnd: number;
  /**
   * The ids of the servers that founded the cluster, as the sender knows them, in ascending order.
   * Empty if the sender joined later.
   */
  readonly founders: readonly ServerId[];
  /**
   * Set if the sender is not a peer, but only delivers the signed notice that a disaster promotion
   * has superseded the receiver's cluster.
   */
  readonly notice?: string;
  /** The highest cluster version that the sender supports. Releases up to 0.3.0 omit it. */
  readonly ruleVersion?: number;
  /** The sender's `HistorySummary`, as JSON. Releases up to 0.5.0 omit it. */
  readonly history?: string | undefined;
}

/** The receiver's response that accepts a peer stream's handshake (hello). */
export interface PeerWelcome {
  readonly serverId: ServerId;
  readonly epoch: number;
  /**
   * The highest protocol version that both servers support. The sender must use it on this stream.
   */
  readonly protocolVersion: number;
  /**
   * The receiver's `HistorySummary` and its findings about the sender's, as JSON. They may rule out
   * the stream after all. Releases up to 0.5.0 omit it.
   */
  readonly history?: string | undefined;
}

/** What this server checks a peer's handshake (hello) against. */
export interface HelloRules {
  readonly self: ServerId;
  readonly clusterId: string;
  readonly protocol: VersionRange;
  /**
   * The ids of the servers that founded the cluster, in ascending order. Empty if this server
   * joined later.
   */
  readonly founders: readonly ServerId[];
  /** Returns a known peer's id and zone, or undefined for an unknown id. */
  peerOf(id: ServerId): LinkServer | undefined;
  /**
   * Returns a refusal if the peer comes with another disk than before, or its disk can't be
   * recorded. Null means accepted.
   */
  diskRefusal(hello: PeerHello): HelloRefusal | null;
}

export interface HelloRefusal {
  readonly text: string;
  /**
   * Set if the connecting server was known with another disk or a longer log. It has lost data, and
   * must exit.
   */
  readonly isOtherDisk?: true;
}

/**
 * The first words of a refusal for lost data. Servers of release 0.1.0 recognize by them that they
 * must exit.
 */
const OTHER_DISK = 'other disk';

export function otherDiskRefusal(text: string): HelloRefusal {
  return { text: `${OTHER_DISK}: ${text}`, isOtherDisk: true };
}

/** Whether a stream ended because the peer knows this server with another disk or a longer log. */
export function saysOtherDisk({ isOtherDisk, details }: StreamEnd): boolean {
  return isOtherDisk === true || details.startsWith(OTHER_DISK);
}

/** Returns the highest protocol version in both ranges, or null if they don't overlap. */
export function commonVersion(a: VersionRange, b: VersionRange): number | null {
  const highest = Math.min(a.max, b.max);
  return highest >= Math.max(a.min, b.min) ? highest : null;
}

export function unknownServer({ serverId }: PeerHello): string {
  return `unknown server: ${serverId} is not configured here, nor added by 'evenkeel member add'`;
}

function rangeText({ min, max }: VersionRange): string {
  return min === max ? `${min}` : `${min} to ${max}`;
}

/** Validates a peer's handshake. Returns why it is refused, or null if it is accepted. */
export function helloRefusal(hello: PeerHello, rules: HelloRules): HelloRefusal | null {
  const text = identityRefusal(hello, rules);
  // The disk is checked last, because that check records the disk of a new peer.
  return text === null ? rules.diskRefusal(hello) : { text };
}

/**
 * Checks the handshake's cluster id, protocol versions, server id, founders and zone. Returns why
 * it is refused, or null.
 */
function identityRefusal(hello: PeerHello, rules: HelloRules): string | null {
  if (hello.clusterId !== rules.clusterId) {
    return `other cluster: this is ${rules.clusterId}, the caller belongs to ${hello.clusterId}`;
  }
  if (commonVersion(hello.protocol, rules.protocol) === null) {
    return `other protocol version: this server speaks ${rangeText(rules.protocol)}, the caller ${rangeText(hello.protocol)}: stop the older one, and start it with the newer release`;
  }
  if (hello.serverId === rules.self) return `own id: this is server ${rules.self} itself`;
  const otherFounders = foundersRefusal(hello, rules);
  if (otherFounders !== null) return otherFounders;
  const peer = rules.peerOf(hello.serverId);
  if (peer === undefined) return unknownServer(hello);
  if (peer.zone !== hello.zone) {
    return `unknown server: ${hello.serverId} is in zone ${peer.zone}, the caller says ${hello.zone}`;
  }
  return null;
}

/**
 * Returns a refusal if two servers disagree on the cluster's founding voters, or else null. They
 * would count different quorums, and could elect two leaders of one unit. The founders never
 * change, and a server that joined later has none to compare.
 */
function foundersRefusal(hello: PeerHello, { self, founders }: HelloRules): string | null {
  if (hello.founders.length === 0 || founders.length === 0) return null;
  const [own, others] = [founders.join(', '), hello.founders.join(', ')];
  if (own === others) return null;
  return `the founders of server ${self} (${own}) and of server ${hello.serverId} (${others}) differ: give both the same 'servers', and empty the data folder of the server whose list was wrong; a server that is added to a running cluster needs 'join: true'`;
}

const LANES: readonly (Lane | null)[] = [null, 'control', 'bulk'];

export function encodeHello(hello: PeerHello): Uint8Array {
  const writer = protobuf.Writer.create();
  writer.uint32(10).fork();
  writer.uint32(10).string(hello.clusterId);
  writer.uint32(16).uint32(hello.serverId);
  writer.uint32(26).string(hello.zone);
  writer.uint32(32).uint32(hello.protocol.min);
  writer.uint32(40).uint64(hello.epoch);
  writer.uint32(48).uint32(LANES.indexOf(hello.lane));
  writer.uint32(58).string(hello.disk);
  writer.uint32(64).uint64(hello.logEnd);
  writer.uint32(74).fork();
  for (const founder of hello.founders) writer.uint32(founder);
  writer.ldelim();
  writer.uint32(80).uint32(hello.protocol.max);
  if (hello.notice !== undefined) writer.uint32(90).string(hello.notice);
  if (hello.ruleVersion !== undefined) writer.uint32(96).uint32(hello.ruleVersion);
  if (hello.history !== undefined) writer.uint32(106).string(hello.history);
  return writer.ldelim().finish();
}

/**
 * Decodes a peer's handshake. Unlike in other frames, unknown fields are skipped, so that a server
 * of another protocol version can be told which versions this one supports.
 */
export function decodeHello(frame: Uint8Array): PeerHello {
  const hello = {
    clusterId: '',
    serverId: 0,
    zone: '',
    epoch: 0,
    disk: '',
    logEnd: 0,
    founders: [] as number[],
  };
  let lane: Lane | null = null;
  let min = 0;
  let max = 0;
  const optional: { notice?: string; ruleVersion?: number; history?: string } = {};
  readSoleMessage(frame, (field, reader) => {
    if (field === 10) hello.clusterId = reader.string();
    else if (field === 16) hello.serverId = reader.uint32();
    else if (field === 26) hello.zone = reader.string();
    else if (field === 32) min = reader.uint32();
    else if (field === 40) hello.epoch = Number(reader.uint64());
    else if (field === 48) lane = LANES[reader.uint32()] ?? null;
    else if (field === 58) hello.disk = reader.string();
    else if (field === 64) hello.logEnd = Number(reader.uint64());
    else if (field === 74) {
      const end = reader.uint32() + reader.pos;
      while (reader.pos < end) hello.founders.push(reader.uint32());
    } else if (field === 80) max = reader.uint32();
    else if (field === 90) optional.notice = reader.string();
    else if (field === 96) optional.ruleVersion = reader.uint32();
    else if (field === 106) optional.history = reader.string();
    else reader.skipType(field & 7);
  });
  if (lane === null) throw new Error('the hello names no peer stream');
  return { ...hello, protocol: { min, max }, lane, ...optional };
}

export function encodeWelcome(welcome: PeerWelcome): Uint8Array {
  const writer = protobuf.Writer.create();
  writer.uint32(10).fork();
  writer.uint32(8).uint32(welcome.serverId);
  writer.uint32(16).uint64(welcome.epoch);
  writer.uint32(24).uint32(welcome.protocolVersion);
  if (welcome.history !== undefined) writer.uint32(34).string(welcome.history);
  return writer.ldelim().finish();
}

export function decodeWelcome(frame: Uint8Array): PeerWelcome {
  const welcome = { serverId: 0, epoch: 0, protocolVersion: 0 };
  const optional: { history?: string } = {};
  readSoleMessage(frame, (field, reader) => {
    if (field === 8) welcome.serverId = reader.uint32();
    else if (field === 16) welcome.epoch = Number(reader.uint64());
    else if (field === 24) welcome.protocolVersion = reader.uint32();
    else if (field === 34) optional.history = reader.string();
    else reader.skipType(field & 7);
  });
  return { ...welcome, ...optional };
}

const END_TAG = 18;

export function encodeStreamEnd({ code, details, isOtherDisk }: StreamEnd): Uint8Array {
  const writer = protobuf.Writer.create();
  writer.uint32(END_TAG).fork();
  writer.uint32(8).uint32(code);
  writer.uint32(18).string(shortLine(details, DETAILS_CHARS_MAX));
  writer.uint32(24).bool(isOtherDisk === true);
  return writer.ldelim().finish();
}

/**
 * Decodes the final status that the bare TLS transport sends in place of gRPC trailers. Returns
 * null if the frame is anything else.
 */
export function decodeStreamEnd(frame: Uint8Array): StreamEnd | null {
  const end = { code: 0, details: '', isOtherDisk: false };
  const read = (field: number, reader: Reader) => {
    if (field === 8) end.code = reader.uint32();
    else if (field === 18) end.details = shortLine(reader.string(), DETAILS_CHARS_MAX);
    else if (field === 24) end.isOtherDisk = reader.bool();
    else reader.skipType(field & 7);
  };
  try {
    readSoleMessage(frame, read, END_TAG);
  } catch {
    return null;
  }
  return end;
}

/**
 * Reads a frame that consists of one embedded message with this `tag` (by default field 1). Calls
 * `read` with the tag of each of its fields. Throws for any other frame.
 */
function readSoleMessage(
  frame: Uint8Array,
  read: (tag: number, reader: Reader) => void,
  tag = 10,
): void {
  const reader = protobuf.Reader.create(frame);
  if (reader.pos >= reader.len || reader.uint32() !== tag) throw new Error('no handshake');
  const length = reader.uint32();
  if (reader.pos + length !== reader.len) throw new Error('a handshake stands alone in its frame');
  while (reader.pos < reader.len) read(reader.uint32(), reader);
}
