import type { EvenkeelClient, Topology } from '../../client/index.ts';
import { NS_PER_MS } from '../../proto/time.ts';
import { lostEventsOf } from '../../server/core/feed/cursor.ts';
import { FeedError } from './error.ts';
import type { TargetPosition } from './target.ts';

/** The methods of the client that a feed uses. */
export type FeedClient = Pick<EvenkeelClient, 'topology' | 'watchBatches'>;

export const NEW_TARGET_ADVICE = 'give this cluster a new target, or the feed another --name';

/**
 * The cluster that a feed reads, and the earlier clusters that it replaced in forced failovers
 * after a disaster (promotions).
 */
export interface FeedLineage {
  readonly clusterId: string;
  readonly formers: readonly { readonly clusterId: string; readonly events: readonly string[] }[];
}

export function lineageOf({ clusterId, promotion }: Topology): FeedLineage {
  const formers = promotion?.formers ?? [];
  return {
    clusterId,
    formers: formers.map((one) => ({ clusterId: one.clusterId, events: one.keptThrough })),
  };
}

/**
 * Thrown when a forced failover (promotion) has replaced the cluster while the feed was running.
 * Events that were read but not yet stored may no longer exist.
 */
export class ClusterReplaced extends Error {
  readonly lineage: FeedLineage;

  constructor(lineage: FeedLineage) {
    super(`cluster ${lineage.clusterId} has succeeded the one that the feed was reading`);
    this.lineage = lineage;
  }
}

/**
 * Returns the positions from which a feed's target resumes. A forced failover (promotion) may have
 * lost events that the target has. Such a position is moved back to the last surviving point if the
 * old cluster is in `accepted`; otherwise this throws `events_lost`.
 */
export function resumePositions(
  positions: ReadonlyMap<number, TargetPosition>,
  { formers }: FeedLineage,
  accepted: readonly string[],
): Map<number, TargetPosition> {
  const kept = new Map(positions);
  if (formers.length === 0) return kept;
  const lines: string[] = [];
  const flags = new Set<string>();
  for (const [unit, { cursor }] of [...positions].sort(([a], [b]) => a - b)) {
    const lost = lostEventsOf(unit, cursor, formers);
    if (lost === null) continue;
    // The last surviving point need not be at an event, so timestamp 0 skips the check that the
    // event exists.
    kept.set(unit, { cursor: lost.cursor, timestamp: 0n });
    if (accepted.includes(lost.clusterId)) continue;
    lines.push(
      `unit ${unit}: timestamp > ${lost.keptThrough} and timestamp <= ${lost.readThrough}`,
    );
    flags.add(`--accept-lost ${lost.clusterId}`);
  }
  if (lines.length === 0) return kept;
  const advice = `Delete them from the target, or have its readers undo them; events that are booked again will be delivered again. Then run the feed with ${[...flags].join(' ')}. Or ${NEW_TARGET_ADVICE}`;
  const text = ['the target has events that were lost in a promotion:', ...lines, advice];
  throw new FeedError('events_lost', text.join('\n'));
}

/**
 * Checks that the servers still belong to `clusterId`, because another cluster, such as one
 * restored from a backup, may have taken over their addresses. Throws `ClusterReplaced` for a
 * promoted successor, and `other_cluster` otherwise.
 */
export async function checkCluster(
  cluster: FeedClient,
  clusterId: string,
  signal: AbortSignal,
): Promise<void> {
  const lineage = lineageOf(await cluster.topology({ signal }));
  const found = lineage.clusterId;
  if (found === clusterId) return;
  if (lineage.formers.some((former) => former.clusterId === clusterId))
    throw new ClusterReplaced(lineage);
  throw new FeedError(
    'other_cluster',
    `the target has the events of cluster ${clusterId}, but the servers are now those of ${found}: ${NEW_TARGET_ADVICE}`,
  );
}

/**
 * Throws `other_cluster` unless the unit has the event at a stored position. A cluster whose disks
 * were all rolled back keeps its id, and would accept the cursor of an event that it no longer has.
 */
export async function checkPosition(
  cluster: FeedClient,
  unit: number,
  { timestamp }: TargetPosition,
  signal: AbortSignal,
): Promise<void> {
  if (timestamp === 0n) return;
  for await (const { events } of cluster.watchBatches({ unit, after: timestamp - 1n, signal })) {
    if (events[0]?.timestamp === timestamp) return;
    const time = new Date(Number(timestamp / NS_PER_MS)).toISOString();
    throw new FeedError(
      'other_cluster',
      `the feed has read unit ${unit} up to an event of ${time} that this cluster does not show. Its disks were restored to an earlier state, or the feed's grants are narrower than they were: ${NEW_TARGET_ADVICE}`,
    );
  }
}
