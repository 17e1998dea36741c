import type { Host } from '../world/host.ts';
import type { World } from '../world/world.ts';

/**
 * Tells whether committed entries that a restored server has lost could have been missed by anyone.
 * A leader commits as soon as it has the acks, and its followers learn of that later. If its disk
 * is then rolled back, their copies look like the uncommitted tail that any crash leaves.
 */
export class RollbackWatch {
  /**
   * By unit, the highest commit index on another server's disk when the restored one came back. Null
   * before that.
   */
  #knownCommits: Map<number, number> | null = null;
  #hasKnownLoss = false;
  #hasUnknownLoss = false;

  /** Whether committed entries were lost, and no other server had stored the commit of any. */
  get isLossUndetectable(): boolean {
    return this.#hasUnknownLoss && !this.#hasKnownLoss;
  }

  /** Call it when a server starts on a restored data folder. */
  restored(world: World, restored: Host): void {
    if (this.#knownCommits !== null) return;
    const logs = world.hosts.filter((host) => host !== restored).map((host) => host.readLog());
    this.#knownCommits = new Map();
    for (let unit = 0; unit <= world.topology.units; unit += 1)
      this.#knownCommits.set(
        unit,
        Math.max(...logs.map((log) => log.unit(unit).hardState().commit)),
      );
  }

  /** Call it when a server applies another entry at an index than was committed there before. */
  changed(unit: number, index: number): void {
    if (index > (this.#knownCommits?.get(unit) ?? Infinity)) this.#hasUnknownLoss = true;
    else this.#hasKnownLoss = true;
  }
}
