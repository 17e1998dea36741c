import { sum } from '../../sum.ts';
import type { Host } from '../../world/host.ts';
import type { World } from '../../world/world.ts';
import type { Fault } from '../faults.ts';
import { type ActiveFault, activeAt, product } from './active.ts';

/**
 * Free space on a "full" disk: less than half of what the server keeps in reserve, so that it
 * accepts no more log entries.
 */
const FULL_FREE_BYTES = 3 << 20;

/**
 * Cap on the combined slowdown factor. An operation that has started stays slow after the fault
 * ends, so a larger factor would amount to a stall.
 */
const SLOWNESS_MAX = 2_000;

/**
 * Sets each host's faults from all active ones: those of its disk, CPU and clock, pauses, and
 * failing calls to the object store that breaks ties between cities.
 */
export function setHosts(world: World, active: readonly ActiveFault[]): void {
  for (const host of world.machines) {
    const here = active.filter(({ servers }) => servers.includes(host.id));
    setDisk(world, host, here);
    const { id } = host;
    host.cpuSlowness = slowness(activeAt(here, id, 'slow cpu'));
    host.booksSlowness = slowness(activeAt(here, id, 'slow books'));
    host.clockOffsetMs = sum(activeAt(here, id, 'clock jump').map(({ ms }) => ms));
    const ppm = sum(activeAt(here, id, 'clock drift').map((drift) => drift.ppm));
    if (ppm !== host.driftPpm) host.drift(ppm);
    world.bucket.faults.set(id, {
      isAway: activeAt(here, id, 'bucket away').length > 0,
      slowUs: Math.round(1_000 * sum(activeAt(here, id, 'slow bucket').map(({ ms }) => ms))),
      loss: 1 - product(activeAt(here, id, 'lost bucket answers').map(({ share }) => 1 - share)),
    });
    const pauses = activeAt(here, id, 'pause');
    const isLookingUp = here.some(
      ({ what, links }) => what.kind === 'slow lookup' && links.length > 0,
    );
    host.swallowsConnections = isLookingUp || pauses.some(({ swallows }) => swallows === true);
    if (pauses.length > 0) host.pause();
    else if (host.isPaused) host.resume();
  }
}

function slowness(faults: readonly { readonly times: number }[]): number {
  return Math.min(SLOWNESS_MAX, product(faults.map(({ times }) => times)));
}

function setDisk(world: World, host: Host, here: readonly ActiveFault[]): void {
  const { id, disk } = host;
  host.diskSlowness = slowness(activeAt(here, id, 'slow disk'));
  const isStalled = activeAt(here, id, 'stalled disk').length > 0;
  if (isStalled) disk.stall();
  else if (disk.isStalled) disk.resume();
  disk.lies = activeAt(here, id, 'lying disk').length > 0;
  const isFull = activeAt(here, id, 'full disk').length > 0;
  if (!isFull) disk.capacityBytes = Number.POSITIVE_INFINITY;
  else if (disk.capacityBytes === Number.POSITIVE_INFINITY) fill(host);
  if (isFull) world.mayFail(id);
}

function fill({ disk }: Host): void {
  const usedBytes = disk.list().reduce((used, name) => used + disk.size(name), 0);
  disk.capacityBytes = usedBytes + FULL_FREE_BYTES;
}

/**
 * Returns the getter of the host's counter that rises when this fault takes effect, or null if its
 * kind has no such counter.
 */
export function countOfHost(what: Fault): ((host: Host) => number) | null {
  switch (what.kind) {
    case 'pause':
      return ({ counts }) => (what.swallows === true ? counts.swallowed : counts.held);
    case 'slow cpu':
      return ({ counts }) => counts.rounds;
    case 'slow books':
      return ({ counts }) => counts.commits;
    case 'clock jump':
      return ({ counts }) => counts.wallReads;
    case 'clock drift':
      return ({ counts }) => counts.ticks;
    case 'slow disk':
      return ({ disk }) => disk.steps;
    case 'stalled disk':
      return ({ disk }) => disk.counts.stalled;
    case 'full disk':
      return ({ disk }) => disk.counts.refused + disk.counts.spaceQueries;
    case 'failed sync':
      return ({ disk }) => disk.counts.failedSyncs;
    default:
      return null;
  }
}

/**
 * Returns the getter of the host's counter that rises when a fault's corruption is met, or null if
 * the fault corrupts nothing. That happens only when the bytes are needed, possibly after the fault
 * has ended.
 */
export function countOfDamage({ kind }: Fault): ((host: Host) => number) | null {
  switch (kind) {
    case 'lying disk':
      return ({ disk }) => disk.counts.liesMet;
    case 'bit rot':
    case 'corrupt log':
    case 'lost write':
    case 'misdirected write':
      return ({ disk }) => disk.counts.damagedReads;
    case 'corrupt books':
      return ({ books }) =>
        [...books.values()].reduce((sum, { corruptionsFound }) => sum + corruptionsFound, 0);
    default:
      return null;
  }
}
