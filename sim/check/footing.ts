import { decodeMembership, isJoint } from '../../consensus/membership.ts';
import { type Append, type Entry, EntryKind, type ServerId } from '../../consensus/types.ts';
import type { ArbiterRecord } from '../../server/core/arbiter/records.ts';
import { CAUGHT_UP_ENTRIES } from '../../server/core/limits.ts';
import type { Host } from '../world/host.ts';
import type { World } from '../world/world.ts';
import type { Acks } from './acks.ts';
import { note } from './checker.ts';

/**
 * Judges what commits rest on, and whom a leader begins to count on. It goes by the acks that have
 * left each server, never by what the leader believes; Promises holds those acks against the disks.
 */
export class Footing {
  readonly wrongCommits: string[] = [];
  readonly wrongChanges: string[] = [];
  readonly wrongBoth: string[] = [];
  bothSeen = 0;
  commitsSeen = 0;
  changesSeen = 0;
  readonly #acks: Acks;
  /** The last committed membership of these units asks for two cities. */
  readonly #inTwoCities = new Set<number>();
  /** Each unit's last commit, and a way to tell who holds it by now. */
  readonly #last = new Map<number, { index: number; holds(server: { id: ServerId }): boolean }>();
  readonly #changes = new Set<string>();

  constructor(acks: Acks) {
    this.#acks = acks;
  }

  /** Call this when the first replica applies the entry. `hasLed` tells of its term and later ones. */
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
    // A cluster of one zone promises no more.
    const isInOneZone = zones.length < Math.min(2, world.topology.zones.length);
    const isInOneCity = zones.every((zone) => world.cityOf(zone) === world.cityOf(zones[0]!));
    this.commitsSeen += 1;
    this.#last.set(unit, { index, holds });
    const { newest } = world.bucket;
    if (newest !== null) this.#judgeBoth(world, newest, unit);
    // A waiver commits in one city, and so do the entries before it, once the arbiter allows that.
    if (isInOneZone || (isInOneCity && this.#inTwoCities.has(unit) && newest === null))
      note(
        this.wrongCommits,
        `unit ${unit}, entry ${index}: committed in ${zones.join(', ')} alone`,
      );
    if (entry.kind !== EntryKind.membership) return;
    if (decodeMembership(entry.payload).inTwoCities) this.#inTwoCities.add(unit);
    else this.#inTwoCities.delete(unit);
  }

  recorded(world: World, record: ArbiterRecord): void {
    if (record === world.bucket.newest)
      for (const unit of this.#last.keys()) this.#judgeBoth(world, record, unit);
  }

  /** While the newest record of the arbiter in force says `both`, the far server has every commit. */
  #judgeBoth(
    world: World,
    { says, after, far, number, generation }: ArbiterRecord,
    unit: number,
  ): void {
    if ((after ?? says) !== 'both') return;
    this.bothSeen += 1;
    const last = this.#last.get(unit)!;
    if (last.holds({ id: far }) || hasLeft(world, generation)) return;
    const text = `server ${far} lacks it, and the newest record, ${number}, says ${says}`;
    note(this.wrongBoth, `unit ${unit}, entry ${last.index} is committed, ${text}`);
  }

  /** A leader sends entries. Each change of members is judged when it first leaves its author. */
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
      const isLevel = (id: ServerId) =>
        id === from ||
        this.#acks.of(id, unit).some((ack) => ack.term === term && ack.index >= leastIndex);
      const coming = isJoint(membership) ? voters.filter((id) => !outgoing.includes(id)) : [];
      for (const id of coming.filter((one) => !isLevel(one)))
        note(this.wrongChanges, `${where}: server ${id} gets a vote before it has caught up`);
      const cities = new Set(voters.filter(isLevel).map((id) => world.cityOf(world.host(id).zone)));
      const before = groupOf(world.host(from), unit)?.membershipAt(index - 1);
      if (inTwoCities && before !== undefined && !before.inTwoCities && cities.size < 2)
        note(
          this.wrongChanges,
          `${where}: commits need two cities before a second one has caught up`,
        );
    }
  }
}

/** True if some server knows that the cluster has dropped or changed this setting of the arbiter. */
function hasLeft({ machines, successor, topology }: World, generation: number): boolean {
  const registries = machines.flatMap(({ id, server }) =>
    id === successor || server === null ? [] : [server.registry],
  );
  const newest = registries.toSorted((a, b) => b.index - a.index)[0]?.topology ?? topology;
  return newest.layout?.arbiter?.generation !== generation;
}

/** A leader sends no ack, so it is asked. One that has ended or leads no more is taken to hold all. */
function durableAtLeader(host: Host, unit: number): number {
  const peers = groupOf(host, unit)?.raft.status().peers;
  return peers?.find(({ id }) => id === host.id)?.match ?? Number.POSITIVE_INFINITY;
}

function groupOf({ server }: Host, unit: number) {
  return (unit === 0 ? server?.registry : server?.unit(unit))?.group;
}
