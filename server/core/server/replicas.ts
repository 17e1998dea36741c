import type { LedUnit } from '../leadership/leadership-transfers.ts';
import type { RaftGroup } from '../replication/group.ts';
import type { LedgerUnit } from '../unit/unit.ts';

/**
 * The replicas that a server currently has. All lists are sorted by unit and change in place, so
 * other components may keep references to them.
 */
export class Replicas {
  readonly units: readonly LedgerUnit[];
  /** All replicas, starting with that of the cluster's metadata group. */
  readonly all: readonly LedUnit[];
  /** The Raft groups of all replicas, starting with the cluster's metadata group. */
  readonly groups: readonly RaftGroup[];
  readonly #units: LedgerUnit[] = [];
  readonly #all: LedUnit[] = [];
  readonly #groups: RaftGroup[] = [];
  readonly #unitOf: (LedgerUnit | undefined)[] = [];
  readonly #groupOf: (RaftGroup | undefined)[] = [];

  constructor() {
    this.units = this.#units;
    this.all = this.#all;
    this.groups = this.#groups;
  }

  /** Returns this server's replica of a ledger unit, or undefined if it has none. */
  unit(unit: number): LedgerUnit | undefined {
    return this.#unitOf[unit];
  }

  group(unit: number): RaftGroup | undefined {
    return this.#groupOf[unit];
  }

  /**
   * Adds the replica of the cluster's metadata group (registry). Call it before any unit is added.
   */
  addRegistry(registry: LedUnit): void {
    this.#all.push(registry);
    this.#groups.push(registry.group);
    this.#groupOf[registry.unit] = registry.group;
  }

  add(replica: LedgerUnit): void {
    const at = this.#units.filter(({ unit }) => unit < replica.unit).length;
    this.#units.splice(at, 0, replica);
    this.#all.splice(at + 1, 0, replica);
    this.#groups.splice(at + 1, 0, replica.group);
    this.#unitOf[replica.unit] = replica;
    this.#groupOf[replica.unit] = replica.group;
  }

  remove(replica: LedgerUnit): void {
    const at = this.#units.indexOf(replica);
    this.#units.splice(at, 1);
    this.#all.splice(at + 1, 1);
    this.#groups.splice(at + 1, 1);
    this.#unitOf[replica.unit] = undefined;
    this.#groupOf[replica.unit] = undefined;
  }
}
