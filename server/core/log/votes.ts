import { crc32 } from 'node:zlib';
import type { LogPosition } from '../../../consensus/types.ts';
import type { Disk, DiskDone } from '../disk.ts';
import { check } from './error.ts';
import {
  BLOCK_BYTES,
  getU53,
  LOG_START,
  type LogOffset,
  nextBlock,
  setU53,
  viewOf,
} from './format.ts';

/**
 * Whether a server has its replica of a unit. It is `deleted` once its deletion has begun. If the
 * unit comes back, it is `returning` until its log is as long as it was before.
 */
export type ReplicaState = 'here' | 'deleted' | 'returning';

/**
 * A unit's record in the votes file: the Raft term and vote, and recovery state, which must survive
 * the loss of its log.
 */
export interface UnitVote {
  readonly unit: number;
  readonly term: number;
  readonly vote: number;
  /** Whether entries that the unit may have acknowledged are lost (consensus/recover.ts). */
  readonly recovering: boolean;
  /**
   * How far the unit's log went before entries were lost, or may have been. Null if nothing was
   * lost, or it is unknown.
   */
  readonly held: LogPosition | null;
  readonly copy: ReplicaState;
}

export const VOTES_FILE = 'votes';
/**
 * Size of each of the 3 redundant copies (slots) in the file of Raft votes: enough for 1,363 units,
 * or half as many if all have lost log entries.
 */
export const VOTES_SLOT_BYTES = 8 * BLOCK_BYTES;
export const SLOTS = 3;
const HEAD_BYTES = 24;
const VOTE_BYTES = 24;
const REACHED_BYTES = 16;
const UNITS_MAX = Math.floor((VOTES_SLOT_BYTES - HEAD_BYTES - REACHED_BYTES) / VOTE_BYTES);
const MAGIC = 0x65746f76;
const RECOVERING = 1;
/** The replica states by their stored number, which takes the flag bits above RECOVERING. */
const REPLICA_STATES: readonly ReplicaState[] = ['here', 'deleted', 'returning'];
const NO_SLOT = -1;

interface VotesSlot {
  readonly sequence: number;
  readonly votes: readonly UnitVote[];
  readonly reached: LogOffset;
}

/**
 * A file that duplicates each unit's Raft term and vote, so that corruption of the log can't make a
 * server vote twice in a term (sim/scenarios/log-corruption.test.ts).
 *
 * It has 3 fixed-size slots that are overwritten in place, which works on a full disk. A change is
 * written to one slot while the other two are durable, then to those two, and only then
 * acknowledged. A vote thus survives corruption of the log and of one slot, and also a misdirected
 * write followed by a torn one.
 *
 * Each of the two steps has its own sequence number, so the oldest slot is always durable. After a
 * restart the others may not be, because a failed sync leaves data in the page cache only. So an
 * intact oldest slot is never written first, and a power cut never hits the last durable copy.
 *
 * A slot is: CRC-32 of the rest u32, magic u32, count u32, count of `held` u32, sequence u53; then
 * per unit: unit u32, vote u32, term u53, flags u32, zero u32; then per unit with `held`: unit u32,
 * zero u32, term u53, index u53. `reached` may follow: its own CRC-32 u32 (seeded with the slot's),
 * segment u32, offset u53.
 */
export class VotesFile {
  /** The votes that were read at startup. Null if all slots are corrupt, or there is no file. */
  readonly found: readonly UnitVote[] | null;
  /**
   * A position up to which the log is known to be durable. It is stored here, outside the log,
   * because a truncated segment can't show that it was once longer.
   */
  reached: LogOffset;
  #votes: readonly UnitVote[] = [];
  readonly #disk: Disk;
  readonly #failed: (error: Error) => void;
  /** The sequence number of each slot, or NO_SLOT if it is corrupt. */
  readonly #sequences: number[];

