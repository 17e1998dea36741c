import protobuf, { type Reader } from 'protobufjs/minimal.js';
import type { ServerId } from '../../../consensus/types.ts';
import type { Lane } from '../../core/peers/messages.ts';
import type { VersionRange } from '../../core/release.ts';
import type { Place } from '../../system/net/emulation.ts';
import { DETAILS_CHARS_MAX } from '../../system/net/plain-statuses.ts';
import { shortLine } from '../../system/text/plain-text.ts';
import type { LaneEnd } from './grpc-wire.ts';

/** A stream begins with this frame. */
export interface Hello {
  readonly clusterId: string;
  readonly serverId: ServerId;
  readonly zone: string;
  /** The sender speaks these versions. */
  readonly protocol: VersionRange;
  readonly epoch: number;
  readonly lane: Lane;
  /** The id of the sender's data folder, in 32 hex digits. */
  readonly disk: string;
  /** The sender's log is durable up to here. */
  readonly logEnd: number;
  /**
   * The servers that the sender began with, in ascending order. A server that was added later has
   * none.
   */
  readonly founders: readonly ServerId[];
  /** The caller is no peer, and only brings the notice of a promotion. */
  readonly notice?: string;
  /** The highest cluster version that the sender supports. Releases up to 0.3.0 leave this out. */
  readonly ruleVersion?: number;
}

/** The receiver answers a hello with this. */
export interface Welcome {
  readonly serverId: ServerId;
  readonly epoch: number;
  /** The highest version that both speak. The caller's messages on this lane must have it. */
  readonly protocolVersion: number;
}

export interface HelloRules {
  readonly self: ServerId;
  readonly clusterId: string;
  readonly protocol: VersionRange;
  /** The servers that this server began with, in ascending order. */
  readonly founders: readonly ServerId[];
  /** Gives a server that is known here. */
  peerOf(id: ServerId): Place | undefined;
  /** Gives the reason why a known peer with this disk, or this log, is refused. */
  diskRefusal(hello: Hello): HelloRefusal | null;
}

export interface HelloRefusal {
  readonly text: string;
  /**
   * The caller was known with another disk, or with more on it. It must end, whatever else it would
   * do.
   */
  readonly isOtherDisk?: true;
}

/** Servers of 0.1.0 understand by these first words of the text that they must end. */
const OTHER_DISK = 'other disk';

export function otherDisk(text: string): HelloRefusal {
  return { text: `${OTHER_DISK}: ${text}`, isOtherDisk: true };
}

/** Tells whether a peer refuses this server for its disk. */
export function saysOtherDisk({ isOtherDisk, details }: LaneEnd): boolean {
  return isOtherDisk === true || details.startsWith(OTHER_DISK);
}

/** Gives the highest version that both know, or null. */
export function commonVersion(a: VersionRange, b: VersionRange): number | null {
  const highest = Math.min(a.max, b.max);
  return highest >= Math.max(a.min, b.min) ? highest : null;
}

export function unknownServer({ serverId }: Hello): string {
  return `unknown server: ${serverId} is not configured here, nor added by 'evenkeel member add'`;
}

function rangeText({ min, max }: VersionRange): string {
  return min === max ? `${min}` : `${min} to ${max}`;
}

/** Gives null if the hello is welcome. */
export function refusalOf(hello: Hello, rules: HelloRules): HelloRefusal | null {
  const text = placeRefusal(hello, rules);
  // The disk of a new peer is remembered, so everything else is checked before.
  return text === null ? rules.diskRefusal(hello) : { text };
}

/** Gives null if the caller belongs to this cluster, and to the place in it that it names. */
function placeRefusal(hello: Hello, rules: HelloRules): string | null {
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
 * Servers that began with different voters would count different quorums, and could elect two
 * leaders of one unit. The founders never change, whichever servers come and go. A server that was
 * added later has none.
 */
function foundersRefusal(hello: Hello, { self, founders }: HelloRules): string | null {
  if (hello.founders.length === 0 || founders.length === 0) return null;
  const [own, others] = [founders.join(', '), hello.founders.join(', ')];
  if (own === others) return null;
  return `the founders of server ${self} (${own}) and of server ${hello.serverId} (${others}) differ: give both the same 'servers', and the one that was wrong an empty data folder; a server that is added to a running cluster needs 'join: true'`;
}

const LANES: readonly (Lane | null)[] = [null, 'control', 'bulk'];

export function encodeHello(hello: Hello): Uint8Array {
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
  return writer.ldelim().finish();
}

/**
 * Unknown fields are skipped here, unlike in other frames, so that a server of another version can
 * still be told its number.
 */
export function decodeHello(frame: Uint8Array): Hello {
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
  const optional: { notice?: string; ruleVersion?: number } = {};
  readOnly(frame, (field, reader) => {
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
    else reader.skipType(field & 7);
  });
  if (lane === null) throw new Error('the hello names no peer stream');
  return { ...hello, protocol: { min, max }, lane, ...optional };
}

export function encodeWelcome(welcome: Welcome): Uint8Array {
  const writer = protobuf.Writer.create();
  writer.uint32(10).fork();
  writer.uint32(8).uint32(welcome.serverId);
  writer.uint32(16).uint64(welcome.epoch);
  writer.uint32(24).uint32(welcome.protocolVersion);
  return writer.ldelim().finish();
}

export function decodeWelcome(frame: Uint8Array): Welcome {
  const welcome = { serverId: 0, epoch: 0, protocolVersion: 0 };
  readOnly(frame, (field, reader) => {
    if (field === 8) welcome.serverId = reader.uint32();
    else if (field === 16) welcome.epoch = Number(reader.uint64());
    else if (field === 24) welcome.protocolVersion = reader.uint32();
    else reader.skipType(field & 7);
  });
  return welcome;
}

const END_TAG = 18;

export function encodeLaneEnd({ code, details, isOtherDisk }: LaneEnd): Uint8Array {
  const writer = protobuf.Writer.create();
  writer.uint32(END_TAG).fork();
  writer.uint32(8).uint32(code);
  writer.uint32(18).string(shortLine(details, DETAILS_CHARS_MAX));
  writer.uint32(24).bool(isOtherDisk === true);
  return writer.ldelim().finish();
}

/** Gives null for a reply that is no status. */
export function decodeLaneEnd(frame: Uint8Array): LaneEnd | null {
  const end = { code: 0, details: '', isOtherDisk: false };
  const read = (field: number, reader: Reader) => {
    if (field === 8) end.code = reader.uint32();
    else if (field === 18) end.details = shortLine(reader.string(), DETAILS_CHARS_MAX);
    else if (field === 24) end.isOtherDisk = reader.bool();
    else reader.skipType(field & 7);
  };
  try {
    readOnly(frame, read, END_TAG);
  } catch {
    return null;
  }
  return end;
}

/** Reads the one message of a frame, by default in field 1. `read` takes one field, with its tag. */
function readOnly(frame: Uint8Array, read: (tag: number, reader: Reader) => void, tag = 10): void {
  const reader = protobuf.Reader.create(frame);
  if (reader.pos >= reader.len || reader.uint32() !== tag) throw new Error('no handshake');
  const length = reader.uint32();
  if (reader.pos + length !== reader.len) throw new Error('a handshake stands alone in its frame');
  while (reader.pos < reader.len) read(reader.uint32(), reader);
}
