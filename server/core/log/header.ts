import { crc32 } from 'node:zlib';
import { check, LogError } from './error.ts';
import {
  BLOCK_BYTES,
  COMPRESSED_FORMAT_VERSION,
  getU53,
  type LogEnd,
  type LogIdentity,
  RECORDS_OFFSET,
  setU53,
  viewOf,
} from './format.ts';

/** Bytes that a segment header uses of its block. The last 4 are its CRC. */
export const HEADER_BYTES = 128;
const CRC_AT = HEADER_BYTES - 4;
const ZONE_AT = 40;
/**
 * Offset in the header of a compressed segment's original size. The field is 0 in an uncompressed
 * segment.
 */
const ORIGINAL_BYTES_AT = 96;
export const ZONE_BYTES_MAX = 32;
const MAGIC = new TextEncoder().encode('evenkeel');

const AFTER_CORRUPTION = 1;

export interface SegmentHeader {
  readonly identity: LogIdentity;
  readonly segment: number;
  /**
   * The position and last CRC at which the previous segment ends, which links the segments into one
   * checksum chain. In the first segment, it names segment 0.
   */
  readonly previous: LogEnd;
  /** Whether corruption has destroyed records after `previous`. */
  readonly afterCorruption: boolean;
  /** The header's CRC, which seeds the CRC of the segment's first record. */
  readonly chain: number;
}

/** Returns the header block of a new segment. */
export function encodeHeader(
  identity: LogIdentity,
  segment: number,
  previous: LogEnd,
  afterCorruption: boolean,
): Uint8Array {
  const zone = new TextEncoder().encode(identity.zone);
  check(/^[0-9a-f]{32}$/.test(identity.clusterId), 'a cluster id has 32 hexadecimal digits');
  check(zone.length <= ZONE_BYTES_MAX, `a zone's name has at most ${ZONE_BYTES_MAX} bytes`);
  const bytes = new Uint8Array(BLOCK_BYTES);
  const view = viewOf(bytes);
  bytes.set(MAGIC, 0);
  view.setUint32(8, identity.formatVersion, true);
  view.setUint32(12, segment, true);
  for (let i = 0; i < 16; i++) {
    bytes[16 + i] = Number.parseInt(identity.clusterId.slice(2 * i, 2 * i + 2), 16);
  }
  view.setUint32(32, identity.server, true);
  view.setUint32(36, zone.length, true);
  bytes.set(zone, ZONE_AT);
  setU53(view, 72, previous.offset);
  view.setUint32(80, previous.chain, true);
  view.setUint32(84, previous.segment, true);
  view.setUint32(88, afterCorruption ? AFTER_CORRUPTION : 0, true);
  view.setUint32(CRC_AT, crc32(bytes.subarray(0, CRC_AT)), true);
  return bytes;
}

export function headerChain(header: Uint8Array): number {
  return viewOf(header).getUint32(CRC_AT, true);
}

/** Parses a segment header. Returns null if its magic or checksum is wrong. */
export function decodeHeader(bytes: Uint8Array): SegmentHeader | null {
  if (bytes.length < HEADER_BYTES) return null;
  const view = viewOf(bytes);
  const chain = view.getUint32(CRC_AT, true);
  if (!MAGIC.every((byte, i) => bytes[i] === byte)) return null;
  if (crc32(bytes.subarray(0, CRC_AT)) !== chain) return null;
  const zoneBytes = Math.min(view.getUint32(36, true), ZONE_BYTES_MAX);
  return {
    identity: {
      clusterId: Buffer.from(bytes.subarray(16, 32)).toString('hex'),
      server: view.getUint32(32, true),
      zone: new TextDecoder().decode(bytes.subarray(ZONE_AT, ZONE_AT + zoneBytes)),
      formatVersion: view.getUint32(8, true),
    },
    segment: view.getUint32(12, true),
    previous: {
      segment: view.getUint32(84, true),
      offset: getU53(view, 72),
      chain: view.getUint32(80, true),
    },
    afterCorruption: view.getUint32(88, true) === AFTER_CORRUPTION,
    chain,
  };
}

/**
 * Returns the header for a segment's compressed form. It is valid but has another format version,
 * so a release that can't read the file refuses the log instead of treating it as corrupt.
 */
export function compressedHeader(plain: Uint8Array, originalBytes: number): Uint8Array {
  if (decodeHeader(plain) === null) throw new LogError('log_rotten', 'bad header');
  const bytes = Uint8Array.from(plain.subarray(0, HEADER_BYTES));
  const view = viewOf(bytes);
  view.setUint32(8, COMPRESSED_FORMAT_VERSION, true);
  setU53(view, ORIGINAL_BYTES_AT, originalBytes);
  view.setUint32(CRC_AT, crc32(bytes.subarray(0, CRC_AT)), true);
  return bytes;
}

/**
 * Returns a compressed segment's original size, or null if `header` is not the header of a
 * compressed segment.
 */
export function originalBytesOf(header: Uint8Array): number | null {
  if (decodeHeader(header)?.identity.formatVersion !== COMPRESSED_FORMAT_VERSION) return null;
  return getU53(viewOf(header), ORIGINAL_BYTES_AT);
}

/** Returns the position and CRC seed of the segment's first record. */
export function recordsStart(header: SegmentHeader): LogEnd {
  return { segment: header.segment, offset: RECORDS_OFFSET, chain: header.chain };
}

/**
 * Throws `log_foreign` if the segment was written by another cluster, server or zone, or in another
 * format version.
 */
export function checkIdentity(name: string, found: LogIdentity, own: LogIdentity): void {
  if (describe(found) === describe(own)) return;
  throw new LogError(
    'log_foreign',
    `${name} belongs to ${describe(found)}, but this is ${describe(own)}; give each server its own folder`,
  );
}

function describe(identity: LogIdentity): string {
  const { clusterId, server, zone, formatVersion } = identity;
  return `cluster ${clusterId}, server ${server}, zone ${zone}, log format ${formatVersion}`;
}
