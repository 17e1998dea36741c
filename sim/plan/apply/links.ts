import { HEALTHY_LINK, type LinkCounts, type LinkFaults } from '../../world/network.ts';
import type { World } from '../../world/world.ts';
import type { Fault } from '../faults.ts';
import type { ServerLink } from '../targets.ts';
import type { ActiveFault } from './active.ts';

/** Sets the faults of each direction of each network link from all active faults. */
export function setLinks(world: World, active: readonly ActiveFault[]): void {
  for (const { id: from } of world.machines) {
    for (const { id: to } of world.machines) {
      if (from === to) continue;
      const before = world.network.faults(from, to);
      const faults = linkFaults(active, { from, to });
      if (!same(before, faults)) world.network.setFaults(from, to, faults);
    }
  }
}

/**
 * Combines the active faults on one link. Delays add up, probabilities are independent, and the
 * lowest bandwidth applies.
 */
function linkFaults(active: readonly ActiveFault[], link: ServerLink): LinkFaults {
  let faults = HEALTHY_LINK;
  for (const { what, links } of active) {
    if (links.some(({ from, to }) => from === link.from && to === link.to))
      faults = withFault(faults, what);
  }
  return faults;
}

function withFault(faults: LinkFaults, what: Fault): LinkFaults {
  switch (what.kind) {
    case 'cut':
    case 'half-open':
    case 'slow lookup':
      return { ...faults, cut: true };
    case 'clog':
      return { ...faults, clogged: true };
    case 'delay': {
      const delayUs = faults.delayUs + Math.round(what.ms * 1_000);
      return { ...faults, delayUs, jitterUs: faults.jitterUs + Math.round(what.jitterMs * 1_000) };
    }
    case 'loss':
      return { ...faults, loss: either(faults.loss, what.share) };
    case 'duplicate':
      return { ...faults, duplicate: either(faults.duplicate, what.share) };
    case 'reorder':
      return { ...faults, reorder: either(faults.reorder, what.share) };
    case 'bandwidth':
      return { ...faults, bytesPerMs: Math.min(faults.bytesPerMs, what.bytesPerMs) };
    default:
      return faults;
  }
}

/** Returns the probability that at least one of two independent events happens. */
function either(a: number, b: number): number {
  return 1 - (1 - a) * (1 - b);
}

function same(a: LinkFaults, b: LinkFaults): boolean {
  return (Object.keys(HEALTHY_LINK) as (keyof LinkFaults)[]).every((key) => a[key] === b[key]);
}

/**
 * Returns the getter of the link's counter that rises when this fault affects a frame, or null if
 * it isn't a network fault.
 */
export function countOfLinks({ kind }: Fault): ((counts: LinkCounts) => number) | null {
  switch (kind) {
    case 'cut':
    case 'half-open':
      return ({ cut }) => cut;
    case 'clog':
      return ({ held }) => held;
    case 'delay':
      return ({ delayed }) => delayed;
    case 'loss':
      return ({ resent }) => resent;
    case 'duplicate':
      return ({ duplicated }) => duplicated;
    case 'reorder':
      return ({ reordered }) => reordered;
    case 'bandwidth':
      return ({ queued }) => queued;
    default:
      return null;
  }
}

/**
 * Reconnects the servers of a `cut` or a lookup that has ended, unless another fault still
 * partitions them. After a `half-open` fault they must notice by themselves.
 */
export function reconnect(world: World, ended: ActiveFault): void {
  if (ended.what.kind !== 'cut' && ended.what.kind !== 'slow lookup') return;
  const done = new Set<string>();
  for (const { from, to } of ended.links) {
    const pair = `${Math.min(from, to)} ${Math.max(from, to)}`;
    const isCut = world.network.faults(from, to).cut || world.network.faults(to, from).cut;
    if (isCut || done.has(pair)) continue;
    done.add(pair);
    world.reconnect(from, to);
  }
}
