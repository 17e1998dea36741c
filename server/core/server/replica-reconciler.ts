import { isUpToDate } from '../../../consensus/log.ts';
import { isMember } from '../../../consensus/membership.ts';
import { DEPARTURE_ASK_MS } from '../limits.ts';
import type { RegistryUnit } from '../registry/unit.ts';
import { type MembersReport, MembersRequests } from '../replication/members-report.ts';
import { holdersOf, placementOf, type Topology } from '../topology.ts';
import { openUnit, type ServerComponents } from './components.ts';

/**
 * Opens a replica of each shard (unit) that the cluster's metadata assigns to this server, and
 * deletes its other replicas.
 * A replica is deleted only after its Raft group has committed a membership without this server.
 * Its last log position is first recorded durably. If the shard is ever assigned here again, the
 * new replica votes only for candidates whose logs reach that position, like one that has lost
 * entries (consensus/recover.ts).
 */
export class ReplicaReconciler {
  readonly #shared: ServerComponents;
  readonly #registry: RegistryUnit;
  readonly #requests: MembersRequests;
  /** Units whose replica is being deleted. A new replica of them must wait. */
  readonly #deleting = new Set<number>();
  /**
   * The last cluster topology for which all replicas assigned to this server were open. While it is
   * current, there is nothing to open.
   */
  #completeFor: Topology | null = null;
  #askDueMs = 0;

  /**
   * Opens the replicas that are on disk, and those that this server already knows it should have.
   */
  constructor(shared: ServerComponents, registry: RegistryUnit) {
    const { options, env, log } = shared;
    this.#shared = shared;
    this.#registry = registry;
    this.#requests = new MembersRequests(shared.router);
    const known =
      registry.topologyAtStart ?? (options.founders.length > 0 ? options.topology : null);
    const units = Array.from({ length: options.topology.units }, (_, i) => i + 1);
    for (const unit of units) {
      const stored = log.unit(unit);
      if (stored.copy === 'deleted') continue;
      if (stored.hasRecords || env.hasBooks(unit) || this.#isWanted(known, unit)) this.#open(unit);
    }
    // A crash may have interrupted a deletion.
    for (const unit of units) if (log.unit(unit).copy === 'deleted') this.#delete(unit);
  }

  /** Whether replicas may remain to be opened, so that `step` must run in every tick. */
  get needsSteps(): boolean {
    return this.#registry.topology !== this.#completeFor;
  }

  /**
   * Opens one replica that is assigned to this server but not open yet, and checks whether those no
   * longer assigned may be deleted. Call it periodically.
   */
  step(nowMs: number): void {
    const { topology } = this.#registry;
    // At startup the registry's log is replayed, and passes through outdated topologies.
    if (topology === null || this.#registry.isReplaying) return;
    if (topology !== this.#completeFor) this.#openNext(topology);
    if (nowMs < this.#askDueMs || topology.layout === undefined) return;
    this.#askDueMs = nowMs + DEPARTURE_ASK_MS;
    for (const { unit } of this.#shared.replicas.units) {
      if (this.#isUnwanted(unit))
        this.#requests.ask(unit, (report) => this.#reported(unit, report));
    }
  }

  /**
   * Opens the next missing replica. Only one is opened per step, because creating its database
   * takes a few syncs.
   */
  #openNext(topology: Topology): void {
    const { replicas, log, flushes } = this.#shared;
    const units = Array.from({ length: topology.units }, (_, i) => i + 1);
    const missing = units.filter(
      (unit) => replicas.unit(unit) === undefined && this.#isWanted(topology, unit),
    );
    if (missing.length === 0) this.#completeFor = topology;
    const unit = missing.find((one) => !this.#deleting.has(one));
    if (unit === undefined || this.#shared.space.isLow) return;
    if (log.unit(unit).copy === 'deleted') {
      log.recordReturn(unit);
      flushes.request();
    }
    this.#open(unit);
  }

  #open(unit: number): void {
    const { replicas, snapshots, space } = this.#shared;
    const replica = openUnit(this.#shared, this.#registry, unit);
    replica.diskFull = space.isLow;
    replicas.add(replica);
    snapshots.opened(replica);
  }

  /**
   * Deletes the unit's replica if the leader's reported membership excludes this server. The report
   * may be stale, so it counts only if the local log has nothing newer.
   */
  #reported(unit: number, { term, index, membership }: MembersReport): void {
    const { options, log, replicas, snapshots, env } = this.#shared;
    const replica = replicas.unit(unit);
    if (replica?.isAtRest !== true || !this.#isUnwanted(unit)) return;
    const { end } = log.unit(unit);
    if (isMember(membership, options.self) || !isUpToDate(term, index, end.term, end.index)) return;
    env.log('info', `unit ${unit}: this server's replica was deleted`, { lastIndex: end.index });
    snapshots.forget(replica);
    replicas.remove(replica);
    replica.close();
    this.#delete(unit);
  }

  /**
   * Deletes a replica: records that in the log, drops the unit's entries, then removes its
   * database. Each step waits until the previous one is durable.
   */
  #delete(unit: number): void {
    const { log, flushes, env } = this.#shared;
    this.#deleting.add(unit);
    log.recordDeletion(unit);
    flushes.requestAndThen(() => {
      log.empty(unit);
      flushes.requestAndThen(() =>
        env.removeBooks(unit, (error) => {
          if (error === null) this.#deleting.delete(unit);
          else env.fatal(error);
        }),
      );
    });
  }

  #isWanted(topology: Topology | null, unit: number): boolean {
    const { self } = this.#shared.options;
    return topology !== null && holdersOf(topology, unit).includes(self);
  }

  /**
   * Whether the shard (unit) is assigned to a list of servers that excludes this one, so that the
   * local replica should be deleted. Always false on a server that was removed from the cluster,
   * because its operator decides what happens to the disk.
   */
  #isUnwanted(unit: number): boolean {
    const { topology, isRemoved } = this.#registry;
    return (
      !isRemoved && placementOf(topology!, unit) !== undefined && !this.#isWanted(topology, unit)
    );
  }
}
