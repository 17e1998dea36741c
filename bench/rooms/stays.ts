import type { Topology, TopologyUnit } from '../../client/index.ts';
import type { ReplicaRole, Stay } from './report.ts';

/**
 * Builds, from polls of the servers' topology, the history of which server held each unit, in which
 * role and when.
 */
export class Stays {
  readonly #all: { -readonly [Field in keyof Stay]: Stay[Field] }[] = [];
  /**
   * Index in `#all` of each interval that was still open at the last poll, by unit, server and
   * role.
   */
  #open = new Map<string, number>();

  get all(): readonly Stay[] {
    return this.#all;
  }

  record(views: readonly Topology[], atMs: number): void {
    for (const at of this.#open.values()) this.#all[at]!.toMs = atMs;
    const open = new Map<string, number>();
    for (const { serverId, units } of views) {
      for (const unit of units.filter(({ hasCopy }) => hasCopy)) {
        const stay = { unitId: unit.id, serverId, part: roleOf(unit), fromMs: atMs, toMs: atMs };
        const key = `${unit.id} ${serverId} ${stay.part}`;
        open.set(key, this.#open.get(key) ?? this.#all.push(stay) - 1);
      }
    }
    this.#open = open;
  }
}

function roleOf({ role }: TopologyUnit): ReplicaRole {
  if (role === 'leader') return 'leads';
  return role === 'follower' || role === 'candidate' ? 'votes' : 'follows';
}
