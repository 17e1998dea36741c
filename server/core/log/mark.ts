import { crc32 } from 'node:zlib';
import type { LogPosition } from '../../../consensus/types.ts';
import { BLOCK_BYTES, getU53, MARK_OFFSETS, setU53, viewOf } from './format.ts';

/**
 * A mark tells rot from a torn tail: what it vouches for was durable, so damage there is rot.
 *
 * A flush writes its mark in the same sync as its records, so either may reach the disk without the
 * other. Hence a mark names two places: `synced`, which was durable before the flush began, and
 * `end`, which is durable if the flush ended well. The next mark proves that it did, either by
 * saying so or by having been begun: a slot is only ever overwritten once the other slot's flush is
 * complete, so a torn slot proves the other one's `end`.
 *
 * After a flush with no other behind it a closing mark with synced = end follows, without a sync.
 * Until that mark is on disk, a crash leaves the last flush unproved, and damage in it that comes
 * on top of the crash looks like a torn tail (`markInDoubt`).
 */
export interface Mark {
  /** The number rises with each mark of a segment. */
  readonly sequence: number;
  readonly synced: ChainedOffset;
  readonly end: ChainedOffset;
  /** A sealed segment has a next one: if that file is missing, the log has lost its tail. */
  readonly sealed: boolean;
  /**
   * How far each unit's log goes with this flush, ascending by unit, or null if the mark doesn't
   * say. Where records rot this still tells which entries may have been acknowledged, since no more
   * was durable (consensus/recover.ts).
   */
  readonly ends: readonly UnitEnd[] | null;
}

export interface UnitEnd extends LogPosition {
  readonly unit: number;
}

export interface ChainedOffset {
  readonly offset: number;
  readonly chain: number;
}

export type Slot = Mark | 'blank' | 'bad';
export type Slots = readonly [Slot, Slot];

/** The mark takes this much of its block. The units' ends follow, with a checksum of their own. */
const MARK_BYTES = 64;
const ENDS_AT = MARK_BYTES + 8;
/** An end is the unit as u16, the term as u48 and the index as u48. */
const END_BYTES = 14;
/**
 * A mark says nothing of the units' ends if there are more than fit; then all units need a leader
 * after rot.
 */
const ENDS_MAX = Math.floor((BLOCK_BYTES - ENDS_AT) / END_BYTES);
const U16_MAX = 0xffff;
const U48_MAX = 2 ** 48 - 1;
const CRC_AT = MARK_BYTES - 4;
const MAGIC = 0x6b72616d;
const SEALED = 1;

/** The result fills the slot's whole block. */
export function encodeMark(segment: number, mark: Mark): Uint8Array {
  const bytes = new Uint8Array(BLOCK_BYTES);
  const view = viewOf(bytes);
  view.setUint32(0, MAGIC, true);
  view.setUint32(4, segment, true);
  setU53(view, 8, mark.sequence);
  setU53(view, 16, mark.synced.offset);
  setU53(view, 24, mark.end.offset);
  view.setUint32(32, mark.synced.chain, true);
  view.setUint32(36, mark.end.chain, true);
  view.setUint32(40, mark.sealed ? SEALED : 0, true);
  view.setUint32(CRC_AT, crc32(bytes.subarray(0, CRC_AT)), true);
  if (mark.ends !== null) putEnds(bytes, view, mark.ends);
  return bytes;
}

function putEnds(bytes: Uint8Array, view: DataView, ends: readonly UnitEnd[]): void {
  if (ends.length > ENDS_MAX) return;
  let at = ENDS_AT;
  for (const { unit, term, index } of ends) {
    if (unit > U16_MAX || term > U48_MAX || index > U48_MAX) return;
    view.setUint16(at, unit, true);
    setU48(view, at + 2, term);
    setU48(view, at + 8, index);
    at += END_BYTES;
  }
  view.setUint32(MARK_BYTES + 4, ends.length, true);
  view.setUint32(MARK_BYTES, endsCrc(bytes, at), true);
}

/**
 * The checksum of the ends is seeded with the mark's own, so that ends of another mark don't pass.
 */
function endsCrc(bytes: Uint8Array, end: number): number {
  return crc32(bytes.subarray(MARK_BYTES + 4, end), viewOf(bytes).getUint32(CRC_AT, true));
}

function readEnds(block: Uint8Array): readonly UnitEnd[] | null {
  if (block.length < ENDS_AT) return null;
  const view = viewOf(block);
  const count = view.getUint32(MARK_BYTES + 4, true);
  const end = ENDS_AT + END_BYTES * count;
  if (count > ENDS_MAX || end > block.length) return null;
  if (view.getUint32(MARK_BYTES, true) !== endsCrc(block, end)) return null;
  return Array.from({ length: count }, (_, i) => {
    const at = ENDS_AT + END_BYTES * i;
    return {
      unit: view.getUint16(at, true),
      term: getU48(view, at + 2),
      index: getU48(view, at + 8),
    };
  });
}

function setU48(view: DataView, at: number, value: number): void {
  view.setUint32(at, value >>> 0, true);
  view.setUint16(at + 4, Math.floor(value / 2 ** 32), true);
}

function getU48(view: DataView, at: number): number {
  return view.getUint16(at + 4, true) * 2 ** 32 + view.getUint32(at, true);
}

/** `file` holds the segment from its start. */
export function decodeSlots(file: Uint8Array, segment: number): Slots {
  return [decodeMark(file, MARK_OFFSETS[0], segment), decodeMark(file, MARK_OFFSETS[1], segment)];
}

function decodeMark(file: Uint8Array, at: number, segment: number): Slot {
  const bytes = file.subarray(at, at + MARK_BYTES);
  if (bytes.every((byte) => byte === 0)) return 'blank';
  if (bytes.length < MARK_BYTES) return 'bad';
  const view = viewOf(bytes);
  if (view.getUint32(CRC_AT, true) !== crc32(bytes.subarray(0, CRC_AT))) return 'bad';
  const flags = view.getUint32(40, true);
  if (view.getUint32(0, true) !== MAGIC || view.getUint32(4, true) !== segment || flags > SEALED)
    return 'bad';
  return {
    sequence: getU53(view, 8),
    synced: { offset: getU53(view, 16), chain: view.getUint32(32, true) },
    end: { offset: getU53(view, 24), chain: view.getUint32(36, true) },
    sealed: flags === SEALED,
    ends: readEnds(file.subarray(at, at + BLOCK_BYTES)),
  };
}
