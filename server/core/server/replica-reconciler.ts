import { isUpToDate } from '../../../consensus/log.ts';
import { isMember } from '../../../consensus/membership.ts';
import { DEPARTURE_ASK_MS } from '../limits.ts';
import type { RegistryUnit } from '../registry/unit.ts';
import { MembersQuestions, type MembersReport } from '../replication/members-report.ts';
import { holdersOf, placementOf, type Topology } from '../topology.ts';
import { openUnit, type SharedParts } from './parts.ts';

/**
 * Gives this server a copy of each unit that the registry wants here, and deletes the others.
 *
 * A copy goes only after its unit has committed members without this server. The log first notes
 * durably how far the copy went: should the unit ever come back, its replica votes only for logs
 * that reach that far, as one does that has lost entries (consensus/recover.ts).
 */
export class ReplicaReconciler {
  readonly #shared: SharedParts;
  readonly #registry: RegistryUnit;
  readonly #questions: MembersQuestions;
  /** The copies of these units are being deleted, and new ones must wait. */
  readonly #deleting = new Set<number>();
  /** All copies that this topology wants are here. */
  #completeFor: Topology | null = null;
  #askDueMs = 0;

  /** Opens the copies that are on the disk, and those that this server knows it should have. */
  constructor(shared: SharedParts, registry: RegistryUnit) {
    const { options, env, log } = shared;
    this.#shared = shared;
    this.#registry = registry;
    this.#questions = new MembersQuestions(shared.router);
    const known =
      registry.topologyAtStart ?? (options.founders.length > 0 ? options.topology : null);
    const units = Array.from({ length: options.topology.units }, (_, i) => i + 1);
    for (const unit of units) {
      const stored = log.unit(unit);
      if (stored.copy === 'deleted') continue;
      if (stored.hasRecords || env.hasBooks(unit) || this.#isWanted(known, unit)) this.#open(unit);
    }
    // A crash may have cut a deletion short.
    for (const unit of units) if (log.unit(unit).copy === 'deleted') this.#delete(unit);
  }

  /** True while copies are still to be opened, one in each step. */
  get needsSteps(): boolean {
    return this.#registry.topology !== this.#completeFor;
  }

  /** Call this every step. */
  step(nowMs: number): void {
    const { topology } = this.#registry;
    // At a start the registry's log is applied anew, and passes through what held long ago.
    if (topology === null || this.#registry.isReplaying) return;
    if (topology !== this.#completeFor) this.#openNext(topology);
    if (nowMs < this.#askDueMs || topology.layout === undefined) return;
    this.#askDueMs = nowMs + DEPARTURE_ASK_MS;
    for (const { unit } of this.#shared.replicas.units) {
      if (this.#isUnwanted(unit))
        this.#questions.ask(unit, (report) => this.#reported(unit, report));
    }
  }

  /** Making books takes a few syncs, so each step makes those of one unit. */
  #openNext(topology: Topology): void {
    const { replicas, log, flushes } = this.#shared;
    const units = Array.from({ length: topology.units }, (_, i) => i + 1);
    const missing = units.filter(
      (unit) => replicas.unit(unit) === undefined && this.#isWanted(topology, unit),
    );
    if (missing.length === 0) this.#completeFor = topology;
    const unit = missing.find((one) => !this.#deleting.has(one));
    if (unit === undefined || this.#shared.room.isLow) return;
    if (log.unit(unit).copy === 'deleted') {
      log.noteReturn(unit);
      flushes.request();
    }
    this.#open(unit);
  }

  #open(unit: number): void {
    const { replicas, copies, room } = this.#shared;
    const replica = openUnit(this.#shared, this.#registry, unit);
    replica.diskFull = room.isLow;
    replicas.add(replica);
    copies.opened(replica);
  }

  /** The report may be old. It counts if this replica has heard of nothing that came after it. */
  #reported(unit: number, { term, index, membership }: MembersReport): void {
    const { options, log, replicas, copies, env } = this.#shared;
    const replica = replicas.unit(unit);
    if (replica?.isAtRest !== true || !this.#isUnwanted(unit)) return;
    const { end } = log.unit(unit);
    if (isMember(membership, options.self) || !isUpToDate(term, index, end.term, end.index)) return;
    env.log('info', `unit ${unit}: this server's replica was deleted`, { lastIndex: end.index });
    copies.forget(replica);
    replicas.remove(replica);
    replica.close();
    this.#delete(unit);
  }

  /** Each step waits until the one before it is durable. */
  #delete(unit: number): void {
    const { log, flushes, env } = this.#shared;
    this.#deleting.add(unit);
    log.noteDeletion(unit);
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

  /** A removed server keeps what it has: its operator decides what becomes of the disk. */
  #isUnwanted(unit: number): boolean {
    const { topology, isRemoved } = this.#registry;
    return (
      !isRemoved && placementOf(topology!, unit) !== undefined && !this.#isWanted(topology, unit)
    );
  }
}
