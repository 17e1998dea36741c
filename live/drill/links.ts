import { type Link, type LinkRule, linkOf, type Place } from '../../server/system/net/emulation.ts';
import type { ActiveFault } from '../../sim/plan/apply/active.ts';
import type { Fault } from '../../sim/plan/faults.ts';
import type { LinkCount } from '../cluster/local-cluster.ts';

/**
 * Gives the rules over the sound links that all active faults make together, for each direction
 * that any of them meets.
 */
export function rulesOf(
  servers: readonly Place[],
  sound: readonly LinkRule[],
  active: readonly ActiveFault[],
): LinkRule[] {
  return servers.flatMap((from) =>
    servers.flatMap((to): LinkRule[] => {
      const here = active.filter(({ links }) =>
        links.some((link) => link.from === from.id && link.to === to.id),
      );
      if (here.length === 0) return [];
      const link = here.reduce((so, { what }) => withFault(so, what), linkOf(sound, from, to));
      return [{ from: from.id, to: to.id, ...link }];
    }),
  );
}

/**
 * Adds a fault to a link as the simulator does in sim/plan/apply/links.ts: delays add up, losses
 * don't know of each other, and the narrowest bandwidth counts.
 */
function withFault(link: Link, what: Fault): Link {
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
      const own = link.bandwidthBytesPerSecond || Number.POSITIVE_INFINITY;
      return { ...link, bandwidthBytesPerSecond: Math.min(own, what.bytesPerMs * 1_000) };
    }
    default:
      return link;
  }
}

/** Tells which count of a link shows that a fault has met a message. */
export function metOf({ kind }: Fault): (count: LinkCount) => number {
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
 * Counts how often a fault met a message between two looks. A sender whose process is another one
 * has counted from 0.
 */
export function metBetween(
  fault: ActiveFault,
  before: readonly LinkCount[],
  after: readonly LinkCount[],
): number {
  const met = metOf(fault.what);
  let sum = 0;
  for (const { from, to } of fault.links) {
    const find = (counts: readonly LinkCount[]) =>
      counts.find((count) => count.from === from && count.to === to);
    const [then, now] = [find(before), find(after)];
    if (now !== undefined) sum += met(now) - (then?.pid === now.pid ? met(then) : 0);
  }
  return sum;
}