  constructor(disk: Disk, failed: (error: Error) => void) {
    this.#disk = disk;
    this.#failed = failed;
    const slots = Array.from({ length: SLOTS }, (_, slot) => readSlot(disk, slot));
    this.#sequences = slots.map((slot) => slot?.sequence ?? NO_SLOT);
    const newest = slots[this.#byAge().at(-1)!];
    this.found = newest?.votes ?? null;
    // A power cut may tear a slot between its votes and `reached`, so fall back to older slots.
    const offsets = this.#byAge().map((slot) => slots[slot]?.reached ?? LOG_START);
    this.reached = offsets.findLast(({ segment }) => segment > 0) ?? LOG_START;
  }

  /** Returns the slot numbers, oldest first. */
  #byAge(): number[] {
    const slots = [...this.#sequences.keys()];
    return slots.sort((a, b) => this.#sequences[a]! - this.#sequences[b]!);
  }

  /**
   * Writes the votes for the first time after startup, and extends the file to its full size if
   * needed. `votes` must include what was read at startup, because that may be only in the OS page
   * cache.
   */
  open(votes: readonly UnitVote[], done: () => void): void {
    const write = () => this.write(votes, done);
    const wholeSlots = Math.floor(this.#disk.size(VOTES_FILE) / VOTES_SLOT_BYTES);
    if (wholeSlots >= SLOTS) write();
    else {
      const zeros = new Uint8Array((SLOTS - wholeSlots) * VOTES_SLOT_BYTES);
      this.#disk.write(VOTES_FILE, wholeSlots * VOTES_SLOT_BYTES, [zeros], this.#step(write));
    }
  }

  /**
   * Writes the votes to all slots, and calls `done` when they are durable. Only one write may run
   * at a time.
   */
  write(votes: readonly UnitVote[], done: () => void): void {
    this.#votes = votes;
    const [oldest, older, newest] = this.#byAge() as [number, number, number];
    const isCorrupt = this.#sequences[oldest] === NO_SLOT;
    const [first, second] = isCorrupt ? [oldest, older] : [older, oldest];
    this.#put([first], votes, () => this.#put([second, newest], votes, done));
  }

  /**
   * Stores in the votes file that the log is durable up to `reached`, so that startup notices a
   * truncated log. It writes only one of the file's 3 redundant copies, because the log segment
   * records the position too.
   */
  recordReached(reached: LogOffset, done: () => void): void {
    this.reached = reached;
    this.#put([this.#byAge()[1]!], this.#votes, done);
  }

  #put(slots: readonly number[], votes: readonly UnitVote[], done: () => void): void {
    const sequence = 1 + Math.max(...this.#sequences);
    for (const slot of slots) this.#sequences[slot] = sequence;
    this.#write(slots, encodeSlot({ sequence, votes, reached: this.reached }), done);
  }

  #write([slot, ...others]: readonly number[], bytes: Uint8Array, done: () => void): void {
    if (slot === undefined) {
      this.#disk.sync(VOTES_FILE, this.#step(done));
      return;
    }
    const next = this.#step(() => this.#write(others, bytes, done));
    this.#disk.write(VOTES_FILE, slot * VOTES_SLOT_BYTES, [bytes], next);
  }

  #step(next: () => void): DiskDone {
    return (error) => {
      if (error === null) next();
      else this.#failed(error);
    };
  }
}

function readSlot(disk: Disk, slot: number): VotesSlot | null {
  let bytes: Uint8Array;
  try {
    bytes = disk.read(VOTES_FILE, slot * VOTES_SLOT_BYTES, VOTES_SLOT_BYTES);
  } catch {
    return null; // A slot with a bad sector counts as corrupt.
  }
  if (bytes.length < VOTES_SLOT_BYTES) return null;
  const view = viewOf(bytes);
  const count = view.getUint32(8, true);
  const heldCount = view.getUint32(12, true);
  if (view.getUint32(4, true) !== MAGIC || count + heldCount > UNITS_MAX) return null;
  const heldAt = HEAD_BYTES + VOTE_BYTES * count;
  const end = heldAt + VOTE_BYTES * heldCount;
  if (view.getUint32(0, true) !== crc32(bytes.subarray(4, end))) return null;
  const held = new Map<number, LogPosition>();
  for (let at = heldAt; at < end; at += VOTE_BYTES)
    held.set(view.getUint32(at, true), {
      term: getU53(view, at + 8),
      index: getU53(view, at + 16),
    });
  const votes = Array.from({ length: count }, (_, i) => {
    const at = HEAD_BYTES + VOTE_BYTES * i;
    const unit = view.getUint32(at, true);
    const flags = view.getUint32(at + 16, true);
    return {
      unit,
      vote: view.getUint32(at + 4, true),
      term: getU53(view, at + 8),
      recovering: (flags & RECOVERING) !== 0,
      held: held.get(unit) ?? null,
      copy: REPLICA_STATES[flags >> 1]!,
    };
  });
  const reached =
    view.getUint32(end, true) === reachedCrc(bytes, end)
      ? { segment: view.getUint32(end + 4, true), offset: getU53(view, end + 8) }
      : LOG_START;
  return { sequence: getU53(view, 16), votes, reached };
}

function reachedCrc(slot: Uint8Array, at: number): number {
  return crc32(slot.subarray(at + 4, at + REACHED_BYTES), viewOf(slot).getUint32(0, true));
}

function encodeSlot({ sequence, votes, reached }: VotesSlot): Uint8Array {
  const lost = votes.filter(({ held }) => held !== null);
  const count = votes.length + lost.length;
  check(count <= UNITS_MAX, `at most ${UNITS_MAX} units`);
  const end = HEAD_BYTES + VOTE_BYTES * count;
  const bytes = new Uint8Array(nextBlock(end + REACHED_BYTES));
  const view = viewOf(bytes);
  view.setUint32(4, MAGIC, true);
  view.setUint32(8, votes.length, true);
  view.setUint32(12, lost.length, true);
  setU53(view, 16, sequence);
  for (const [i, { unit, term, vote, recovering, copy }] of votes.entries()) {
    const at = HEAD_BYTES + VOTE_BYTES * i;
    view.setUint32(at, unit, true);
    view.setUint32(at + 4, vote, true);
    setU53(view, at + 8, term);
    view.setUint32(
      at + 16,
      (recovering ? RECOVERING : 0) | (REPLICA_STATES.indexOf(copy) << 1),
      true,
    );
  }
  for (const [i, { unit, held }] of lost.entries()) {
    const at = HEAD_BYTES + VOTE_BYTES * (votes.length + i);
    view.setUint32(at, unit, true);
    setU53(view, at + 8, held!.term);
    setU53(view, at + 16, held!.index);
  }
  view.setUint32(0, crc32(bytes.subarray(4, end)), true);
  view.setUint32(end + 4, reached.segment, true);
  setU53(view, end + 8, reached.offset);
  view.setUint32(end, reachedCrc(bytes, end), true);
  return bytes;
}
