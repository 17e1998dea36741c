import type { EvenkeelClient } from '../../client/index.ts';
import { FeedError } from './error.ts';
import type { Position } from './target.ts';

/** The feed needs no more of a client than this. */
export type Cluster = Pick<EvenkeelClient, 'topology' | 'watchBatches'>;

const ADVICE = 'give this cluster a new target, or the feed another --name';

/** Another cluster may have taken over the addresses, such as one restored from a backup. */
export async function checkCluster(
  cluster: Cluster,
  clusterId: string,
  signal: AbortSignal,
): Promise<void> {
  const found = (await cluster.topology({ signal })).clusterId;
  if (found === clusterId) return;
  throw new FeedError(
    'other_cluster',
    `the target has the events of cluster ${clusterId}, but the servers are now those of ${found}: ${ADVICE}`,
  );
}

/**
 * Makes sure that the unit has the event at this position. A cluster whose disks were all put back
 * to an earlier day keeps its id, and would take the cursor of an event that it no longer has.
 */
export async function checkPosition(
  cluster: Cluster,
  unit: number,
  { timestamp }: Position,
  signal: AbortSignal,
): Promise<void> {
  for await (const { events } of cluster.watchBatches({ unit, after: timestamp - 1n, signal })) {
    if (events[0]?.timestamp === timestamp) return;
    const time = new Date(Number(timestamp / 1_000_000n)).toISOString();
    throw new FeedError(
      'other_cluster',
      `the feed has read unit ${unit} up to an event of ${time} that this cluster does not show. Its disks were restored to an earlier state, or the feed's grants are narrower than they were: ${ADVICE}`,
    );
  }
}
