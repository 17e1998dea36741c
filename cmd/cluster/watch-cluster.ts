import { setTimeout as sleep } from 'node:timers/promises';
import { EvenkeelClient, type Topology } from '../../client/index.ts';
import {
  isSettled,
  registryViewOf,
  type UnitPlacement,
  unitPlacements,
} from '../../tools/cluster/unit-placements.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { ProgressLine } from '../../tools/terminal/progress.ts';
import { type ChangeFlags, timeoutMs } from './change.ts';
import { clientCredentials } from './credentials.ts';

const POLL_MS = 200;
/**
 * How long to retry one server in each poll. An unresponsive server delays every poll by this time.
 */
const TIMEOUT_MS = 1_000;

/**
 * The result of one poll of the cluster: each responding server's topology (`views`), the most
 * current of them (`registry`), and each unit's merged placement.
 */
export interface PollState {
  readonly registry: Topology;
  readonly views: readonly Topology[];
  readonly units: readonly UnitPlacement[];
}

/**
 * Polls the cluster until `left` returns '', and returns the last state. Meanwhile shows the text
 * from `left` as progress on stderr. Throws after `--timeout`, though the change itself continues.
 * With `--background` it returns null at once.
 */
export async function watchCluster(
  client: EvenkeelClient,
  flags: ChangeFlags,
  what: string,
  left: (state: PollState) => string,
): Promise<PollState | null> {
  if (flags.background === true) return null;
  const progress = new ProgressLine();
  const untilMs = performance.now() + timeoutMs(flags);
  const clients = new Map<string, EvenkeelClient>();
  const query = (address: string) => {
    const options = {
      addresses: [address],
      ...clientCredentials(flags),
      retryWindowMs: TIMEOUT_MS,
    };
    if (!clients.has(address)) clients.set(address, new EvenkeelClient(options));
    return clients.get(address)!.topology();
  };
  progress.step(what);
  try {
    for (;;) {
      const state = await poll(await client.topology(), query);
      const waitsFor = left(state);
      if (waitsFor === '') {
        progress.done();
        return state;
      }
      if (performance.now() >= untilMs) {
        throw new FailedError(
          `${what}: not finished after ${flags.timeout} s, ${waitsFor}; the change continues in the background, and 'evenkeel status' shows its progress`,
          { code: 'timeout' },
        );
      }
      progress.update(`${what}: ${waitsFor}`);
      await sleep(POLL_MS);
    }
  } finally {
    progress.stop();
    for (const one of clients.values()) one.close();
  }
}

async function poll(
  first: Topology,
  query: (address: string) => Promise<Topology>,
): Promise<PollState> {
  const results = await Promise.allSettled(first.servers.map(({ address }) => query(address)));
  const views = results
    .flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
    .filter(({ clusterId }) => clusterId === first.clusterId);
  // Behind a proxy the servers' own addresses may be unreachable.
  if (!views.some(({ serverId }) => serverId === first.serverId)) views.push(first);
  return { registry: registryViewOf(views), views, units: unitPlacements(views) };
}

/**
 * Returns progress text such as "2 of 4 units `how`", counting the units for which `isLeft` holds,
 * or '' if there are none.
 */
export function unitsLeft(
  { units }: PollState,
  how: string,
  isLeft: (unit: UnitPlacement) => boolean,
): string {
  const left = units.filter(isLeft).length;
  return left === 0 && units.length > 0 ? '' : `${left} of ${units.length} units ${how}`;
}

export function isSettledIn({ views }: PollState, unit: UnitPlacement): boolean {
  return isSettled(
    unit,
    views.map(({ serverId }) => serverId),
  );
}
