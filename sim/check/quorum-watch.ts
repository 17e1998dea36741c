import { decodeMembership, isJoint } from '../../consensus/membership.ts';
import { type Append, type Entry, EntryKind, type ServerId } from '../../consensus/types.ts';
import type { ArbiterRecord } from '../../server/core/arbiter/records.ts';
import { CAUGHT_UP_ENTRIES } from '../../server/core/limits.ts';
import type { Host } from '../world/host.ts';
import type { World } from '../world/world.ts';
import type { AppendAcks } from './acks.ts';
import { addProblem } from './problems.ts';

/**
 * Checks during a run that each committed entry is durable in enough zones or cities, and that a
 * server has caught up before commits depend on it. The evidence is the acks that each server has
 * sent, never the leader's view of its peers. `PromiseWatch` checks those acks against the disks.
 */
export class QuorumWatch {
  readonly wrongCommits: string[] = [];
  readonly wrongChanges: string[] = [];
  /**
   * Violations: commits that the server in the remote city was missing, while the external
   * tie-breaker (arbiter) recorded that both cities have every commit.
   */
  readonly wrongBoth: string[] = [];
  bothSeen = 0;
  commitsSeen = 0;
  changesSeen = 0;
  readonly #acks: AppendAcks;
  /** Units whose last committed membership requires commits in two cities. */
  readonly #inTwoCities = new Set<number>();
  /** Each unit's last committed index, with a test of whether a server has that entry by now. */
  readonly #last = new Map<number, { index: number; holds(server: { id: ServerId }): boolean }>();
  readonly #changes = new Set<string>();

  constructor(acks: AppendAcks) {
    this.#acks = acks;
  }

  /**
   * Checks that a newly committed entry is durable in two zones, or in two cities if required. Call
   * it when the first replica applies the entry. `hasLed` says whether a server has led in the
   * entry's term or a later one.
   */
  committed(
    world: World,
    applier: ServerId,
    unit: number,
    entry: Entry,
    hasLed: (server: ServerId) => boolean,
  ): void {
    const { index, term } = entry;
    const holds = ({ id }: { id: ServerId }) =>
      id === applier ||
      this.#acks.of(id, unit).some((ack) => ack.term >= term && ack.index >= index) ||
      (hasLed(id) && durableAtLeader(world.host(id), unit) >= index);
    const holders = world.places.filter(holds);
    const zones = [...new Set(holders.map(({ zone }) => zone))];
    // A cluster with a single zone promises only one.
    const isInOneZone = zones.length < Math.min(2, world.topology.zones.length);
    const isInOneCity = zones.every((zone) => world.cityOf(zone) === world.cityOf(zones[0]!));
    this.commitsSeen += 1;
    this.#last.set(unit, { index, holds });
    const { newest } = world.bucket;
    if (newest !== null) this.#checkBoth(world, newest, unit);
    // With an arbiter, commits in one city can be legal: the entry that waives the rule, and those
    // before it.
    if (isInOneZone || (isInOneCity && this.#inTwoCities.has(unit) && newest === null))
      addProblem(
        this.wrongCommits,
        `unit ${unit}, entry ${index}: committed in ${zones.join(', ')} alone`,
      );
    if (entry.kind !== EntryKind.membership) return;
    if (decodeMembership(entry.payload).inTwoCities) this.#inTwoCities.add(unit);
    else this.#inTwoCities.delete(unit);
  }

  recorded(world: World, record: ArbiterRecord): void {
    if (record === world.bucket.newest)
      for (const unit of this.#last.keys()) this.#checkBoth(world, record, unit);
  }

  /**
   * Checks that the server in the remote city has the unit's last commit. It must, while the newest
   * record of the external tie-breaker (arbiter) says that both cities have every commit.
   */
  #checkBoth(
    world: World,
    { says, after, far, number, generation }: ArbiterRecord,
    unit: number,
  ): void {
    if ((after ?? says) !== 'both') return;
    this.bothSeen += 1;
    const last = this.#last.get(unit)!;
    if (last.holds({ id: far }) || isArbiterReplaced(world, generation)) return;
    const text = `server ${far} lacks it, and the newest record, ${number}, says ${says}`;
    addProblem(this.wrongBoth, `unit ${unit}, entry ${last.index} is committed, ${text}`);
  }

  /**
   * Inspects a leader's append message. Each membership change is checked once, when its author
   * first sends it: a new voter, or a newly required second city, must have caught up.
   */
  appended(world: World, unit: number, { from, term, entries }: Append): void {
    for (const { kind, index, term: ofEntry, payload } of entries) {
      if (kind !== EntryKind.membership || ofEntry !== term) continue;
      const where = `unit ${unit}, entry ${index} of term ${term}`;
      if (this.#changes.has(where)) continue;
      this.#changes.add(where);
      this.changesSeen += 1;
      const membership = decodeMembership(payload);
      const { voters, outgoing, inTwoCities } = membership;
      const leastIndex = index - 1 - CAUGHT_UP_ENTRIES;
      const isCaughtUp = (id: ServerId) =>
        id === from ||
        this.#acks.of(id, unit).some((ack) => ack.term === term && ack.index >= leastIndex);
      const joining = isJoint(membership) ? voters.filter((id) => !outgoing.includes(id)) : [];
      for (const id of joining.filter((one) => !isCaughtUp(one)))
        addProblem(this.wrongChanges, `${where}: server ${id} gets a vote before it has caught up`);
      const cities = new Set(
        voters.filter(isCaughtUp).map((id) => world.cityOf(world.host(id).zone)),
      );
      const before = groupOf(world.host(from), unit)?.membershipAt(index - 1);
      if (inTwoCities && before !== undefined && !before.inTwoCities && cities.size < 2)
        addProblem(
          this.wrongChanges,
          `${where}: commits need two cities before a second one has caught up`,
        );
    }
  }
}

/**
 * Whether the cluster has since dropped or changed the external tie-breaker (arbiter) that was
 * configured as `generation`, according to the most up-to-date replica of the cluster's metadata.
 */
function isArbiterReplaced({ machines, successor, topology }: World, generation: number): boolean {
  const registries = machines.flatMap(({ id, server }) =>
    id === successor || server === null ? [] : [server.registry],
  );
  const newest = registries.toSorted((a, b) => b.index - a.index)[0]?.topology ?? topology;
  return newest.layout?.arbiter?.generation !== generation;
}

/**
 * Returns the index up to which a leader's own log is durable. It is read from Raft's status,
 * because a leader sends no acks. Infinity if the server is down or no longer leads.
 */
function durableAtLeader(host: Host, unit: number): number {
  const peers = groupOf(host, unit)?.raft.status().peers;
  return peers?.find(({ id }) => id === host.id)?.match ?? Number.POSITIVE_INFINITY;
}

function groupOf({ server }: Host, unit: number) {
  return (unit === 0 ? server?.registry : server?.unit(unit))?.group;
}
