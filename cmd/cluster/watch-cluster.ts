import { setTimeout as sleep } from 'node:timers/promises';
import { EvenkeelClient, type Topology } from '../../client/index.ts';
import {
  isSettled,
  registryViewOf,
  type UnitPlace,
  unitPlaces,
} from '../../tools/cluster/unit-places.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { Progress } from '../../tools/terminal/progress.ts';
import { type ChangeFlags, timeoutMs } from './change.ts';
import { credentialsOf } from './credentials.ts';

const POLL_MS = 200;
/**
 * How long to retry one server in each poll. An unresponsive server delays every poll by this time.
 */
const ANSWER_MS = 1_000;

/**
 * The result of one poll of the cluster: each responding server's topology (`views`), the most
 * current of them (`registry`), and each unit's merged placement.
 */
export interface Look {
  readonly registry: Topology;
  readonly views: readonly Topology[];
  readonly units: readonly UnitPlace[];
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
  left: (look: Look) => string,
): Promise<Look | null> {
  if (flags.background === true) return null;
  const progress = new Progress();
  const untilMs = performance.now() + timeoutMs(flags);
  const lone = new Map<string, EvenkeelClient>();
  const ask = (address: string) => {
    const options = { addresses: [address], ...credentialsOf(flags), retryWindowMs: ANSWER_MS };
    if (!lone.has(address)) lone.set(address, new EvenkeelClient(options));
    return lone.get(address)!.topology();
  };
  progress.step(what);
  try {
    for (;;) {
      const look = await lookAround(await client.topology(), ask);
      const waitsFor = left(look);
      if (waitsFor === '') {
        progress.done();
        return look;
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
    for (const one of lone.values()) one.close();
  }
}

async function lookAround(
  first: Topology,
  ask: (address: string) => Promise<Topology>,
): Promise<Look> {
  const answers = await Promise.allSettled(first.servers.map(({ address }) => ask(address)));
  const views = answers
    .flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []))
    .filter(({ clusterId }) => clusterId === first.clusterId);
  // Behind a proxy the servers' own addresses may be unreachable.
  if (!views.some(({ serverId }) => serverId === first.serverId)) views.push(first);
  return { registry: registryViewOf(views), views, units: unitPlaces(views) };
}

/**
 * Returns progress text such as "2 of 4 units `how`", counting the units for which `isLeft` holds,
 * or '' if there are none.
 */
export function unitsLeft(
  { units }: Look,
  how: string,
  isLeft: (unit: UnitPlace) => boolean,
): string {
  const left = units.filter(isLeft).length;
  return left === 0 && units.length > 0 ? '' : `${left} of ${units.length} units ${how}`;
}

export function isSettledIn({ views }: Look, unit: UnitPlace): boolean {
  return isSettled(
    unit,
    views.map(({ serverId }) => serverId),
  );
}
