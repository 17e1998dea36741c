import type { LedUnit } from '../leadership/leadership-transfers.ts';
import type { Group } from '../replication/group.ts';
import type { LedgerUnit } from '../unit/unit.ts';

/**
 * The replicas that a server has now. All lists ascend by unit, and change in place, so that other
 * parts may keep them.
 */
export class Replicas {
  readonly units: readonly LedgerUnit[];
  /** These two lists begin with the registry. */
  readonly all: readonly LedUnit[];
  readonly groups: readonly Group[];
  readonly #units: LedgerUnit[] = [];
  readonly #all: LedUnit[] = [];
  readonly #groups: Group[] = [];
  readonly #unitOf: (LedgerUnit | undefined)[] = [];
  readonly #groupOf: (Group | undefined)[] = [];

  constructor() {
    this.units = this.#units;
    this.all = this.#all;
    this.groups = this.#groups;
  }

  /** The result is undefined if this server has no copy of the unit. */
  unit(unit: number): LedgerUnit | undefined {
    return this.#unitOf[unit];
  }

  group(unit: number): Group | undefined {
    return this.#groupOf[unit];
  }

  /** Call this before any unit is added. */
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
