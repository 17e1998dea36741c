import { decodeMembership, encodeMembership } from '../../../consensus/membership.ts';
import type { HardState, LogPosition, SnapshotMeta } from '../../../consensus/types.ts';
import { getU53, setU53, viewOf } from './format.ts';

/**
 * Checkpoint of a unit's Raft log metadata. Each segment starts with one per unit, so that the log
 * can be read from there on and older segments can be removed.
 *
 * The payload is: term u53, commit u53, vote u32, number of term runs u32, start index u53, start
 * term u53, index u53 and term u53 of a snapshot being installed, the term runs (first index u53,
 * term u53), and the membership at the start. No membership means that `start` is null. `lastIndex`
 * is in the record's header.
 */
export interface UnitLogState {
  readonly lastIndex: number;
  readonly hardState: HardState;
  readonly start: SnapshotMeta | null;
  readonly installing: LogPosition;
  readonly runs: readonly TermRun[];
}

export interface TermRun {
  readonly first: number;
  readonly term: number;
}

const HEAD_BYTES = 56;
const RUN_BYTES = 16;

/**
 * Serializes a checkpoint of one Raft group's log metadata as the payload of a log record.
 * `lastIndex` is left out, because it is stored in the record's header.
 */
export function encodeUnitState({ hardState, start, installing, runs }: UnitLogState): Uint8Array {
  const membership = start === null ? new Uint8Array(0) : encodeMembership(start.membership);
  const bytes = new Uint8Array(HEAD_BYTES + RUN_BYTES * runs.length + membership.length);
  const view = viewOf(bytes);
  setU53(view, 0, hardState.term);
  setU53(view, 8, hardState.commit);
  view.setUint32(16, hardState.vote, true);
  view.setUint32(20, runs.length, true);
  setU53(view, 24, start?.index ?? 0);
  setU53(view, 32, start?.term ?? 0);
  setU53(view, 40, installing.index);
  setU53(view, 48, installing.term);
  for (const [i, { first, term }] of runs.entries()) {
    setU53(view, HEAD_BYTES + RUN_BYTES * i, first);
    setU53(view, HEAD_BYTES + RUN_BYTES * i + 8, term);
  }
  bytes.set(membership, bytes.length - membership.length);
  return bytes;
}

export function decodeUnitState(lastIndex: number, bytes: Uint8Array): UnitLogState {
  const view = viewOf(bytes);
  const count = view.getUint32(20, true);
  const runs = Array.from({ length: count }, (_, i) => ({
    first: getU53(view, HEAD_BYTES + RUN_BYTES * i),
    term: getU53(view, HEAD_BYTES + RUN_BYTES * i + 8),
  }));
  const membership = bytes.subarray(HEAD_BYTES + RUN_BYTES * count);
  return {
    lastIndex,
    hardState: {
      term: getU53(view, 0),
      commit: getU53(view, 8),
      vote: view.getUint32(16, true),
    },
    start:
      membership.length === 0
        ? null
        : {
            index: getU53(view, 24),
            term: getU53(view, 32),
            membership: decodeMembership(membership),
          },
    installing: { index: getU53(view, 40), term: getU53(view, 48) },
    runs,
  };
}
