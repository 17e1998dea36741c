import { type Entry, EntryKind } from '../../../consensus/types.ts';
import type { Log } from '../log/log.ts';
import { REGISTRY_UNIT } from '../topology.ts';
import { decodeRegistryEntry } from './entry.ts';
import { RegistryState } from './state.ts';

/**
 * Rebuilds the cluster's metadata (registry) from the committed entries in the local log. It has no
 * topology if this server has not received the first entry yet.
 */
export function replayCommitted(log: Log): { state: RegistryState; index: number } {
  const unit = log.unit(REGISTRY_UNIT);
  const state = new RegistryState();
  const last = Math.min(unit.hardState().commit, unit.lastIndex());
  for (let index = 1; index <= last; index += 1) {
    const [entry] = unit.entries(index, index + 1, 1);
    if (entry!.kind === EntryKind.command) state.apply(decodeRegistryEntry(entry!.payload), index);
  }
  return { state, index: last };
}

/**
 * Adapts the cluster's metadata (registry) to the state machine interface of a Raft group. It has
 * no storage but its log, so it is always ready and never installs a snapshot.
 */
export class RegistryStateMachine {
  readonly ready = true;
  /**
   * No stored Raft membership: the log is replayed from its start, and contains all memberships.
   */
  readonly membership = null;
  readonly #applyEntry: (entry: Entry) => void;
  #index = 0;

  constructor(applyEntry: (entry: Entry) => void) {
    this.#applyEntry = applyEntry;
  }

  get index(): number {
    return this.#index;
  }

  install(): never {
    throw new Error('the log of the registry is whole, so nobody gives it a state');
  }

  apply(entry: Entry): void {
    this.#index = entry.index;
    this.#applyEntry(entry);
  }
}
