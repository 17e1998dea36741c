import type { SwarmBug } from './bug.ts';

/** The swarm's plans with horizons find these bugs. */
export const HORIZON_SWARM_BUGS: readonly SwarmBug[] = [
  {
    name: 'floor-after-look-up',
    fault: 'A retired id is refused only if the replica has forgotten it.',
    in: 'KnownIds.locate',
    find: 'this.horizon.retires(words, at)',
    replace:
      'this.horizon.retires(words, at) && this.#locate(hash, words, at, event, rules) === IdStatus.none',
    plans: 'horizons',
  },
  {
    name: 'open-hold-deleted',
    fault: 'The books delete a pending transfer that nothing has resolved.',
    in: 'Retention.hasRow',
    find: 'resolved === 0n ||',
    replace: '',
    plans: 'horizons',
  },
  {
    name: 'open-hold-archived',
    fault: 'A pending transfer behind the horizon counts as gone, and can never be posted.',
    in: 'Horizon.archives',
    find: 'state !== PendingState.pending &&',
    replace: '',
    plans: 'horizons',
  },
  {
    name: 'id-above-floor-deleted',
    fault: 'An id leaves the index with its row, although it is not retired.',
    in: 'Retention.hasId',
    find: '!this.base.horizon.retires(id, at)',
    replace: 'id[at + 3] === 0',
    plans: 'horizons',
  },
  {
    name: 'short-statement',
    fault: 'A statement ends at the horizon as if there were no older rows.',
    in: 'pageAfterGap',
    find: 'page.more ? page :',
    replace: 'true ? page :',
    plans: 'horizons',
  },
  {
    name: 'copy-across-a-gap',
    fault: 'A replica goes on from its own rows, although the leader has deleted the next ones.',
    in: 'SnapshotTotals.#takeBase',
    find: 'throw snapshotDiffers(',
    plans: 'horizons',
  },
  {
    name: 'horizon-beyond-backup',
    fault: 'A unit archives up to the latest seal of all units, and the backup ends at its own.',
    in: 'horizonOfUnit',
    find: 'row: BigInt(row)',
    replace: 'row: BigInt(horizon.time)',
    plans: 'horizons',
  },
  {
    name: 'base-without-holds',
    fault: 'A restore that starts at a base knows of no pending transfer.',
    in: 'Rebuild.constructor',
    find: 'start?.pending ?? []',
    replace: '[]',
    plans: 'horizons',
  },
];
