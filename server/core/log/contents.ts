import { decodeMembership } from '../../../consensus/membership.ts';
import type { Disk } from '../disk.ts';
import {
  checkCompacted,
  checkEntry,
  checkHardState,
  checkInstalling,
  checkReset,
} from './checks.ts';
import { corruptLog, type LogError } from './error.ts';
import { segmentName, viewOf } from './format.ts';
import type { SegmentHeader } from './header.ts';
import type { UnitEnd } from './mark.ts';
import { type LogRecord, RECORD_HEADER_BYTES, type RecordHeader, RecordType } from './record.ts';
import { LogSegments } from './segments.ts';
import { UnitLog } from './unit-log.ts';
import { decodeUnitState, encodeUnitState } from './unit-state.ts';
import type { RecordPosition } from './write-buffer.ts';

/**
 * The in-memory state of the write-ahead log: each unit's entry positions, and the list of
 * segments. Recovery builds it by replaying records, and `Log` then keeps it up to date.
 */
export class LogContents {
  readonly segments = new LogSegments();
  readonly #disk: Disk;
  readonly #units = new Map<number, UnitLog>();
  /**
   * Each segment starts with one metadata checkpoint per Raft group. Whether replay has found
   * nothing else in the newest segment. If so, a crash may have cut its first flush short, and some
   * checkpoints may be missing.
   */
  holdsOnlyStates = false;
  /**
   * Whether the segment being replayed was begun by a recovery from corruption. The metadata
   * checkpoints at its start then override what earlier segments said, instead of having to agree
   * with it.
   */
  #afterCorruption = false;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** Returns the unit's log, creating it on first use. */
  unit(id: number): UnitLog {
    let unit = this.#units.get(id);
    if (unit === undefined) {
      unit = new UnitLog(id, this.#disk, this.segments);
      this.#units.set(id, unit);
    }
    return unit;
  }

  /** Returns the units that have records, in ascending order. */
  units(): UnitLog[] {
    return [...this.#units.values()].filter((unit) => unit.hasRecords).sort((a, b) => a.id - b.id);
  }

  get emptiedIn(): number {
    let segment = 0;
    for (const { drops } of this.#units.values()) segment = Math.max(segment, drops.emptiedIn);
    return segment;
  }

  ends(): UnitEnd[] {
    return this.units().map((unit) => ({ unit: unit.id, ...unit.end }));
  }

  /**
   * Returns a checkpoint record of every unit's Raft log metadata. These open each new segment, so
   * that it can be read without the earlier ones.
   */
  unitStates(): LogRecord[] {
    return this.units().map((unit) => {
      const { term, index } = unit.end;
      const fields = { type: RecordType.state, unit: unit.id, kind: 0, term, index };
      return { fields, payload: encodeUnitState(unit.state()) };
    });
  }

  begin(header: SegmentHeader): void {
    this.segments.begin(header.segment);
    this.#afterCorruption = header.afterCorruption;
    this.holdsOnlyStates = true;
  }

  /**
   * Applies a record that was read back from disk. Throws `log_rotten` if it contradicts the
   * earlier records, because the writer never writes such a record.
   */
  replay(head: RecordHeader, position: RecordPosition, file: Uint8Array): void {
    const { type, term, index, kind, payloadBytes } = head;
    this.holdsOnlyStates = type === RecordType.state;
    const unit = this.unit(head.unit);
    const error = (what: string) =>
      corruptLog(segmentName(position.segment), position.offset, what);
    const from = position.offset + RECORD_HEADER_BYTES;
    const payload = file.subarray(from, from + payloadBytes);
    if (type === RecordType.entry) {
      checkEntry(unit, term, index, error);
      unit.push(index, term, kind, position, payloadBytes, null);
    } else if (type === RecordType.hardState) {
      const hardState = { term, vote: viewOf(file).getUint32(from, true), commit: index };
      checkHardState(unit, hardState, error);
      unit.setHardState(hardState);
    } else if (type === RecordType.copied) {
      if (index < unit.firstIndex() || index > unit.lastIndex() || unit.term(index) !== term)
        throw error(
          `unit ${unit.id}: a rewritten entry ${index} of term ${term} that the log does not have`,
        );
      unit.move(index, kind, position, payloadBytes, null);
    } else if (type === RecordType.state) this.#replayState(unit, index, payload, error);
    else if (type === RecordType.installing) {
      checkInstalling(unit, { index, term }, error);
      unit.setInstalling({ index, term });
    } else if (type === RecordType.emptied) unit.empty();
    else {
      const meta = { index, term, membership: decodeMembership(payload) };
      if (type === RecordType.compacted) {
        checkCompacted(unit, meta, error);
        unit.startAfter(meta);
      } else {
        checkReset(unit, meta, error);
        unit.reset(meta);
      }
    }
  }

  /**
   * Replays the checkpoint of a unit's log metadata at the start of a segment. It must agree with
   * the records read before it, unless corruption has destroyed some of them.
   */
  #replayState(
    unit: UnitLog,
    lastIndex: number,
    payload: Uint8Array,
    error: (what: string) => Error,
  ): void {
    const state = decodeUnitState(lastIndex, payload);
    if (!unit.hasRecords) unit.restore(state);
    else if (this.#afterCorruption) unit.cutTo(state);
    else if (
      lastIndex !== unit.lastIndex() ||
      Buffer.compare(payload, encodeUnitState(unit.state())) !== 0
    )
      throw error(`unit ${unit.id}: its state contradicts the preceding records`);
  }

  /**
   * Returns a corruption error if some unit needs an entry whose segment is gone, and null
   * otherwise.
   */
  missingEntry(): LogError | null {
    for (const unit of this.units()) {
      const index = unit.firstMissing();
      if (index !== 0)
        return corruptLog(
          segmentName(this.segments.oldest),
          0,
          `entry ${index} of unit ${unit.id} lay in a segment before it, which is gone`,
        );
    }
    return null;
  }

  /** Truncates each unit's log at its first missing entry, after corruption. */
  cutAtMissing(): void {
    for (const unit of this.units()) {
      const missing = unit.firstMissing();
      if (missing === 0) continue;
      const state = unit.state();
      const commit = Math.min(state.hardState.commit, missing - 1);
      const hardState = { ...state.hardState, commit };
      unit.cutTo({ ...state, lastIndex: missing - 1, hardState });
    }
  }
}
