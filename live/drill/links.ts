import {
  type EmulatedLink,
  type LinkRule,
  type LinkServer,
  linkOf,
} from '../../server/system/net/emulation.ts';
import type { ActiveFault } from '../../sim/plan/apply/active.ts';
import type { Fault } from '../../sim/plan/faults.ts';
import type { LinkCount } from '../cluster/local-cluster.ts';

/**
 * Returns a network emulation rule for each link direction that an active fault affects: the
 * `healthy` link combined with all of its faults.
 */
export function linkRulesOf(
  servers: readonly LinkServer[],
  healthy: readonly LinkRule[],
  active: readonly ActiveFault[],
): LinkRule[] {
  return servers.flatMap((from) =>
    servers.flatMap((to): LinkRule[] => {
      const here = active.filter(({ links }) =>
        links.some((link) => link.from === from.id && link.to === to.id),
      );
      if (here.length === 0) return [];
      const link = here.reduce((so, { what }) => withFault(so, what), linkOf(healthy, from, to));
      return [{ from: from.id, to: to.id, ...link }];
    }),
  );
}

/**
 * Applies a fault to a link, as the simulator does in sim/plan/apply/links.ts: delays add up,
 * losses are independent, and the lowest bandwidth wins.
 */
function withFault(link: EmulatedLink, what: Fault): EmulatedLink {
  switch (what.kind) {
    case 'cut':
      return { ...link, cut: true };
    case 'clog':
      return { ...link, blackHole: true };
    case 'delay':
      return {
        ...link,
        delayMs: link.delayMs + what.ms,
        jitterMs: link.jitterMs + what.jitterMs,
      };
    case 'loss':
      return { ...link, lossShare: 1 - (1 - link.lossShare) * (1 - what.share) };
    case 'bandwidth': {
      const limit = link.bandwidthBytesPerSecond || Number.POSITIVE_INFINITY;
      return { ...link, bandwidthBytesPerSecond: Math.min(limit, what.bytesPerMs * 1_000) };
    }
    default:
      return link;
  }
}

/**
 * Returns an accessor for the link counter that shows whether a fault of this kind has affected
 * messages.
 */
export function counterOf({ kind }: Fault): (count: LinkCount) => number {
  switch (kind) {
    case 'cut':
      return ({ vanished }) => vanished;
    case 'loss':
      return ({ repeated }) => repeated;
    default:
      return ({ pushed }) => pushed;
  }
}

/**
 * Returns the number of messages that a link fault affected between two samples of the link
 * counters. A sender that restarted in between has counted from 0.
 */
export function effectsBetween(
  fault: ActiveFault,
  before: readonly LinkCount[],
  after: readonly LinkCount[],
): number {
  const counter = counterOf(fault.what);
  let sum = 0;
  for (const { from, to } of fault.links) {
    const find = (counts: readonly LinkCount[]) =>
      counts.find((count) => count.from === from && count.to === to);
    const [then, now] = [find(before), find(after)];
    if (now !== undefined) sum += counter(now) - (then?.pid === now.pid ? counter(then) : 0);
  }
  return sum;
}
