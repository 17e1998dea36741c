import { isCorruptBooks } from '../../server/core/books/corruption.ts';
import { decodeCursor, type FeedPosition } from '../../server/core/feed/cursor.ts';
import { EventKind } from '../../server/core/feed/event.ts';
import { Feed } from '../../server/core/feed/feed.ts';
import { ArchivedError } from '../../server/core/reads/archived.ts';
import { staleFeedError } from '../../server/core/replication/staleness.ts';
import { preferredLeader } from '../../server/core/topology.ts';
import type { LedgerUnit } from '../../server/core/unit/unit.ts';
import type { Host } from '../world/host.ts';
import type { World } from '../world/world.ts';

/**
 * Returns a watcher for each server that has replicas. It watches a unit that another server leads,
 * if there is one, because followers are more likely to fall behind.
 */
export function startWatchers(world: World): Watcher[] {
  return world.hosts.flatMap((host) => {
    const units = host.server?.units.map(({ unit }) => unit) ?? [];
    const followed = units.filter((unit) => preferredLeader(world.topology, unit) !== host.id);
    const unit = followed[host.id % followed.length] ?? units[0];
    return unit === undefined ? [] : [new Watcher(world, unit, host)];
  });
}

/** Returns the host's replica of the unit if a client could read events from it now. */
export function watchableReplica(host: Host, unit: number): LedgerUnit | undefined {
  const replica = host.isPaused ? undefined : host.server?.unit(unit);
  return replica?.machine.initialised && !replica.group.isHalted ? replica : undefined;
}

/**
 * A simulated client that watches one unit's events from the beginning, with the production feed.
 * Like the client libraries, it stays with its server until that fails or ends the stream, and then
 * resumes at the next server from its last event's cursor. It draws no random numbers.
 */
export class Watcher {
  readonly unit: number;
  /** The timestamps of the events received so far, in order, except those of new accounts. */
  readonly timestamps: bigint[] = [];
  /** Timestamp of the newest row that it has passed, whether or not that was an event. */
  readThrough = 0n;
  /** The server that has the stream, or is tried next. */
  host: Host;
  /** Whether the watch has failed for good, because its next events were archived or lost. */
  hasFailed = false;
  readonly #world: World;
  #position: FeedPosition = { account: 0n, row: 0n };
  #stream: { readonly replica: LedgerUnit; readonly feed: Feed } | null = null;

  constructor(world: World, unit: number, host: Host) {
    this.#world = world;
    this.unit = unit;
    this.host = host;
  }

  /** Receives all events that its server has, and moves to the next server if the stream ends. */
  poll(): void {
    const { hosts, successor } = this.#world;
    this.hasFailed ||= successor !== null;
    if (this.hasFailed) return;
    try {
      if (this.#read()) return;
    } catch (error) {
      if (error instanceof ArchivedError) this.hasFailed = true;
      else if (!isCorruptBooks(error)) throw error;
    }
    this.#stream = null;
    this.host = hosts[(hosts.indexOf(this.host) + 1) % hosts.length]!;
  }

  /** Reads the stream, which it opens if necessary. Returns whether the stream stays open. */
  #read(): boolean {
    const replica = watchableReplica(this.host, this.unit);
    if (replica === undefined) return false;
    this.#stream ??= { replica, feed: new Feed(this.unit, replica, this.#position) };
    const { feed } = this.#stream;
    if (this.#stream.replica !== replica) return false;
    while (feed.hasMore) {
      for (const { kind, timestamp, cursor } of feed.next()) {
        if (kind !== EventKind.accountCreated) this.timestamps.push(timestamp);
        this.#position = decodeCursor(this.unit, cursor);
      }
    }
    const { lastRowTimestamp } = replica.machine;
    if (lastRowTimestamp > this.readThrough) this.readThrough = lastRowTimestamp;
    return staleFeedError(this.host.server!, replica) === null;
  }
}
