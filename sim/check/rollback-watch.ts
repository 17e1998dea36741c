import { REGISTRY_UNIT } from '../../server/core/topology.ts';
import type { Host } from '../world/host.ts';
import type { World } from '../world/world.ts';
import type { CommittedLog } from './committed-log.ts';

/**
 * Tells whether any other server could have noticed that a restored one has lost committed entries.
 * A leader commits as soon as it has the acks, and its followers learn of that later. If its disk
 * is then rolled back, their copies look like the uncommitted tail that any crash leaves.
 */
export class RollbackWatch {
  /**
   * By unit, the entries that were committed when the restored server came back, without any other
   * server knowing it. Null before that.
   */
  #unknownCommits: Map<number, { readonly after: number; readonly last: number }> | null = null;
  #hasDetectableLoss = false;
  #hasUndetectableLoss = false;

  /** Whether committed entries were lost, and no other server knew of the commit of any. */
  get isLossUndetectable(): boolean {
    return this.#hasUndetectableLoss && !this.#hasDetectableLoss;
  }

  /** Call it when a server starts on a restored data folder. */
  restored(world: World, restored: Host, logs: ReadonlyMap<number, CommittedLog>): void {
    if (this.#unknownCommits !== null) return;
    const peers = world.hosts
      .filter((host) => host !== restored)
      .map((host) => ({ server: host.server, log: host.readLog() }));
    this.#unknownCommits = new Map();
    for (const [unit, { lastIndex }] of logs) {
      const commits = peers.map(({ server, log }) => {
        const replica = unit === REGISTRY_UNIT ? server?.registry : server?.unit(unit);
        return replica?.group.raft.commit ?? log.unit(unit).hardState().commit;
      });
      this.#unknownCommits.set(unit, { after: Math.max(...commits), last: lastIndex });
    }
  }

  /** Call it when a server applies another entry at an index than was committed there before. */
  recordConflict(unit: number, index: number): void {
    const unknown = this.#unknownCommits?.get(unit);
    if (unknown && index > unknown.after && index <= unknown.last) this.#hasUndetectableLoss = true;
    else this.#hasDetectableLoss = true;
  }
}
