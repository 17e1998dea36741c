import { Feed } from '../../core/feed/feed.ts';
import type { Server } from '../../core/server/server.ts';
import type { Feeds } from '../services/watch.ts';

/**
 * Clients get events directly from what this server has applied. An error there means that an
 * invariant is broken: it goes to `fatal`, and also to the stream that waits.
 */
export function feedsOf(core: Server, fatal: (error: Error) => void): Feeds {
  const { units } = core;
  return {
    units: units.length,
    get isCutOff() {
      return core.isCutOff;
    },
    open: (unit, after) => {
      const feed = new Feed(unit, units[unit - 1]!, after);
      return {
        get hasNews() {
          return feed.hasNews;
        },
        next: () => {
          try {
            return feed.next();
          } catch (error) {
            fatal(error as Error);
            throw error;
          }
        },
      };
    },
  };
}
