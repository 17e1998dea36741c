import type { EventFeeds } from '../../api/services/watch.ts';
import { isCorruptBooks } from '../../core/books/corruption.ts';
import { EvenkeelError } from '../../core/error.ts';
import { type LostEvents, lostEventsOf, positionAfter } from '../../core/feed/cursor.ts';
import { Feed } from '../../core/feed/feed.ts';
import { quarantinedError } from '../../core/history/history-guard.ts';
import { HEARD_MS } from '../../core/limits.ts';
import { ArchivedError } from '../../core/reads/archived.ts';
import { staleFeedError } from '../../core/replication/staleness.ts';
import type { Server } from '../../core/server/server.ts';
import { holdersOf, placementOf } from '../../core/topology.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import { serversOf } from '../../system/config/servers.ts';
import { ElsewhereError } from '../../system/net/elsewhere.ts';

/**
 * Returns the source of clients' event streams (change feeds), which read directly from this
 * server's replicas. If a replica is missing, moves away or is corrupt, its streams end with
 * `no_copy`, which lists other servers to try. An unexpected error while reading events is a broken
 * invariant, and is also passed to `fatal`.
 */
export function feedsOf(
  config: ServerConfig,
  core: Server,
  fatal: (error: Error) => void,
  hasTriedPeers: () => boolean,
): EventFeeds {
  const assertNotQuarantined = (): void => {
    if (core.history.isQuarantined) throw quarantinedError();
  };
  const noCopy = (unit: number) => {
    const replica = core.unit(unit)?.books.corruption ? 'sound replica' : 'replica';
    const { topology } = core.registry;
    const servers = serversOf(config, topology).filter(({ id }) => id !== config.server);
    const holders =
      topology === null
        ? servers
        : holdersOf(topology, unit).flatMap((holder) => servers.filter(({ id }) => id === holder));
    // Silent servers go last, because clients try them in order, and each one that hangs costs a
    // timeout.
    const isSilent = (id: number) =>
      !core.health.peers.some(({ server, heardMsAgo }) => server === id && heardMsAgo < HEARD_MS);
    const sorted = holders.toSorted((a, b) => +isSilent(a.id) - +isSilent(b.id));
    return new ElsewhereError('no_copy', `this server has no ${replica} of unit ${unit}`, sorted);
  };
  const isPlaced = (unit: number) => placementOf(core.registry.topology ?? {}, unit) !== undefined;
  return {
    units: config.units,
    open: (unit, after, cursor, tellsErasures) => {
      const { topology, formers } = core.registry;
      // Cursors depend on the predecessor clusters that the registry lists, and only the peers can tell
      // whether this server has events that the cluster has lost.
      if (topology === null || !hasTriedPeers())
        throw new EvenkeelError('unavailable', 'this server is starting');
      assertNotQuarantined();
      const lost = cursor.length === 0 ? null : lostEventsOf(unit, cursor, formers);
      if (lost !== null) throw eventsLost(unit, lost);
      const replica = core.unit(unit);
      // A replica that is still being transferred here would leave the stream silent until it has
      // arrived.
      if (
        replica === undefined ||
        replica.group.isHalted ||
        (!replica.machine.initialised && isPlaced(unit))
      )
        throw noCopy(unit);
      const position = cursor.length === 0 ? after : positionAfter(unit, cursor, formers.length);
      const elsewhereIfCorrupt = <T>(read: () => T): T => {
        try {
          return read();
        } catch (error) {
          throw isCorruptBooks(error) ? noCopy(unit) : error;
        }
      };
      const feed = elsewhereIfCorrupt(
        () => new Feed(unit, replica, position, undefined, formers.length, tellsErasures),
      );
      const isGone = () => replica.isClosed || replica.group.isHalted;
      return {
        get hasEvents() {
          return isGone() || feed.hasMore;
        },
        get cursor() {
          return feed.cursor;
        },
        staleError: () => staleFeedError(core, replica),
        findEnd: (found) => {
          if (isGone()) found(null);
          else replica.confirmCurrent((isCurrent) => found(isCurrent ? feed.markEnd() : null));
        },
        next: () => {
          assertNotQuarantined();
          if (isGone()) throw noCopy(unit);
          try {
            return elsewhereIfCorrupt(() => feed.next());
          } catch (error) {
            if (!(error instanceof ArchivedError || error instanceof ElsewhereError))
              fatal(error as Error);
            throw error;
          }
        },
      };
    },
  };
}

function eventsLost(unit: number, { clusterId, keptThrough, readThrough }: LostEvents): Error {
  return new EvenkeelError(
    'events_lost',
    `events_lost: this cursor has passed events that were lost when cluster ${clusterId} was succeeded: those of unit ${unit} with timestamps after ${keptThrough}, up to ${readThrough}. Undo what you did for them, then watch after ${keptThrough}`,
  );
}
